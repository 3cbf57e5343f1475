/** A leader answers reads under a lease only while no other leader can have been elected. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { holdsLease } from '../../../src/core/raft/lease.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { type Knobs, startScenario, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const LEASED = { readLeases: true };

function isHolding(scenario: Scenario, id: number): boolean {
  const { wall, now } = scenario.state(id);
  return holdsLease(scenario.replica(id)!.raft, wall, now);
}

function start(knobs: Knobs = {}) {
  const scenario = startWritten(3, { settings: LEASED, ...knobs });
  const leader = scenario.awaitLeader();
  const [one, other] = scenario.others(leader) as [NodeId, NodeId];
  scenario.until(() => isHolding(scenario, leader) === scenario.knobs.settings.readLeases);
  return { scenario, leader, one, other, reader: scenario.client(leader) };
}

/** The followers campaign long before the lease ends, and the leader notices nothing for longer. */
function startImpatient() {
  const parts = start({ electionTimeoutMs: 1_500, heartbeatMs: 10, readLeaseMs: 1_000 });
  const { scenario, one, other } = parts;
  Object.assign(scenario.knobs, { electionTimeoutMs: 30 });
  scenario.powerCycle([one, other]);
  scenario.pass(1_200);
  expect(isHolding(scenario, parts.leader)).toBe(true);
  return parts;
}

test('a leader reads without its followers only while leases are on and it holds one', () => {
  const { scenario, leader, reader } = start({ settings: { readLeases: false } });
  for (const value of [1, 0, 1]) {
    scenario.heal();
    scenario.propose(leader, encodeSetting({ name: 'readLeases', value }));
    scenario.pass(100);
    scenario.isolate(leader);
    expect(reader.readSoon('k')).toBe(value === 1 ? 'old' : null);
  }
  scenario.pass(scenario.knobs.readLeaseMs);
  // The reader's replies are counted with a delay.
  expect(scenario.state(leader).counters.leaseReads).toBe(2);
  expect(reader.readSoon('k')).toBe(null);
  scenario.finish();
});

test('a read under a lease waits for the write before it on its connection', () => {
  const { scenario, reader } = start();
  scenario.slowSyncs(40);
  reader.put('k', 'new');
  scenario.pass(10);
  reader.get('k');
  expect(reader.answer()?.value).toBe('new');
  scenario.finish();
});

test('a lease does not return after a transfer that may still happen', () => {
  const { scenario, leader, one, reader } = start();
  scenario.pause(one);
  scenario.transfer(leader, one);
  scenario.pass(scenario.timeouts(2));
  expect(scenario.leaderState()!.leading!.transfer).toBe(null);
  scenario.isolate(leader);
  scenario.resume(one);
  scenario.writeAtNewLeader(leader);
  expect(reader.readSoon('k')).toBe(null);
  scenario.finish();
});

test('a lease ends in time with a slow clock against fast ones and shorter election timeouts', () => {
  const { scenario, leader, reader } = startImpatient();
  for (const id of scenario.world.nodes) {
    scenario.world.clock(id).drift('both', id === leader ? -45_000 : 45_000);
  }
  scenario.pass(100);
  scenario.isolate(leader);
  scenario.pass(800);
  expect(reader.readSoon('k')).toBe('old');
  scenario.writeAtNewLeader(leader);
  expect(reader.readSoon('k')).toBe(null);
  scenario.finish();
});

test('a voter that restarts withholds its vote for one lease', () => {
  const { scenario, leader, one, other, reader } = startImpatient();
  scenario.cut(leader, one);
  scenario.pass(1_100);
  scenario.isolate(leader);
  scenario.powerCycle([other]);
  expect(reader.readSoon('k')).toBe('old');
  scenario.writeAtNewLeader(leader);
  expect(reader.readSoon('k')).toBe(null);
  scenario.finish();
});

test.each(['pause', 'suspend'] as const)('a lease runs out during a %s', (verb) => {
  const { scenario, leader, reader } = start();
  scenario.isolate(leader);
  scenario[verb](leader);
  scenario.writeAtNewLeader(leader);
  scenario.resume(leader);
  expect(reader.readSoon('k')).toBe(null);
  scenario.finish();
});

test('a lease needs a quorum of the newest members', () => {
  const { scenario, leader, one, other } = start({ electionTimeoutMs: 1_000 });
  scenario.cut(leader, other);
  scenario.pass(2 * scenario.knobs.readLeaseMs);
  expect(isHolding(scenario, leader)).toBe(true);
  const member = (id: number) => scenario.state(id).self!;
  scenario.reconfigure(leader, [member(leader), member(other)], [member(one)]);
  scenario.until(
    () => scenario.leaderState()!.configurations.at(-1)!.configuration.outgoing.length > 0,
  );
  expect(isHolding(scenario, leader)).toBe(false);
});

test('the leaders of idle groups keep their leases', () => {
  const scenario = startScenario(3, { settings: { ...LEASED, groupCount: 3 } }, { clients: 0 });
  const group = scenario.groupOf('k');
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(3_000);
  const leader = scenario.leader(group)!;
  const reader = scenario.client(leader);
  scenario.isolate(leader);
  expect(reader.readSoon('k')).toBe('old');
});
