/** What a node and `kv doctor machine` both find out: ports, certificates and clocks. */

import net from 'node:net';
import { type Address, addressText } from '../../client/address.ts';
import type { NodeTls } from '../../runtime/tls/node-tls.ts';
import { isValidFor } from '../../runtime/tls/set.ts';
import type { ClockOffset, ClosedPort, TlsFacts } from './types.ts';

const CONNECT_WITHIN_MS = 2000;

/** Opens a connection to each, sends nothing, and closes it. */
export async function closedPorts(targets: readonly Address[]): Promise<ClosedPort[]> {
  const distinct = new Map(targets.map((target) => [addressText(target), target]));
  const found = await Promise.all(
    [...distinct].map(async ([address, target]) => {
      const reason = await whyClosed(target);
      return reason === null ? [] : [{ address, reason }];
    }),
  );
  return found.flat();
}

function whyClosed({ host, port }: Address): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = net.connect({ host, port, timeout: CONNECT_WITHIN_MS });
    const end = (reason: string | null): void => {
      socket.destroy();
      resolve(reason);
    };
    socket.on('connect', () => end(null));
    // If this process was busy, the connection may be waiting to be noticed.
    socket.on('timeout', () => setImmediate(end, 'no answer'));
    socket.on('error', ({ code, message }: NodeJS.ErrnoException) => end(code ?? message));
  });
}

/** `host`: where clients are sent to reach this node. */
export function tlsFacts({ mode, certificates }: NodeTls, host: string | null): TlsFacts {
  const { node, public: shown } = certificates.set;
  return {
    mode,
    lifetimes: certificates.lifetimes().map(({ path, daysLeft }) => ({ path, daysLeft })),
    problem: certificates.problem,
    missingName: host === null || isValidFor(shown ?? node, host) ? null : host,
  };
}

type Times = readonly [number, number];

/** As in NTP. `ours`: when we asked and had the answer. `theirs`: when it came and left. */
export function clockOffset(ours: Times, theirs: Times): ClockOffset {
  const [there, back] = [theirs[0] - ours[0], theirs[1] - ours[1]];
  return {
    aheadMs: Math.round((there + back) / 2),
    errorMs: Math.ceil(Math.abs(there - back) / 2),
  };
}
