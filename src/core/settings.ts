/**
 * Replicated settings: their encoding, their bounds, and how they change.
 *
 *   settings, 64 bytes                        change, 16 bytes each, ascending by field
 *    0  16 bytes cluster id                    0  u16 field (SETTING_FIELD)
 *   16  u64 table seed                         2  u16 zero
 *   24  u32 group count                        4  u32 zero
 *   28  u8  durability, u24 script budget      8  u64 value
 *   32  u64 quota bytes
 *   40  u32 sessions at most                  formation: settings, then a configuration
 *   44  u32 feature level                     (members.ts) of voters only
 *   48  u64 session idle milliseconds
 *   56  u64 session result bytes at most
 *
 * 1. A formation is the body of entry 1; a list of changes is the value of a SETTINGS command.
 * 2. Cluster id, table seed and group count never change, because they determine key placement. The
 *    feature level only increases, because data may already depend on it. A log is applied by the
 *    rules of its level, so replicas agree no matter which version wrote it or when it is replayed.
 * 3. Bounds are checked before a change is proposed, to give a clear error. Apply checks them
 *    again, because it reads only the entry and the state, and trusts neither proposer nor flags.
 * 4. A requested quota is at most `quotaMaxAt` its level. Logs of earlier versions may have larger ones,
 *    which are still applied. node/storage/disk-space.ts keeps their states within the same bound.
 * 5. The script budget is stored in thousands, and its default as 0. Earlier versions accept only 0
 *    there, so it can differ from the default only at feature level 4. The same holds for read
 *    leases, which are the highest bit of the durability's byte.
 * 6. `awaitsRestore` needs level 5 and never changes. It is bit 15 of the level, so that earlier
 *    versions find such data too new, and not damaged (ADR 0035). `hasOwnSecrets` is bit 14 in the same way.
 *    It needs level 9, and a raise does not set it, because stored trees are in the order of the hash.
 * 7. All later settings are stored by named-settings.ts. They come last, so that earlier
 *    versions still find the level in the 64 bytes.
 *
 * Decoders return null for invalid input. User errors are Failures. The CLI parses human-readable
 * sizes and durations.
 */

import { assert } from '../base/assert.ts';
import {
  concatBytes,
  fromHex,
  getU16,
  getU32,
  getU64,
  isSafeU64,
  putU16,
  putU32,
  putU64,
  toHex,
} from '../base/bytes.ts';
import { type Failure, failure } from '../base/errors.ts';
import { hashToHex } from '../base/hash.ts';
import { exactSizeText } from '../base/quantities.ts';
import type { ClusterId } from '../base/units.ts';
import { FEATURE_LEVEL_MAX, SINCE } from './capabilities.ts';
import { configurationEnd, decodeConfiguration, encodeConfiguration } from './members.ts';
import {
  changeNamed,
  decodeNamed,
  decodeNamedChanges,
  encodeNamed,
  encodeNamedChange,
  isNamedKey,
  levelOfNamed,
  NAMED_BEFORE,
  NAMED_FIELD_MIN,
  NAMED_SETTINGS,
  type NamedChange,
  namedAt,
  namedChangeOf,
  namedChanges,
  USUAL_NAMED,
} from './named-settings.ts';
import { SETTING_ROWS } from './setting-table.ts';
import { TX_RESULT_BYTES_MAX } from './transaction.ts';
import {
  type Configuration,
  type Durability,
  HOME_GROUP,
  SESSION_RESULT_BYTES_MAX,
  type Settings,
  VALUE_BYTES_MAX,
} from './types.ts';

export const SETTINGS_BYTES = 64;
const CHANGE_BYTES = 16;
const READ_LEASES_BIT = 0x80;
const AWAITS_RESTORE_BIT = 0x8000;
const OWN_SECRETS_BIT = 0x4000;

/** Weakest first. A durability level is encoded as its index here. */
export const DURABILITIES = ['unsafe', 'durable', 'strict'] as const satisfies Durability[];

