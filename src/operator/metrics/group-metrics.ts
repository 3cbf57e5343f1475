/** Metrics of the groups with keys and their placement, from when the node knows them. */

import { isLeading } from '../../node/group.ts';
import type { HostsView } from '../../node/membership/view.ts';
import { replicasWithKeys } from '../../runtime/catalog.ts';
import { isHealingStopped } from '../groups/troubles.ts';
import type { GroupPlace, GroupsView } from '../groups/types.ts';
import { groupsView } from '../groups/view.ts';
import { fillsOf } from '../health/fill.ts';
import { each, type Reading, type Series } from './series.ts';

const HEALING_STATES = [
  'idle',
  'waiting',
  'healing',
  'paused',
  'several-dead',
  'no-room',
  'no-quorum',
] as const satisfies readonly GroupsView['healing'][];

export function registerGroupMetrics({ counter, gauge }: Series, node: HostsView): void {
  const viewOf = oncePerTurn(node);
  const ofAll = (name: string, help: string, read: (view: GroupsView) => Reading): void =>
    gauge(name, help, () => {
      const view = viewOf();
      return view === null ? [] : read(view);
    });
  const ofEach = (name: string, help: string, read: (it: GroupPlace) => number | boolean): void =>
    ofAll(name, help, ({ groups }) =>
      groups.map((it) => ({ labels: { group: it.id }, value: read(it) })),
    );

  ofAll(
    'apex_groups',
    "The number of Raft groups that share the cluster's keys.",
    (it) => it.groups.length,
  );
  ofAll(
    'apex_groups_held',
    'The number of groups with keys of which this node holds a replica.',
    () => replicasWithKeys(node).length,
  );
  ofAll(
    'apex_groups_led',
    'The number of groups with keys whose leader is this node.',
    () => replicasWithKeys(node).filter(isLeading).length,
  );
  ofAll('apex_groups_quota_bytes', 'The quota of each group.', (it) => it.quota);
  ofAll(
    'apex_groups_replicas_wanted',
    'The number of replicas that each group should have.',
    (it) => it.replicas,
  );
  ofAll(
    'apex_groups_moves_left',
    'Planned moves of replicas between nodes, including the move in progress.',
    (it) => it.movesLeft,
  );
  ofAll(
    'apex_groups_healing_stopped',
    'Whether a dead node holds groups, and healing needs an operator.',
    isHealingStopped,
  );
  ofEach(
    'apex_group_available',
    'Whether the group has had a leader lately.',
    (it) => it.isAvailable,
  );
  ofEach(
    'apex_group_leader',
    "The node id of the group's leader, or 0 if no leader is known.",
    (it) => it.leader ?? 0,
  );
  ofEach('apex_group_term', "The group's current Raft term.", (it) => it.term);
  ofEach('apex_group_keys', 'Keys in the group.', (it) => it.keys);
  ofEach('apex_group_bytes', "Bytes that count against the group's quota.", (it) => it.bytes);
  ofEach(
    'apex_group_replicas',
    "The number of the group's voting replicas that are working.",
    (it) => it.able.length,
  );
  ofAll(
    'apex_groups_healing',
    "The state of healing, which replaces a dead node's replicas: 1 for the current state, else 0.",
    ({ healing }) => each('state', HEALING_STATES, (state) => state === healing),
  );
  const ofHeld = (name: string, help: string, field: 'ratio' | 'pinnedBytes' | 'limitBytes') =>
    gauge(name, help, () =>
      fillsOf(node).map((it) => ({ labels: { group: it.group }, value: it[field] })),
    );
  ofHeld(
    'apex_store_fill_ratio',
    "The share of a replica's limit taken by data that can be neither evicted nor compacted. Writes that add data fail at 1.",
    'ratio',
  );
  ofHeld(
    'apex_store_pinned_bytes',
    "The bytes of this node's replica that can be neither evicted nor compacted.",
    'pinnedBytes',
  );
  ofHeld(
    'apex_store_limit_bytes',
    "The limit that applies to this node's replica: the quota, or its share of maxmemory.",
    'limitBytes',
  );
  // Each node counts its own share, so that the sum over the nodes survives a change of leader.
  counter(
    'apex_group_requests_total',
    "Requests that this node has run as the group's leader.",
    () =>
      replicasWithKeys(node).flatMap(({ id: group, counters }) => [
        { labels: { group, op: 'get' }, value: counters.reads },
        { labels: { group, op: 'put' }, value: counters.writes },
      ]),
  );
}

/** A scrape collects each series by itself, and a view runs the planner. */
function oncePerTurn(node: HostsView): () => GroupsView | null {
  let last: { readonly at: number; readonly view: GroupsView | null } | null = null;
  return () => {
    if (last?.at !== node.now) last = { at: node.now, view: groupsView(node) };
    return last.view;
  };
}
