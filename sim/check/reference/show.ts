/** Commands, values and replies as short text, for the message of a failure. */

import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { COMMAND_FLAG } from '../../../src/core/command.ts';
import { OPERATION, STATUS } from '../../../src/core/types.ts';
import type { Answer } from './answer.ts';
import { commandListOf } from './command-list.ts';
import type { TextCommand } from './commands.ts';
import { victimsIn } from './eviction.ts';
import type { Place } from './key-space.ts';

const TEXT_MAX = 160;
const WORD_MAX = 48;
const WORDS_MAX = 24;

const nameIn = (table: Readonly<Record<string, number>>, code: number): string =>
  Object.keys(table).find((name) => table[name] === code) ?? `${code}`;

/** The text in quotes. Of a long one it keeps both ends. */
export function showText(text: string | null, lengthMax = TEXT_MAX): string {
  if (text === null || text.length <= lengthMax) return JSON.stringify(text);
  const ends = `${text.slice(0, lengthMax / 2)}…${text.slice(-lengthMax / 2)}`;
  return `${JSON.stringify(ends)} (${text.length} bytes)`;
}

/** Two texts from shortly before the first place where they differ. */
export function showBoth(actual: string | null, expected: string | null): string {
  let at = 0;
  while (at < (actual?.length ?? 0) && actual![at] === expected?.[at]) at++;
  const from = at < TEXT_MAX / 2 ? 0 : at - TEXT_MAX / 4;
  const [left, right] = [actual, expected].map((text) => showText(text?.slice(from) ?? null));
  return `${from > 0 ? `from byte ${from} on, ` : ''}${left}, but the reference has ${right}`;
}

export function showWords(words: readonly string[]): string {
  const isPlain = (word: string): boolean => word.length <= WORD_MAX && /^[!-~]+$/.test(word);
  const shown = words.slice(0, WORDS_MAX).map((it) => (isPlain(it) ? it : showText(it, WORD_MAX)));
  return `${shown.join(' ')}${words.length > WORDS_MAX ? ` … (${words.length} words)` : ''}`;
}

/** The conditions and the commands in the payload of a CALL. Null: it is no such payload. */
export function showCall(payload: string): string | null {
  const list = commandListOf(payload, FEATURE_LEVEL_MAX);
  if (list === null) return null;
  const where = (database: number): string => (database === 0 ? '' : ` in database ${database}`);
  // From 2^52 on, a condition says since when its key must have been missing.
  const wanted = (revision: bigint): string =>
    revision >= 2n ** 52n
      ? `missing since revision ${revision - 2n ** 52n}`
      : `at revision ${revision}`;
  const watched = list.conditions
    .filter(({ kind }) => kind === 0)
    .map((it) => `if the watched key ${it.key}${where(it.database)} is ${wanted(it.revision)}`);
  const commands = list.commands.map(({ words, database }) => showWords(words) + where(database));
  return [...watched, ...commands].join('; ');
}

export function showCommand(command: TextCommand | null): string {
  if (command === null) return 'a malformed command';
  const { operation, flags, key, value, database } = command;
  const victims = operation === OPERATION.EVICT ? victimsIn(value)?.victims : undefined;
  if (victims !== undefined) return showWords(['EVICT', ...victims.map((it) => it.key)]);
  const call = operation === OPERATION.COMMANDS ? showCall(value) : null;
  const plain = `${showWords([nameIn(OPERATION, operation), key, value])} in database ${database}`;
  const named = Object.entries(COMMAND_FLAG).filter(([, flag]) => (flags & flag) !== 0);
  return `${call ?? plain}${named.map(([name]) => ` [${name}]`).join('')}`;
}

/** The keys that a command watches, and those that it probably names. */
export function placesOf({ operation, database, key, value }: TextCommand): Place[] {
  const list = operation === OPERATION.COMMANDS ? commandListOf(value, FEATURE_LEVEL_MAX) : null;
  if (list === null) return [{ database, key }];
  const named = list.commands.map(({ database, words }) => ({ database, key: words[1] ?? '' }));
  const places = [...list.conditions, ...named].map(({ database, key }) => ({ database, key }));
  return [...new Map(places.map((it) => [showPlace(it), it])).values()];
}

export const showPlace = ({ database, key }: Place): string =>
  `the key ${showWords([key])} of database ${database}`;

const showStatus = (status: number): string => nameIn(STATUS, status);

/** What differs between a result and that of the reference. */
export function showResults(actual: Answer, expected: Answer): string {
  if (actual.status !== expected.status)
    return `the status ${showStatus(actual.status)}, but the reference has ${showStatus(expected.status)}`;
  if (expected.value !== null && actual.value !== expected.value)
    return `the reply ${showBoth(actual.value, expected.value)}`;
  return `the revision ${actual.revision}, but the reference has ${expected.revision}`;
}
