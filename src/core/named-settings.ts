/**
 * The replicated settings of feature level 5. A new one is one row of NAMED_SETTINGS.
 *
 *    0  u16 field       4  u32 bytes of the value
 *    2  u16 zero        8  the value as JSON in UTF-8, then zeros to a multiple of 8
 *
 * 1. Such rows ascend by field. They end a list of changes, a formation and a snapshot's head.
 * 2. A formation and a head hold only the values that are not usual, so most have no row.
 * 3. Below level 5 nothing is stored, and the values are NAMED_BEFORE. A cluster that is upgraded
 *    keeps those, while one that forms at level 5 starts with USUAL_NAMED.
 * 4. Fields, bounds and usual values are part of the format.
 */
import { attempt } from '../base/attempt.ts';
import { align8, concatBytes, equalBytes, getU16, getU32, putU16, putU32 } from '../base/bytes.ts';
import { crc32c } from '../base/crc32c.ts';
import { decodeUtf8, encodeUtf8 } from '../base/text.ts';
import { areTagPatterns, readTagPatterns, TAG_PATTERNS_HELP } from './tag-patterns.ts';

const ROW_HEAD_BYTES = 8;
/** Of a value as JSON. */
const VALUE_BYTES_MAX = 2048;

interface Kind<Value> {
  /** Completes "the setting is …". */
  readonly help: string;
  readonly accepts: (value: unknown) => value is Value;
  /** What the text of an operator stands for. It may be a value that is not accepted. */
  readonly read: (text: string) => unknown;
}

export const integer = (low: number, high: number): Kind<number> => ({
  help: `a whole number from ${low} to ${high}`,
  accepts: (it): it is number => Number.isInteger(it) && Number(it) >= low && Number(it) <= high,
  read: (word) => (/^\d+$/.test(word) ? Number(word) : null),
});

export const size: Kind<number> = {
  ...integer(0, Number.MAX_SAFE_INTEGER),
  help: 'a size, like 512MiB, or a whole number of bytes',
};

export const choice = <const Word extends string>(...words: Word[]): Kind<Word> => ({
  help: `one of ${words.join(', ')}`,
  accepts: (it): it is Word => words.includes(it as Word),
  read: (word) => word.toLowerCase(),
});

export const text = (bytesMax: number): Kind<string> => ({
  help: `a text of at most ${bytesMax} bytes`,
  accepts: (it): it is string => typeof it === 'string' && encodeUtf8(it).length <= bytesMax,
  read: (word) => word,
});

const listOf = <Item>(item: Kind<Item>, countMax: number, help: string): Kind<readonly Item[]> => ({
  help: `${help}, with spaces between them or as a JSON array`,
  accepts: (it): it is Item[] =>
    Array.isArray(it) &&
    it.length <= countMax &&
    it.every((one) => item.accepts(one) && one !== ''),
  read: (words) => {
    const array: unknown = attempt(() => JSON.parse(words));
    return Array.isArray(array) ? array : (words.match(/\S+/g) ?? []).map(item.read);
  },
});

export const texts = (countMax: number): Kind<readonly string[]> =>
  listOf(text(VALUE_BYTES_MAX), countMax, `at most ${countMax} texts of 2KiB in all`);

export const integers = (low: number, high: number): Kind<readonly number[]> =>
  listOf(integer(low, high), high - low + 1, `numbers from ${low} to ${high}`);

interface Row {
  readonly field: number;
  /** For `kv config` and CONFIG. The row's key is its name in JSON. */
  readonly name: string;
  readonly kind: Kind<unknown>;
  readonly usual: unknown;
  /** How a cluster below level 5 behaves, if not as `usual` says. */
  readonly before?: unknown;
  /** Only the formation sets it. */
  readonly isFixed?: true;
}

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

const TAG_PATTERNS: Kind<string> = {
  help: TAG_PATTERNS_HELP,
  accepts: (it): it is string => typeof it === 'string' && areTagPatterns(it),
  read: readTagPatterns,
};

/** Lower fields are those of settings.ts. */
export const NAMED_FIELD_MIN = 256;

// biome-ignore format: a table
const ROWS = {
  maxmemory: { field: 256, name: 'maxmemory', kind: size, usual: 0 },
  maxmemoryPolicy: { field: 257, name: 'maxmemory-policy', kind: POLICIES, usual: 'noeviction' },
  maxmemoryPrefixes: { field: 258, name: 'maxmemory-prefixes', kind: texts(64), usual: [] },
  maxmemoryDatabases: { field: 259, name: 'maxmemory-databases', kind: integers(0, 15), usual: [] },
  clusterMode: { field: 260, name: 'cluster-mode', kind: choice('off', 'on'), usual: 'off' },
  clientList: { field: 261, name: 'client-list', kind: choice('cluster', 'node'), usual: 'cluster', before: 'node' },
  sentinelNames: { field: 269, name: 'sentinel-names', kind: texts(16), usual: [] },
  tagPatterns: { field: 270, name: 'tag-patterns', kind: TAG_PATTERNS, usual: '', isFixed: true },
} as const satisfies Record<string, Row>;

