/** The table of all commands: those on keys, and those that a node answers. */
import { type Arguments, QUOTED_BYTES_MAX } from '../../commands/arguments.ts';
import { CommandIndex, hasArity } from '../../commands/lookup.ts';
import { error, type Reply, wrongArity } from '../../commands/replies.ts';
import { STORE_COMMANDS } from '../../commands/table.ts';
import { describingCommands } from './commands/command.ts';
import { CONNECTION_COMMANDS } from './commands/connection.ts';
import { MULTI_COMMANDS } from './commands/multi.ts';
import { SERVER_COMMANDS } from './commands/server.ts';
import { helpCommands } from './help.ts';
import type { AnyCommand } from './local.ts';

export const COMMANDS: readonly AnyCommand[] = [
  ...STORE_COMMANDS,
  ...MULTI_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...SERVER_COMMANDS,
  ...describingCommands(() => INDEX),
];

const INDEX: CommandIndex<NonNullable<AnyCommand['translate']>> = new CommandIndex([
  ...COMMANDS,
  ...helpCommands(COMMANDS),
]);

/** The command, or the error that rejects it. */
export function findCommand(args: Arguments): AnyCommand | Reply {
  const command = INDEX.find(args);
  if (command !== null) return hasArity(command, args) ? command : wrongArity(command.name);
  const entry = INDEX.entry(args, 0);
  if (entry === null) return unknownCommand(args);
  if (args.count === 1) return wrongArity(entry.word.toLowerCase());
  return error(`ERR unknown subcommand '${args.quoted(1)}'. Try ${entry.word} HELP.`);
}

function unknownCommand(args: Arguments): Reply {
  let words = '';
  for (let word = 1; word < args.count && words.length < QUOTED_BYTES_MAX; word++) {
    words += `'${args.quoted(word, QUOTED_BYTES_MAX - words.length)}' `;
  }
  return error(`ERR unknown command '${args.quoted(0)}', with args beginning with: ${words}`);
}
