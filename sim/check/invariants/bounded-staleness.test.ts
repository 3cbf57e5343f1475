import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { StalenessCheck } from './bounded-staleness.ts';

interface LeaderMessage {
  readonly index: number;
  readonly term: number;
  readonly at: number;
}

function setup() {
  const freshness = { awaited: null as LeaderMessage | null, currentAt: 50 as number | null };
  const store = { appliedIndex: 3, appliedTerm: 2 };
  const node = { config: { id: 1 }, groups: [{ freshness, store }] } as unknown as NodeState;
  const staleness = new StalenessCheck();
  const turn = () => staleness.afterTurn(node);
  freshness.awaited = { index: 5, term: 2, at: 100 };
  turn();
  return { freshness, store, turn };
}

test('a state is fresh once it includes the commit index of the leader', () => {
  const { freshness, store, turn } = setup();
  store.appliedIndex = 5;
  freshness.currentAt = 100;
  freshness.awaited = null;
  expect(turn).not.toThrow();
});

test('a state below that index is not fresh', () => {
  const { freshness, turn } = setup();
  freshness.currentAt = 100;
  freshness.awaited = null;
  expect(turn).toThrow('node 1 reports a fresh state at 3 of term 2');
});

test('a state without an entry of the current leader is not fresh', () => {
  const { freshness, store, turn } = setup();
  store.appliedIndex = 5;
  store.appliedTerm = 1;
  freshness.currentAt = 100;
  freshness.awaited = null;
  expect(turn).toThrow('a message of term 2');
});

test('a newer message does not replace the awaited one', () => {
  const { freshness, turn } = setup();
  freshness.awaited = { index: 8, term: 2, at: 120 };
  expect(turn).toThrow('awaits a newer commit index');
});

test('a node that was paused does not know the age of its state', () => {
  const { freshness, turn } = setup();
  freshness.currentAt = null;
  freshness.awaited = { index: 8, term: 2, at: 120 };
  expect(turn).not.toThrow();
});
