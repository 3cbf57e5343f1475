/** Time without a leader does not count against a lease (ADR 0039). */
import { describe, expect, test } from 'vitest';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const TTL_MS = 6000;
const OUTAGE_MS = 2 * TTL_MS;
const ALL = [1, 2, 3];

/** A lease with an attached key, and a plain key with the same time to live. */
function start(groupCount: number) {
  const settings = { groupCount };
  const scenario = startWritten(3, { settings }, 'first', '');
  const ask = (...commands: string[]) => new ScriptedRedisClient(scenario, 1).ask(...commands);
  const token = ask(`LEASE GRANT {a}lease ${TTL_MS}`)[0]!.slice(1, -2);
  ask('MULTI', `LEASE ATTACH {a}lease ${token} 1 {a}key`, 'SET {a}key v', 'EXEC');
  ask(`SET {a}plain v PX ${TTL_MS}`);
  const group = scenario.groupOf('{a}');
  const hasLease = () => scenario.replica(1, group)!.store.table.expiringLeases > 0;
  return { scenario, ask, token, group, hasLease };
}

function stopFor(scenario: Scenario, ids: readonly number[]): void {
  for (const id of ids) scenario.powerOff(id);
  scenario.pass(OUTAGE_MS);
  for (const id of ids) scenario.start(id);
}

const OUTAGES = {
  'a lost quorum': (scenario: Scenario) => stopFor(scenario, [2, 3]),
  'a restart of all nodes': (scenario: Scenario) => stopFor(scenario, ALL),
  'a pause of all nodes': (scenario: Scenario) => {
    for (const id of ALL) scenario.pause(id);
    scenario.pass(OUTAGE_MS);
    for (const id of ALL) scenario.resume(id);
  },
};

function awaitLeader({ scenario, group }: ReturnType<typeof start>): void {
  scenario.pass(200);
  scenario.until(() => {
    const replica = scenario.replica(1, group);
    const term = scenario.leaderState(group)?.currentTerm;
    return replica !== null && replica.store.appliedTerm === term && replica.raft.leader !== 0;
  });
}

describe.each([1, 4])('with %d groups', (groupCount) => {
  test.each(Object.entries(OUTAGES))(
    'a lease outlives %s, and a plain key does not',
    (_, outage) => {
      const started = start(groupCount);
      const { scenario, ask, token, hasLease } = started;
      scenario.pass(1500);
      outage(scenario);
      awaitLeader(started);
      const [key, plain, left] = ask('GET {a}key', 'EXISTS {a}plain', 'PTTL {a}lease');
      expect([key, plain]).toEqual(['$1\r\nv\r\n', ':0\r\n']);
      expect(Number(left!.slice(1))).toBeLessThanOrEqual(TTL_MS - 500);
      expect(ask(`LEASE RENEW {a}lease ${token} ${TTL_MS}`)).toEqual(['+OK\r\n']);
      scenario.pass(TTL_MS - 100);
      expect(hasLease()).toBe(true);
      // Several groups move their leaders after an outage, and each move spares up to a second.
      scenario.until(() => !hasLease(), { ms: groupCount === 1 ? 300 : 2300 });
      expect(ask('EXISTS {a}key')).toEqual([':0\r\n']);
      scenario.finish();
    },
  );
});

test.each([100, 700])('a lease without a holder ends if the leader changes every %d ms', (ms) => {
  const { scenario, hasLease } = start(1);
  for (let passedMs = 0; passedMs < 3 * TTL_MS && hasLease(); passedMs += ms) {
    const leader = scenario.awaitLeader();
    scenario.transfer(leader, scenario.others(scenario.leader())[0]!);
    scenario.pass(ms);
  }
  expect(hasLease()).toBe(false);
  scenario.finish();
});

test('an idle leader writes an entry a second while it has a lease, and then none', () => {
  const { scenario, ask } = start(1);
  const entriesIn = (ms: number): number => {
    const before = scenario.log(1).lastIndex;
    scenario.pass(ms);
    return scenario.log(1).lastIndex - before;
  };
  ask('DEL {a}plain');
  scenario.pass(1200);
  expect(entriesIn(3003)).toBe(3);
  ask('DEL {a}lease');
  scenario.converge();
  expect(entriesIn(3000)).toBe(0);
});
