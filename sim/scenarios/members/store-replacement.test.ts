/** Which store replaces a permanently lost one, and in which role. */
import { expect, test } from 'vitest';
import { groupId, nodeId, type StoreId } from '../../../src/base/units.ts';
import { allMembers } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Configuration } from '../../../src/core/types.ts';
import { startScenario, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const GROUP = groupId(0);

function configuration(scenario: Scenario): Configuration {
  const leader = scenario.leader();
  return currentConfiguration(scenario.state(leader ?? 1).groups[0]!.raft);
}

test('the replacement of a lost learner is a learner', () => {
  const scenario = startScenario(3);
  const isFormed = (): boolean =>
    scenario.leader() !== null &&
    (scenario.state(scenario.leader()!).groups[0]?.store.revision ?? 0) > 20;
  scenario.until(isFormed);
  const learner = scenario.follower();
  const { voters } = configuration(scenario);
  const wanted = {
    voters: voters.filter(({ id }) => id !== learner),
    learners: voters.filter(({ id }) => id === learner),
  };
  const leader = nodeId(scenario.leader()!);
  scenario.cluster.admin(leader, { kind: 'reconfigure', group: GROUP, ...wanted });
  const isLearning = (): boolean => configuration(scenario).voters.length === 2;
  scenario.until(isLearning);
  const lost = scenario.store(learner);
  scenario.cluster.wipe(nodeId(learner));
  scenario.start(learner);
  const isTaken = (): boolean => {
    const { voters: two, learners, outgoing } = configuration(scenario);
    const isSettled = two.length === 2 && outgoing.length === 0 && learners.length === 1;
    return isSettled && learners[0]!.id === learner && learners[0]!.store !== lost;
  };
  scenario.until(isTaken);
  scenario.settle();
  scenario.checkHistory();
});

test('a replacement that is lost before it votes is replaced too', () => {
  const scenario = startScenario(3);
  scenario.until(() => scenario.hasApplied(20) && scenario.hasConverged());
  const lost = scenario.follower();
  const isLearning = (): boolean =>
    configuration(scenario).learners.some(({ id, store }) => id === lost && store !== first);
  const first = scenario.store(lost);
  scenario.cluster.wipe(nodeId(lost));
  scenario.start(lost);
  // It is added as a learner, but receives no entries.
  scenario.until(isLearning);
  const second = scenario.store(lost);
  expect(configuration(scenario).voters.some(({ store }) => store === second)).toBe(false);
  scenario.cluster.wipe(nodeId(lost));
  scenario.start(lost);
  const isPromoted = (): boolean => {
    const { voters, learners, outgoing } = configuration(scenario);
    const isNew = (store: string): boolean => store !== first && store !== second;
    const isVoting = voters.some(({ id, store }) => id === lost && isNew(store));
    return isVoting && outgoing.length === 0 && learners.length === 0;
  };
  scenario.until(isPromoted);
  scenario.finish();
});

test('a lagging replacement does not block the promotion of another', () => {
  const scenario = startScenario(5);
  scenario.until(() => scenario.hasApplied(20) && scenario.hasConverged());
  const lost = scenario.others(scenario.leader()!).slice(-2);
  const stores = lost.map((id) => scenario.store(id));
  for (const id of lost) scenario.cluster.wipe(nodeId(id));
  const [silent, other] = [lost[0]!, lost[1]!];
  // The first learner goes silent before it has any entry, so it can never be promoted.
  scenario.start(silent);
  scenario.until(() => configuration(scenario).learners.some(({ id }) => id === silent));
  scenario.powerOff(silent);
  scenario.start(other);
  const isVoting = (): boolean =>
    configuration(scenario).voters.some(({ id, store }) => id === other && !stores.includes(store));
  scenario.until(isVoting);
  expect(configuration(scenario).learners.map(({ id }) => id)).toEqual([silent]);
  scenario.finish();
});

test('a lost replacement is removed when the old store returns', () => {
  const scenario = startScenario(3);
  scenario.until(() => scenario.hasApplied(20) && scenario.hasConverged());
  const leader = scenario.awaitLeader();
  const lost = scenario.others(leader)[0]!;
  const { voters } = configuration(scenario);
  scenario.powerOff(lost);
  scenario.pass(12 * scenario.cluster.config.node.electionTimeoutMs);
  // The node briefly ran with an empty disk. That store was added, and never returns.
  const replacement = { id: nodeId(lost), store: 'f'.repeat(32) as StoreId };
  const learners = [replacement];
  scenario.cluster.admin(nodeId(leader), { kind: 'reconfigure', group: GROUP, voters, learners });
  scenario.until(() => configuration(scenario).learners.length === 1);
  scenario.start(lost);
  scenario.until(() => configuration(scenario).learners.length === 0);
  expect(configuration(scenario).voters).toEqual(voters);
  scenario.finish();
});

test.each([20, 150])('a replacement whose syncs take %i ms is promoted under load', (syncMs) => {
  const scenario = startWritten(3);
  const leader = scenario.awaitLeader();
  const lost = scenario.others(leader)[0]!;
  scenario.cluster.wipe(nodeId(lost));
  scenario.start(lost);
  const { min: leastUs } = scenario.cluster.config.world.disk.syncLatency;
  scenario.world.disk(nodeId(lost)).slow((syncMs * 1_000 * 1_000) / leastUs);
  const client = scenario.client(leader);
  const isPromoted = (): boolean => {
    const { voters, outgoing } = configuration(scenario);
    const store = scenario.cluster.node(nodeId(lost))?.state.self?.store;
    return outgoing.length === 0 && voters.some((voter) => voter.store === store);
  };
  const { scheduler } = scenario.world;
  for (let n = 0; n < 4_000 && !isPromoted(); n++) {
    client.put('k', 'new');
    scheduler.runUntil(scheduler.nowUs() + 5_000);
  }
  expect(isPromoted()).toBe(true);
});

test('a store that returns keeps its vote, and its replacement is removed', () => {
  const scenario = startScenario(3);
  scenario.until(() => scenario.hasApplied(20) && scenario.hasConverged());
  const node = scenario.follower();
  const store = scenario.store(node);
  const storesOf = (): string[] =>
    allMembers(configuration(scenario)).flatMap((member) =>
      member.id === node ? member.store : [],
    );
  const putBack = scenario.cluster.wipe(nodeId(node));
  scenario.start(node);
  scenario.until(() => storesOf().length === 2);
  scenario.kill(node);
  putBack();
  scenario.start(node);
  scenario.until(() => storesOf().length === 1);
  expect(storesOf()).toEqual([store]);
  scenario.finish();
});
