import { expect, test } from 'vitest';
import { term, ZERO_INDEX } from '../../../src/base/units.ts';
import { newLog } from '../../../src/core/raft/log.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { PretextCheck } from './no-false-rejections.ts';

function bench() {
  const counters = { badFrames: 0, proposalsFailed: { overloaded: 0 } };
  const group = {
    raft: {
      commitIndex: 0,
      currentTerm: 3,
      log: newLog(ZERO_INDEX, term(0)),
      leading: {} as object | null,
    },
    waiting: [] as object[],
    givenUp: null as object | null,
    files: { save: null as object | null, files: [] as object[] },
    isSnapshotRoomless: false,
  };
  const node = { config: { id: 1 }, counters, groups: [group] } as unknown as NodeState;
  const check = new PretextCheck();
  const turn = (isGarbled = false) => check.afterTurn(node, isGarbled);
  turn();
  return { counters, group, turn };
}

test('who has nothing to do is not too busy', () => {
  const { counters, turn } = bench();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('who waits for an entry may be, and who has just waited for one', () => {
  const { counters, group, turn } = bench();
  group.waiting = [{}];
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  group.waiting = [];
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('what was given up counts in its own term', () => {
  const { counters, group, turn } = bench();
  group.givenUp = { index: 9, term: 3 };
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  group.givenUp = { index: 9, term: 2 };
  turn();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('who has lost an office may have had something to do in it', () => {
  const { counters, group, turn } = bench();
  group.raft.leading = null;
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).not.toThrow();
  counters.proposalsFailed.overloaded++;
  expect(() => turn()).toThrow('node 1 has nothing to do');
});

test('no frame is bad that nobody has damaged', () => {
  const { counters, turn } = bench();
  counters.badFrames++;
  expect(() => turn(true)).not.toThrow();
  expect(() => turn()).toThrow('node 1 drops a good frame');
});

test('a disk that has kept a snapshot has room for one', () => {
  const { group, turn } = bench();
  group.files.save = { meta: { index: 5 } };
  group.isSnapshotRoomless = true;
  turn();
  group.files.save = null;
  expect(() => turn()).not.toThrow();
  group.files.save = { meta: { index: 6 } };
  turn();
  group.files.files = [{ index: 6 }];
  group.files.save = null;
  expect(() => turn()).toThrow('node 1 has kept a snapshot');
});