/** Field numbers of the settings that can change. */
export const SETTING_FIELD = {
  durability: 1,
  quotaBytes: 2,
  sessionsMax: 3,
  sessionIdleMs: 4,
  sessionResultBytesMax: 5,
  featureLevel: 6,
  scriptBudget: 7,
  readLeases: 8,
} as const;
export type SettingName = keyof typeof SETTING_FIELD;

/** For durability, `value` is an index into DURABILITIES. For read leases it is 0 or 1. */
export interface NumberChange {
  readonly name: SettingName;
  readonly value: number;
}

export type SettingChange = NumberChange | NamedChange;

const isNamed = (change: SettingChange): change is NamedChange => isNamedKey(change.name);

/** The value that `changes` give a setting, or null. */
export const numberIn = (changes: readonly SettingChange[], name: SettingName): number | null =>
  changes.find((change): change is NumberChange => change.name === name)?.value ?? null;

/** The content of entry 1: the initial settings and members. */
export interface Formation {
  readonly settings: Settings;
  readonly configuration: Configuration;
}

/** It is part of the format (rule 5). */
export const SCRIPT_BUDGET_DEFAULT: number = SETTING_ROWS.scriptBudget.usual;
const SCRIPT_BUDGET_UNIT = 1_000;

/**
 * Initial values unless a flag overrides them. Formation generates the cluster id and table seed,
 * and sets `hasOwnSecrets` if its level allows it.
 */
export const DEFAULT_SETTINGS: Omit<Settings, 'clusterId' | 'tableSeed'> = {
  groupCount: 1,
  durability: SETTING_ROWS.durability.usual,
  quotaBytes: 1024 * 1024 * 1024,
  sessionsMax: SETTING_ROWS.sessionsMax.usual,
  sessionIdleMs: SETTING_ROWS.sessionIdleMs.usual,
  sessionResultBytesMax: SETTING_ROWS.sessionResultBytesMax.usual,
  featureLevel: FEATURE_LEVEL_MAX,
  scriptBudget: SCRIPT_BUDGET_DEFAULT,
  readLeases: false,
  awaitsRestore: false,
  hasOwnSecrets: false,
  named: USUAL_NAMED,
};

export const QUOTA_BYTES_MAX = 2 ** 40;
/** Without values on disk, all data and its waste must fit into the 64 GiB that a store can address. */
const MEMORY_QUOTA_BYTES_MAX = 16 * 2 ** 30;

const quotaMaxAt = (level: number): number =>
  level >= SINCE.largeQuotas ? QUOTA_BYTES_MAX : MEMORY_QUOTA_BYTES_MAX;

/** The bounds of `request-memory`. The highest holds every request that the other limits allow. */
export const REQUEST_MEMORY = SETTING_ROWS.requestMemoryBytes.kind;

interface Bounds {
  readonly low: number;
  readonly high: number;
}

export const GROUPS_MAX = 256;

/** What a log may hold, both ends included. setting-table.ts has what operators may ask for. */
const BOUNDS = {
  groupCount: { low: 1, high: GROUPS_MAX },
  durability: { low: 0, high: DURABILITIES.length - 1 },
  quotaBytes: { low: 1, high: Number.MAX_SAFE_INTEGER },
  sessionsMax: SETTING_ROWS.sessionsMax.kind,
  sessionIdleMs: { low: 1, high: Number.MAX_SAFE_INTEGER },
  // One result of the largest size must fit.
  sessionResultBytesMax: { low: SESSION_RESULT_BYTES_MAX, high: Number.MAX_SAFE_INTEGER },
  featureLevel: { low: 0, high: 0xffff },
  scriptBudget: SETTING_ROWS.scriptBudget.kind,
  readLeases: { low: 0, high: 1 },
} as const satisfies Record<SettingName | 'groupCount', Bounds>;

const CHANGEABLE = Object.keys(SETTING_FIELD) as readonly SettingName[];

/** A setting as its encoded number. */
export function settingValue(settings: Settings, name: SettingName): number {
  return name === 'durability' ? DURABILITIES.indexOf(settings.durability) : Number(settings[name]);
}

