import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { HandedCheck } from './leadership-transfer.ts';

const ELECTION_TIMEOUT_MS = 300;
const HEIR = { id: 2, store: 'b' };

function bench() {
  const check = new HandedCheck();
  const wal = {};
  const tickets = [{ node: 7 }];
  const leading = { transfer: null as object | null, progress: [{ member: HEIR, matchIndex: 7 }] };
  const raft = { leading, durableIndex: 5, candidate: null as object | null };
  const groups = [{ raft, tickets }];
  const config = { id: 1, electionTimeoutMs: ELECTION_TIMEOUT_MS };
  const room = { level: 'ample', handedAt: 0 };
  const look = (now: number, isStalled: boolean, stopping: object | null = null): void => {
    const pace = { isStalled, since: now };
    check.afterTurn({ config, wal, pace, room, now, groups, stopping } as unknown as NodeState);
  };
  return { tickets, leading, raft, room, look, tell: () => check.told(config.id as NodeId) };
}

test('a disk stands still when a write has waited for two election timeouts', () => {
  const { tickets, look } = bench();
  look(100, false);
  look(100 + 2 * ELECTION_TIMEOUT_MS, true);
  tickets.shift();
  expect(() => look(800, true)).toThrow('takes a disk for stalled that works');
});

test('whoever is given the office for its sake holds more', () => {
  const { leading, raft, look } = bench();
  look(100, false);
  leading.transfer = { target: HEIR };
  look(800, true);
  raft.durableIndex = 7;
  look(900, true);
  leading.transfer = { target: HEIR };
  expect(() => look(1_500, true)).toThrow('somebody who holds no more');
});

test('who is asked to stop while its disk stands still gives the office to whoever there is', () => {
  const { leading, raft, look } = bench();
  raft.durableIndex = 7;
  look(100, false);
  leading.transfer = { target: HEIR };
  expect(() => look(800, true, {})).not.toThrow();
});

test('who is short of room, too, gives the office to whoever has some, and the next turn is judged again', () => {
  const { leading, raft, room, look } = bench();
  raft.durableIndex = 7;
  look(100, false);
  leading.transfer = { target: HEIR };
  Object.assign(room, { level: 'short', handedAt: 800 });
  look(800, true);
  leading.transfer = { target: HEIR };
  expect(() => look(1_500, true)).toThrow('somebody who holds no more');
});

test('an operator gives the office to whomever it likes, and the next turn is judged again', () => {
  const { leading, raft, look, tell } = bench();
  raft.durableIndex = 7;
  look(100, false);
  leading.transfer = { target: HEIR };
  tell();
  look(800, true);
  leading.transfer = { target: HEIR };
  expect(() => look(1_500, true)).toThrow('somebody who holds no more');
});

test('who stops takes over no office, but for one that was its own to win before', () => {
  const { raft, look } = bench();
  const stopping = {};
  raft.candidate = { isTransfer: true };
  look(100, false, stopping);
  look(110, false, stopping);
  raft.candidate = { isTransfer: false };
  look(120, false, stopping);
  raft.candidate = { isTransfer: true };
  expect(() => look(130, false, stopping)).toThrow('takes over the office that it is handed');
});
