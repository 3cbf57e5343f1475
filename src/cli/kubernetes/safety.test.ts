import { expect, test } from 'vitest';
import type { MembersView, MemberView } from '../../operator/membership/types.ts';
import { LAG_ENTRIES_MAX, nextStep } from './safety.ts';
import type { Pod } from './workload.ts';

type Node = Partial<Pod & MemberView & { problem: string; hasPod: false }>;

const NEW: Node = { revision: 'new' };

/** Nodes are healthy and outdated unless they say otherwise. The first three are wanted, and 3 leads. */
function stepFor(nodes: readonly Node[], changes: Partial<MembersView> = {}) {
  const all = nodes.map((node, at) => ({
    id: at + 1,
    metadata: { name: `kv-${at + 1}`, uid: '', resourceVersion: '' },
    ...{ revision: 'old', isRunning: true, isReady: true, isTerminating: false },
    ...({ address: '', role: 'voter', state: 'active', isLeader: at === 2 } as const),
    ...{ isReachable: true, lag: 0, progress: null },
    ...node,
  }));
  const usual = { self: 1, revision: 0, leader: 3, isChanging: false, survives: 1 };
  const view = { ...usual, blocked: null, moves: null, members: all, ...changes };
  const problems = all.slice(0, 3).map((it) => it.problem ?? null);
  const step = nextStep(
    all.filter((it) => it.hasPod !== false),
    'new',
    { view, problems },
  );
  return typeof step === 'string' || step === null ? step : step.id;
}

test('the leader stops last, and then the roll-out is complete', () => {
  const states = [
    [{}, {}, {}],
    [{}, NEW, {}],
    [NEW, NEW, {}],
    [NEW, NEW, NEW],
  ];
  expect(states.map((nodes) => stepFor(nodes))).toEqual([2, 1, 3, null]);
});

test.each<Node>([
  { hasPod: false },
  { isTerminating: true },
  { isRunning: false },
  { isReady: false },
  { problem: 'no answer' },
  { state: 'catching-up' },
  { isReachable: false },
  { lag: null },
  { lag: LAG_ENTRIES_MAX + 1 },
])('beside a node with %o no other stops, and the roll-out is not complete', (fault) => {
  for (const other of [{}, NEW, fault]) {
    expect(stepFor([{ ...NEW, ...fault }, other, NEW])).toMatch(/node 1|kv-1/);
  }
});

test('the only node that is down is replaced first', () => {
  expect(stepFor([{ isReady: false }, {}, {}], { survives: 0 })).toBe(1);
});

test('no node stops while groups move, or while one needs all its voters', () => {
  expect(stepFor([{}, {}, {}], { moves: { move: null, movesLeft: 2 } })).toMatch(/2 moves/);
  expect(stepFor([{}, {}, {}], { survives: 0 })).toMatch(/would not survive/);
});

test('a member outside Kubernetes counts only if it votes', () => {
  const down: Node = { hasPod: false, isReachable: false };
  expect(stepFor([{}, {}, {}, down])).toMatch(/node 4/);
  expect(stepFor([{}, {}, {}, { ...down, role: 'learner' }])).toBe(2);
});
