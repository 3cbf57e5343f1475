/** Membership as the newest leaders know it. It decides which faults cannot destroy data. */

import type { NodeId } from '../../src/base/units.ts';
import { allMembers, isJoint } from '../../src/core/members.ts';
import { writePlacement } from '../../src/core/placement/record.ts';
import { isFormed } from '../../src/core/raft/configurations.ts';
import { currentConfiguration, type RaftState } from '../../src/core/raft/state.ts';
import { lineOf, type MemberLine } from '../../src/core/roster/record.ts';
import type { Configuration } from '../../src/core/types.ts';
import { CATALOG_GROUP } from '../../src/core/types.ts';
import type { NodeState } from '../../src/node/state.ts';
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
function isAgreed(cluster: Cluster, group: number, ids = cluster.world.nodes): boolean {
  const isAsked = (id: NodeId): boolean => ids.includes(id) && isWanted(cluster, id);
  const running = cluster.running().filter(({ state }) => isAsked(state.config.id));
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

export const isRing = ({ config }: Cluster): boolean => config.node.settings.groupCount > 1;

/** Whether these nodes have one record, and every group is where that wants it and nowhere else. */
export function isPlaced(cluster: Cluster, states: readonly NodeState[]): boolean {
  const record = states[0]?.placement.record ?? null;
  if (record === null || record.move !== null || record.founding !== null) return false;
  const text = writePlacement(record);
  const isSame = ({ placement }: NodeState): boolean =>
    placement.record !== null && writePlacement(placement.record) === text;
  const isAtHome = (ids: readonly NodeId[], group: number): boolean => {
    const leader = newestLeader(cluster, group);
    if (leader === null) return false;
    const configuration = currentConfiguration(leader);
    if (`${configuration.voters.map(({ id }) => id)}` !== `${ids}`) return false;
    const isStray = ({ config, routes }: NodeState): boolean =>
      routes[group]!.replica !== null && !ids.includes(config.id);
    const isOnlyThere = allMembers(configuration).every(({ id }) => ids.includes(id));
    return group === CATALOG_GROUP || (isOnlyThere && !states.some(isStray));
  };
  return states.every(isSame) && record.homes.every(isAtHome);
}

/** Whether a node has an unprocessed request to reconfigure. */
const isChangeAsked = (cluster: Cluster): boolean =>
  cluster.isChangeAsked() ||
  cluster
    .running()
    .some(({ state }) =>
      state.inputs.some((event) => event.kind === 'admin' && event.request.kind === 'reconfigure'),
    );

/** Moves may follow, but none that leaves fewer than three voters. */
function mayRingLoseOne(cluster: Cluster): boolean {
  const members = cluster.running().filter(({ state }) => isWanted(cluster, state.config.id));
  const states = members.map(({ state }) => state);
  const newest = cluster.sites.newest();
  const lines = newest?.record.members ?? [];
  const isKnown = ({ roster }: NodeState): boolean => roster.revision === newest?.revision;
  if (!isPlaced(cluster, states) || (newest !== null && !states.every(isKnown))) return false;
  const isStaying = (id: NodeId): boolean =>
    lines.every((line) => line.id !== id || line.role === 'voter');
  return states[0]!.placement.record!.homes.every(
    (ids, group) => ids.length >= 3 && ids.every(isStaying) && isAgreed(cluster, group, ids),
  );
}

/** Whether a node may lose its disk: all nodes are up, and every group has `votersMin` voters. */
export function mayWipe(cluster: Cluster, votersMin: number = cluster.config.nodes): boolean {
  const { config } = cluster;
  if (config.nodes < 3 || cluster.running().length < config.nodes) return false;
  if (!hasAllStores(cluster) || isChangeAsked(cluster)) return false;
  if (isRing(cluster)) return mayRingLoseOne(cluster);
  for (let group = 0; group < config.node.settings.groupCount; group++) {
    const configuration = currentConfiguration(newestLeader(cluster, group)!);
    if (configuration.voters.length < votersMin || !isAgreed(cluster, group)) return false;
    if (!isAsWanted(cluster, configuration)) return false;
  }
  return true;
}
