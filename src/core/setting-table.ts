/**
 * The cluster's settings, one row each (ADR 0052). `kv config`, the flags of `kv serve`, HTTP,
 * CONFIG, restores, standbys, the dashboard and the manual all read this table.
 *
 * A new setting is a row with the store `named`, an unused field and a capability of the feature
 * level that is not yet released. Code finds its value in `settings.named`. Once that level is
 * released, the row's name, field, bounds and default are part of the format.
 */

import type { SizeDialect } from '../base/quantities.ts';
import { encodeUtf8 } from '../base/text.ts';
import { SINCE } from './capabilities.ts';
import { classesText, readClasses } from './event-classes.ts';
import { PROGRAMS } from './programs.ts';
import {
  choice,
  integer,
  integers,
  type Kind,
  listItems,
  milliseconds,
  plainText,
  prefixes,
  SECONDS,
  size,
  steps,
  text,
  texts,
  toggle,
  VALUE_BYTES_MAX,
} from './setting-kinds.ts';
import { areSpreadPrefixes, readSpreadPrefixes, SPREAD_PREFIXES_HELP } from './spread-prefixes.ts';
import { areTagPatterns, readTagPatterns, TAG_PATTERNS_HELP } from './tag-patterns.ts';

interface Row {
  /** The name in `kv config`, in CONFIG and as a flag. The row's key is its name in JSON. */
  readonly name: string;
  readonly kind: Kind<unknown>;
  /** The default. Null: it depends on the cluster, and the summary says how. */
  readonly usual: unknown;
  /** What a new cluster gets, if not `usual`. An upgraded cluster has `usual`, which is part of the format. */
  readonly initial?: unknown;
  /** How a cluster below level 5 behaves, if not as `usual` says. */
  readonly before?: unknown;
  /** The first feature level at which it can be set: a capability, or 0 for every level. */
  readonly level: number;
  /**
   * header      the 64 bytes of settings.ts
   * named       the general store of named-settings.ts
   * placement   the catalog's record of placement, which only several groups have
   * notify      the catalog's record of notifications; a field holds the value until there is one
   */
  readonly store: 'header' | 'named' | 'placement' | 'notify';
  /** Its number in the general store. */
  readonly field?: number;
  /** Only the formation of a cluster sets it. */
  readonly isFixed?: true;
  /** When a restore sets it. Late is after the keys, for what would disturb the restore itself. */
  readonly restore: 'early' | 'late' | null;
  /**
   * What a standby does with its source's value (ADR 0076).
   *
   * copied    the importer sets it at the standby
   * checked   it protects data, so a switch-over stops if the standby's value protects less
   * own       each site has its own value, and the tools only name a difference
   */
  readonly standby: 'copied' | 'checked' | 'copied, checked' | 'own';
  readonly summary: string;
  /** The page of the manual that explains it. */
  readonly page: string;
}

const MIB = 2 ** 20;
const DAY_MS = 86_400_000;

const POLICIES = choice(
  'noeviction',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
);

const TAG_PATTERNS = {
  ...text('patterns', TAG_PATTERNS_HELP, areTagPatterns),
  read: readTagPatterns,
};

const SPREAD_PREFIXES = {
  ...text('prefixes', SPREAD_PREFIXES_HELP, areSpreadPrefixes),
  read: readSpreadPrefixes,
  // The Helm chart passes a list as JSON.
  parse: (words: string) => readSpreadPrefixes(listItems(words).join(' ')),
};

function sortedClasses(letters: string): string | null {
  const classes = readClasses(encodeUtf8(letters));
  return typeof classes === 'string' ? null : classesText(classes);
}

const CLASSES = {
  ...text('classes', 'some of the letters Ag$lshzxeKEtdn', (it) => sortedClasses(it) === it),
  read: sortedClasses,
};

/** Terminals and logs show it, so it has no control characters. */
const NAME = text('name', 'up to 63 letters, digits, dots, dashes and underscores', (it) =>
  /^[\w.-]{0,63}$/.test(it),
);

