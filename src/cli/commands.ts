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
  if (asked !== undefined) {
    const needed = DESCRIBING_COMMANDS.includes(asked) ? rows : [asked];
    return runProgram(newProgram(await Promise.all(needed.map((row) => row.load()))), args);
  }
  // A later word may name a command, as in `kv help client`.
  const files = rows.map((row) => (args.includes(nameOf(row)) ? row.load() : summaryOnly(row)));
  return runProgram(newProgram(await Promise.all(files)), args);
}

/** Stands in for a command that the command line does not name, and which so cannot run. */
function summaryOnly({ usage, summary }: CommandRow): CommandFile {
  return {
    register(program) {
      // Commander takes each word after the name for an argument, and prints `[options]` as it is.
      program.command(usage).description(summary);
    },
  };
}
