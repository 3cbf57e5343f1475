/** Some nodes are lost permanently. The rest must make progress, or provably cannot. */
import { describe, expect, test } from 'vitest';
import { groupId, nodeId } from '../../../src/base/units.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { abandon } from '../../run/core.ts';
import { hasConverged } from '../../run/liveness.ts';
import { whyStalled } from '../../run/stall.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const ids = (...numbers: number[]) => numbers.map(nodeId);

const isBusy = (scenario: Scenario): boolean =>
  scenario.leader() !== null && scenario.state(scenario.leader()!).groups[0]!.store.revision > 20;

function busyScenario(nodes: number): Scenario {
  const scenario = startScenario(nodes);
  scenario.until(() => isBusy(scenario));
  return scenario;
}

describe('a core of two out of three', () => {
  test.each([1, 2, 3])(
    'makes progress without node %i, however it is lost, and has no stall proof',
    (lost) => {
      for (const salt of ['a', 'b', 'c']) {
        const scenario = busyScenario(3);
        const { world } = scenario.cluster;
        abandon(world, nodeId(lost), world.streams.stream(salt));
        scenario.pass(2_000);
        const core = ids(1, 2, 3).filter((id) => id !== lost);
        expect(whyStalled(scenario.cluster, core)).toBeNull();
        const before = scenario.history.completed;
        scenario.until(() => scenario.history.completed > before);
      }
    },
  );

  test('has no stall proof while one of its own members is down', () => {
    const scenario = busyScenario(3);
    for (const lost of [2, 3]) scenario.powerOff(lost);
    scenario.pass(1_000);
    expect(whyStalled(scenario.cluster, ids(1, 2))).toBeNull();
    expect(hasConverged(scenario.cluster, ids(1, 2))).toBe(false);
  });
});

describe('a stall is proved', () => {
  test('one out of three is no quorum, and the proof names the voters', () => {
    const scenario = busyScenario(3);
    for (const lost of [2, 3]) scenario.powerOff(lost);
    scenario.pass(1_000);
    const stall = whyStalled(scenario.cluster, ids(1));
    expect(stall).toMatchObject({ reason: 'quorum' });
    expect(stall!.detail).toMatch(
      /no node of 1 can be elected: 1\/.* needs a majority of 1\/.* 2\/.* 3\//,
    );
  });

  test('a cluster with a missing initial member does not form', () => {
    const scenario = startScenario(3);
    scenario.powerOff(3);
    scenario.pass(2_000);
    const stall = whyStalled(scenario.cluster, ids(1, 2));
    expect(stall).toMatchObject({ reason: 'formation' });
    scenario.start(3);
    scenario.until(() => isBusy(scenario));
    expect(whyStalled(scenario.cluster, ids(1, 2))).toBeNull();
  });

  test('two out of three are enough, unless the one voter is the third', () => {
    const scenario = busyScenario(3);
    const leader = scenario.leader()!;
    const group = groupId(0);
    const { voters } = currentConfiguration(scenario.state(leader).groups[0]!.raft);
    const wanted = {
      voters: voters.filter(({ id }) => id === leader),
      learners: voters.filter(({ id }) => id !== leader),
    };
    scenario.cluster.admin(nodeId(leader), { kind: 'reconfigure', group, ...wanted });
    const isAlone = (): boolean => {
      const now = currentConfiguration(scenario.state(leader).groups[0]!.raft);
      return now.voters.length === 1 && now.outgoing.length === 0;
    };
    scenario.until(isAlone);
    scenario.pass(1_000);
    scenario.powerOff(leader);
    scenario.pass(1_000);
    const core = ids(1, 2, 3).filter((id) => id !== leader);
    expect(whyStalled(scenario.cluster, core)).toMatchObject({ reason: 'quorum' });
  });

  test('the last voter still needs the lost leader, although a learner has left joint consensus', () => {
    const scenario = busyScenario(3);
    const leader = scenario.leader()!;
    const [voter, learner] = ids(1, 2, 3).filter((id) => id !== leader);
    const configurationAt = (id: number) =>
      currentConfiguration(scenario.state(id).groups[0]!.raft);
    const members = configurationAt(leader).voters;
    const keep = (...kept: number[]): void => {
      const voters = members.filter(({ id }) => kept.includes(id));
      const learners = members.filter((member) => !voters.includes(member));
      scenario.reconfigure(leader, voters, learners);
    };
    const hasVoters = (id: number, count: number): boolean =>
      configurationAt(id).voters.length === count && configurationAt(id).outgoing.length === 0;
    keep(leader, voter!);
    scenario.until(() => hasVoters(learner!, 2));
    scenario.pass(500);
    keep(voter!);
    scenario.until(() => hasVoters(leader, 1), { stepUs: 10 });
    scenario.cut(leader, voter!);
    scenario.until(() => hasVoters(learner!, 1));
    scenario.powerOff(leader);
    scenario.pass(1_000);
    expect(hasVoters(voter!, 1)).toBe(false);
    expect(whyStalled(scenario.cluster, [voter!, learner!])).toMatchObject({ reason: 'quorum' });
  });
});
