/** /api/v1/cluster: the statuses of all nodes, merged into one view. */
import { DURATION_EDGES } from '../../base/histograms/durations.ts';
import { sum } from '../../base/lists.ts';
import type { GroupsView } from '../groups/types.ts';
import { newestView } from '../standby/view.ts';
import { clusterProblems } from './problems.ts';
import type { ClusterView, GroupStatus, NodeAddress, NodeStatus, NodeView } from './types.ts';

/** `others` are the statuses that peers gave. Those from another cluster are ignored. */
export function clusterView(
  members: readonly NodeAddress[],
  own: NodeStatus,
  others: readonly NodeStatus[],
  placement: GroupsView | null = null,
): ClusterView {
  const isOurs = ({ cluster }: NodeStatus): boolean =>
    cluster === own.cluster || cluster === null || own.cluster === null;
  const statuses = [own, ...others.filter(isOurs)].sort((left, right) => left.node - right.node);
  const groups = newestGroups(statuses);
  const settings = own.settings ?? statuses.find((each) => each.settings)?.settings ?? null;
  const nodes = members.map((member): NodeView => {
    const status = statuses.find(({ node }) => node === member.node);
    const lags = groups
      .filter((it) => [...it.voters, ...it.learners].includes(member.node))
      .map((group) => group.lags[member.node] ?? Number.NaN);
    const lag = lags.length === 0 || lags.some(Number.isNaN) ? null : sum(lags);
    if (status !== undefined) return { ...member, state: 'up', lag, ...describe(status) };
    const state = own.peersDown.includes(member.node) ? 'down' : 'silent';
    return { ...member, state, lag, role: null, term: null, figures: null };
  });
  const reported = statuses.flatMap(({ problems }) => problems);
  return {
    self: own.node,
    cluster: own.cluster,
    settings,
    edgesMicros: DURATION_EDGES,
    groups: groups.map(({ role, appliedIndex, lags, ...group }) => group),
    placement,
    standby: newestView(statuses.map(({ standby }) => standby)),
    nodes,
    problems: clusterProblems({ nodes, groups, placement }, reported),
  };
}

/** Each group as the node with the highest term sees it; the leader, if that one answers. */
function newestGroups(statuses: readonly NodeStatus[]): GroupStatus[] {
  const rank = ({ role, leader }: GroupStatus): number =>
    Number(role === 'leader') + Number(leader !== null);
  const all = statuses.flatMap(({ groups }) => groups);
  return [...Map.groupBy(all, ({ group }) => group).values()]
    .map((views) => views.sort((a, b) => b.term - a.term || rank(b) - rank(a))[0]!)
    .sort((left, right) => left.group - right.group);
}

function describe(status: NodeStatus): Pick<NodeView, 'role' | 'term' | 'figures'> {
  const { node, cluster, settings, groups, problems, standby, ...figures } = status;
  const catalog = groups.find(({ group }) => group === 0);
  return { role: catalog?.role ?? null, term: catalog?.term ?? null, figures };
}
