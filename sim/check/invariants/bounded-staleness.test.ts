import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { FreshCheck } from './bounded-staleness.ts';

interface Word {
  readonly index: number;
  readonly term: number;
  readonly at: number;
}

function bench() {
  const freshness = { awaited: null as Word | null, currentAt: 50 as number | null };
  const store = { appliedIndex: 3, appliedTerm: 2 };
  const node = { config: { id: 1 }, groups: [{ freshness, store }] } as unknown as NodeState;
  const fresh = new FreshCheck();
  const turn = () => fresh.afterTurn(node);
  freshness.awaited = { index: 5, term: 2, at: 100 };
  turn();
  return { freshness, store, turn };
}

test('a state is new when it holds what its leader named', () => {
  const { freshness, store, turn } = bench();
  store.appliedIndex = 5;
  freshness.currentAt = 100;
  freshness.awaited = null;
  expect(turn).not.toThrow();
});

test('it is not before', () => {
  const { freshness, turn } = bench();
  freshness.currentAt = 100;
  freshness.awaited = null;
  expect(turn).toThrow('node 1 calls its state new at 3 of term 2');
});

test('nor while nothing of the leader itself is applied', () => {
  const { freshness, store, turn } = bench();
  store.appliedIndex = 5;
  store.appliedTerm = 1;
  freshness.currentAt = 100;
  freshness.awaited = null;
  expect(turn).toThrow('by the word of term 2');
});

test('a word is waited for, though there are newer ones', () => {
  const { freshness, turn } = bench();
  freshness.awaited = { index: 8, term: 2, at: 120 };
  expect(turn).toThrow('waits for newer news');
});

test('who has slept knows nothing', () => {
  const { freshness, turn } = bench();
  freshness.currentAt = null;
  freshness.awaited = { index: 8, term: 2, at: 120 };
  expect(turn).not.toThrow();
});
