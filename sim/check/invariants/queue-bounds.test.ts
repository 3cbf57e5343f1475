import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkClientLimits } from './queue-bounds.ts';

const KIB = 1024;

interface Client {
  readonly isPaused?: boolean;
  readonly pending?: number;
  readonly unsent?: number;
  readonly stuckSince?: number;
  /** Replies that wait for earlier ones, and their byte counter. */
  readonly kept?: readonly number[];
  readonly keptBytes?: number;
  /** The allocated and received bytes of a partial request. */
  readonly held?: number;
  readonly used?: number;
}

function withClients(clients: readonly Client[]): () => void {
  const all = clients.map(({ pending = 0, kept = [], keptBytes = 0, ...client }) => {
    const { held = 0, used = 0, ...rest } = client;
    const answers = [null, ...kept.map((bytes) => new Uint8Array(bytes))];
    return {
      ...{ isPaused: false, unsent: 0, stuckSince: 0, ...rest },
      slots: { pending, kept: answers, keptBytes, partBytes: 0 },
      protocol: { tail: { bytes: new Uint8Array(held), used }, resp: null },
    };
  });
  const limits = { connectionsMax: 2, pipelineMax: 3, unsentBytesMax: 300, slowReaderMs: 500 };
  const connections = { count: all.length, all: () => all };
  const node = {
    config: { id: 1, limits },
    groups: [],
    routes: [],
    connections,
    phase: 'serving',
    now: 1_000,
  };
  return () => checkClientLimits(node as unknown as NodeState);
}

test('connections have a bound', () => {
  expect(withClients([{}, {}])).not.toThrow();
  expect(withClients([{}, {}, {}])).toThrow('has 3 connections');
});

test('a client with too many open requests or unsent bytes is paused', () => {
  expect(withClients([{ pending: 2, unsent: 299 }])).not.toThrow();
  expect(withClients([{ isPaused: true, pending: 3, unsent: 300 }])).not.toThrow();
  expect(withClients([{ pending: 3 }])).toThrow('still reads');
  expect(withClients([{ unsent: 300 }])).toThrow('still reads');
});

test('a client that reads nothing for too long is closed', () => {
  expect(withClients([{ stuckSince: 400 }])).not.toThrow();
  expect(withClients([{ stuckSince: 399 }])).toThrow('read nothing for 601 ms');
});

test('replies that wait for earlier ones are counted', () => {
  expect(withClients([{ kept: [20, 30], keptBytes: 50 }])).not.toThrow();
  expect(withClients([{ kept: [20], keptBytes: 50 }])).toThrow('counts 50');
  expect(withClients([{ kept: [20] }])).toThrow('counts 0');
});

test('a partial request uses memory only for the bytes received', () => {
  expect(withClients([{ held: 64 * KIB, used: 10 }])).not.toThrow();
  expect(withClients([{ held: 200 * KIB, used: 100 * KIB }])).not.toThrow();
  expect(withClients([{ held: 200 * KIB, used: 10 }])).toThrow('of which 10 have arrived');
});

interface Waiting {
  /** Messages held for a sync: how many are in memory, and how many are unsent. */
  readonly held?: { readonly kept: number; readonly count: number };
  readonly parked?: readonly number[];
  readonly parkedBytes?: number;
  readonly sent?: readonly number[];
  readonly waitingBytes?: number;
}

function withWaiting(waiting: Waiting) {
  const { parked = [], parkedBytes = 0, sent = [], waitingBytes = 0 } = waiting;
  const { held = { kept: 0, count: 0 } } = waiting;
  const outstanding = sent.map((bytes, at) => ({
    sequence: at + 1,
    requests: { batch: { bytes: new Uint8Array(bytes) } },
  }));
  const stream = { outstanding, nextSequence: sent.length + 1, batchedBytes: 0, waitingBytes };
  const commands = parked.map((bytes) => ({ request: { bytes }, parkedAt: 0 }));
  const node = {
    config: { id: 1, limits: {}, parkedMax: 2, forwardsMax: 1, waitingBytesMax: 100 },
    groups: [{ id: 0, unsynced: { held } }],
    routes: [
      {
        id: 0,
        routing: {
          queues: new Map([[1, commands]]),
          parkedCount: parked.length,
          parkedBytes,
          stream,
        },
      },
    ],
    connections: { count: 0, all: () => [] },
  };
  return () => checkClientLimits(node as unknown as NodeState);
}

test('requests that wait for a leader have a bound, and are counted', () => {
  expect(withWaiting({ parked: [50, 50], parkedBytes: 100 })).not.toThrow();
  expect(withWaiting({ parked: [1, 1, 1], parkedBytes: 3 })).toThrow('3 requests');
  expect(withWaiting({ parked: [101], parkedBytes: 101 })).toThrow('101 bytes');
  expect(withWaiting({ parkedBytes: 8 })).toThrow('which counts 8');
});

test('forwarded requests have a bound, and are counted', () => {
  expect(withWaiting({ sent: [50, 50], waitingBytes: 100 })).not.toThrow();
  expect(withWaiting({ sent: [1, 1, 1], waitingBytes: 3 })).toThrow('3 messages');
  expect(withWaiting({ sent: [101], waitingBytes: 101 })).toThrow('101 bytes');
  expect(withWaiting({ sent: [8], waitingBytes: 16 })).toThrow('which counts 16');
});

test('sent messages are freed while others still wait', () => {
  expect(withWaiting({ held: { kept: 9, count: 4 } })).not.toThrow();
  expect(withWaiting({ held: { kept: 10, count: 4 } })).toThrow('holds 10 messages');
});
