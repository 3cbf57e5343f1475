/** Metrics of the groups with keys and their placement, from when the node knows them. */
import { Counter, Gauge, type Registry } from 'prom-client';
import { isLeading } from '../../node/group.ts';
import type { NodeState } from '../../node/state.ts';
import { heldGroups, replicasWithKeys } from '../groups/catalog.ts';
import { isHealingStopped } from '../groups/troubles.ts';
import type { GroupPlace, GroupsView } from '../groups/types.ts';
import { groupsView } from '../groups/view.ts';

type Row<Subject> = readonly [name: string, help: string, read: (it: Subject) => number | boolean];

const OF_GROUP: readonly Row<GroupPlace>[] = [
  ['apex_group_available', 'Whether the group has had a leader lately.', (it) => it.isAvailable],
  ['apex_group_leader', "The id of the group's leader, or 0.", (it) => it.leader ?? 0],
  ['apex_group_term', "The group's term.", (it) => it.term],
  ['apex_group_keys', 'Keys in the group.', (it) => it.keys],
  ['apex_group_bytes', "Bytes that count against the group's quota.", (it) => it.bytes],
  ['apex_group_replicas', "The group's voters that work.", (it) => it.able.length],
];

const HEALING_STATES = [
  'idle',
  'waiting',
  'healing',
  'paused',
  'several-dead',
  'no-room',
  'no-quorum',
] as const satisfies readonly GroupsView['healing'][];

const clusterRows = (node: NodeState): readonly Row<GroupsView>[] => [
  ['apex_groups', 'Groups with keys in the cluster.', (it) => it.groups.length],
  ['apex_groups_held', 'Groups with keys that this node holds.', () => heldGroups(node)],
  [
    'apex_groups_led',
    'Groups with keys that this node leads.',
    () => replicasWithKeys(node).filter(isLeading).length,
  ],
  ['apex_groups_quota_bytes', 'The quota of each group.', (it) => it.quota],
  ['apex_groups_replicas_wanted', 'The replicas that each group should have.', (it) => it.replicas],
  ['apex_groups_moves_left', 'Planned moves, the running one included.', (it) => it.movesLeft],
  [
    'apex_groups_healing_stopped',
    'Whether a dead node holds groups, and healing needs an operator.',
    isHealingStopped,
  ],
];

export function registerGroupMetrics(registry: Registry, node: NodeState): void {
  const viewOf = oncePerTurn(node);
  const gauge = (
    [name, help]: readonly [string, string, ...unknown[]],
    labelNames: string[],
    fill: (gauge: Gauge, view: GroupsView) => void,
  ): Gauge =>
    new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      collect() {
        this.reset();
        const view = viewOf();
        if (view !== null) fill(this, view);
        // Without labels, a reset leaves a sample of 0.
        else if (labelNames.length === 0) this.remove();
      },
    });
  for (const row of clusterRows(node)) gauge(row, [], (it, view) => it.set(Number(row[2](view))));
  for (const row of OF_GROUP) {
    gauge(row, ['group'], (it, { groups }) => {
      for (const group of groups) it.set({ group: group.id }, Number(row[2](group)));
    });
  }
  const healing = ['apex_groups_healing', 'The state of healing: 1 for it, else 0.'] as const;
  gauge(healing, ['state'], (it, view) => {
    for (const state of HEALING_STATES) it.set({ state }, Number(state === view.healing));
  });
  registerRequests(registry, node);
}

/** Each node counts its own share, so that the sum over the nodes survives a change of leader. */
function registerRequests(registry: Registry, node: NodeState): void {
  new Counter({
    name: 'apex_group_requests_total',
    help: "Requests that this node has run as the group's leader.",
    labelNames: ['group', 'op'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { id: group, counters } of replicasWithKeys(node)) {
        this.inc({ group, op: 'get' }, counters.reads);
        this.inc({ group, op: 'put' }, counters.writes);
      }
    },
  });
}

/** A scrape collects each series by itself, and a view runs the planner. */
function oncePerTurn(node: NodeState): () => GroupsView | null {
  let last: { readonly at: number; readonly view: GroupsView | null } | null = null;
  return () => {
    if (last?.at !== node.now) last = { at: node.now, view: groupsView(node) };
    return last.view;
  };
}
