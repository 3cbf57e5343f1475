/** The commands on keys, which apply can run. protocol/resp/table.ts adds those that a node answers. */

import { classOf, RIGHT } from '../access/categories.ts';
import type { Rights } from '../access/rights.ts';
import type { Arguments } from '../commands/arguments.ts';
import { CommandIndex, hasArity } from '../commands/lookup.ts';
import type { Command } from '../commands/row.ts';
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

const READERS = STORE_COMMANDS.filter((row) => classOf(row) === RIGHT.READ);

/** Whether some command lets the user read its keys. Only then may it hear of their changes. */
export const mayRead = (rights: Rights): boolean => rights.isAll || rights.allowsSome(READERS);
