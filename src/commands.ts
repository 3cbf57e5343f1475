/** Adds `kv test-server` to the commands. The test server uses src/cli, which so cannot import it. */
import type { CommandRow } from './cli/command-table.ts';
import { runCommand } from './cli/commands.ts';

export const FURTHER_COMMANDS: readonly CommandRow[] = [
  {
    usage: 'test-server [options] [command...]',
    summary: 'run a simulated cluster for tests, with time travel and faults on demand',
    load: () => import('./test-server/command.ts'),
  },
];

export const run = (args: readonly string[]): Promise<number | null> =>
  runCommand(args, FURTHER_COMMANDS);
