/**
 * Data below the lowest served feature level (src/node/lifecycle/old-level.ts).
 *
 * Nodes with a lower `levelMin` stand for the release that wrote it. test/system/integration opens
 * the data of the real releases.
 */
import { expect, test } from 'vitest';
import { type GroupId, nodeId } from '../../../src/base/units.ts';
import { SERVED_LEVEL_MIN, SINCE } from '../../../src/core/capabilities.ts';
import { levelOf, loggedLevel } from '../../../src/node/replication/feature-level.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { type Knobs, startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const ALL = [1, 2, 3];
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const RAISE = encodeSetting({ name: 'featureLevel', value: SERVED_LEVEL_MIN });

/** Three nodes that serve at an old level, and hold `KEYS`. */
function startOld(featureLevel: number, groupCount = 1, knobs: Knobs = {}, seed = '1'): Scenario {
  const settings = { featureLevel, groupCount };
  const scenario = startScenario(3, { ...knobs, levelMin: 1, settings }, { clients: 0 }, seed);
  for (const key of KEYS) scenario.request((client) => client.put(key, key));
  scenario.converge();
  return scenario;
}

/** Stops the nodes, and starts them with this version. */
function upgrade(scenario: Scenario, ids: readonly number[], raisesLevel: boolean): void {
  for (const id of ids) {
    scenario.cluster.ownKnobs.set(nodeId(id), { levelMin: SERVED_LEVEL_MIN, raisesLevel });
  }
  scenario.powerCycle(ids);
}

const admitsClients = (scenario: Scenario, id: number): boolean =>
  scenario.cluster.node(nodeId(id))?.state.connections.logins.users.isKnown === true;

function expectRaised(scenario: Scenario, ids: readonly number[]): void {
  const isRaised = (id: number, group: GroupId): boolean => {
    const replica = scenario.replica(id, group);
    return replica !== null && levelOf(replica) === SERVED_LEVEL_MIN;
  };
  scenario.until(() => ids.every((id) => scenario.groups.every((group) => isRaised(id, group))));
  for (const key of KEYS) expect(scenario.read(key)).toBe(key);
}

function expectStopped(scenario: Scenario, ids: readonly number[]): void {
  scenario.expectsFailures = true;
  scenario.until(() => scenario.failures.length === ids.length);
  const messages = scenario.failures.splice(0).map(({ message }) => message);
  for (const id of ids) {
    expect(messages).toContainEqual(expect.stringMatching(`node ${id}: DATA_DIR_TOO_OLD`));
  }
  scenario.expectsFailures = false;
}

test.each([1, 2, 3, 4, 5, 6])(
  'nodes stop at level %i, and raise it only with the flag',
  (level) => {
    const scenario = startOld(level);
    scenario.takeFirstSnapshot(1);
    upgrade(scenario, ALL, false);
    expectStopped(scenario, ALL);
    upgrade(scenario, ALL, true);
    expectRaised(scenario, ALL);
    scenario.finish();
  },
);

test.each([1, 4])('two of three nodes raise %i groups, and the third follows later', (groups) => {
  const scenario = startOld(SINCE.groups, groups);
  scenario.powerOff(3);
  upgrade(scenario, [1, 2], true);
  expectRaised(scenario, [1, 2]);
  upgrade(scenario, [3], false);
  expectStopped(scenario, [3]);
  upgrade(scenario, [3], true);
  expectRaised(scenario, ALL);
  scenario.converge();
  upgrade(scenario, ALL, false);
  expectRaised(scenario, ALL);
  scenario.finish();
});

test('a node without a quorum raises nothing, and answers no read', () => {
  const scenario = startOld(SINCE.groups);
  scenario.takeFirstSnapshot(1);
  for (const id of [2, 3]) scenario.powerOff(id);
  upgrade(scenario, [1], true);
  scenario.pass(scenario.timeouts(10));
  expect(loggedLevel(scenario.replica(1)!)).toBe(SINCE.groups);
  const client = scenario.client(1);
  client.getStale('a');
  expect(client.answer()?.code).toBe('UNAVAILABLE');
  upgrade(scenario, [2, 3], true);
  expectRaised(scenario, ALL);
  scenario.finish();
});

