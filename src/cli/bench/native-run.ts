/**
 * Runs a plan on the native helper's threads (native/load). They generate the same requests as
 * load.ts and follow the same rules. This file resolves host names. Data crosses the binding as
 * flat numbers, in the order that native/addon/load.cc defines.
 */
import net from 'node:net';
import { getCACertificates } from 'node:tls';
import { getSystemErrorMessage } from 'node:util';
import { ANONYMOUS, type Login, passwordOf, pemsOf } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { reasonOf } from '../../client/socket-error.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import type { Addon, LoadAccess, LoadHandle } from '../../runtime/native/addon.ts';
import { clientSettings } from '../../runtime/native/tls.ts';
import { authFrame } from './dial.ts';
import { BUCKETS } from './histogram.ts';
import { KEY_PREFIX, zipfOf } from './keys.ts';
import { OPERATIONS, type Plan, type Share, WIRES } from './plan.ts';
import { type Finding, STOPPED } from './run.ts';
import { Tally } from './tally.ts';

const HEAD_NUMBERS = 4;
const OPERATION_NUMBERS = 4 + BUCKETS;
const NANOS_PER_MILLI = 1e6;
const PROGRESS_EVERY_MS = 1000;

/** Called each second with the number of completed requests. `latencies` reads their buckets. */
export type OnProgress = (answered: number, latencies: () => Float64Array) => void;

/** Runs the shares. Returns an error message if it cannot connect. */
export async function runNativeShares(
  addon: Addon,
  plan: Plan,
  shares: readonly Share[],
  onProgress: OnProgress = () => {},
  stop?: AbortSignal,
): Promise<Finding | string> {
  const hosts = await addressesOf(shares, plan.timeoutMs);
  if (typeof hosts === 'string') return hosts;
  if (stop?.aborted) return STOPPED;
  const access = loadAccess(plan, shares);
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout | null = null;
    const end = (result: Finding | string) => {
      if (timer !== null) clearInterval(timer);
      stop?.removeEventListener('abort', onStop);
      resolve(result);
      addon.loadClose(handle as LoadHandle);
    };
    const onEnd = () => end(read(addon, handle as LoadHandle));
    const onStop = () => end(STOPPED);
    const handle = addon.loadStart(planNumbers(plan), shareNumbers(shares), hosts, access, onEnd);
    if (typeof handle === 'string') {
      resolve(`the native load cannot use TLS: ${handle}`);
      return;
    }
    if (typeof handle === 'number') {
      resolve(`no threads for the load: ${getSystemErrorMessage(-handle)}`);
      return;
    }
    const latencies = (): Float64Array => {
      const counts = new Float64Array(BUCKETS);
      addon.loadLatencies(handle, counts);
      return counts;
    };
    stop?.addEventListener('abort', onStop);
    timer = setInterval(() => onProgress(addon.loadAnswered(handle), latencies), PROGRESS_EVERY_MS);
  });
}

/** Files are read once for the whole load. Throws AccessError. */
function loadAccess(plan: Plan, shares: readonly Share[]): LoadAccess {
  const { access = ANONYMOUS, wire, keyPrefix = KEY_PREFIX } = plan;
  const { tls, login } = access;
  const pems: { ca?: string; cert?: string; key?: string } | null = tls && pemsOf(tls);
  const encode = wire === 'resp' ? authCommand : authFrame;
  return {
    tls: pems && clientSettings(pems.ca ?? getCACertificates().join('\n'), pems.cert, pems.key),
    serverNames: shares.map(({ address }) => tls?.serverName ?? address.host),
    login: login === null ? new Uint8Array(0) : encode(login),
    keyPrefix: Buffer.from(keyPrefix),
  };
}

function authCommand(login: Login): Uint8Array {
  const words = ['AUTH', login.user, passwordOf(login)];
  return encodeCommands([words.map((word) => Buffer.from(word))]);
}

/** An IP address for each share, or why one cannot be reached. */
async function addressesOf(
  shares: readonly Share[],
  timeoutMs: number,
): Promise<string[] | string> {
  const known = new Map<string, string>();
  for (const { address } of shares) {
    const name = addressText(address);
    const ip = known.get(name) ?? (await reachableIp(address, timeoutMs));
    if (typeof ip !== 'string') return `${name}: ${reasonOf(ip)}`;
    known.set(name, ip);
  }
  return shares.map(({ address }) => known.get(addressText(address))!);
}

/** A name may have several addresses. Node tries them all; the one that accepts is used. */
function reachableIp({ host, port }: Address, timeoutMs: number): Promise<string | Error> {
  if (net.isIP(host) > 0) return Promise.resolve(host);
  return new Promise((resolve) => {
    const socket = net.connect({ host, port, autoSelectFamily: true });
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error('no connection')));
    socket.on('error', resolve);
    socket.once('connect', () => {
      resolve(socket.remoteAddress ?? new Error('the connection was closed'));
      socket.destroy();
    });
  });
}

function planNumbers(plan: Plan): Float64Array {
  const { mix, keys, distribution } = plan;
  const isZipfian = distribution === 'zipfian';
  const zipf = isZipfian ? zipfOf(keys) : { zeta: 1, zetaOfTwo: 1, eta: 0, stride: 1 };
  return Float64Array.of(
    ...[WIRES.indexOf(plan.wire), plan.isStale ? 1 : 0, isZipfian ? 1 : 0],
    ...[zipf.zeta, zipf.zetaOfTwo, zipf.eta, zipf.stride],
    ...[keys, plan.pipeline, plan.valueBytes, plan.timeoutMs],
    ...OPERATIONS.map((operation) => mix[operation]),
    ...[plan.operations, plan.threads.native],
  );
}

function shareNumbers(shares: readonly Share[]): Float64Array {
  const rows = shares.flatMap(({ number, address, operations, intervalMs, fillFrom }) => {
    const intervalNanos = (intervalMs ?? 0) * NANOS_PER_MILLI;
    return [number, address.port, operations, intervalNanos, fillFrom ?? -1];
  });
  return Float64Array.from(rows);
}

function read(addon: Addon, handle: LoadHandle): Finding | string {
  const numbers = new Float64Array(HEAD_NUMBERS + OPERATIONS.length * OPERATION_NUMBERS);
  const [problem, ...reasons] = addon.loadRead(handle, numbers) as [string, ...unknown[]];
  const [seconds, clientCpuSeconds, workers, hasBegun] = numbers;
  if (hasBegun === 0) return problem === '' ? 'no connection' : problem;
  const tally = new Tally();
  tally.add(tallyOf(numbers, reasons as (string | number)[]));
  return {
    load: 'native',
    tally,
    seconds: seconds!,
    workers: workers!,
    clientCpuSeconds: clientCpuSeconds!,
    problem: problem === '' ? null : problem,
  };
}

function tallyOf(numbers: Float64Array, reasons: readonly (string | number)[]) {
  const rows = OPERATIONS.map((_, at) => {
    const from = HEAD_NUMBERS + at * OPERATION_NUMBERS;
    return numbers.subarray(from, from + OPERATION_NUMBERS);
  });
  const names = reasons.filter((one): one is string => typeof one === 'string');
  return {
    misses: rows.map((row) => row[0]!),
    errors: rows.map((row) => row[1]!),
    latencies: rows.map((row) => ({
      total: row[2]!,
      maximum: row[3]!,
      counts: row.subarray(4),
    })),
    reasons: new Map(names.map((name, at) => [name, Number(reasons[2 * at + 1])])),
  };
}
