/** Where the groups live, as this node knows it. It asks no other node. */

import { NOBODY } from '../../base/units.ts';
import { clientKeys, logicalBytes } from '../../core/engine/totals.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { isLive } from '../../core/swim/state.ts';
import { HOME_GROUP, type Member } from '../../core/types.ts';
import type { Group } from '../../node/group.ts';
import type { HostsView } from '../../node/membership/view.ts';
import { placementStatus } from '../../node/placement/status.ts';
import type { Route } from '../../node/route.ts';
import { catalogOf, settingsOf } from '../../runtime/catalog.ts';
import type { GroupPlace, GroupsView } from './types.ts';

/** An election with several split votes still ends within this many election timeouts. */
const SILENT_TIMEOUTS_MAX = 10;

/** Whether a leader of this group with keys has announced itself lately. */
export const isAnnounced = ({ now, config }: HostsView, { heard }: Route): boolean =>
  heard !== null && now - heard.at <= SILENT_TIMEOUTS_MAX * config.electionTimeoutMs;

/** Null: the node does not know the cluster's groups yet. */
export function groupsView(node: HostsView): GroupsView | null {
  const settings = settingsOf(node);
  if (settings === null) return null;
  const common = { self: node.config.id, quota: settings.quotaBytes };
  if (settings.groupCount === 1) return { ...common, ...onlyGroup(node, catalogOf(node)!) };
  const status = placementStatus(node);
  if (status === null) return null;
  const { isPaused, groups, ...rest } = status;
  const places = groups.slice(1).map((group) => {
    const isAvailable = group.leader !== null || isAnnounced(node, node.routes[group.id]!);
    return { ...group, isAvailable };
  });
  const home = settings.named.spreadPrefixes === '' ? {} : { homeGroup: HOME_GROUP };
  return {
    ...common,
    ...rest,
    ...home,
    healing: isPaused ? 'paused' : rest.healing,
    groups: places,
  };
}

export const idsOf = (members: readonly Member[]): number[] => members.map(({ id }) => id);

/** Nobody announces the only group. So its load is unknown here, and gossip says who is able. */
function onlyGroup({ swim }: HostsView, { id, raft, store }: Group) {
  const isUp = ({ id: node }: Member): boolean => isLive(swim?.members.get(node)?.state ?? 'alive');
  const configuration = currentConfiguration(raft);
  const voters = idsOf(configuration.voters);
  const leader = raft.leader === NOBODY ? null : raft.leader;
  const bytes = logicalBytes(store);
  const group: GroupPlace = {
    id,
    leader,
    term: raft.currentTerm,
    commitIndex: raft.commitIndex,
    homes: voters,
    voters,
    learners: idsOf(configuration.learners),
    able: idsOf(configuration.voters.filter(isUp)),
    keys: clientKeys(store),
    bytes,
    reads: 0,
    writes: 0,
    isAvailable: leader !== null,
  };
  const nodes = voters.map((node) => {
    const unknown = { zone: null, capacityBytes: null, deadMs: null };
    return { id: node, groups: [id], leads: node === leader ? [id] : [], bytes, ...unknown };
  });
  const still = { move: null, movesLeft: 0, blocked: null };
  const policy = { replicas: voters.length, healing: 'off', healAfterMs: null } as const;
  return { ...policy, ...still, groups: [group], nodes };
}

/** Where a replica stands in Raft. /health and /api/v1/status begin each group with these fields. */
export const positionOf = ({ id, raft, store }: Group) => ({
  group: id,
  role: raft.role,
  leader: raft.leader === NOBODY ? null : raft.leader,
  term: raft.currentTerm,
  commitIndex: raft.commitIndex,
  appliedIndex: store.appliedIndex,
});
