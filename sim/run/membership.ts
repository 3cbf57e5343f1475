/** Membership as the newest leaders know it. It decides which faults cannot destroy data. */

import { allMembers, isJoint } from '../../src/core/members.ts';
import { isFormed } from '../../src/core/raft/configurations.ts';
import { currentConfiguration, type RaftState } from '../../src/core/raft/state.ts';
import { lineOf, type MemberLine } from '../../src/core/roster/record.ts';
import type { Configuration } from '../../src/core/types.ts';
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
 * Whether every member's store exists, up or down, and none awaits replacement. `mayChange` allows
 * a joint configuration.
 */
export function hasAllStores(cluster: Cluster, mayChange = false): boolean {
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
 * Whether all nodes know the newest configuration, so that not only the leader has left joint
 * consensus. A node that started from a snapshot knows it by the snapshot's index, which may be
 * higher.
 */
function isAgreed(cluster: Cluster, group: number): boolean {
  const running = cluster.running().filter(({ state }) => isWanted(cluster, state.config.id));
  const rafts = running.flatMap(
    ({ state }) => state.groups.find(({ id }) => id === group)?.raft ?? [],
  );
  const indexOf = ({ configurations }: RaftState): number => configurations.at(-1)?.index ?? 0;
  const newest = Math.max(...rafts.map(indexOf));
  // A node that is still reading its disk has an unknown configuration.
  if (rafts.length < running.length) return false;
  return rafts.every((raft) => indexOf(raft) === newest || raft.commitIndex >= newest);
}

/** Whether the node is one of the wanted members. */
export function isWanted({ sites, config }: Cluster, id: number): boolean {
  const record = sites.newest()?.record;
  return record === undefined ? id <= (config.founders ?? id) : lineOf(record, id) !== null;
}

/** Whether all members know the newest record, and the group is as that wants it. */
function isAsWanted(cluster: Cluster, { voters, learners }: Configuration): boolean {
  const newest = cluster.sites.newest();
  if (newest === null) return true;
  const { members } = newest.record;
  const isPlaced = ({ id, role }: MemberLine): boolean =>
    cluster.node(id)?.state.roster.revision === newest.revision &&
    (role === 'voter' ? voters : role === 'learner' ? learners : []).some((it) => it.id === id);
  return members.length === voters.length + learners.length && members.every(isPlaced);
}

/** Whether a node has an unprocessed request to reconfigure. */
const isChangeAsked = (cluster: Cluster): boolean =>
  cluster.isChangeAsked() ||
  cluster
    .running()
    .some(({ state }) =>
      state.inputs.some((event) => event.kind === 'admin' && event.request.kind === 'reconfigure'),
    );

/** Whether a node may lose its disk: all nodes are up, and every group has `votersMin` voters. */
export function mayWipe(cluster: Cluster, votersMin: number = cluster.config.nodes): boolean {
  const { config } = cluster;
  if (config.nodes < 3 || cluster.running().length < config.nodes) return false;
  if (!hasAllStores(cluster) || isChangeAsked(cluster)) return false;
  for (let group = 0; group < config.node.settings.groupCount; group++) {
    const configuration = currentConfiguration(newestLeader(cluster, group)!);
    if (configuration.voters.length < votersMin || !isAgreed(cluster, group)) return false;
    if (!isAsWanted(cluster, configuration)) return false;
  }
  return true;
}