/** What turns `from` into `to`, as far as changes can name it. */
export function changesBetween(from: Settings, to: Settings): SettingChange[] {
  const names = CHANGEABLE.filter((name) => settingValue(from, name) !== settingValue(to, name));
  const numbers = names.map((name) => ({ name, value: settingValue(to, name) }));
  return [...numbers, ...namedChanges(from.named, to.named)];
}

/** Returns the first problem with `settings`, or null. */
export function checkSettings(settings: Settings): Failure | null {
  if (!/^[0-9a-f]{32}$/.test(settings.clusterId)) return badSetting('clusterId: not 32 hex digits');
  if (!/^[0-9a-f]{16}$/.test(settings.tableSeed)) return badSetting('tableSeed: not 16 hex digits');
  const groups = checkBounds('groupCount', settings.groupCount);
  if (groups !== null) return groups;
  for (const name of CHANGEABLE) {
    const problem = checkBounds(name, settingValue(settings, name));
    if (problem !== null) return problem;
  }
  if (settings.featureLevel >= OWN_SECRETS_BIT) return badSetting('featureLevel: too high');
  if (settings.hasOwnSecrets && settings.featureLevel < SINCE.ownHashSecrets) {
    return badSetting(`hasOwnSecrets: it needs feature level ${SINCE.ownHashSecrets}`);
  }
  if (settings.awaitsRestore && settings.featureLevel < SINCE.awaitedRestore) {
    return badSetting(`awaitsRestore: it needs feature level ${SINCE.awaitedRestore}`);
  }
  if (settings.scriptBudget !== SCRIPT_BUDGET_DEFAULT) return checkLevel(settings, 'scriptBudget');
  return settings.readLeases ? checkLevel(settings, 'readLeases') : null;
}

function checkLevel({ featureLevel }: Settings, name: SettingName): Failure | null {
  const isNew = name === 'scriptBudget' || name === 'readLeases';
  if (!isNew || featureLevel >= SETTING_ROWS[name].level) return null;
  return badSetting(`${name}: raise the feature level to ${SETTING_ROWS[name].level} first`);
}

/** Why `changes` may not be made to `settings`, or null. */
export function checkChanges(
  settings: Settings,
  changes: readonly SettingChange[],
): Failure | null {
  for (const change of changes) {
    if (isNamed(change)) {
      const problem = checkNamed(settings, change);
      if (problem !== null) return problem;
      continue;
    }
    const { name, value } = change;
    const problem = checkBounds(name, value) ?? checkLevel(settings, name);
    if (problem !== null) return problem;
    if (name === 'featureLevel' && value < settings.featureLevel) {
      return badSetting(`featureLevel: ${settings.featureLevel} cannot go back to ${value}`);
    }
  }
  return null;
}

function checkNamed({ featureLevel }: Settings, change: NamedChange): Failure | null {
  const { name, kind, level, isFixed } = NAMED_SETTINGS[change.name];
  if (isFixed) return badSetting(`${name} is fixed when a cluster forms`);
  if (namedChangeOf(change.name, change.value) === null)
    return badSetting(`${name} is ${kind.help}`);
  if (featureLevel >= level) return null;
  return badSetting(`${name}: raise the feature level to ${level} first`);
}

/** Returns a failure if the quota is too large to request, or null. */
export function checkQuota(quotaBytes: number, level = FEATURE_LEVEL_MAX): Failure | null {
  if (quotaBytes <= quotaMaxAt(level)) return null;
  const most = exactSizeText(quotaMaxAt(level));
  return badSetting(`a quota of ${quotaBytes} bytes is more than ${most}, the capacity of a group`);
}

/** Of several groups, the first has no keys. */
const equalShare = ({ named, groupCount }: Settings): number =>
  Math.ceil(named.maxmemory / Math.max(1, groupCount - 1));

/** A group's part of `maxmemory`. The keys of the home group cannot spread, so more groups must not shrink it. */
export function maxMemoryShare(settings: Settings, group: number): number {
  const { named, featureLevel } = settings;
  const isHome = group === HOME_GROUP && named.spreadPrefixes !== '';
  return isHome && featureLevel >= SINCE.homeMaxmemory ? named.maxmemory : equalShare(settings);
}

