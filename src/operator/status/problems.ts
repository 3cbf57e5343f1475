/** Turns health checks and warnings into problems: what is wrong, and what to do about it. */
import { errorRow, isErrorCode } from '../../base/errors.ts';
import { ADDRESS_REMEDY } from '../../runtime/members/standing.ts';
import { isTroubleCode, troublesOf } from '../groups/troubles.ts';
import type { GroupsView } from '../groups/types.ts';
import { FILL_REMEDIES } from '../health/fill-texts.ts';
import type { Check } from '../health/health.ts';
import { capacityWarningsOf, DAMAGE_REMEDIES } from './capacity-texts.ts';
import type { ClusterView, NodeView, Problem } from './types.ts';

const PROBLEMS_MAX = 12;
const DETAIL_LENGTH_MAX = 600;
const LAG_WARNING_ENTRIES = 10_000;

/** Aliases of `vote` and `space`. */
const ALIASES = ['seat', 'room'];
/** Without a leader, or outside the cluster, these fail too and add nothing. */
const AFTER_LEADER = ['formed', 'vote', 'quorum', 'peers', 'groups'];

/** The words for failed checks that have no error code. */
const CHECK_WORDS: Readonly<Record<string, readonly [detail: string, remedy: string]>> = {
  serving: [
    'the node does not serve',
    'Wait while it starts or stops. Its log shows the progress.',
  ],
  vote: ['the node is still joining', 'Wait until it votes before you stop another node.'],
  quorum: ['the node has lost contact with its leader or quorum', 'Check the other nodes.'],
  apply: ['the node is catching up', 'If the lag does not shrink, check its disk and CPU.'],
  peers: ['the node is cut off', 'Check the network, firewalls and --peers.'],
  groups: ['the node does not know all groups yet', 'Wait. If it lasts, see `kv group list`.'],
  helpers: ['a part of the node has failed', 'The node restarts it. Its log names the cause.'],
};

/** The advice for warnings that have no error code, by a word in their text. */
const WARNING_REMEDIES: readonly (readonly [word: string, remedy: string])[] = [
  ['progress: ', 'Wait. If the figures do not grow, check the disk and the network of the node.'],
  ['authentication', 'Let only trusted machines reach the ports of this node.'],
  ['durability', 'Run `kv config set durability durable`, unless you can afford to lose writes.'],
];

/** The advice for codes that no request fails with. */
const OTHER_REMEDIES: Readonly<Record<string, string>> = {
  ...FILL_REMEDIES,
  ...DAMAGE_REMEDIES,
  ADDRESS_OUTDATED: ADDRESS_REMEDY,
};

export function nodeProblems(
  node: number,
  checks: readonly Check[],
  warnings: readonly string[],
): Problem[] {
  const failed = checks.filter(({ name, isGood }) => !isGood && !ALIASES.includes(name));
  const isOutside = failed.some(
    ({ name, detail }) => name === 'leader' || detail.startsWith('NOT_A_MEMBER'),
  );
  const errors = failed.filter(({ name }) => !isOutside || !AFTER_LEADER.includes(name));
  return [
    ...errors.map((check) => problem('error', [node], coded(check.detail) ?? checkWords(check))),
    ...warnings.map((note) => problem('warning', [node], coded(note) ?? warningWords(note))),
  ];
}

type Words = Pick<Problem, 'code' | 'detail' | 'remedy'>;

function problem(severity: Problem['severity'], nodes: number[], words: Words): Problem {
  return { severity, nodes, ...words, detail: words.detail.slice(0, DETAIL_LENGTH_MAX) };
}

/** Reads `CODE: detail`. */
function coded(text: string): Words | null {
  const [, code = '', detail = ''] = /\b([A-Z_]{4,}): (.*)$/s.exec(text) ?? [];
  const remedy = isErrorCode(code) ? errorRow(code).remedy : OTHER_REMEDIES[code];
  return remedy === undefined ? null : { code, detail, remedy };
}

