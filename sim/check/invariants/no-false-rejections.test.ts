import { expect, test } from 'vitest';
import { term, ZERO_INDEX } from '../../../src/base/units.ts';
import { newLog } from '../../../src/core/raft/log.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { RejectionCheck } from './no-false-rejections.ts';

function setup() {
  const counters = { badFrames: 0, proposalsFailed: { overloaded: 0 } };
  const group = {
    raft: {
      commitIndex: 0,
      currentTerm: 3,
      log: newLog(ZERO_INDEX, term(0)),
      leading: {} as object | null,
    },
    proposals: { waiting: [] as object[], lastTimedOut: null as object | null },
    files: { save: null as object | null, files: [] as object[] },
    saving: { isOutOfSpace: false },
  };
  const node = { config: { id: 1 }, counters, groups: [group] } as unknown as NodeState;
  const check = new RejectionCheck();
  const turn = (isGarbled = false) => check.afterTurn(node, isGarbled, false);
  const syncingTurn = () => check.afterTurn(node, false, true);
  turn();
  return { counters, group, turn, syncingTurn };
}

test('an idle leader must not report overload', () => {
  const { counters, turn } = setup();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('a leader may report overload while an entry is pending, or just was', () => {
  const { counters, group, turn } = setup();
  group.proposals.waiting = [{}];
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  group.proposals.waiting = [];
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('an idle leader may report overload only in a turn that both syncs and commits an entry', () => {
  const { counters, group, turn, syncingTurn } = setup();
  group.raft.commitIndex++;
  counters.proposalsFailed.overloaded++;
  expect(() => syncingTurn()).not.toThrow();
  group.raft.commitIndex++;
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
  group.raft.commitIndex++;
  turn();
  counters.proposalsFailed.overloaded++;
  expect(() => syncingTurn()).toThrow('node 1 has nothing to do');
});

test('an abandoned entry counts as work only in its own term', () => {
  const { counters, group, turn } = setup();
  group.proposals.lastTimedOut = { index: 9, term: 3 };
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  group.proposals.lastTimedOut = { index: 9, term: 2 };
  turn();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('a leader may report overload in the turn in which it steps down', () => {
  const { counters, group, turn } = setup();
  group.raft.leading = null;
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('an undamaged frame is never counted as bad', () => {
  const { counters, turn } = setup();
  counters.badFrames++;
  expect(() => turn(true)).not.toThrow();
  expect(() => turn()).toThrow('node 1 drops a good frame');
});

/** Runs a save at index 5 on a full disk, beside an earlier file of that index. Returns the turn that ends it. */
function saveAgain(isSaved: boolean): () => void {
  const { group, turn } = setup();
  const valueFiles = new Set<number>();
  group.files.files = [{ index: 5, valueFiles: new Set() }];
  group.files.save = { meta: { index: 5 }, valueFiles };
  group.saving.isOutOfSpace = true;
  turn();
  group.files.save = null;
  if (isSaved) group.files.files = [{ index: 5, valueFiles }];
  return turn;
}

test('a saved snapshot clears the out-of-space flag', () => {
  expect(saveAgain(true)).toThrow('node 1 saved a snapshot');
});

test('an earlier file of the same index does not count as saved', () => {
  expect(saveAgain(false)).not.toThrow();
});
