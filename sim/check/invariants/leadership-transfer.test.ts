import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { LeadershipTransferCheck } from './leadership-transfer.ts';

const ELECTION_TIMEOUT_MS = 300;
const TARGET = { id: 2, store: 'b' };

function setup() {
  const check = new LeadershipTransferCheck();
  const wal = { doneEnd: { sequence: 1, offset: 0 } };
  const tickets = [{ node: 7 }];
  const leading = {
    transfer: null as object | null,
    progress: [{ member: TARGET, matchIndex: 7 }],
  };
  const raft = { leading, durableIndex: 5, candidate: null as object | null };
  const groups = [{ raft, drain: null, unsynced: { tickets } }];
  const config = { id: 1, electionTimeoutMs: ELECTION_TIMEOUT_MS };
  const space = { level: 'ample', transferredAt: 0 };
  const runCheck = (now: number, isStalled: boolean, stopping: object | null = null): void => {
    const diskProgress = { isStalled, since: now };
    check.afterTurn({
      config,
      wal,
      diskProgress,
      space,
      now,
      groups,
      stopping,
    } as unknown as NodeState);
  };
  return {
    wal,
    tickets,
    leading,
    raft,
    space,
    runCheck,
    requestTransfer: () => check.onTransferRequest(config.id as NodeId),
  };
}

test('a disk is stalled once a write has waited for two election timeouts', () => {
  const { tickets, runCheck } = setup();
  runCheck(100, false);
  runCheck(100 + 2 * ELECTION_TIMEOUT_MS, true);
  tickets.shift();
  expect(() => runCheck(800, true)).toThrow('treats a working disk as stalled');
});

test('a disk that finishes a flush is not stalled, although the write still waits', () => {
  const { wal, runCheck } = setup();
  runCheck(100, false);
  wal.doneEnd = { sequence: 1, offset: 4_096 };
  runCheck(500, false);
  expect(() => runCheck(800, true)).toThrow('treats a working disk as stalled');
});

test('a transfer for a stalled disk needs a target that is ahead', () => {
  const { leading, raft, runCheck } = setup();
  runCheck(100, false);
  leading.transfer = { target: TARGET };
  runCheck(800, true);
  raft.durableIndex = 7;
  runCheck(900, true);
  leading.transfer = { target: TARGET };
  expect(() => runCheck(1_500, true)).toThrow('is not ahead');
});

test('a stopping leader with a stalled disk may choose any target', () => {
  const { leading, raft, runCheck } = setup();
  raft.durableIndex = 7;
  runCheck(100, false);
  leading.transfer = { target: TARGET };
  expect(() => runCheck(800, true, {})).not.toThrow();
});

test('a leader low on disk space may choose any target, in that turn only', () => {
  const { leading, raft, space, runCheck } = setup();
  raft.durableIndex = 7;
  runCheck(100, false);
  leading.transfer = { target: TARGET };
  Object.assign(space, { level: 'short', transferredAt: 800 });
  runCheck(800, true);
  leading.transfer = { target: TARGET };
  expect(() => runCheck(1_500, true)).toThrow('is not ahead');
});

test('an operator may choose any target, in that turn only', () => {
  const { leading, raft, runCheck, requestTransfer } = setup();
  raft.durableIndex = 7;
  runCheck(100, false);
  leading.transfer = { target: TARGET };
  requestTransfer();
  runCheck(800, true);
  leading.transfer = { target: TARGET };
  expect(() => runCheck(1_500, true)).toThrow('is not ahead');
});

test('a stopping node accepts no new transfer, but may finish an earlier campaign', () => {
  const { raft, runCheck } = setup();
  const stopping = {};
  raft.candidate = { isTransfer: true };
  runCheck(100, false, stopping);
  runCheck(110, false, stopping);
  raft.candidate = { isTransfer: false };
  runCheck(120, false, stopping);
  raft.candidate = { isTransfer: true };
  expect(() => runCheck(130, false, stopping)).toThrow('accepts a leadership transfer');
});
