/** Followers replace a leader whose process is gone at once, and any other after the election timeout. */
import { expect, test } from 'vitest';
import { groupId, nodeId } from '../../../src/base/units.ts';
import { DEFAULT_SETTINGS, type SettingChange } from '../../../src/core/settings.ts';
import type { Settings } from '../../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const { electionTimeoutMs, heartbeatMs, readLeaseMs } = NODE_DEFAULTS;

function start(settings: Partial<Settings> = {}, nodes = 3) {
  const knobs = { electionTimeoutMs, heartbeatMs, readLeaseMs, settings };
  const scenario = startScenario(nodes, knobs, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(1_000);
  const leader = scenario.awaitLeader();
  return { scenario, leader, term: termOf(scenario), reader: scenario.client(leader) };
}

const termOf = (scenario: Scenario): number => scenario.leaderState()!.currentTerm;

function change(scenario: Scenario, setting: SettingChange): void {
  const command = encodeSetting(setting);
  scenario.propose(scenario.awaitLeader(), command);
}

function failoverMs(scenario: Scenario, old: number): number {
  const sinceUs = scenario.nowUs();
  scenario.awaitNewLeader(old);
  return (scenario.nowUs() - sinceUs) / 1000;
}

function delayFrames(scenario: Scenario, ms: number): void {
  const delay = { min: ms * 1000, spread: 1, max: ms * 1000 + 1 };
  Object.assign(scenario.world.config.net.peers.frames, { delay });
}

function refuseAll(scenario: Scenario, leader: number): void {
  for (const id of scenario.others(leader)) scenario.world.net.refuse(id, nodeId(leader));
}

function expectNoStaleRead({ scenario, leader, reader }: ReturnType<typeof start>): void {
  scenario.writeAtNewLeader(leader);
  expect(reader.readSoon('k')).toBe(null);
  scenario.finish();
}

test.each([
  [3, 1],
  [5, 1],
  [3, 40],
  [5, 125],
])('%i nodes that are %i ms apart replace a killed leader in two round trips', (nodes, ms) => {
  const { scenario, leader, term } = start({}, nodes);
  delayFrames(scenario, ms);
  scenario.exit(leader);
  expect(failoverMs(scenario, leader)).toBeLessThan(4 * ms + 50);
  expect(termOf(scenario)).toBe(term + 1);
});

test.each([0, 1])(
  'the longer log wins at once, even if follower %i lags and notices late',
  (at) => {
    const { scenario, leader, reader } = start();
    const [late, ahead] = [scenario.others(leader)[at]!, scenario.others(leader)[1 - at]!];
    scenario.cut(leader, late);
    reader.retry(() => reader.put('k', 'new'), 'the leader takes no write');
    scenario.exit(leader);
    scenario.pass(60);
    scenario.world.net.refuse(late, nodeId(leader));
    expect(failoverMs(scenario, leader)).toBeLessThan(50);
    expect(scenario.leader()).toBe(ahead);
  },
);

test('sleeping groups fail over at once too', () => {
  const { scenario } = start({ groupCount: 5 });
  scenario.pass(4_000);
  scenario.exit(scenario.leader(groupId(1))!);
  scenario.pass(60);
  for (let id = 0; id < 5; id++) expect(scenario.leader(groupId(id))).not.toBe(null);
});

test('with read leases the promise is kept', () => {
  const { scenario, leader } = start({ readLeases: true });
  scenario.exit(leader);
  const ms = failoverMs(scenario, leader);
  expect(ms).toBeGreaterThanOrEqual(readLeaseMs - heartbeatMs);
  expect(ms).toBeLessThan(readLeaseMs + 50);
});

test('a follower whose own link is refused does not depose the leader', () => {
  const { scenario, leader, term } = start();
  for (const id of scenario.others(leader)) {
    scenario.world.net.refuse(id, nodeId(leader));
    scenario.until(() => scenario.replica(id)!.raft.role === 'pre-candidate', { ms: 50 });
    scenario.pass(2_000);
    scenario.heal();
    scenario.pass(300);
  }
  expect([scenario.leader(), termOf(scenario)]).toEqual([leader, term]);
});

test('followers keep their promise before they know that leases are on', () => {
  const parts = start({}, 5);
  const { scenario, leader, reader } = parts;
  // Two followers commit the change. The other two cannot apply it, but renew the lease.
  const [early, late] = [scenario.others(leader).slice(0, 2), scenario.others(leader).slice(2)];
  for (const id of late) scenario.stallDisk(id, 900);
  change(scenario, { name: 'readLeases', value: 1 });
  scenario.pass(150);
  for (const id of early) scenario.cut(leader, id);
  scenario.pass(700);
  for (const id of late) expect(scenario.replica(id)!.store.settings!.readLeases).toBe(false);
  refuseAll(scenario, leader);
  expect(reader.readSoon('k')).toBe('old');
  expectNoStaleRead(parts);
});

test('the rounds before leases were turned on give no lease', () => {
  const parts = start();
  const { scenario, leader } = parts;
  scenario.awaitHeartbeat(leader);
  change(scenario, { name: 'readLeases', value: 1 });
  scenario.until(() => scenario.replica(leader)!.store.settings!.readLeases);
  refuseAll(scenario, leader);
  expectNoStaleRead(parts);
});

test('a promise outlasts the turning off of leases', () => {
  const { scenario, leader } = start({ readLeases: true });
  change(scenario, { name: 'readLeases', value: 0 });
  scenario.pass(150);
  refuseAll(scenario, leader);
  expect(failoverMs(scenario, leader)).toBeGreaterThanOrEqual(readLeaseMs - 150);
});

test.each([1, 3])('a longer election timeout lets the leaders of %i groups pause', (groupCount) => {
  const { scenario } = start({ groupCount });
  change(scenario, { name: 'electionTimeoutMs', value: 5_000 });
  scenario.pass(300);
  const group = scenario.groupOf('k');
  const leader = scenario.leader(group)!;
  const follower = scenario.others(leader)[0]!;
  const term = scenario.leaderState(group)!.currentTerm;
  scenario.pause(leader);
  scenario.pass(4_500);
  expect(scenario.replica(follower, group)!.raft).toMatchObject({ leader, currentTerm: term });
  expect(scenario.state(follower).config.requestTimeoutMs).toBe(25_000);
  scenario.resume(leader);
  scenario.finish();
});

test('a lease survives changes of the election timeout, and a shorter one counts at once', () => {
  const parts = start({ readLeases: true });
  const { scenario, leader, reader } = parts;
  for (const value of [5_000, 500]) {
    change(scenario, { name: 'electionTimeoutMs', value });
    scenario.pass(600);
  }
  scenario.isolate(leader);
  expect(reader.readSoon('k')).toBe('old');
  expect(failoverMs(scenario, leader)).toBeLessThan(1_100);
  expectNoStaleRead(parts);
});

test('a cluster on very slow links restarts with the election timeout of its flags', () => {
  const { scenario } = start({ named: { ...DEFAULT_SETTINGS.named, electionTimeoutMs: 4_000 } });
  delayFrames(scenario, 600);
  scenario.powerCycle(scenario.world.nodes);
  scenario.until(() => (scenario.leaderState()?.commitIndex ?? 0) > 1, { ms: 60_000 });
  expect(scenario.leaderState()!.config.electionTimeoutMs).toBe(4_000);
});
