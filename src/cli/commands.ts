/**
 * Runs a command of the table (command-table.ts).
 *
 * Only the requested command is loaded, so that a health check does not pay for loading a whole
 * node. The help and the error for an unknown command need only the table.
 */

import { COMMANDS, type CommandRow, DESCRIBING_COMMANDS } from './command-table.ts';
import { type CommandFile, newProgram, runProgram } from './program.ts';

const nameOf = ({ usage }: CommandRow): string => usage.split(' ')[0]!;

/** `further` has the commands of folders that build on this one. */
export async function runCommand(args: readonly string[], further: readonly CommandRow[]) {
  const rows = [...COMMANDS, ...further, ...DESCRIBING_COMMANDS];
  const asked = rows.find((row) => nameOf(row) === args[0]);
  const shown = asked === undefined || DESCRIBING_COMMANDS.includes(asked) ? rows : [asked];
  // A later word may name a command, as in `kv help client`.
  const isNeeded = (row: CommandRow) => asked !== undefined || args.includes(nameOf(row));
  const files = shown.map((row) => (isNeeded(row) ? row.load() : usageOnly(row)));
  const program = newProgram(await Promise.all(files));
  for (const [at, { summary }] of shown.entries()) program.commands[at]!.description(summary);
  return runProgram(program, args);
}

/** Stands in for a command that the command line does not name, and which so cannot run. */
function usageOnly({ usage }: CommandRow): CommandFile {
  // Commander takes each word after the name for an argument, and prints `[options]` as it is.
  return { register: (program) => void program.command(usage) };
}
