/**
 * Checks a command against rights. All that it needs comes from the command's row.
 *
 * 1. A command that writes needs both rights on all its keys, since its reply or its other keys
 *    may reveal a value. A BLIND one needs only the right to write.
 * 2. A listing needs the right to read everything that its pattern can match.
 */

import { type Arguments, latin1 } from '../commands/arguments.ts';
import {
  beforeCounted,
  COMMAND,
  type Command,
  countedKeys,
  hasFlag,
  lastKey,
} from '../commands/row.ts';
import { PATTERN_BYTES_MAX } from '../transaction.ts';
import type { Named } from './categories.ts';
import { deniedChannel } from './channels.ts';
import { ACCESS, EVERY_DATABASE, type Rights, splitPattern } from './rights.ts';

export type Denial = 'command' | 'key' | 'listing' | 'channel';

/** A denial for people to read. */
export interface Denied {
  readonly denial: Denial;
  readonly command: string;
  /** The forbidden key or channel, if it is known. */
  readonly name: string | null;
}

type Row = Command<unknown>;

const SHOWN_BYTES_MAX = 256;

export const shownName = (bytes: Uint8Array, at: number, length: number): string =>
  latin1(bytes.subarray(at, at + Math.min(length, SHOWN_BYTES_MAX)));

/** `args` has the right number of words. Null: it is allowed. */
export function denialOf(
  rights: Rights,
  command: Row,
  args: Arguments,
  database: number,
): Denial | null {
  if (rights.isAll) return null;
  if (!rights.allows(command)) return 'command';
  if (command.group === 'pubsub')
    return deniedChannel(rights, command, args) === 0 ? null : 'channel';
  if (hasFlag(command, COMMAND.REVEALS)) return rights.seesEverything ? null : 'listing';
  if (deniedKey(rights, command, args, database) !== 0) return 'key';
  if (!allowsScope(rights, command, args, database)) return 'listing';
  return allowsOtherDatabases(rights, command, args) ? null : 'key';
}

/** Like `denialOf`, but it also names the forbidden key or channel. */
export function explainDenial(
  rights: Rights,
  command: Row,
  args: Arguments,
  database: number,
): Denied | null {
  const denial = denialOf(rights, command, args, database);
  if (denial === null) return null;
  let word = denial === 'channel' ? deniedChannel(rights, command, args) : 0;
  // Otherwise the last key is forbidden in the database that it goes to.
  if (denial === 'key') word = deniedKey(rights, command, args, database) || lastKey(command, args);
  const name = word === 0 ? null : shownName(args.source, args.at[word]!, args.bytes[word]!);
  return { denial, command: command.name, name };
}

/** The first word that is a forbidden key, or 0. */
function deniedKey(rights: Rights, command: Row, args: Arguments, database: number): number {
  const [first, , step] = command.keys;
  const access = accessOf(command, args);
  const { source, at, bytes } = args;
  const last = first === 0 ? -1 : lastKey(command, args);
  for (let word = first; word <= last; word += step) {
    if (!rights.allowsKey(access, database, source, at[word]!, bytes[word]!)) return word;
  }
  const before = beforeCounted(command, args);
  const counted = countedKeys(command, args) ?? 0;
  for (let n = 0; n < counted; n++) {
    const word = before + 1 + n * (step || 1);
    if (!rights.allowsKey(access, database, source, at[word]!, bytes[word]!)) return word;
  }
  return 0;
}

/** What the command does to its keys, as an ACCESS. */
export function accessOf(command: Row, args: Arguments): number {
  if (!hasFlag(command, COMMAND.WRITES)) return ACCESS.READ;
  if (!hasFlag(command, COMMAND.BLIND)) return ACCESS.BOTH;
  const { readingOptions } = command;
  for (let word = 3; readingOptions !== null && word < args.count; word++) {
    if (args.oneOf(word, readingOptions) !== null) return ACCESS.BOTH;
  }
  return ACCESS.WRITE;
}

/** MOVE and COPY name the database of their last key. */
function allowsOtherDatabases(rights: Rights, command: Row, args: Arguments): boolean {
  if (!hasFlag(command, COMMAND.MOVES)) return true;
  const key = lastKey(command, args);
  for (let word = key + 1; word < args.count; word++) {
    const database = args.integer(word);
    if (database === null) continue;
    const { source, at, bytes } = args;
    if (!rights.allowsKey(ACCESS.WRITE, database, source, at[key]!, bytes[key]!)) return false;
  }
  return true;
}

function allowsScope(rights: Rights, command: Row, args: Arguments, database: number): boolean {
  const { scope } = command;
  if (scope === 'prefix') return allowsPrefix(rights, database, args.view(command.keys[1] + 1));
  if (scope === 'libraries') return rights.allowsKeys(ACCESS.BOTH, EVERY_DATABASE, '');
  if (scope === 'index') return true;
  // INFO has the same count.
  if (scope === 'count' || !hasFlag(command, COMMAND.SPANS_KEYS)) return true;
  if (scope === 'databases') {
    return [1, 2].every((word) => rights.allowsKeys(ACCESS.BOTH, args.integer(word) ?? 0, ''));
  }
  if (hasFlag(command, COMMAND.WRITES)) {
    return rights.allowsKeys(ACCESS.WRITE, scope === 'database' ? database : EVERY_DATABASE, '');
  }
  let pattern = scope === 'pattern' ? 1 : 0;
  for (let word = 2; scope === 'match' && word + 1 < args.count; word += 2) {
    if (args.is(word, 'MATCH')) pattern = word + 1;
  }
  return allowsListing(rights, database, pattern === 0 ? NO_PATTERN : args.view(pattern));
}

const NO_PATTERN = new Uint8Array(0);

const allowsPrefix = (rights: Rights, database: number, prefix: Uint8Array): boolean =>
  rights.allowsKeys(ACCESS.READ, database, latin1(prefix.subarray(0, PATTERN_BYTES_MAX)));

export function allowsListing(rights: Rights, database: number, pattern: Uint8Array): boolean {
  const { start } = splitPattern(latin1(pattern.subarray(0, PATTERN_BYTES_MAX)));
  return rights.allowsKeys(ACCESS.READ, database, start);
}

const MONITOR: Named = { name: 'monitor', flags: COMMAND.ADMIN, group: 'server' };

export const mayMonitor = (rights: Rights): boolean =>
  rights.allows(MONITOR) && rights.seesEverything;

/** The text of Redis' error for a denial. */
export function denialText(denial: Denial, user: string, command: string): string {
  if (denial === 'command') {
    return `NOPERM User ${user} has no permissions to run the '${command}' command`;
  }
  if (denial !== 'listing') return `NOPERM No permissions to access a ${denial}`;
  return `NOPERM No permissions to access all the keys that '${command}' can reach`;
}
