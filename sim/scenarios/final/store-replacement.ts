/**
 * A node loses its store, and one of two things interrupts the replacement:
 *
 * 1. Leadership changes. The new leader has heard from neither store, and must keep the new one.
 * 2. The new store is lost too, during its snapshot transfer. A third one replaces it, and the
 *    leader stops sending to the lost one.
 */
import type { GroupId, NodeId } from '../../../src/base/units.ts';
import { sameMember } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Member } from '../../../src/core/types.ts';
import { mayWipe } from '../../run/membership.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

/** The old store must be silent for a while first, and a new leader restarts that timer. */
const ADDED = { ms: 30_000, stepUs: 300 };
const PROMOTED = { ms: 60_000, stepUs: 20_000 };
/** An unanswered transfer times out, perhaps twice. */
const ABANDONED = { ms: 20_000, stepUs: 100_000 };

export function storeReplacement(scenario: Scenario, stream: Stream): void {
  const { cluster } = scenario;
  const group = stream.pick(scenario.groups);
  const leader = scenario.leader(group);
  const [node, target] = stream.shuffle(scenario.others(leader));
  const changesLeader = stream.permille(500);
  // It takes seconds, so half of the runs skip it.
  if (!stream.permille(500) || cluster.atlas.isBusy || !mayWipe(cluster)) return;
  if (leader === null || node === undefined || target === undefined) return;
  scenario.world.faults.count('succession', node);
  scenario.replaceDisk(node);
  if (changesLeader) {
    scenario.wait(() => learnerOf(scenario, group, node) !== null, ADDED);
    scenario.transfer(leader, target, group);
  } else if (scenario.wait(() => isReceiving(scenario, group, node), ADDED)) {
    scenario.replaceDisk(node);
  }
  const isPromoted = (): boolean => scenario.groups.every((id) => isVoter(scenario, id, node));
  scenario.until(isPromoted, PROMOTED, `the new store of node ${node} does not become a voter`);
  const isIdle = (): boolean =>
    scenario.replicas().every(({ files }) => files.transfers.length === 0);
  scenario.until(isIdle, ABANDONED, `node ${node} votes again, but a snapshot transfer goes on`);
}

function learnerOf(scenario: Scenario, group: GroupId, node: NodeId): Member | null {
  const leader = scenario.leaderState(group);
  if (leader === null) return null;
  return currentConfiguration(leader).learners.find(({ id }) => id === node) ?? null;
}

function isReceiving(scenario: Scenario, group: GroupId, node: NodeId): boolean {
  const learner = learnerOf(scenario, group, node);
  if (learner === null) return false;
  const transfers = scenario
    .replicas()
    .flatMap(({ id, files }) => (id === group ? files.transfers : []));
  return transfers.some(({ to, file }) => file !== null && sameMember(to, learner));
}

function isVoter(scenario: Scenario, group: GroupId, node: NodeId): boolean {
  const leader = scenario.leaderState(group);
  if (leader === null) return false;
  const { voters, outgoing } = currentConfiguration(leader);
  const current = scenario.cluster.stores.get(node);
  return outgoing.length === 0 && voters.some(({ id, store }) => id === node && store === current);
}
