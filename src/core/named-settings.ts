/**
 * The general store of settings, from feature level 5 on: the rows of setting-table.ts with a field.
 *
 *    0  u16 field       4  u32 bytes of the value
 *    2  u16 zero        8  the value as JSON in UTF-8, then zeros to a multiple of 8
 *
 * 1. Such rows ascend by field. They end a list of changes, a formation and a snapshot's head.
 * 2. A formation and a head hold only the values that are not usual, so most have no row.
 * 3. Below level 5 nothing is stored, and the values are NAMED_BEFORE. A cluster that is upgraded
 *    keeps those, while one that forms at level 5 starts with USUAL_NAMED. A new cluster's formation
 *    stores those values of INITIAL_NAMED that its level knows.
 * 4. Fields, bounds and usual values are part of the format.
 * 5. Nothing that is stored or applied below the level of a row shows that the row exists.
 */

import { attempt } from '../base/attempt.ts';
import { align8, concatBytes, equalBytes, getU16, getU32, putU16, putU32 } from '../base/bytes.ts';
import { crc32c } from '../base/crc32c.ts';
import { decodeUtf8, encodeUtf8 } from '../base/text.ts';
import { SINCE } from './capabilities.ts';
import { VALUE_BYTES_MAX } from './setting-kinds.ts';
import {
  type AllValues,
  acceptedValue,
  defaultOf,
  type SETTING_ROWS,
  SETTING_TABLE,
  type Setting,
  type SettingKey,
} from './setting-table.ts';

const ROW_HEAD_BYTES = 8;

/** Lower fields are those of settings.ts. */
export const NAMED_FIELD_MIN = 256;

type Row = Setting & { readonly field: number };

export type NamedKey = {
  [Key in SettingKey]: (typeof SETTING_ROWS)[Key] extends { field: number } ? Key : never;
}[SettingKey];
export type NamedSettings = Pick<AllValues, NamedKey>;

const ROWS = Object.fromEntries(
  SETTING_TABLE.filter(({ field }) => field !== undefined).map((row) => [
    row.key,
    row.store === 'named' ? row : { ...row, level: SINCE.allSettings, isFixed: true },
  ]),
) as Record<NamedKey, Row>;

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
export const INITIAL_NAMED = valuesBy(defaultOf);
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
  return acceptedValue(ROWS[name], value) === null ? null : { name, value: value as NamedValue };
}

/** The same for the text of an operator. */
export const readNamed = (name: NamedKey, words: string): NamedChange | null =>
  namedChangeOf(name, ROWS[name].kind.read(words));

/** The values that a cluster at this feature level has (rule 5). */
export const namedAt = (level: number, named: NamedSettings): Partial<NamedSettings> =>
  Object.fromEntries(
    NAMED_KEYS.filter((key) => ROWS[key].level <= level).map((key) => [key, named[key]]),
  );

/** The lowest feature level that can store these values. It is 0 for the usual ones. */
export const levelOfNamed = (named: NamedSettings): number =>
  Math.max(0, ...namedChanges(USUAL_NAMED, named).map(({ name }) => ROWS[name].level));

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
