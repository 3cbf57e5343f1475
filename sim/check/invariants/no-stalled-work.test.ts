import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { StalledWorkCheck } from './no-stalled-work.ts';

const LEADER = { id: 2, store: 's2' };

function setup() {
  const raft = {
    config: { self: { id: 1, store: 's1' } },

    leading: null,
    leaderMember: LEADER as object | null,
    currentTerm: 3,
    lastTicket: 5,
    durableTicket: 4,
  };
  const outstanding = [{ isTracked: false }];
  const stream = { leader: LEADER, term: 3, outstanding, batched: { rows: { count: 0 } } };
  const waiting: { index: number }[] = [];
  const group = {
    raft,
    unsynced: { held: { count: 1 } },
    proposals: { waiting },
    store: { appliedIndex: 7, appliedTerm: 3 },
  };
  const connections = { logins: { users: { isKnown: true } } };
  const routing = { stream: stream as object | null, queues: new Map(), parkedCount: 0 };
  const park = (): void => {
    routing.queues.set(1, [{ parkedAt: 0, reasons: [] }]);
    routing.parkedCount = 1;
  };
  const routes = [{ id: 0, replica: group, routing }];
  const node = {
    config: { id: 1 },
    connections,
    userWatch: {},
    groups: [group],
    routes,
    records: [],
    space: { memory: { spill: 'off' } },
    values: { reads: new Map() },
    now: 100,
  };
  const stalledWork = new StalledWorkCheck();
  return {
    raft,
    routing,
    stream,
    waiting,
    park,
    turn: () => stalledWork.afterTurn(node as unknown as NodeState),
  };
}

test('held messages are sent when the sync completes', () => {
  const { raft, turn } = setup();
  turn();
  raft.durableTicket = 5;
  expect(turn).toThrow('holds messages after their sync');
});

test('requests are forwarded in the same turn', () => {
  const { stream, turn } = setup();
  stream.batched.rows.count = 1;
  expect(turn).toThrow('keeps requests that are for node 2');
});

test('forwarding stops one turn after the leadership ends', () => {
  const { raft, turn } = setup();
  raft.currentTerm = 4;
  turn();
  expect(turn).toThrow('still forwards to node 2, leader of term 3');
});

test('tracked requests may wait for the log of the next term, and others behind them', () => {
  const { raft, stream, park, turn } = setup();
  raft.currentTerm = 4;
  stream.outstanding[0]!.isTracked = true;
  park();
  turn();
  expect(turn).not.toThrow();
});

test('a request gets its reply when its entry is applied', () => {
  const { waiting, turn } = setup();
  waiting.push({ index: 8 });
  turn();
  waiting.push({ index: 7 });
  expect(turn).toThrow('applied entry 7 without replying');
});

test('parked requests continue once a leader is known', () => {
  const { raft, routing, park, turn } = setup();
  routing.stream = null;
  park();
  raft.leaderMember = null;
  turn();
  turn();
  raft.leaderMember = LEADER;
  turn();
  expect(turn).toThrow('keeps requests that are for node 2');
});