test.each(['1', '2', '3', '4', '5', '6'])('a raise outlasts power cuts, with seed %s', (seed) => {
  const scenario = startOld(SINCE.groups, Number(seed) % 2 === 0 ? 4 : 1, {}, seed);
  const stream = scenario.world.streams.stream('power cuts');
  const admitsOnlyIfRaised = (id: number): boolean =>
    !admitsClients(scenario, id) ||
    scenario.state(id).groups.every((group) => levelOf(group) === SERVED_LEVEL_MIN);
  const loggedRaises = (): number => {
    expect(ALL.every(admitsOnlyIfRaised)).toBe(true);
    return scenario.replicas().filter((it) => loggedLevel(it) === SERVED_LEVEL_MIN).length;
  };
  scenario.slowSyncs(2);
  upgrade(scenario, ALL, true);
  for (let replicas = 1; replicas <= 3 * scenario.groups.length; replicas++) {
    scenario.until(() => loggedRaises() >= replicas, { stepUs: 200 });
    scenario.pass(stream.between(0, 3));
    scenario.powerCycle(stream.pick([ALL, [1], [2], [3], [1, 2]]));
  }
  expectRaised(scenario, ALL);
  scenario.finish();
});

test('a node whose snapshot is old and whose log has the raise needs no flag', () => {
  const scenario = startOld(SINCE.groups);
  for (const id of ALL) scenario.takeFirstSnapshot(id);
  const oldIndex = scenario.snapshotIndex(1);
  scenario.proposeAtLeader([RAISE]);
  expectRaised(scenario, ALL);
  for (const id of [2, 3]) scenario.powerOff(id);
  upgrade(scenario, [1], false);
  scenario.pass(scenario.timeouts(10));
  expect(admitsClients(scenario, 1)).toBe(false);
  upgrade(scenario, [2, 3], false);
  expectRaised(scenario, ALL);
  scenario.until(() => scenario.snapshotIndex(1) > oldIndex);
  scenario.finish();
});

test('a node stops once the raise in its log turns out to be lost', () => {
  const scenario = startOld(SINCE.groups);
  const old = scenario.awaitLeader();
  scenario.isolate(old);
  scenario.propose(old, RAISE);
  scenario.writeAtNewLeader(old);
  upgrade(scenario, [old], false);
  scenario.until(() => scenario.replica(old) !== null);
  expect(loggedLevel(scenario.replica(old)!)).toBe(SERVED_LEVEL_MIN);
  scenario.heal();
  expectStopped(scenario, [old]);
  expect(scenario.replicas().map(levelOf)).toEqual([SINCE.groups, SINCE.groups]);
});

test('an empty node without the flag replays the old entries of a raised cluster', () => {
  const scenario = startOld(SINCE.transactions, 1, { appendEntriesMax: 1 });
  scenario.proposeAtLeader([RAISE]);
  expectRaised(scenario, ALL);
  const follower = scenario.follower();
  scenario.cluster.ownKnobs.set(nodeId(follower), { levelMin: SERVED_LEVEL_MIN });
  scenario.replaceDisk(follower);
  expectRaised(scenario, ALL);
  scenario.finish();
});

test('a node without its snapshot does not take a refused level in its log for that of its data', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('a', 'a'));
  const id = scenario.follower();
  scenario.takeFirstSnapshot(id);
  scenario.proposeAtLeader([encodeSetting({ name: 'featureLevel', value: SINCE.groups })]);
  scenario.request((client) => client.put('b', 'b'));
  scenario.converge();
  scenario.pass(500);
  scenario.powerOff(id);
  for (const { file } of scenario.files(id, '.snapshot')) {
    file.damage(file.size() - 9, 1, (bytes) => bytes.fill(bytes[0]! ^ 1));
  }
  scenario.start(id);
  scenario.until(() => scenario.replica(id) !== null);
  expect(scenario.replica(id)!.rebuild).toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
  expect(loggedLevel(scenario.replica(id)!)).toBe(SINCE.groups);
  scenario.until(() => scenario.replica(id)!.rebuild === null);
  scenario.finish();
});