const ELECTION_TIMEOUT = { ...milliseconds(500, 5000), help: 'a duration from 500ms to 5s' };

const LEVEL = { ...integer(0, 0xffff), help: 'the number of a feature level' };

// biome-ignore format: a table
export const SETTING_ROWS = {
  quota: { name: 'quota', kind: size(1), usual: null,
    level: 0, store: 'header', restore: 'early', standby: 'own', page: 'operate/sizing.md#plan',
    summary: 'The most data that each group stores, up to 1TiB. By default the groups share up to a quarter of the smallest disk, and at least 1GiB' },
  durability: { name: 'durability', kind: choice('unsafe', 'durable', 'strict'), usual: 'durable',
    level: 0, store: 'header', restore: 'early', standby: 'checked', page: 'operate/sizing.md#plan',
    summary: 'How writes are synced before they are acknowledged: not at all, in batches, or one by one' },
  groups: { name: 'groups', kind: integer(1, 32), usual: 1, isFixed: true,
    level: 0, store: 'header', restore: null, standby: 'own', page: 'concepts/groups.md',
    summary: 'The number of Raft groups that share the keys' },
  sessionsMax: { name: 'sessions-max', kind: integer(1, MIB), usual: 65_536,
    level: 0, store: 'header', restore: 'late', standby: 'copied', page: 'internals/architecture.md#sessions',
    summary: 'The maximum number of sessions, which let a library retry a write safely. Beyond it the oldest session ends' },
  sessionIdleMs: { name: 'session-idle', kind: milliseconds(10_000, 365 * DAY_MS), usual: 3_600_000,
    level: 0, store: 'header', restore: 'late', standby: 'copied', page: 'internals/architecture.md#sessions',
    summary: 'The time after which an unused session ends' },
  sessionResultBytesMax: { name: 'session-results', kind: size(MIB, 256 * MIB), usual: 64 * MIB,
    level: 0, store: 'header', restore: 'late', standby: 'copied', page: 'internals/architecture.md#sessions',
    summary: 'The memory in each group for the results that sessions keep for retries' },
  featureLevel: { name: 'feature-level', kind: LEVEL, usual: null,
    level: 0, store: 'header', restore: null, standby: 'own', page: 'operate/upgrades.md#raise-the-level',
    summary: 'The level that turns on newer commands. It cannot be lowered. A new cluster has the highest that its nodes know' },
  scriptBudget: { name: 'script-budget', kind: steps(10_000, 1_000_000_000), usual: 20_000_000,
    level: SINCE.scripts, store: 'header', restore: 'early', standby: 'copied', page: 'develop/scripts.md#the-budget',
    summary: 'The most work that a script does between two commands' },
  requestMemoryBytes: { name: 'request-memory', kind: size(64 * MIB, 1024 * MIB), usual: 1024 * MIB,
    level: SINCE.memoryLimits, store: 'named', field: 293, restore: null, standby: 'own', page: 'operate/sizing.md#memory',
    summary: "The most memory that one request may take. The cluster lowers it to an eighth of its smallest node's memory limit" },
  protoMaxBulkLen: { name: 'proto-max-bulk-len', kind: size(MIB, 512 * MIB), usual: 512 * MIB,
    level: SINCE.largeValues, store: 'named', field: 295, restore: 'late', standby: 'own', page: 'reference/limits.md#data',
    summary: 'The longest string, and the longest value of any other kind, that a client may write' },
  pieceThreshold: { name: 'piece-threshold', kind: size(64, 8 * MIB), usual: 8 * MIB,
    level: SINCE.largeValues, store: 'named', field: 296, restore: null, standby: 'own', page: 'reference/limits.md#data',
    summary: 'A longer value is sent and stored in pieces. Only tests need to lower it' },
  readLeases: { name: 'read-leases', kind: toggle('off'), usual: 'off',
    level: SINCE.fastReads, store: 'header', restore: null, standby: 'own', page: 'concepts/reads.md#read-leases',
    summary: 'Lets leaders read without a round trip, which relies on the clocks' },
  cacheSize: { name: 'cache-size', kind: size(0), usual: 0,
    level: SINCE.cacheSize, store: 'named', field: 294, restore: 'early', standby: 'copied', page: 'develop/cache.md#the-size-of-the-cache',
    summary: 'The most that the keys which maxmemory-policy may evict take, in all groups together. With 0, maxmemory or else the memory limits them' },
  maxmemory: { name: 'maxmemory', kind: size(0), usual: 0,
    level: SINCE.eviction, store: 'named', field: 256, restore: 'early', standby: 'own', page: 'develop/cache.md',
    summary: 'The size of all data, also of jobs, at which eviction begins or else writes fail. With 0 it is the quota' },
  maxmemoryPolicy: { name: 'maxmemory-policy', kind: POLICIES, usual: 'noeviction',
    level: SINCE.eviction, store: 'named', field: 257, restore: 'early', standby: 'copied, checked', page: 'develop/cache.md',
    summary: 'Chooses the keys to evict, as in Redis' },
  maxmemoryPrefixes: { name: 'maxmemory-prefixes', kind: texts(64), usual: [],
    level: SINCE.eviction, store: 'named', field: 258, restore: 'early', standby: 'copied, checked', page: 'develop/cache.md',
    summary: 'Limits eviction to the keys with these prefixes. Without prefixes and databases, it spares job queues' },
  maxmemoryDatabases: { name: 'maxmemory-databases', kind: integers(0, 15), usual: [],
    level: SINCE.eviction, store: 'named', field: 259, restore: 'early', standby: 'copied, checked', page: 'develop/cache.md',
    summary: 'Limits eviction to the keys of these databases' },
  redeliverPrefixes: { name: 'redeliver-prefixes', kind: prefixes(64), usual: [],
    level: SINCE.redelivery, store: 'named', field: 291, restore: 'early', standby: 'copied, checked', page: 'develop/queues.md#redelivery',
    summary: 'Blocking pops and those of job queues come back if their reply is lost. This adds all pops of the keys with these prefixes, and the value off ends redelivery' },
  clusterMode: { name: 'cluster-mode', kind: toggle('off'), usual: 'off',
    level: SINCE.discovery, store: 'named', field: 260, restore: 'early', standby: 'copied', page: 'develop/redis-failover.md#cluster-mode',
    summary: 'Admits clients of Redis Cluster' },
  clientList: { name: 'client-list', kind: choice('cluster', 'node'), usual: 'cluster', before: 'node',
    level: SINCE.discovery, store: 'named', field: 261, restore: 'early', standby: 'copied', page: 'operate/redis-operations.md#the-clients-of-all-nodes',
    summary: 'Whether CLIENT LIST and CLIENT KILL cover the clients of the whole cluster or of one node. An upgraded cluster may still have the value node' },
  sentinelNames: { name: 'sentinel-names', kind: texts(16), usual: [],
    level: SINCE.discovery, store: 'named', field: 269, restore: 'early', standby: 'copied', page: 'develop/redis-failover.md#sentinel',
    summary: 'The master names that SENTINEL MASTERS lists. Without any, it lists mymaster' },
  sentinelWithoutLogin: { name: 'sentinel-without-login', kind: toggle('off'), usual: 'off',
    level: SINCE.sentinelControl, store: 'named', field: 280, restore: 'early', standby: 'copied', page: 'develop/redis-failover.md#without-a-login',
    summary: "Lets clients of Sentinel learn the nodes' addresses without a login" },
  followerRole: { name: 'follower-role', kind: choice('master', 'replica'), usual: 'master',
    level: SINCE.sentinelControl, store: 'named', field: 281, restore: 'early', standby: 'copied', page: 'develop/redis-failover.md#reading-from-replicas',
    summary: 'The role that a follower reports in INFO, ROLE and HELLO. A follower serves every command in either role' },
  outageReply: { name: 'outage-reply', kind: choice('clusterdown', 'loading'), usual: 'clusterdown', initial: 'loading',
    level: SINCE.outageReply, store: 'named', field: 290, restore: null, standby: 'copied', page: 'develop/redis.md#outages',
    summary: `The error that Redis clients get during an outage. ${PROGRAMS.exitsOnErrors.programs.join(' and ')} outlive only loading` },
  tagPatterns: { name: 'tag-patterns', kind: TAG_PATTERNS, usual: '', isFixed: true,
    level: SINCE.tagPatterns, store: 'named', field: 270, restore: null, standby: 'own', page: 'concepts/groups.md#keep-keys-together',
    summary: 'Keys that start with the same match of a pattern stay in one group' },
  spreadPrefixes: { name: 'spread-prefixes', kind: SPREAD_PREFIXES, usual: '', isFixed: true,
    level: SINCE.homeGroup, store: 'named', field: 292, restore: null, standby: 'own', page: 'concepts/groups.md#the-home-group',
    summary: 'With several groups, only the keys with these prefixes are spread. All other keys stay together in the home group' },
  replicas: { name: 'replicas', kind: integer(1, 7), usual: 3,
    level: SINCE.groups, store: 'placement', restore: null, standby: 'checked', page: 'concepts/groups.md',
    summary: 'With several groups, the number of replicas that each group has' },
  healAfterMs: { name: 'heal-after', kind: milliseconds(1000, 365 * DAY_MS), usual: 600_000,
    level: SINCE.groups, store: 'placement', restore: null, standby: 'own', page: 'concepts/groups.md#healing',
    summary: "With several groups, the time after which a dead node's replicas are replaced" },
  healing: { name: 'healing', kind: toggle('paused'), usual: 'on',
    level: SINCE.groups, store: 'placement', restore: null, standby: 'checked', page: 'concepts/groups.md#healing',
    summary: "With several groups, whether a dead node's replicas are replaced" },
  notifyKeyspaceEvents: { name: 'notify-keyspace-events', kind: CLASSES, usual: '',
    level: SINCE.changeFeeds, store: 'notify', field: 271, restore: 'late', standby: 'copied', page: 'develop/watch.md',
    summary: 'The classes of keyspace notifications that the nodes publish, as in Redis' },
  timeout: { name: 'timeout', kind: SECONDS, usual: 0,
    level: SINCE.serverSettings, store: 'named', field: 272, restore: 'late', standby: 'own', page: 'reference/settings.md#clients',
    summary: 'The time after which a node closes an idle client. With 0 it never does' },
  maxclients: { name: 'maxclients', kind: integer(1, 16_000), usual: 10_000,
    level: SINCE.serverSettings, store: 'named', field: 273, restore: 'late', standby: 'own', page: 'reference/settings.md#clients',
    summary: 'The most client connections that each node accepts' },
  clusterName: { name: 'cluster-name', kind: NAME, usual: '',
    level: SINCE.serverSettings, store: 'named', field: 274, restore: null, standby: 'own', page: 'reference/settings.md#all-settings',
    summary: 'The name that kv status, the dashboard and confirmations show' },
  electionTimeoutMs: { name: 'election-timeout', kind: ELECTION_TIMEOUT, usual: 500,
    level: SINCE.serverSettings, store: 'named', field: 275, restore: null, standby: 'own', page: 'reference/settings.md#the-election-timeout',
    summary: 'The shortest silence of a leader after which the others elect a new one' },
  etcdReserve: { name: 'etcd-reserve', kind: size(0), usual: 0,
    level: SINCE.etcdLimits, store: 'named', field: 285, restore: 'late', standby: 'copied, checked', page: 'operate/etcd.md#room-beside-other-keys',
    summary: "The part of the quota that only etcd's keys and their history may use" },
  etcdHistoryAgeMs: { name: 'etcd-history-age', kind: milliseconds(0, 365 * DAY_MS), usual: 0,
    level: SINCE.etcdLimits, store: 'named', field: 286, restore: 'late', standby: 'copied, checked', page: 'operate/etcd.md#options',
    summary: "The age at which the history of etcd's keys is compacted. With 0 its age does not count" },
  etcdHistoryRevisions: { name: 'etcd-history-revisions', kind: integer(0, 2 ** 31 - 1), usual: 0,
    level: SINCE.etcdLimits, store: 'named', field: 287, restore: 'late', standby: 'copied, checked', page: 'operate/etcd.md#options',
    summary: "The number of revisions beyond which the history of etcd's keys is compacted. With 0 their number does not count" },
  etcdRequestBytesMax: { name: 'etcd-max-request', kind: size(1024, 7 * MIB), usual: 1.5 * MIB,
    level: SINCE.etcdLimits, store: 'named', field: 288, restore: 'late', standby: 'copied', page: 'operate/etcd.md#options',
    summary: "The size of the largest request that etcd's API accepts" },
  etcdTxnOperationsMax: { name: 'etcd-max-txn-ops', kind: integer(8, 2048), usual: 128,
    level: SINCE.etcdLimits, store: 'named', field: 289, restore: 'late', standby: 'copied', page: 'operate/etcd.md#options',
    summary: "The most conditions, and the most operations in each branch, of a transaction of etcd's API" },
} as const satisfies Record<string, Row>;

