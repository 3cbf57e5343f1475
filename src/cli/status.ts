/**
 * `kv status`: prints one line per member. Exits with 9 unless the given nodes are ready, belong to
 * one cluster, and every group is served. Exits with 7 if one of them refuses the caller.
 *
 * Their data comes from their /readyz?verbose, /health, /metrics and /api/v1/config.
 */

import type { Command } from 'commander';
import type { Failure } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import type { Access } from '../client/access.ts';
import { type Address, addressText } from '../client/address.ts';
import {
  denialIn,
  fieldsOfPage,
  HTTP_HINT,
  httpGet,
  readinessIn,
  readMetric,
  withoutAlias,
} from '../client/http.ts';
import type { HttpResponse } from '../client/http-request.ts';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../core/capabilities.ts';
import { fillText } from '../operator/health/fill-texts.ts';
import { newestView, type StandbyView, standbyText } from '../operator/standby/view.ts';
import { OLDER_CLUSTERS, withTarget } from '../terminal/advice.ts';
import {
  type Column,
  column,
  exitOnClosedStdout,
  formOf,
  type OutputForm,
  printFailure,
  textIn,
} from '../terminal/output.ts';
import { type AccessFlags, accessOf } from './options/access-flags.ts';
import { moreAddresses, outputOption, timeoutOption } from './options/arguments.ts';
import { withNodeFlags } from './options/http-nodes.ts';
import { clusterIn, mixedClustersText } from './status/clusters.ts';
import { askGivenNodes } from './status/given-nodes.ts';
import { type GivenNode, otherMembers, withCapacityWarnings } from './status/other-members.ts';

const TIMEOUT_MS = 2000;
/** A node may take seconds for the first check of a password. */
const LOGIN_TIMEOUT_MS = 10_000;
const ROLES = ['follower', 'pre-candidate', 'candidate', 'leader', 'learner', 'removed'] as const;

interface StatusFlags extends AccessFlags {
  readonly timeout: number;
  readonly output?: OutputForm;
}

/** A field is null if the node did not report it. */
export interface NodeStatus {
  readonly address: string;
  /** Its id. */
  readonly node: number | null;
  /** False: another node has reported on it. */
  readonly isGiven: boolean;
  readonly state: 'ready' | 'not ready' | 'unreachable';
  readonly role: string | null;
  readonly term: number | null;
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  readonly keys: number | null;
  readonly bytes: number | null;
  /** The keys of etcd's API, which `keys` leaves out. Missing: there are none. */
  readonly etcdKeys?: number;
  /** The pinned data of its fullest group, as a share of the limit. */
  readonly fill: number | null;
  /** The release that it runs. */
  readonly version: string | null;
  readonly featureLevel: number | null;
  /** The id of its cluster. Missing: it has none yet, or has not told it. */
  readonly cluster?: string;
  /** Missing: its cluster has no name. */
  readonly clusterName?: string;
  /** Missing: its cluster takes writes. */
  readonly standby?: StandbyView;
  /** Only with several groups: those with keys that it holds, and those that it leads. */
  readonly groups?: number;
  readonly leads?: number;
  readonly notes: readonly string[];
}

export function register(program: Command): void {
  withNodeFlags(program.command('status'))
    .argument('[addresses...]', "the nodes' client addresses or HTTP addresses", moreAddresses)
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(outputOption())
    .action(async (_, flags: StatusFlags, command: Command) => {
      const access = await accessOf(flags);
      const { output } = flags;
      const mayBeSlow = access.login !== null && command.getOptionValueSource('timeout') !== 'cli';
      const timeout = mayBeSlow ? LOGIN_TIMEOUT_MS : flags.timeout;
      exitOnClosedStdout();
      const found = await askGivenNodes(command, (address) => statusOf(address, timeout, access));
      const denial = found.find((each) => each.denial !== null)?.denial ?? null;
      const form = formOf(output);
      const members = await otherMembers(found, timeout, access);
      const others = members?.rows ?? [];
      const given = found.map(({ status }) => withCapacityWarnings(status, members?.view));
      const nodes = members?.areAllGiven ? withoutSpareDefaults(given, command) : given;
      // Scripts read one line for each node from the raw form, and JSON has the name as a field.
      if (form === 'table') process.stdout.write(namesText(nodes));
      if (form === 'raw') process.stderr.write(namesText(nodes));
      process.stdout.write(statusText([...nodes, ...others], form, process.stdout));
      if (denial === null && nodes.every(({ state }) => state === 'unreachable'))
        process.stderr.write(`${HTTP_HINT}\n`);
      const standby = newestView(nodes.map((node) => node.standby));
      if (standby !== null) {
        const { address, clusterName } = nodes.find((node) => node.standby === standby)!;
        const name = clusterName ?? `the cluster of ${address}`;
        process.stderr.write(`note: ${name} ${standbyText(standby)}\n`);
      }
      const etcdKeys = Math.max(0, ...nodes.map((node) => node.etcdKeys ?? 0));
      if (etcdKeys > 0) process.stderr.write(`note: keys in etcd's API: ${etcdKeys}\n`);
      const releases = releasesNote([...nodes, ...others]);
      if (releases !== null) process.stderr.write(`note: ${releases}\n`);
      const note = levelNote(nodes);
      if (note !== null) process.stderr.write(`note: ${withTarget(note)}\n`);
      process.exitCode = nodes.every(isHealthy) ? EXIT.OK : EXIT.CLUSTER_UNHEALTHY;
      const mixed = mixedClustersText(nodes);
      if (mixed !== null) {
        process.stderr.write(`error: WRONG_CLUSTER: ${mixed}\n`);
        process.exitCode = EXIT.CLUSTER_UNHEALTHY;
      }
      if (denial !== null) process.exitCode = printFailure(denial);
    });
}

