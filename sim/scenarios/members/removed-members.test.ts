/** Stores that are members according to their own log, but not according to the cluster. */
import { expect, test } from 'vitest';
import { groupId, nodeId } from '../../../src/base/units.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Configuration } from '../../../src/core/types.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** Every node has a snapshot, so it knows a configuration as soon as it starts. */
function snapshotted(nodes: number): Scenario {
  const scenario = startScenario(nodes, { snapshotLogBytes: 4_000, trailingEntries: 0 });
  const hasSnapshots = (): boolean =>
    scenario.world.nodes.every((id) => scenario.snapshotIndex(id) > 0);
  scenario.until(() => scenario.hasApplied(20) && hasSnapshots());
  return scenario;
}

const configurationAt = (scenario: Scenario, id: number): Configuration =>
  currentConfiguration(scenario.state(id).groups[0]!.raft);

function isPromoted(scenario: Scenario, store: string): boolean {
  const leader = scenario.leader();
  return (
    leader !== null &&
    configurationAt(scenario, leader).voters.some((voter) => voter.store === store)
  );
}

test("an empty node whose id is in no configuration learns the cluster's ids", () => {
  const scenario = startScenario(4);
  scenario.until(() => scenario.hasApplied(20));
  const leader = scenario.leader()!;
  const [stranger, ...rest] = scenario.others(leader);
  const members = [leader, ...rest].sort((left, right) => left - right);
  scenario.reconfigure(
    leader,
    members.map((id) => scenario.state(id).self!),
    [],
  );
  const isOut = (): boolean => configurationAt(scenario, leader).voters.length === 3;
  scenario.until(() => isOut() && configurationAt(scenario, leader).outgoing.length === 0);
  scenario.cluster.wipe(nodeId(stranger!));
  scenario.start(stranger!);
  scenario.pass(2_000);
  const heard = [...scenario.state(stranger!).formation!.heard.values()];
  expect(heard.map(({ status }) => status.ids)).toEqual(members.map(() => members));
});

test('a replacement is added again if the entry that added it is truncated', () => {
  const scenario = snapshotted(5);
  const leader = scenario.leader()!;
  const lost = scenario.others(leader)[0]!;
  scenario.cluster.wipe(nodeId(lost));
  scenario.start(lost);
  scenario.until(() => configurationAt(scenario, leader).learners.length > 0);
  for (const id of scenario.others(leader)) {
    if (id === lost) continue;
    for (const one of [leader, lost]) {
      scenario.cut(id, one);
      scenario.cut(one, id);
    }
  }
  scenario.pass(2_000);
  scenario.heal();
  scenario.until(() => isPromoted(scenario, scenario.store(lost)), { ms: 30_000 });
});

test('a store that an empty one replaced by mistake is added again', () => {
  const scenario = snapshotted(3);
  const id = scenario.others(scenario.leader()!)[0]!;
  const old = scenario.store(id);
  const disk = scenario.world.disk(nodeId(id)) as unknown as { effects: unknown };
  scenario.powerOff(id);
  const { effects } = disk;
  // Its volume is not mounted: it starts on an empty one.
  scenario.cluster.wipe(nodeId(id));
  scenario.start(id);
  const isReplaced = (): boolean =>
    scenario.leader() !== null &&
    !isPromoted(scenario, old) &&
    isPromoted(scenario, scenario.store(id));
  scenario.until(isReplaced);
  scenario.pass(1_000);
  scenario.powerOff(id);
  scenario.cluster.wipe(nodeId(id));
  disk.effects = effects;
  scenario.start(id);
  scenario.until(() => isPromoted(scenario, old), { ms: 30_000 });
});

test.each([false, true])(
  'a replacement is removed when the old store returns, and leads: %s',
  (leads) => {
    const scenario = startScenario(3);
    scenario.until(() => scenario.hasApplied(20) && scenario.hasConverged());
    const id = scenario.others(scenario.leader()!)[0]!;
    const disk = scenario.world.disk(nodeId(id)) as unknown as { effects: unknown };
    scenario.powerOff(id);
    const { effects } = disk;
    scenario.cluster.wipe(nodeId(id));
    scenario.start(id);
    const learners = (): number =>
      configurationAt(scenario, scenario.awaitLeader()).learners.length;
    scenario.until(() => learners() > 0);
    scenario.powerOff(id);
    scenario.cluster.wipe(nodeId(id));
    disk.effects = effects;
    scenario.start(id);
    if (leads) {
      scenario.pass(300);
      const request = { kind: 'transfer', group: groupId(0), target: nodeId(id) } as const;
      scenario.cluster.admin(nodeId(scenario.awaitLeader()), request);
      scenario.until(() => scenario.leader() === id);
      expect(learners()).toBe(1);
    }
    scenario.until(() => learners() === 0);
    scenario.finish();
  },
);