/** Returns a failure if the changes ask for a `maxmemory` above the quota of all groups, or null. */
export function checkMaxMemory(
  settings: Settings,
  changes: readonly SettingChange[],
): Failure | null {
  if (!changes.some(({ name }) => name === 'maxmemory')) return null;
  const after = changeSettings(settings, changes);
  if (equalShare(after) <= after.quotaBytes) return null;
  return badSetting("maxmemory is more than the cluster's quota. Raise that first");
}

/** Returns a failure if the changes ask for an `etcd-reserve` that leaves other keys nothing, or null. */
export function checkEtcdReserve(
  settings: Settings,
  changes: readonly SettingChange[],
): Failure | null {
  if (!changes.some(({ name }) => name === 'etcdReserve' || name === 'quotaBytes')) return null;
  const { named, quotaBytes } = changeSettings(settings, changes);
  if (named.etcdReserve < quotaBytes) return null;
  return badSetting('etcd-reserve must be less than the quota. Raise the quota, or reserve less');
}

/** An upgraded cluster would keep the word CLUSTERDOWN, on which some workers exit (`PROGRAMS.exitsOnErrors`). */
const SAYS_LOADING = { name: 'outageReply', value: 'loading' } as const;

/** Returns `settings` with `changes` applied. They must have passed `checkChanges`. */
export function changeSettings(settings: Settings, changes: readonly SettingChange[]): Settings {
  assert(checkChanges(settings, changes) === null, 'internal', 'settings change not checked');
  const numbers = changes.filter((change): change is NumberChange => !isNamed(change));
  const values = new Map(numbers.map(({ name, value }) => [name, value]));
  const after = (name: SettingName): number => values.get(name) ?? settingValue(settings, name);
  const level = SINCE.loadingAfterRaise;
  const isRaise = settings.featureLevel < level && after('featureLevel') >= level;
  const named = changeNamed(settings.named, isRaise ? [SAYS_LOADING] : []);
  return {
    clusterId: settings.clusterId,
    groupCount: settings.groupCount,
    durability: DURABILITIES[after('durability')]!,
    quotaBytes: after('quotaBytes'),
    tableSeed: settings.tableSeed,
    sessionsMax: after('sessionsMax'),
    sessionIdleMs: after('sessionIdleMs'),
    sessionResultBytesMax: after('sessionResultBytesMax'),
    featureLevel: after('featureLevel'),
    scriptBudget: after('scriptBudget'),
    readLeases: after('readLeases') === 1,
    awaitsRestore: settings.awaitsRestore,
    hasOwnSecrets: settings.hasOwnSecrets,
    named: changeNamed(named, changes.filter(isNamed)),
  };
}

export function checkBounds(name: keyof typeof BOUNDS, value: number): Failure | null {
  const { low, high } = BOUNDS[name];
  const unit = name === 'scriptBudget' ? SCRIPT_BUDGET_UNIT : 1;
  if (Number.isInteger(value) && value % unit === 0 && value >= low && value <= high) return null;
  const kind = unit === 1 ? 'a whole number' : `a multiple of ${unit}`;
  return badSetting(`${name}: ${value} is not ${kind} in ${low}…${high}`);
}

function badSetting(detail: string): Failure {
  return failure('BAD_SETTING', detail);
}

/** 64 bytes. `settings` must have passed `checkSettings`. */
export function encodeSettings(settings: Settings): Uint8Array {
  assert(checkSettings(settings) === null, 'internal', 'settings not checked');
  const bytes = new Uint8Array(SETTINGS_BYTES);
  bytes.set(fromHex(settings.clusterId), 0);
  putU32(bytes, 16, Number.parseInt(settings.tableSeed.slice(8), 16));
  putU32(bytes, 20, Number.parseInt(settings.tableSeed.slice(0, 8), 16));
  putU32(bytes, 24, settings.groupCount);
  const { scriptBudget } = settings;
  const thousands = scriptBudget === SCRIPT_BUDGET_DEFAULT ? 0 : scriptBudget / SCRIPT_BUDGET_UNIT;
  const leases = settings.readLeases ? READ_LEASES_BIT : 0;
  putU32(bytes, 28, DURABILITIES.indexOf(settings.durability) | leases | (thousands << 8));
  putU64(bytes, 32, settings.quotaBytes);
  putU32(bytes, 40, settings.sessionsMax);
  const restore = settings.awaitsRestore ? AWAITS_RESTORE_BIT : 0;
  const secrets = settings.hasOwnSecrets ? OWN_SECRETS_BIT : 0;
  putU32(bytes, 44, settings.featureLevel | restore | secrets);
  putU64(bytes, 48, settings.sessionIdleMs);
  putU64(bytes, 56, settings.sessionResultBytesMax);
  return bytes;
}