/**
 * For a cluster whose members have all answered. The default addresses are the three of
 * `npm start`, so a silent one is no failure of a smaller cluster. One that the user named is.
 */
export function withoutSpareDefaults(nodes: NodeStatus[], command: Command): NodeStatus[] {
  const areDefault =
    command.getOptionValueSource('nodes') === 'default' &&
    command.getOptionValue('http') === undefined;
  return areDefault ? nodes.filter(({ state }) => state !== 'unreachable') : nodes;
}

/** The given nodes may belong to several clusters. */
function namesText(nodes: readonly NodeStatus[]): string {
  const names = new Set(nodes.flatMap(({ clusterName }) => clusterName ?? []));
  return [...names].map((name) => `cluster ${name}\n`).join('');
}

/** A node stays ready while some of several groups have no leader, or a peer is of another cluster. */
const isHealthy = ({ state, notes }: NodeStatus): boolean =>
  state === 'ready' && !notes.some((note) => /^(GROUP_UNAVAILABLE|WRONG_CLUSTER)/.test(note));

async function statusOf(
  address: Address,
  timeoutMs: number,
  access: Access,
): Promise<GivenNode & { denial: Failure | null }> {
  const [readiness, health, metrics, config] = await Promise.all([
    httpGet(address, '/readyz?verbose', timeoutMs, access).then(readinessIn),
    httpGet(address, '/health', timeoutMs, access),
    httpGet(address, '/metrics', timeoutMs, access),
    httpGet(address, '/api/v1/config', timeoutMs, access),
  ]);
  const text = typeof metrics === 'string' || metrics.status !== 200 ? '' : metrics.body;
  const isReached = typeof readiness !== 'string';
  const groups = readMetric(text, 'apex_groups') > 1 ? reading(text, 'apex_groups_held') : null;
  const { clusterName } = fieldsOfPage(config);
  const etcdKeys = reading(text, 'apex_etcd_keys');
  const isFenced = /^apex_standby_phase\{.*\} 1$/m.test(text);
  const page = isFenced ? await httpGet(address, '/api/v1/status', timeoutMs, access) : '';
  const { standby } = fieldsOfPage(page);
  const cluster = clusterIn(health);
  const { version } = fieldsOfPage(health);
  const status: NodeStatus = {
    address: addressText(address),
    node: numberIn(health, 'node'),
    isGiven: true,
    state: isReached ? (readiness.isReady ? 'ready' : 'not ready') : 'unreachable',
    role: ROLES.find((role) => readMetric(text, 'apex_raft_role', `role="${role}"`) === 1) ?? null,
    term: reading(text, 'apex_raft_term'),
    commitIndex: reading(text, 'apex_raft_commit_index'),
    appliedIndex: reading(text, 'apex_raft_applied_index'),
    keys: reading(text, 'apex_store_keys'),
    bytes: reading(text, 'apex_store_bytes'),
    ...(etcdKeys ? { etcdKeys } : {}),
    fill: fillIn(text),
    version: typeof version === 'string' ? version : null,
    featureLevel: numberIn(config, 'featureLevel'),
    ...(cluster === null ? {} : { cluster }),
    ...(clusterName ? { clusterName: `${clusterName}` } : {}),
    ...(standby ? { standby: standby as StandbyView } : {}),
    ...(groups === null ? {} : { groups, leads: reading(text, 'apex_groups_led') ?? 0 }),
    notes: isReached ? progressFirst(readiness.notes).map((note) => withTarget(note)) : [readiness],
  };
  const denial = denialIn(metrics);
  return {
    http: address,
    status,
    denial: denial && { ...denial, detail: `${status.address}: ${denial.detail}` },
  };
}

