import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { PromptCheck } from './no-stalled-work.ts';

const LEADER = { id: 2, store: 's2' };

function bench() {
  const raft = {
    config: { self: { id: 1, store: 's1' } },
    leader: 2,
    leaderMember: LEADER as object | null,
    currentTerm: 3,
    lastTicket: 5,
    durableTicket: 4,
  };
  const stream = { leader: LEADER, term: 3, gathered: { rows: { count: 0 } } };
  const waiting: { index: number }[] = [];
  const parked: object[] = [];
  const group = { raft, held: { count: 1 }, stream, waiting, parked, store: { appliedIndex: 7 } };
  const node = { config: { id: 1 }, groups: [group], records: [], now: 100 };
  const prompt = new PromptCheck();
  return {
    raft,
    stream,
    waiting,
    parked,
    turn: () => prompt.afterTurn(node as unknown as NodeState),
  };
}

test('what waits for the disk leaves when the disk has answered', () => {
  const { raft, turn } = bench();
  turn();
  raft.durableTicket = 5;
  expect(turn).toThrow('holds back what its disk has confirmed');
});

test('requests for another node leave with their turn', () => {
  const { stream, turn } = bench();
  stream.gathered.rows.count = 1;
  expect(turn).toThrow('keeps requests that are for node 2');
});

test('an office that is over is asked for nothing from the next turn on', () => {
  const { raft, turn } = bench();
  raft.currentTerm = 4;
  turn();
  expect(turn).toThrow('asks node 2 for what it led in 3');
});

test('who waits for an entry is told when it is applied', () => {
  const { waiting, turn } = bench();
  waiting.push({ index: 8 });
  turn();
  waiting.push({ index: 7 });
  expect(turn).toThrow('has applied entry 7, and tells nobody');
});

test('who waited for a leader goes on when it is known', () => {
  const { raft, parked, turn } = bench();
  parked.push({});
  raft.leader = 0;
  turn();
  turn();
  raft.leader = 2;
  turn();
  expect(turn).toThrow('keeps requests that are for node 2');
});
