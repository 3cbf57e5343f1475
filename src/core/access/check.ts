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
import {
  ALL_DATABASES,
  CONDITION,
  hasTarget,
  isWriting,
  PATTERN_BYTES_MAX,
  TX,
  usesKey,
} from '../transaction.ts';
import type { TxReader } from '../transaction-reader.ts';
import { allowsChannelWords } from './channels.ts';
import { ACCESS, EVERY_DATABASE, RIGHT, type Rights, splitPattern } from './rights.ts';

export type Denial = 'command' | 'key' | 'listing' | 'channel';

type Row = Command<unknown>;

/** The RIGHT bit that the command needs. 0: every user may run it. */
export function classOf({ flags, group }: Pick<Row, 'flags' | 'group'>): number {
  if ((flags & COMMAND.ADMIN) !== 0) return RIGHT.ADMIN;
  if (group === 'pubsub') return RIGHT.PUBSUB;
  if (group === 'scripting') return RIGHT.SCRIPTING;
  const spansKeys = (flags & COMMAND.SPANS_KEYS) !== 0;
  if ((flags & COMMAND.WRITES) !== 0) return spansKeys ? RIGHT.FLUSH : RIGHT.WRITE;
  if ((flags & COMMAND.READS) === 0) return 0;
  return (flags & COMMAND.PAGED) !== 0 ? RIGHT.KEYS : RIGHT.READ;
}

/** `args` has the right number of words. Null: it is allowed. */
export function denialOf(
  rights: Rights,
  command: Row,
  args: Arguments,
  database: number,
): Denial | null {
  if (rights.isAll) return null;
  if (!rights.has(classOf(command))) return 'command';
  if (command.group === 'pubsub')
    return allowsChannelWords(rights, command, args) ? null : 'channel';
  if (hasFlag(command, COMMAND.REVEALS)) return rights.seesEverything ? null : 'listing';
  if (!allowsKeys(rights, command, args, database)) return 'key';
  if (!allowsScope(rights, command, args, database)) return 'listing';
  return allowsOtherDatabases(rights, command, args) ? null : 'key';
}

function allowsKeys(rights: Rights, command: Row, args: Arguments, database: number): boolean {
  const [first, , step] = command.keys;
  const access = accessOf(command, args);
  const { source, at, bytes } = args;
  const last = first === 0 ? -1 : lastKey(command, args);
  for (let word = first; word <= last; word += step) {
    if (!rights.allowsKey(access, database, source, at[word]!, bytes[word]!)) return false;
  }
  const before = beforeCounted(command, args);
  for (let n = (countedKeys(command, args) ?? 0) - 1; n >= 0; n--) {
    const word = before + 1 + n * (step || 1);
    if (!rights.allowsKey(access, database, source, at[word]!, bytes[word]!)) return false;
  }
  return true;
}

function accessOf(command: Row, args: Arguments): number {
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

/** Checks the steps of a valid native transaction. The reader stands before the first. */
export function denialOfSteps(rights: Rights, step: TxReader, database: number): Denial | null {
  while (step.next()) {
    const denial = usesKey(step.operation)
      ? denialOfKeyStep(rights, step, database)
      : denialOfGroupStep(rights, step, database);
    if (denial !== null) return denial;
  }
  return null;
}

function denialOfKeyStep(rights: Rights, step: TxReader, database: number): Denial | null {
  const { operation, condition, bytes } = step;
  if (!rights.has(isWriting(operation) ? RIGHT.WRITE : RIGHT.READ)) return 'command';
  const compares = condition === CONDITION.EQUALS || condition === CONDITION.DIFFERS;
  const isBlind = (operation === TX.SET || operation === TX.DELETE) && !compares;
  const access = isBlind ? ACCESS.WRITE : isWriting(operation) ? ACCESS.BOTH : ACCESS.READ;
  if (!rights.allowsKey(access, database, bytes, step.keyAt, step.keyBytes)) return 'key';
  if (!hasTarget(operation)) return null;
  return rights.allowsKey(access, database, bytes, step.valueAt, step.valueBytes) ? null : 'key';
}

function denialOfGroupStep(rights: Rights, step: TxReader, database: number): Denial | null {
  const { operation, bytes, valueAt, valueBytes } = step;
  if (!rights.has(operation === TX.FLUSH ? RIGHT.FLUSH : RIGHT.READ)) return 'command';
  if (operation === TX.COUNT) return null;
  if (operation === TX.FLUSH) {
    const reach = step.keyBytes === ALL_DATABASES.length ? EVERY_DATABASE : database;
    return rights.allowsKeys(ACCESS.WRITE, reach, '') ? null : 'listing';
  }
  if (operation === TX.SCAN) {
    const end = step.expectedAt + Math.min(step.expectedBytes, PATTERN_BYTES_MAX);
    const prefix = latin1(bytes.subarray(step.expectedAt, end));
    if (rights.allowsKeys(ACCESS.READ, database, prefix)) return null;
  }
  const pattern = bytes.subarray(valueAt, valueAt + valueBytes);
  return allowsListing(rights, database, pattern) ? null : 'listing';
}

export const mayMonitor = (rights: Rights): boolean =>
  rights.has(RIGHT.ADMIN) && rights.seesEverything;

/** Redis' error for it. */
export function denialText(denial: Denial, user: string, command: string): string {
  if (denial === 'command') {
    return `NOPERM User ${user} has no permissions to run the '${command}' command`;
  }
  if (denial !== 'listing') return `NOPERM No permissions to access a ${denial}`;
  return `NOPERM No permissions to access all the keys that '${command}' can reach`;
}
