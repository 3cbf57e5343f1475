/** Group 0, which every node holds: the only group, or the one with the catalog. */

import { type EtcdSpace, etcdOf } from '../core/features/etcd/public.ts';
import { lastIndex } from '../core/raft/log.ts';
import { CATALOG_GROUP, type Settings } from '../core/types.ts';
import type { Group } from '../node/group.ts';
import type { Replicas } from './node-facts.ts';

/** Null: the node has not created it yet. */
export function catalogOf({ groups }: Replicas): Group | null {
  const first = groups[0];
  return first?.id === CATALOG_GROUP ? first : null;
}

/** The cluster's settings. The leaders of the other groups copy them. */
export function settingsOf({ groups }: Replicas): Settings | null {
  return groups[0]?.id === CATALOG_GROUP ? groups[0].store.settings : null;
}

export const hasSeveralGroups = (node: Replicas): boolean =>
  (settingsOf(node)?.groupCount ?? 1) > 1;

/** This node's replicas of groups with keys, with or without a vote. */
export const replicasWithKeys = (node: Replicas): Group[] =>
  node.groups.slice(Number(hasSeveralGroups(node)));

/** Null: this node has no replica of group 0, or that has not needed etcd's keys yet. */
export function etcdSpaceOf(node: Replicas): EtcdSpace | null {
  const group = catalogOf(node);
  return group === null ? null : etcdOf(group.store);
}

/** The groups that may each fill a quota on this node. Group 0 is one once it has etcd's keys. */
export const fillingGroups = (node: Replicas): number =>
  node.groups.length - Number(hasSeveralGroups(node) && etcdSpaceOf(node)?.isUsed !== true);

/** Returns a test of whether each store has applied the log that it had at the first call of that test. */
export function replayTest(node: Replicas): () => boolean {
  let ends: Map<Group['id'], number> | null = null;
  return () => {
    ends ??= new Map(node.groups.map(({ id, raft }) => [id, lastIndex(raft.log)]));
    const left = ends;
    for (const { id, raft, store } of node.groups) {
      // A leader may have removed the end of the recovered log.
      if (store.appliedIndex >= Math.min(left.get(id) ?? 0, lastIndex(raft.log))) left.delete(id);
    }
    return !node.groups.some(({ id }) => left.has(id));
  };
}