/** A node that starts or catches up fails several checks, and its progress explains them. */
function progressFirst(notes: readonly string[]): string[] {
  const rank = (note: string): number => Number(!note.startsWith('progress: '));
  return notes.toSorted((left, right) => rank(left) - rank(right));
}

/** The first field of that name in a page of JSON. */
function numberIn(page: HttpResponse | string, name: string): number | null {
  if (typeof page === 'string') return null;
  const digits = new RegExp(`"${name}": ?(\\d+)`).exec(page.body)?.[1];
  return digits === undefined ? null : Number(digits);
}

/** Names the nodes of each release. Null: all that have answered run the same one. */
export function releasesNote(nodes: readonly NodeStatus[]): string | null {
  const known = nodes.filter(({ version }) => version !== null);
  const lists = [...Map.groupBy(known, ({ version }) => version)].map(
    ([version, all]) => `${version} on ${all.map(({ address }) => address).join(', ')}`,
  );
  if (lists.length < 2) return null;
  return `the nodes run different releases: ${lists.join('; ')}. Upgrade the older nodes, one at a time`;
}

/** Advice for a cluster that stays below the level of this version. */
export function levelNote(nodes: readonly NodeStatus[]): string | null {
  const level = Math.max(0, ...nodes.map(({ featureLevel }) => featureLevel ?? 0));
  if (level === 0 || level >= FEATURE_LEVEL_MAX) return null;
  if (level < SERVED_LEVEL_MIN)
    return `the feature level is ${level}, at which this version does not serve. ${OLDER_CLUSTERS}`;
  const raise = `kv config set feature-level ${FEATURE_LEVEL_MAX}`;
  return `the feature level is ${level}. When all nodes run this version, raise it: ${raise}`;
}

function reading(text: string, name: string): number | null {
  const value = readMetric(text, name);
  return Number.isNaN(value) ? null : value;
}

function fillIn(text: string): number | null {
  const fills = [...text.matchAll(/^apex_store_fill_ratio\{.*\} (\S+)$/gm)];
  return fills.length === 0 ? null : Math.max(...fills.map((it) => Number(it[1])));
}

const COLUMNS: readonly Column[] = [
  column('HTTP'),
  { title: 'STATE', isNumber: false, isGood: (state) => state === 'ready' },
  column('ROLE'),
  ...['TERM', 'COMMIT', 'APPLIED', 'KEYS', 'BYTES'].map((title) => column(title, true)),
  column('NOTES'),
];

/** With several groups, the figures of group 0 would say little. */
const GROUP_COLUMNS = COLUMNS.toSpliced(2, 4, column('GROUPS', true), column('LEADS', true));

const groupCellsOf = (node: NodeStatus): string[] =>
  cellsOf(node).toSpliced(2, 4, `${node.groups ?? '-'}`, `${node.leads ?? '-'}`);

/** A dash marks a missing value. */
export function statusText(
  nodes: readonly NodeStatus[],
  form: OutputForm,
  stream: { readonly isTTY?: boolean },
): string {
  const isSplit = form === 'table' && nodes.some((node) => 'groups' in node);
  const rows = nodes.map(isSplit ? groupCellsOf : cellsOf);
  // Scripts count the fields of the raw form, so only the table has the fill and the version.
  if (form !== 'table') return textIn(form, { columns: COLUMNS, rows, items: nodes }, stream);
  const added = [column('FILL', true), column('VERSION')];
  const columns = (isSplit ? GROUP_COLUMNS : COLUMNS).toSpliced(-1, 0, ...added);
  const filled = nodes.map(({ fill, version }, at) =>
    rows[at]!.toSpliced(-1, 0, fill === null ? '-' : fillText(fill), version ?? '-'),
  );
  return textIn(form, { columns, rows: filled, items: nodes }, stream);
}

function cellsOf(node: NodeStatus): string[] {
  const { address, state, role, term, commitIndex, appliedIndex, keys, bytes, notes } = node;
  const fields = [role, term, commitIndex, appliedIndex, keys, bytes].map((it) => `${it ?? '-'}`);
  return [address, state, ...fields, notes.map(withoutAlias).join('; ') || '-'];
}
