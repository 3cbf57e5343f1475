/** Who has a seat, as the newest leaders know it: what the nemesis may do without destroying data. */

import { allMembers, isJoint } from '../../src/core/members.ts';
import { isFormed } from '../../src/core/raft/configurations.ts';
import { currentConfiguration, type RaftState } from '../../src/core/raft/state.ts';
import type { Cluster } from './cluster.ts';

/** The leader of the newest term in a group, or null. */
export function newestLeader(cluster: Cluster, group: number): RaftState | null {
  let newest: RaftState | null = null;
  for (const { state } of cluster.running()) {
    const raft = state.groups.find(({ id }) => id === group)?.raft;
    if (raft?.role !== 'leader') continue;
    if (newest === null || raft.currentTerm > newest.currentTerm) newest = raft;
  }
  return newest;
}

/**
 * Every store that any group counts on is there, up or down: none was lost and not yet replaced.
 * `mayChange`: a change of members may be under way.
 */
export function isWhole(cluster: Cluster, mayChange = false): boolean {
  const { stores, config } = cluster;
  if (stores.size < config.nodes) return false;
  for (let group = 0; group < config.node.settings.groupCount; group++) {
    const leader = newestLeader(cluster, group);
    if (leader === null || !isFormed(leader)) return false;
    const configuration = currentConfiguration(leader);
    if (isJoint(configuration) && !mayChange) return false;
    if (!allMembers(configuration).every(({ id, store }) => stores.get(id) === store)) return false;
  }
  return true;
}

/**
 * Everybody has the same configuration: the end of a joint one is not its leader's secret. Whoever began with
 * a snapshot knows it by the snapshot's index, which may be a later one than its own.
 */
function isAgreed(cluster: Cluster, group: number): boolean {
  const running = cluster.running();
  const rafts = running.flatMap(
    ({ state }) => state.groups.find(({ id }) => id === group)?.raft ?? [],
  );
  const indexOf = ({ configurations }: RaftState): number => configurations.at(-1)?.index ?? 0;
  const newest = Math.max(...rafts.map(indexOf));
  // Whoever is still reading its disk has not said what it knows.
  if (rafts.length < running.length) return false;
  return rafts.every((raft) => indexOf(raft) === newest || raft.commitIndex >= newest);
}

/** Somebody has been asked for another configuration, and has not had the time to take it up. */
const isChangeAsked = (cluster: Cluster): boolean =>
  cluster
    .running()
    .some(({ state }) =>
      state.inputs.some((event) => event.kind === 'admin' && event.request.kind === 'reconfigure'),
    );

/** Whether a node may lose its disk: all are up, at least so many vote everywhere, one may be missed. */
export function mayWipe(cluster: Cluster, votersMin: number = cluster.config.nodes): boolean {
  const { config } = cluster;
  if (config.nodes < 3 || cluster.running().length < config.nodes) return false;
  if (!isWhole(cluster) || isChangeAsked(cluster)) return false;
  for (let group = 0; group < config.node.settings.groupCount; group++) {
    const { voters } = currentConfiguration(newestLeader(cluster, group)!);
    if (voters.length < votersMin || !isAgreed(cluster, group)) return false;
  }
  return true;
}
