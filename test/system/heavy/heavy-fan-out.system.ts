/** Publishes to many subscribers, or past many patterns. The leader must keep its place. */

import { once } from 'node:events';
import net from 'node:net';
import type { Address } from '../../../src/client/address.ts';
import { CHANNEL_BYTES_MAX } from '../../../src/core/access/channels.ts';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { shared, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { MIB, scaled, valueOfSize } from './data.ts';
import { repeated, SILENCE_MS_MAX, succeed, type Words } from './exchange.ts';
import { longestWaitBeside } from './second-client.ts';
import { Target } from './target.ts';

const CONNECTING_AT_ONCE = 200;
const LAST = 'the-last-message';

interface Case {
  readonly name: string;
  readonly subscribers: number;
  /** What each subscriber sends, besides its subscription to the last message. */
  readonly subscription: Words;
  readonly publication: Words;
  readonly times: number;
}

const numbered = (count: number, nameOf: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => nameOf(n));

const count = (full: number): number => scaled(full, sized(0.1, 1));

const CASES: readonly Case[] = [
  // A node accepts 10,000 connections.
  {
    name: 'crowd',
    subscribers: count(9_990),
    subscription: ['SUBSCRIBE', 'c'],
    publication: ['PUBLISH', 'c', 'x'],
    times: 100,
  },
  {
    name: 'large',
    subscribers: count(50),
    subscription: ['SUBSCRIBE', 'c'],
    publication: ['PUBLISH', 'c', valueOfSize(8 * MIB)],
    times: 2,
  },
  {
    name: 'patterns',
    subscribers: 1,
    subscription: ['PSUBSCRIBE', ...numbered(count(10_000), (n) => `*:${n}:*`)],
    publication: ['PUBLISH', 'some:7:channel', 'x'],
    times: 300,
  },
  {
    name: 'slow-patterns',
    subscribers: 1,
    subscription: ['PSUBSCRIBE', ...numbered(count(400), (n) => `*${'a'.repeat(1000)}${n}*`)],
    publication: ['PUBLISH', 'a'.repeat(CHANNEL_BYTES_MAX), 'x'],
    times: 3,
  },
];

/** Keeps only the end of what it gets. */
class Sink {
  readonly socket: net.Socket;
  #tail = '';

  constructor(address: Address, subscription: Words) {
    this.socket = net.connect(address).on('error', () => {});
    this.socket.on('data', (bytes: Buffer) => {
      this.#tail = (this.#tail + bytes.toString('latin1', Math.max(0, bytes.length - 99))).slice(
        -99,
      );
    });
    this.socket.write(encodeCommands([subscription, ['SSUBSCRIBE', LAST]]));
  }

  has(text: string): boolean {
    demand(!this.socket.closed, 'a subscriber was closed');
    return this.#tail.endsWith(text);
  }
}

async function runCase(cluster: Cluster, { subscribers, subscription, publication, times }: Case) {
  const target = await Target.find(cluster, 'leader');
  const sinks: Sink[] = [];
  const untilAllHave = (text: string): Promise<void> =>
    until(`all subscribers have ${text}`, SILENCE_MS_MAX, async () =>
      sinks.every((it) => it.has(text)),
    );
  try {
    while (sinks.length < subscribers) {
      sinks.push(new Sink(target.address, subscription));
      if (sinks.length % CONNECTING_AT_ONCE === 0) await once(sinks.at(-1)!.socket, 'data');
    }
    await untilAllHave(`${LAST}\r\n:1\r\n`);
    const pieces = [...repeated(publication, times), ...repeated(['SPUBLISH', LAST, 'end'], 1)];
    const waitMs = await target.watch('publishing', () =>
      longestWaitBeside(target.address, async () => {
        await succeed(target.address, pieces);
        await untilAllHave('end\r\n');
      }),
    );
    await target.settle();
    return waitMs;
  } finally {
    for (const { socket } of sinks) socket.resetAndDestroy();
  }
}

const threeNodes = shared((fixture) => fixture.cluster());

for (const heavy of CASES) {
  systemTest(`${heavy.name}: all get the last message, and the leader stays`, async () => {
    const waitMs = await runCase(await threeNodes(), heavy);
    return `a second client waited at most ${waitMs.toFixed(0)} ms`;
  });
}
