/** The commands on keys, which apply can run. protocol/resp/table.ts adds those that a node answers. */

import { classOf, RIGHT } from '../access/categories.ts';
import type { Rights } from '../access/rights.ts';
import { SINCE } from '../capabilities.ts';
import type { Arguments } from '../commands/arguments.ts';
import { CommandIndex, hasArity } from '../commands/lookup.ts';
import { COMMAND, type Command, someKey } from '../commands/row.ts';
import { KEY_BYTES_MAX, STORED_KEY_BYTES_MAX } from '../types.ts';
import { FEATURES } from './features.ts';

export const STORE_COMMANDS: readonly Command[] = FEATURES.flatMap(({ commands }) => commands);

/** From this feature level on, a store has all of these commands. */
export const ALL_COMMANDS_LEVEL = Math.max(...STORE_COMMANDS.map(({ level }) => level));

const INDEX = new CommandIndex(STORE_COMMANDS);

/** Null: the words are no command on keys, or too many or too few. */
export function storeCommand(args: Arguments): Command | null {
  const command = INDEX.find(args);
  return command !== null && hasArity(command, args) ? command : null;
}

const BY_NAME = new Map(STORE_COMMANDS.map((command) => [command.name, command]));

/** The row must exist. */
export const storeCommandNamed = (name: string): Command => BY_NAME.get(name)!;

const isLong = (args: Arguments, word: number): boolean => args.bytes[word]! > KEY_BYTES_MAX;

/** No word is longer than `wordBytesMax`. The default holds only for words that lie in a row. */
export const hasLongKey = (
  command: Pick<Command, 'keys'>,
  args: Arguments,
  wordBytesMax = args.spanBytes,
): boolean => wordBytesMax > KEY_BYTES_MAX && someKey(command, args, isLong);

const isUnstorable = (args: Arguments, word: number): boolean =>
  args.bytes[word]! > STORED_KEY_BYTES_MAX;

/**
 * Whether a command that `hasLongKey` may go on to the store, which runs it only if its long keys
 * exist (engine/transactions/long-keys.ts). It must stand alone in its request, or come from a script.
 */
export const takesStoredLongKeys = (
  command: Command<unknown>,
  args: Arguments,
  level: number,
): boolean =>
  level >= SINCE.storedLongKeys &&
  (command.flags & (COMMAND.GROWS | COMMAND.BLOCKS | COMMAND.MOVES)) === 0 &&
  !someKey(command, args, isUnstorable);

const READERS = STORE_COMMANDS.filter((row) => classOf(row) === RIGHT.READ);

/** Whether some command lets the user read its keys. Only then may it hear of their changes. */
export const mayRead = (rights: Rights): boolean => rights.isAll || rights.allowsSome(READERS);