/** The settings in the 64 bytes at `at`, or null: malformed, out of bounds, or not within `end`. */
export function decodeSettings(bytes: Uint8Array, at: number, end: number): Settings | null {
  if (end - at < SETTINGS_BYTES) return null;
  const durability = DURABILITIES[bytes[at + 28]! & ~READ_LEASES_BIT];
  const scriptBudget = (getU32(bytes, at + 28) >>> 8) * SCRIPT_BUDGET_UNIT;
  if (durability === undefined || scriptBudget === SCRIPT_BUDGET_DEFAULT) return null;
  if (!isSafeU64(bytes, at + 32) || !isSafeU64(bytes, at + 48) || !isSafeU64(bytes, at + 56)) {
    return null;
  }
  const featureLevel = getU32(bytes, at + 44) & ~(AWAITS_RESTORE_BIT | OWN_SECRETS_BIT);
  const settings: Settings = {
    clusterId: toHex(bytes.subarray(at, at + 16)) as ClusterId,
    groupCount: getU32(bytes, at + 24),
    durability,
    quotaBytes: getU64(bytes, at + 32),
    tableSeed: hashToHex(getU32(bytes, at + 20), getU32(bytes, at + 16)),
    sessionsMax: getU32(bytes, at + 40),
    sessionIdleMs: getU64(bytes, at + 48),
    sessionResultBytesMax: getU64(bytes, at + 56),
    featureLevel,
    scriptBudget: scriptBudget === 0 ? SCRIPT_BUDGET_DEFAULT : scriptBudget,
    readLeases: (bytes[at + 28]! & READ_LEASES_BIT) !== 0,
    awaitsRestore: (getU32(bytes, at + 44) & AWAITS_RESTORE_BIT) !== 0,
    hasOwnSecrets: (getU32(bytes, at + 44) & OWN_SECRETS_BIT) !== 0,
    named: featureLevel < SINCE.namedSettings ? NAMED_BEFORE : USUAL_NAMED,
  };
  return checkSettings(settings) === null ? settings : null;
}

/** The named settings, which the 64 bytes leave out. Usually there are no bytes. */
export const encodeTail = ({ featureLevel, named }: Settings): Uint8Array =>
  featureLevel < SINCE.namedSettings
    ? new Uint8Array(0)
    : encodeNamed({ ...USUAL_NAMED, ...namedAt(featureLevel, named) });

/** Completes what `decodeSettings` gave with the tail that fills bytes [at, end), or returns null. */
export function withTail(
  settings: Settings,
  bytes: Uint8Array,
  at: number,
  end: number,
): Settings | null {
  if (at === end) return settings;
  const named = settings.featureLevel < SINCE.namedSettings ? null : decodeNamed(bytes, at, end);
  return named === null || levelOfNamed(named) > settings.featureLevel
    ? null
    : { ...settings, named };
}

const fieldOf = (change: SettingChange): number =>
  isNamed(change) ? NAMED_SETTINGS[change.name].field : SETTING_FIELD[change.name];

/** The value of a SETTINGS command. Each setting at most once; at least one. */
export function encodeChanges(changes: readonly SettingChange[]): Uint8Array {
  assert(changes.length > 0, 'internal', 'no change');
  const sorted = [...changes].sort((a, b) => fieldOf(a) - fieldOf(b));
  const rows = sorted.map((change, slot) => {
    assert(sorted[slot - 1]?.name !== change.name, 'internal', 'a setting changed twice');
    return isNamed(change) ? encodeNamedChange(change) : encodeChange(change);
  });
  return concatBytes(rows);
}