export type SettingKey = keyof typeof SETTING_ROWS;

/** All settings by their names in JSON. */
export type AllValues = {
  readonly [Key in SettingKey]: (typeof SETTING_ROWS)[Key]['kind'] extends Kind<infer Value>
    ? Value
    : never;
};
export type SettingValues = Partial<AllValues>;
export type SettingValue = AllValues[SettingKey];

export interface Setting extends Row {
  readonly key: SettingKey;
}

export type Assignment = readonly [setting: Setting, value: SettingValue];

export const SETTING_TABLE: readonly Setting[] = (Object.keys(SETTING_ROWS) as SettingKey[]).map(
  (key) => ({ key, ...SETTING_ROWS[key] }),
);

/** The default that a new cluster gets. */
export const defaultOf = ({ initial, usual }: Setting): unknown => initial ?? usual;

export const isCopied = ({ standby }: Setting): boolean => standby.startsWith('copied');

/** Finds a setting by either of its names. */
export const findSetting = (word: string): Setting | null =>
  SETTING_TABLE.find(({ key, name }) => key === word || name === word.toLowerCase()) ?? null;

/** The settings that `values` has, in the order of the table. */
export const assignmentsIn = (values: SettingValues): Assignment[] =>
  SETTING_TABLE.filter(({ key }) => values[key] !== undefined).map((it) => [it, values[it.key]!]);

export const valuesFrom = (assignments: readonly Assignment[]): SettingValues =>
  Object.fromEntries(assignments.map(([{ key }, value]) => [key, value]));

/** Returns the value if the setting can have it, or null. */
export function acceptedValue({ kind }: Pick<Row, 'kind'>, value: unknown): SettingValue | null {
  const isValid =
    kind.accepts(value) && encodeUtf8(JSON.stringify(value)).length <= VALUE_BYTES_MAX;
  return isValid ? (value as SettingValue) : null;
}

/** Reads a value in any spelling. Returns null if the setting cannot have it. */
export const parseSetting = (
  { kind }: Pick<Row, 'kind'>,
  words: string,
  dialect: SizeDialect = 'si',
): SettingValue | null => acceptedValue({ kind }, (kind.parse ?? kind.read)(words, dialect));

/** Writes a value for people. `parseSetting` reads it back exactly. */
export const settingText = ({ kind }: Pick<Row, 'kind'>, value: unknown): string =>
  typeof value === 'number' && kind.show !== undefined ? kind.show(value) : plainText(value);

export const fixedText = ({ name }: Setting): string =>
  `${name} is fixed when a cluster forms; restore a backup into a new cluster with --${name}`;