export type NamedKey = keyof typeof ROWS;
export type NamedSettings = {
  readonly [Key in NamedKey]: (typeof ROWS)[Key]['kind'] extends Kind<infer Value> ? Value : never;
};
export type NamedValue = NamedSettings[NamedKey];

export interface NamedChange {
  readonly name: NamedKey;
  readonly value: NamedValue;
}

export const NAMED_SETTINGS: Readonly<Record<NamedKey, Row>> = ROWS;

/** Ascending by field. */
export const NAMED_KEYS: readonly NamedKey[] = (Object.keys(ROWS) as NamedKey[]).sort(
  (left, right) => ROWS[left].field - ROWS[right].field,
);

const valuesBy = (choose: (row: Row) => unknown): NamedSettings =>
  Object.fromEntries(NAMED_KEYS.map((key) => [key, choose(ROWS[key])])) as NamedSettings;

export const USUAL_NAMED = valuesBy(({ usual }) => usual);
export const NAMED_BEFORE = valuesBy(({ usual, before }) => before ?? usual);

export const isNamedKey = (name: string): name is NamedKey => Object.hasOwn(ROWS, name);

/** The key of the setting that operators call `name`. */
export const namedKeyOf = (name: string): NamedKey | null =>
  NAMED_KEYS.find((key) => ROWS[key].name === name) ?? null;

const jsonOf = (value: unknown): Uint8Array => encodeUtf8(JSON.stringify(value));

export const isSameValue = (left: unknown, right: unknown): boolean =>
  left === right || JSON.stringify(left) === JSON.stringify(right);

/** Null: the setting cannot have that value. */
export function namedChangeOf(name: NamedKey, value: unknown): NamedChange | null {
  const isValid = NAMED_SETTINGS[name].kind.accepts(value);
  if (!isValid || jsonOf(value).length > VALUE_BYTES_MAX) return null;
  return { name, value: value as NamedValue };
}

/** The same for the text of an operator. */
export const readNamed = (name: NamedKey, words: string): NamedChange | null =>
  namedChangeOf(name, ROWS[name].kind.read(words));

/** A text from which `readNamed` gets the value back. */
export function namedText(value: unknown): string {
  if (!Array.isArray(value)) return `${value}`;
  const words = value.join(' ');
  const isPlain = !words.startsWith('[') && value.every((item) => !/\s/.test(`${item}`));
  return isPlain ? words : JSON.stringify(value);
}

/** What turns `from` into `to`. */
export function namedChanges(from: NamedSettings, to: NamedSettings): NamedChange[] {
  if (from === to) return [];
  const names = NAMED_KEYS.filter((name) => !isSameValue(from[name], to[name]));
  return names.map((name) => ({ name, value: to[name] }));
}

/** Returns `named` itself if there is no change, so that readers can compare by identity. */
export function changeNamed(named: NamedSettings, changes: readonly NamedChange[]): NamedSettings {
  if (changes.length === 0) return named;
  return { ...named, ...Object.fromEntries(changes.map(({ name, value }) => [name, value])) };
}

export function encodeNamedChange({ name, value }: NamedChange): Uint8Array {
  const json = jsonOf(value);
  const bytes = new Uint8Array(ROW_HEAD_BYTES + align8(json.length));
  putU16(bytes, 0, ROWS[name].field);
  putU32(bytes, 4, json.length);
  bytes.set(json, ROW_HEAD_BYTES);
  return bytes;
}

/** The rows that fill bytes [at, end) exactly, or null: malformed, or not as they are encoded. */
export function decodeNamedChanges(
  bytes: Uint8Array,
  at: number,
  end: number,
): NamedChange[] | null {
  const changes: NamedChange[] = [];
  let cursor = at;
  for (const name of NAMED_KEYS) {
    if (end - cursor < ROW_HEAD_BYTES || getU16(bytes, cursor) !== ROWS[name].field) continue;
    const [from, length] = [cursor + ROW_HEAD_BYTES, getU32(bytes, cursor + 4)];
    if (length > VALUE_BYTES_MAX || from + align8(length) > end) return null;
    const value: unknown = attempt(() => JSON.parse(decodeUtf8(bytes, from, from + length)));
    const change = namedChangeOf(name, value);
    const row = bytes.subarray(cursor, from + align8(length));
    if (change === null || !equalBytes(encodeNamedChange(change), row)) return null;
    changes.push(change);
    cursor += row.length;
  }
  return cursor === end ? changes : null;
}

/** Rule 2. */
export const encodeNamed = (named: NamedSettings): Uint8Array =>
  concatBytes(namedChanges(USUAL_NAMED, named).map(encodeNamedChange));

export function decodeNamed(bytes: Uint8Array, at: number, end: number): NamedSettings | null {
  const changes = decodeNamedChanges(bytes, at, end);
  if (changes === null || changes.some(({ name, value }) => isSameValue(value, ROWS[name].usual))) {
    return null;
  }
  return changeNamed(USUAL_NAMED, changes);
}

/** For the state hash. It is 0 for the usual values. */
export function namedChecksum(named: NamedSettings): number {
  const bytes = encodeNamed(named);
  return crc32c(bytes, 0, bytes.length);
}
