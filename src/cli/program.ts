/** The `kv` program: registers commands and handles usage errors. */
import { Command, CommanderError } from 'commander';
import { EXIT } from '../base/exit.ts';
import { CommandError } from '../client/access.ts';
import { setAdviceTarget } from '../terminal/advice.ts';
import { printFailure } from '../terminal/output.ts';
import { withCommand } from './options/command-aliases.ts';
import { givenTarget, hasTwoClusters } from './options/given-target.ts';
import { VERSION } from './version.ts';

/** A command's module. It sets `process.exitCode` on failure. */
export interface CommandFile {
  register(program: Command): void;
}

export function newProgram(commands: readonly CommandFile[]): Command {
  const program = new Command('kv')
    .description('a strongly consistent, distributed key-value store')
    .version(VERSION)
    .exitOverride()
    .showSuggestionAfterError()
    .showHelpAfterError('(see kv --help or kv COMMAND --help)')
    .hook('preAction', (_, command) => {
      setAdviceTarget(hasTwoClusters(command) ? null : () => givenTarget(command));
    });
  for (const { register } of commands) register(program);
  return program;
}

/** Runs a command line. Returns the exit status, or null if the command sets it. */
export async function runProgram(
  program: Command,
  args: readonly string[],
): Promise<number | null> {
  const commands = program.commands.map((command) => command.name());
  try {
    await program.parseAsync(withCommand(args, commands), { from: 'user' });
    return null;
  } catch (error) {
    if (error instanceof CommandError) return printFailure(error);
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? EXIT.OK : EXIT.USAGE;
  } finally {
    setAdviceTarget(null);
  }
}
