/**
 * `kv sim …`: hands this process to the simulator, like `npm run sim -- …`.
 *
 * The simulator always loads from its sources, because a mutant changes their text. It is imported
 * by URL so that a bundler leaves it out.
 */
import type { Command } from 'commander';

export const SIMULATOR = new URL('../../sim/cli/main.ts', import.meta.url);

export function register(program: Command): void {
  program
    .command('sim')
    .argument('[args...]')
    .allowUnknownOption()
    .helpOption(false)
    .action(async (args: readonly string[]) => {
      process.argv = [...process.argv.slice(0, 2), ...args];
      await import(SIMULATOR.href);
    });
}