function checkWords({ name, detail }: Check): Words {
  const [lead, remedy] = CHECK_WORDS[name] ?? [name, errorRow('CLUSTER_UNHEALTHY').remedy];
  return { code: 'NOT_READY', detail: `${lead} (${detail})`, remedy };
}

function warningWords(detail: string): Words {
  const known = WARNING_REMEDIES.find(([word]) => detail.includes(word));
  return { code: 'WARNING', detail, remedy: known?.[1] ?? "The node's log has the details." };
}

/** Adds what only a view of all nodes shows, merges equal problems and puts errors first. */
export function clusterProblems(
  view: Pick<ClusterView, 'nodes' | 'groups' | 'placement'>,
  reported: readonly Problem[],
): Problem[] {
  const down = hasReadyQuorum(view) ? DOWN : DOWN_WITHOUT_QUORUM;
  const found = view.nodes.flatMap((node) => {
    const absent = isAwaited(node, view) ? AWAITED : down;
    const all = node.state === 'down' ? [absent] : findings(node);
    return all.map((words) => problem('warning', [node.node], words));
  });
  // Every node reports the troubles of groups, but they are not its own.
  const own = reported.filter(({ code }) => !isTroubleCode(code));
  const all = [...own, ...found, ...groupProblems(view.placement)];
  const merged = Map.groupBy(all, ({ code, detail }) => `${code} ${detail}`);
  return [...merged.values()]
    .map((same) => ({ ...same[0]!, nodes: same.flatMap((each) => each.nodes) }))
    .sort((left, right) => left.severity.localeCompare(right.severity))
    .slice(0, PROBLEMS_MAX);
}

function groupProblems(view: GroupsView | null): Problem[] {
  return troublesOf(view).map(({ severity, nodes, code, detail }) =>
    problem(severity, [...nodes], { code, detail, remedy: errorRow(code).remedy }),
  );
}

/** It is added, and no group has it yet. */
const isAwaited = ({ node }: NodeView, { groups }: Pick<ClusterView, 'groups'>): boolean =>
  groups.length > 0 &&
  groups.every(
    ({ voters, learners }) => voters.length > 0 && ![...voters, ...learners].includes(node),
  );

/** Only then may a node be emptied. A node that gives no status is not known to be ready. */
function hasReadyQuorum({ nodes, groups }: Pick<ClusterView, 'nodes' | 'groups'>): boolean {
  const isReady = (id: number): boolean =>
    nodes.some(({ node, figures }) => node === id && figures?.ready);
  return (
    groups.length > 0 &&
    groups.every(({ voters }) => 2 * voters.filter(isReady).length > voters.length)
  );
}

function findings({ lag, figures }: NodeView): Words[] {
  if (figures === null) return [SILENT];
  const warnings = capacityWarningsOf(figures).map((text) => coded(text)!);
  return (lag ?? 0) > LAG_WARNING_ENTRIES ? [LAGGING, ...warnings] : warnings;
}

const DOWN: Words = {
  code: 'NODE_DOWN',
  detail: 'the node is down or cut off',
  remedy: 'Start it on its data directory. If the disk is lost, start it empty with the same id.',
};

const DOWN_WITHOUT_QUORUM: Words = {
  ...DOWN,
  remedy:
    'Start it on its data directory, or repair the network. Do not empty any directory while no majority is ready: an empty node cannot vote.',
};

const AWAITED: Words = {
  ...DOWN,
  detail: 'the node is added, and has not called yet',
  remedy: 'Start it with --join and an empty directory, or take it out with `kv member remove`.',
};

const SILENT: Words = {
  code: 'NO_STATUS',
  detail: 'the node is connected, but its HTTP port gives no status',
  remedy: 'Check that it is not paused or an older version, and that nodes reach port + 2000.',
};

const LAGGING: Words = {
  code: 'NODE_LAGS',
  detail: `the node is more than ${LAG_WARNING_ENTRIES} entries behind the leader`,
  remedy: 'If the lag does not shrink, check its disk and its network.',
};
