import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { HeededCheck } from './backpressure-release.ts';

const LIMITS = { pipelineMax: 2, unsentBytesMax: 300 };

interface Client {
  readonly isPaused?: boolean;
  readonly isSlowed?: boolean;
  readonly pending?: number;
  readonly stuckSince?: number;
  readonly unsent?: number;
  readonly keptBytes?: number;
}

/** A node that knows one client, or none. */
function nodeWith(client: Client | null): NodeState {
  const { isPaused = false, isSlowed = false, stuckSince = 0 } = client ?? {};
  const { pending = 0, keptBytes = 0 } = client ?? {};
  const connection = { isPaused, isSlowed, stuckSince, slots: { pending, keptBytes } };
  return {
    phase: 'serving',
    config: { id: 1, limits: LIMITS },
    connections: { find: () => (client === null ? null : connection) },
    ports: { net: { unsentBytes: () => client?.unsent ?? 0 } },
  } as unknown as NodeState;
}

function after(kind: 'drained' | 'closed', client: Client | null): () => void {
  const check = new HeededCheck();
  check.heard({ kind, connection: 7 });
  return () => check.afterTurn(nodeWith(client));
}

test('who has taken everything is read from again, and does not count as slow', () => {
  expect(after('drained', {})).not.toThrow();
  expect(after('drained', { isPaused: true })).toThrow('does not read from a client');
  expect(after('drained', { stuckSince: 5 })).toThrow('takes a client for slow');
});

test('there are reasons not to read from somebody', () => {
  expect(after('drained', { isPaused: true, isSlowed: true })).not.toThrow();
  expect(after('drained', { isPaused: true, pending: 2 })).not.toThrow();
  expect(after('drained', { isPaused: true, stuckSince: 5, unsent: 300 })).not.toThrow();
  expect(after('drained', { isPaused: true, keptBytes: 300 })).not.toThrow();
});

test('who is gone is forgotten', () => {
  expect(after('closed', null)).not.toThrow();
  expect(after('closed', {})).toThrow('keeps a connection that is closed');
});

test('another process has heard nothing', () => {
  const check = new HeededCheck();
  check.heard({ kind: 'closed', connection: 7 });
  check.restarted();
  expect(() => check.afterTurn(nodeWith({}))).not.toThrow();
});
