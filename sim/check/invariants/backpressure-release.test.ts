import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { BackpressureCheck } from './backpressure-release.ts';

const LIMITS = { pipelineMax: 2, unsentBytesMax: 300 };

interface Client {
  readonly isPaused?: boolean;
  readonly isThrottled?: boolean;
  readonly pending?: number;
  readonly stuckSince?: number;
  readonly unsent?: number;
  readonly keptBytes?: number;
}

/** A node that knows one client, or none. */
function nodeWith(client: Client | null): NodeState {
  const { isPaused = false, isThrottled = false, stuckSince = 0 } = client ?? {};
  const { pending = 0, keptBytes = 0 } = client ?? {};
  const connection = {
    isPaused,
    isThrottled,
    stuckSince,
    slots: { pending, keptBytes },
    protocol: { resp: null, backlog: new Uint8Array(0) },
  };
  return {
    phase: 'serving',
    config: { id: 1, limits: LIMITS },
    connections: { find: () => (client === null ? null : connection) },
    ports: { net: { unsentBytes: () => client?.unsent ?? 0 } },
  } as unknown as NodeState;
}

function after(kind: 'drained' | 'closed', client: Client | null): () => void {
  const check = new BackpressureCheck();
  check.heard({ kind, connection: 7 });
  return () => check.afterTurn(nodeWith(client));
}

test('a drained client is resumed and no longer counts as slow', () => {
  expect(after('drained', {})).not.toThrow();
  expect(after('drained', { isPaused: true })).toThrow('does not read from a client');
  expect(after('drained', { stuckSince: 5 })).toThrow('as slow');
});

test('a drained client stays paused while another limit applies', () => {
  expect(after('drained', { isPaused: true, isThrottled: true })).not.toThrow();
  expect(after('drained', { isPaused: true, pending: 2 })).not.toThrow();
  expect(after('drained', { isPaused: true, stuckSince: 5, unsent: 300 })).not.toThrow();
  expect(after('drained', { isPaused: true, keptBytes: 300 })).not.toThrow();
});

test('a closed connection is freed', () => {
  expect(after('closed', null)).not.toThrow();
  expect(after('closed', {})).toThrow('keeps a connection that is closed');
});

test('a restart clears the recorded events', () => {
  const check = new BackpressureCheck();
  check.heard({ kind: 'closed', connection: 7 });
  check.restarted();
  expect(() => check.afterTurn(nodeWith({}))).not.toThrow();
});
