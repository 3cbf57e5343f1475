import { describe, expect, test } from 'vitest';
import { type GroupId, groupId, type NodeId, nodeId } from '../../../src/base/units.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { encodeChanges } from '../../../src/core/settings.ts';
import { CATALOG_GROUP, OPERATION } from '../../../src/core/types.ts';
import { footprintBytes } from '../../../src/core/wal/state.ts';
import { type PlacementStatus, placementStatus } from '../../../src/node/placement/status.ts';
import { exceedsShare } from '../../../src/node/storage/shares.ts';
import { drawSettings } from '../../faults/random-settings.ts';
import { hasConverged } from '../../run/liveness.ts';
import { encodePut, encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { type Knobs, startGrowing } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const OK = '+OK\r\n';
const LIMIT = { ms: 60_000, stepUs: 50_000 };
const AT_LEVEL_8 = {
  settings: { groupCount: groupCountFor(2), featureLevel: 8 },
  balanceMs: 0,
};

interface Shape {
  readonly nodes: number;
  readonly founders?: number;
  readonly groups?: number;
  readonly zones?: number;
}

/** A cluster at rest, with a key in every group. */
function start({ nodes, founders = nodes, groups = 3, zones = 0 }: Shape, knobs: Knobs = {}) {
  const settings = { groupCount: groupCountFor(groups) };
  const quick = { healAfterMs: 1_000, probePeriodMs: 100, balanceMs: 50, heartbeatMs: 50 };
  const scenario = startGrowing(founders, nodes, { settings, ...quick, ...knobs }, zones);
  for (const client of scenario.workload) client.isStopped = true;
  rest(scenario, scenario.world.nodes.slice(0, founders));
  for (const group of scenario.groups.slice(1)) write(scenario, group);
  return scenario;
}

function rest(scenario: Scenario, ids: readonly number[] = scenario.world.nodes): void {
  scenario.until(() => hasConverged(scenario.cluster, ids as NodeId[]), LIMIT);
}

function write(scenario: Scenario, group: number, bytes = 8): void {
  scenario.proposeAtLeader([encodePut(`key ${group}`, new Uint8Array(bytes))], groupId(group));
}

const statusOf = (scenario: Scenario): PlacementStatus =>
  placementStatus(scenario.state(scenario.awaitLeader()))!;

const ask = (scenario: Scenario, command: string): string =>
  new ScriptedRedisClient(scenario, scenario.awaitLeader(), '127.0.0.1:1').ask(command)[0]!;

const loadsOf = (scenario: Scenario): number[] =>
  statusOf(scenario).nodes.map(({ groups }) => groups.length);

const levelsOf = (scenario: Scenario): number[] => [
  ...new Set(scenario.replicas().map(({ store }) => store.settings!.featureLevel)),
];

const heldBy = (scenario: Scenario, id: number): number[] =>
  scenario
    .state(id)
    .groups.slice(1)
    .map((group) => group.id);

const awaitHealing = (scenario: Scenario, state: PlacementStatus['healing']): void =>
  scenario.until(() => statusOf(scenario).healing === state, LIMIT);

/** A node with groups that does not vote in the catalog's group, or else any. */
function victimOf(scenario: Scenario, except: readonly number[] = []): number {
  const { nodes, groups } = statusOf(scenario);
  const holders = nodes.filter(({ id, groups: held }) => held.length > 0 && !except.includes(id));
  return (holders.find(({ id }) => !groups[0]!.voters.includes(id)) ?? holders.at(-1)!).id;
}

describe('placement', () => {
  test('a new cluster spreads replicas over zones, and leaders over nodes', () => {
    const scenario = start({ nodes: 6, groups: 12, zones: 3 });
    const { nodes, groups, blocked } = statusOf(scenario);
    expect(nodes.map((node) => [node.groups.length, node.leads.length])).toEqual(
      Array(6).fill([6, 2]),
    );
    expect(groups.slice(1).map(({ voters }) => new Set(voters.map((id) => id % 3)).size)).toEqual(
      Array(12).fill(3),
    );
    expect([groups[0]!.voters.length, groups[0]!.learners.length, blocked]).toEqual([5, 1, null]);
  });

  test('groups form although the node that should begin them is down', () => {
    const settings = { groupCount: groupCountFor(3) };
    const scenario = startGrowing(3, 3, { settings });
    for (const client of scenario.workload) client.isStopped = true;
    scenario.until(() => scenario.state(1).placement.record !== null, { stepUs: 100 });
    scenario.kill(3);
    rest(scenario, [1, 2]);
    const hasBoth = () => statusOf(scenario).groups.every(({ able }) => `${able}` === '1,2');
    expect(scenario.wait(hasBoth, LIMIT)).toBe(true);
  });

  test('a move to a silent node is counted until SWIM declares that node dead', () => {
    const scenario = start({ nodes: 4, groups: 2 }, { probePeriodMs: 3_000, heartbeatMs: 100 });
    const isShort = (id: number): boolean => heldBy(scenario, id).length < 2;
    const silent = scenario.world.nodes.findLast((id) => isShort(id) && id !== scenario.leader())!;
    scenario.kill(silent);
    scenario.reachable.splice(scenario.reachable.indexOf(silent), 1);
    scenario.pass(5_000);
    expect(ask(scenario, 'GROUPS SET replicas 4')).toBe(OK);
    scenario.pass(1_000);
    expect(statusOf(scenario).movesLeft).toBeGreaterThan(0);
    scenario.convergeReachable(LIMIT.stepUs, 'placement does not come to rest');
    expect(statusOf(scenario).nodes.find(({ id }) => id === silent)!.deadMs).not.toBeNull();
  });

  test('nodes that all name the same zone still keep three replicas', () => {
    const { groups, blocked } = statusOf(start({ nodes: 4, zones: 1 }));
    expect(groups.slice(1).map(({ voters }) => voters.length)).toEqual([3, 3, 3]);
    expect(blocked).toBeNull();
  });

  test('fewer zones than replicas give fewer replicas, and the status says so', () => {
    const { groups, blocked } = statusOf(start({ nodes: 3, zones: 2 }));
    expect(groups.map(({ voters }) => voters.length)).toEqual([3, 2, 2, 2]);
    expect(blocked).toMatch(/has 2 of 3 replicas: there are no more nodes in different zones/);
  });

  test('groups move to new members and back, and keep their data', () => {
    const scenario = start({ nodes: 5, founders: 3, groups: 2 });
    expect(ask(scenario, 'MEMBER REMOVE 3')).toMatch(/^-ERR groups have 3 replicas/);
    expect(ask(scenario, 'MEMBER ADD 4 node:4 5 node:5')).toBe(OK);
    rest(scenario);
    expect(loadsOf(scenario).sort()).toEqual([1, 1, 1, 1, 2]);
    expect(ask(scenario, 'MEMBER REMOVE 4 5')).toBe(OK);
    scenario.until(() => scenario.state(4).roster.standing === 'removed', LIMIT);
    scenario.until(() => statusOf(scenario).nodes.length === 3, LIMIT);
    rest(scenario, [1, 2, 3]);
    const keys = statusOf(scenario).groups.map((group) => group.keys);
    expect(keys.slice(1).every((count) => count > 0)).toBe(true);
    expect(scenario.cluster.probes.summary({})['replica-returned']).toBeGreaterThan(0);
  });

  test('the moves that wait for a silent node still count', () => {
    const scenario = start({ nodes: 4, founders: 3, groups: 4 }, { probePeriodMs: 500 });
    const wait = (ms: number): void => {
      const end = scenario.state(4).now + ms;
      scenario.until(() => scenario.state(4).now > end, LIMIT);
    };
    wait(1_500);
    scenario.kill(victimOf(scenario, [scenario.awaitLeader()]));
    wait(1_000);
    expect(ask(scenario, 'MEMBER ADD 4 node:4')).toBe(OK);
    wait(1_000);
    expect(statusOf(scenario)).toMatchObject({ move: null, healing: 'idle', movesLeft: 3 });
  });

  test('a move whose target dies is taken back, and holds up no other', () => {
    const scenario = start({ nodes: 5, founders: 3, groups: 2 }, { healAfterMs: 600_000 });
    expect(ask(scenario, 'MEMBER ADD 4 node:4 5 node:5')).toBe(OK);
    scenario.until(() => statusOf(scenario).move?.reason === 'balance', { stepUs: 10_000 });
    const { to } = statusOf(scenario).move!;
    scenario.kill(to);
    rest(scenario, scenario.others(to));
    expect(statusOf(scenario).nodes.find(({ id }) => id === to)!.groups).toEqual([]);
    expect(heldBy(scenario, 9 - to)).toHaveLength(1);
  });

  test('every group copies the settings of the catalog', () => {
    const scenario = start({ nodes: 4 });
    const value = encodeChanges([
      { name: 'quotaBytes', value: 123_456 },
      { name: 'maxmemoryPrefixes', value: ['a', 'b'] },
    ]);
    scenario.proposeAtLeader([encodeCommand({ operation: OPERATION.SETTINGS, value })]);
    const hasIt = () =>
      scenario
        .replicas()
        .map(({ store }) => store.settings!)
        .every((it) => it.quotaBytes === 123_456 && it.named.maxmemoryPrefixes.join() === 'a,b');
    expect(scenario.wait(hasIt, LIMIT)).toBe(true);
  });

  test('a new leader whose catalog lags does not bring older settings back', () => {
    const scenario = start({ nodes: 3 }, { balanceMs: 0 });
    const group = groupId(1);
    const leader = scenario.awaitLeader();
    const [lagging, other] = scenario.others(leader) as [NodeId, NodeId];
    const handTo = (id: NodeId): void => {
      scenario.transfer(scenario.leader(group)!, id, group);
      scenario.until(() => scenario.leader(group) === id);
    };
    const quota = (): number => scenario.replica(other, group)!.store.settings!.quotaBytes;
    const setQuota = (bytes: number): void => {
      scenario.proposeAtLeader([encodeSetting({ name: 'quotaBytes', value: bytes })]);
    };
    handTo(other);
    scenario.pass(scenario.timeouts(1));
    const held = scenario.hold(leader, lagging);
    setQuota(123_456);
    scenario.until(() => quota() === 123_456);
    handTo(lagging);
    expect(scenario.wait(() => quota() !== 123_456, { ms: scenario.timeouts(1) })).toBe(false);

    // Its catalog never agrees with the group now, and it must copy all the same.
    setQuota(234_567);
    scenario.release(held);
    expect(scenario.wait(() => quota() === 234_567, { ms: scenario.timeouts(4) })).toBe(true);
    expect(scenario.leader(group)).toBe(lagging);
  });

  test('every group follows the level of the catalog, also if its leader never heard a dead node', () => {
    const scenario = start({ nodes: 3 }, AT_LEVEL_8);
    const leader = scenario.awaitLeader();
    const [dead, restarted] = scenario.others(leader) as [NodeId, NodeId];
    const group = groupId(1);
    scenario.kill(dead);
    scenario.powerCycle([restarted]);
    rest(scenario, scenario.others(dead));
    scenario.transfer(scenario.leader(group)!, restarted, group);
    scenario.until(() => scenario.leader(group) === restarted);
    scenario.transfer(scenario.awaitLeader(), leader);
    scenario.until(() => scenario.leader() === leader);

    scenario.proposeAtLeader([encodeSetting({ name: 'featureLevel', value: 9 })]);
    scenario.pass(scenario.timeouts(2));
    expect(scenario.leader(group)).toBe(restarted);
    expect(levelsOf(scenario)).toEqual([9]);
  });

  test("random settings take no group above the catalog's level", () => {
    const scenario = start({ nodes: 3 }, AT_LEVEL_8);
    const stream = scenario.world.streams.stream('settings');
    const disturb = (group: GroupId): void => {
      for (let n = 0; n < 200; n++) {
        const value = drawSettings(stream, scenario.knobs.settings, group);
        scenario.proposeAtLeader([encodeCommand({ operation: OPERATION.SETTINGS, value })], group);
        scenario.pass(1);
      }
      rest(scenario);
    };
    disturb(groupId(1));
    expect(levelsOf(scenario)).toEqual([8]);
    disturb(CATALOG_GROUP);
    expect(levelsOf(scenario)).toEqual([FEATURE_LEVEL_MAX]);
  });

  test('clients can set the policy, but not the record', () => {
    const scenario = start({ nodes: 3 });
    expect(ask(scenario, 'GROUPS PLACE a b')).toMatch(/^-ERR only a leader/);
    expect(ask(scenario, 'GROUPS SET replicas 8')).toMatch(
      /^-ERR replicas is a number from 1 to 7/,
    );
    expect(ask(scenario, 'GROUPS SET heal-after 5')).toMatch(/^-ERR heal-after is/);
    expect(ask(scenario, 'GROUPS SET REPLICAS 1')).toBe(OK);
    rest(scenario);
    expect(loadsOf(scenario)).toEqual([1, 1, 1]);
  });

  test('a lost store is replaced in the groups that it had', () => {
    const scenario = start({ nodes: 4, groups: 4 }, { healAfterMs: 600_000 });
    const held = heldBy(scenario, 4);
    scenario.replaceDisk(4);
    rest(scenario);
    expect(heldBy(scenario, 4)).toEqual(held);
  });
});

describe('a dropped replica', () => {
  test('frees its files, stays dropped after a restart and old messages, and returns by a snapshot', () => {
    const scenario = start({ nodes: 3, groups: 2 });
    scenario.pass(100);
    for (const id of scenario.world.nodes) scenario.snapshot(id, groupId(1));
    scenario.until(() =>
      scenario.world.nodes.every((id) => scenario.files(id, 'snapshot-1-').length > 0),
    );
    expect(ask(scenario, 'GROUPS SET replicas 2')).toBe(OK);
    rest(scenario);
    const gone = scenario.world.nodes.find((id) => !heldBy(scenario, id).includes(1))!;
    scenario.until(() => scenario.files(gone, 'snapshot-1').length === 0);
    const { tombstone } = scenario.state(gone).placement.vacancies.get(groupId(1))!;

    scenario.powerCycle([gone]);
    for (const id of scenario.others(gone)) scenario.world.net.peers.recall(id, 1_000, () => 300);
    const isRevived = () => scenario.replica(gone, groupId(1)) !== null;
    expect(scenario.wait(isRevived, { ms: 1_000 })).toBe(false);
    expect(scenario.state(gone).placement.vacancies.get(groupId(1))!.tombstone).toEqual(tombstone);

    expect(ask(scenario, 'GROUPS SET replicas 3')).toBe(OK);
    scenario.until(isRevived);
    expect(scenario.log(gone).lastIndex).toBeGreaterThan(0);
    expect(scenario.replica(gone, groupId(1))!.raft.snapshotIndex).toBe(tombstone!.snapshotIndex);
    rest(scenario);
    expect(scenario.snapshotIndex(gone, groupId(1))).toBeGreaterThan(tombstone!.snapshotIndex);
  });
});

describe('one group holds up no other', () => {
  const keyIn = (scenario: Scenario, group: number): string =>
    [...'abcdefghijkl'].find((key) => scenario.groupOf(key) === group)!;

  test('without the quorums of the catalog and of another group, even after a restart', () => {
    const scenario = start({ nodes: 3 }, { replicas: 1 });
    const key = keyIn(scenario, heldBy(scenario, 1)[0]!);
    for (const id of [2, 3]) scenario.kill(id);
    scenario.powerCycle([1]);
    scenario.until(() => scenario.leader(scenario.groupOf(key)) === 1);
    scenario.pass(100);
    expect(new ScriptedRedisClient(scenario, 1).ask(`SET ${key} 1`)).toEqual([OK]);
  });

  test('one that cannot take a snapshot leaves the others their log', () => {
    const sizes = { segmentBytes: 32_768, logDiskBytesMax: 393_216, hashMs: 100 };
    const scenario = start({ nodes: 2, groups: 2 }, sizes);
    const [stuck, other] = [groupId(1), groupId(2)];
    const leader = scenario.leader(stuck)!;
    scenario.cluster.corrupted.add(nodeId(3 - leader));
    scenario.replica(3 - leader, stuck)!.store.chainLow ^= 1;
    write(scenario, stuck);
    scenario.until(() => scenario.replica(leader, stuck)!.hashes.tiedIndex > 0);
    for (let n = 0; n < 10; n++) write(scenario, stuck, 10_000);
    // Only the leader knows of the tie. The follower is stuck once its snapshot awaits confirmation.
    scenario.snapshot(3 - leader, stuck);
    scenario.until(() => [1, 2].every((id) => scenario.replica(id, stuck)!.saving.pinned !== null));
    expect(exceedsShare(scenario.state(leader), scenario.replica(leader, stuck)!, 1)).toBe(true);

    const client = new ScriptedRedisClient(scenario, scenario.leader(other)!);
    const set = ['SET', keyIn(scenario, other), 'v'.repeat(20_000)];
    for (let n = 0; n < 90; n++) expect(client.ask(set)).toEqual([OK]);
    expect(footprintBytes(scenario.state(leader).wal!)).toBeLessThan(1.5 * 2 ** 20);
  });

  test('a turn visits only the groups that have work', () => {
    const scenario = start({ nodes: 1, groups: 8 });
    const { awake } = scenario.state(1);
    const client = new ScriptedRedisClient(scenario, 1);
    const key = [...Array(99).keys()].find((it) => scenario.groupOf(`${it}`) === 5);
    scenario.until(() => awake.length === 0);
    client.send([`SET ${key} v`]);
    scenario.until(() => awake.length > 0, { stepUs: 5 });
    expect(awake.map(({ id }) => id)).toEqual([5]);
  });
});

describe('healing', () => {
  test('a dead node is replaced in its zone, and drops its groups when it returns', () => {
    const scenario = start({ nodes: 6, groups: 4, zones: 3 });
    const victim = victimOf(scenario);
    scenario.kill(victim);
    awaitHealing(scenario, 'waiting');
    awaitHealing(scenario, 'idle');
    rest(scenario, scenario.others(victim));
    expect(
      statusOf(scenario)
        .groups.slice(1)
        .map(({ able }) => able.length),
    ).toEqual([3, 3, 3, 3]);
    const dropped = () => scenario.cluster.probes.summary({})['replica-dropped'] ?? 0;
    const before = dropped();
    scenario.start(victim);
    rest(scenario);
    expect(dropped()).toBeGreaterThan(before);
    expect(loadsOf(scenario)).toEqual(Array(6).fill(2));
  });

  test('it can be paused', () => {
    const scenario = start({ nodes: 4 });
    expect(ask(scenario, 'GROUPS SET healing paused')).toBe(OK);
    scenario.kill(victimOf(scenario));
    awaitHealing(scenario, 'paused');
    expect(
      scenario.wait(() => statusOf(scenario).move !== null, { ms: 2_000, stepUs: 20_000 }),
    ).toBe(false);
    expect(ask(scenario, 'GROUPS SET healing on')).toBe(OK);
    awaitHealing(scenario, 'idle');
  });

  test('it stops while several nodes are dead', () => {
    const scenario = start({ nodes: 7, groups: 3 }, { healAfterMs: 2_000 });
    const first = victimOf(scenario);
    const second = victimOf(scenario, [first]);
    for (const id of [first, second]) scenario.kill(id);
    awaitHealing(scenario, 'several-dead');
    const isHealing = () => statusOf(scenario).move?.reason === 'heal';
    expect(scenario.wait(isHealing, { ms: 3_000, stepUs: 20_000 })).toBe(false);
    scenario.start(second);
    expect(scenario.wait(isHealing, { stepUs: 20_000 })).toBe(true);
  });

  test('it fills no node beyond the memory rule', () => {
    const scenario = start({ nodes: 4, groups: 4 }, { capacityBytes: 35_000 });
    for (const group of scenario.groups.slice(1)) write(scenario, group, 10_000);
    scenario.until(() => statusOf(scenario).nodes.every(({ bytes }) => bytes > 30_000), LIMIT);
    scenario.kill(victimOf(scenario));
    awaitHealing(scenario, 'no-room');
    expect(loadsOf(scenario)).toEqual([3, 3, 3, 3]);
  });
});
