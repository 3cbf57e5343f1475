/** What the importer must know about single commands in the stream that Redis sends to a replica. */

import type { Arguments } from '../../core/commands/arguments.ts';
import type { Command } from '../../core/commands/row.ts';
import { rootPathOf } from '../../core/features/json/public.ts';

/** A command that has changed the source. */
export interface Change {
  readonly args: Arguments;
  readonly command: Command;
  readonly database: number;
}

const CONTROLS = ['SELECT', 'MULTI', 'EXEC', 'PING', 'REPLCONF', 'PFDEBUG'] as const;
/** The word of the key whose expiry these commands may set. */
const EXPIRING_WORDS = new Map([
  ...['expire', 'pexpire', 'setex', 'psetex', 'getex', 'restore', 'move'].map(
    (it) => [it, 1] as const,
  ),
  ...['rename', 'renamenx', 'copy'].map((it) => [it, 2] as const),
]);

/** The commands of the stream that change no key. PFDEBUG changes only the encoding of a HyperLogLog. */
export const controlOf = (args: Arguments) => args.oneOf(0, CONTROLS);

/** Whether these first words begin a published message, which a move does not carry. */
export const isMessage = (args: Arguments): boolean =>
  args.count > 0 && args.oneOf(0, ['PUBLISH', 'SPUBLISH']) !== null;

export const isRestore = ({ name }: Command): boolean => name.startsWith('restore');

/** Redis also sends the removals by itself, when keys and fields expire after the writers have stopped. */
const STATE_THEIR_RESULT = new Set(['set', 'mset', 'del', 'unlink', 'hdel']);

/** Whether the command states its whole result, so that it means the same in every server. */
export const statesItsResult = ({ name }: Command): boolean => STATE_THEIR_RESULT.has(name);

/** Whether this word is missing, or is the path of a JSON document's root. */
const isRoot = (args: Arguments, word: number): boolean =>
  word >= args.count || rootPathOf(args.span(word)) !== null;

/** Only setting or deleting the root means the same in every JSON module. */
export const dependsOnJsonModule = ({ command, args }: Change): boolean =>
  command.group === 'json' && !(isRoot(args, 2) && /^json\.(set|del|forget)$/.test(command.name));

/** Whether such a command creates the key in this word if that is missing. */
export const createsDocument = ({ command, args }: Change, word: number): boolean =>
  isRoot(args, word + 1) && /^json\.(mset|merge)$/.test(command.name);

/** The key has come from another master of a Redis Cluster. */
export const isMigration = ({ command }: Change): boolean => command.name === 'restore-asking';

/**
 * Whether the command tells of an atomic migration of slots, or removes the keys of slots. Redis has such
 * commands from 8.4 on, and Valkey from 9.0 on.
 */
export const isOfSlots = (args: Arguments): boolean =>
  args.oneOf(0, ['TRIMSLOTS', 'SFLUSH']) !== null ||
  (args.count > 1 && args.is(0, 'CLUSTER') && args.oneOf(1, ['SYNCSLOTS', 'FLUSHSLOT']) !== null);

export const wordsOf = (args: Arguments): Uint8Array[] =>
  Array.from({ length: args.count }, (_, word) => args.view(word));

/** The first of these options after two operands. 0: there is none. */
export function optionAt(args: Arguments, names: readonly string[]): number {
  for (let word = 3; word < args.count; word++) if (args.oneOf(word, names) !== null) return word;
  return 0;
}

/** The database of the key that it writes last. */
export function targetDatabaseOf({ command, args, database }: Change): number {
  if (command.name === 'move') return args.integer(2)!;
  // Of several options DB the last counts.
  for (let word = args.count - 2; command.name === 'copy' && word > 2; word--) {
    if (args.is(word, 'DB')) return args.integer(word + 1)!;
  }
  return database;
}

/** The key that gets a time to live, or that of another key. Null: none does. */
export function expiringKeyOf({ command, args }: Change): Uint8Array | null {
  const isTimedSet = command.name === 'set' && optionAt(args, ['EX', 'PX']) > 0;
  const word = isTimedSet ? 1 : EXPIRING_WORDS.get(command.name);
  return word === undefined ? null : args.view(word);
}