function encodeChange({ name, value }: NumberChange): Uint8Array {
  assert(checkBounds(name, value) === null, 'internal', 'setting out of bounds');
  const bytes = new Uint8Array(CHANGE_BYTES);
  putU16(bytes, 0, SETTING_FIELD[name]);
  putU64(bytes, 8, value);
  return bytes;
}

/** The changes that fill bytes [at, end) exactly, or null: malformed or out of bounds. */
export function decodeChanges(
  bytes: Uint8Array,
  at: number,
  end: number,
): readonly SettingChange[] | null {
  if (end <= at) return null;
  const changes: SettingChange[] = [];
  let fieldBefore = 0;
  for (let cursor = at; cursor < end; cursor += CHANGE_BYTES) {
    if (end - cursor < CHANGE_BYTES) return null;
    const field = getU16(bytes, cursor);
    if (field >= NAMED_FIELD_MIN) {
      const named = decodeNamedChanges(bytes, cursor, end);
      return named === null ? null : [...changes, ...named];
    }
    const change = field > fieldBefore ? decodeChange(bytes, cursor) : null;
    if (change === null) return null;
    changes.push(change);
    fieldBefore = field;
  }
  return changes;
}

function decodeChange(bytes: Uint8Array, at: number): SettingChange | null {
  const name = CHANGEABLE.find((candidate) => SETTING_FIELD[candidate] === getU16(bytes, at));
  if (name === undefined || !isSafeU64(bytes, at + 8)) return null;
  if (getU16(bytes, at + 2) !== 0 || getU32(bytes, at + 4) !== 0) return null;
  const value = getU64(bytes, at + 8);
  return checkBounds(name, value) === null ? { name, value } : null;
}

/** The body of entry 1: a multiple of 8 bytes. */
export function encodeFormation({ settings, configuration }: Formation): Uint8Array {
  assert(hasOnlyVoters(configuration), 'internal', 'a cluster forms of voters only');
  return concatBytes([
    encodeSettings(settings),
    encodeConfiguration(configuration),
    encodeTail(settings),
  ]);
}

/** The formation that fills bytes [at, end) exactly, or null. */
export function decodeFormation(bytes: Uint8Array, at: number, end: number): Formation | null {
  const first = decodeSettings(bytes, at, end);
  if (first === null) return null;
  const tailAt = configurationEnd(bytes, at + SETTINGS_BYTES, end);
  const configuration = decodeConfiguration(bytes, at + SETTINGS_BYTES, tailAt);
  const settings = withTail(first, bytes, tailAt, end);
  if (settings === null || configuration === null || !hasOnlyVoters(configuration)) return null;
  return { settings, configuration };
}

function hasOnlyVoters({ outgoing, learners }: Configuration): boolean {
  return outgoing.length === 0 && learners.length === 0;
}

type LimitSettings = Pick<Settings, 'featureLevel' | 'named'>;

/** The longest string that a client may write. */
export function stringBytesMaxOf({ featureLevel, named }: LimitSettings): number {
  return featureLevel < SINCE.largeValues ? VALUE_BYTES_MAX : named.protoMaxBulkLen;
}

/** The longest value of any other kind, such as a field's value, a JSON document or a script's argument. */
export function valueBytesMaxOf(settings: LimitSettings): number {
  const share = Math.floor(settings.named.requestMemoryBytes / 4);
  return Math.min(stringBytesMaxOf(settings), Math.max(VALUE_BYTES_MAX, share));
}

/** The limit on a reply that is built in one piece. Its bytes are in the store's writer, in its result and in the net. */
export function replyBytesMaxOf({ featureLevel, named }: LimitSettings): number {
  if (featureLevel < SINCE.largeValues) return TX_RESULT_BYTES_MAX;
  return (named.requestMemoryBytes / 3) | 0;
}

/** The detail of the error for a reply above that limit. */
export const longReplyText = (bytesMax: number): string =>
  bytesMax === TX_RESULT_BYTES_MAX
    ? `this reply may have ${bytesMax} bytes`
    : `this reply may have ${bytesMax} bytes, which is a third of request-memory`;
