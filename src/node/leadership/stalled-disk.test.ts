import { expect, test } from 'vitest';
import { millis } from '../../base/units.ts';
import type { NodeState } from '../state.ts';
import { DiskProgress, transferIfDiskStalled } from './stalled-disk.ts';

const ELECTION_TIMEOUT_MS = 300;

/** Simulates a disk that always has a pending write. `pendingTicket` gives the oldest. */
function isStalledAfter(
  turns: number,
  pendingTicket: (turn: number) => number,
  turnMs = 100,
): boolean {
  const diskProgress = new DiskProgress();
  for (let turn = 1; turn <= turns; turn++) {
    const unsynced = { tickets: [{ node: pendingTicket(turn) }] };
    const groups = [{ unsynced, raft: { config: {}, leading: null } }];
    const config = { electionTimeoutMs: ELECTION_TIMEOUT_MS };
    const node = {
      wal: {},
      diskProgress,
      now: millis(turn * turnMs),
      phase: 'serving',
      groups,
      awake: groups,
      config,
    };
    transferIfDiskStalled(node as unknown as NodeState);
  }
  return diskProgress.isStalled;
}

test('a busy disk that makes progress is not stalled', () => {
  expect(isStalledAfter(40, (turn) => turn)).toBe(false);
  expect(isStalledAfter(40, () => 1)).toBe(true);
});

test('a pause of the process does not count against the disk', () => {
  expect(isStalledAfter(2, () => 1, 10 * ELECTION_TIMEOUT_MS)).toBe(false);
});
