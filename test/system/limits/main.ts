/**
 * A seeded search for requests that stop a node, or that store what cannot be deleted or restored.
 * The simulator cannot find those, because its values are small and its memory is free.
 */
import { enableCompileCache } from 'node:module';
import { Command, InvalidArgumentError, Option } from 'commander';
import { KNOWN_FAULTS, takeOut } from './known-faults.ts';
import type { Flags } from './search.ts';

function whole(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

function positive(text: string): number {
  if (whole(text) === 0) throw new InvalidArgumentError('It must be at least 1.');
  return whole(text);
}

const flags = new Command('node test/system/limits/main.ts')
  .description(
    'Searches for requests that stop a node, or store what cannot be deleted or restored.',
  )
  .option('--seed <number>', 'the first seed (default: the current time)', whole)
  .option(
    '--seeds <count>',
    'how many seeds to run (default: 1, or any number with --minutes)',
    positive,
  )
  .option('--minutes <count>', 'start no further seed after this time', positive)
  .option('--steps <numbers>', 'run only these steps of a seed, like 3,17', (text) =>
    text.split(',').map(whole),
  )
  .option('--short', 'leave out the requests with up to a million keys or elements')
  .option('--trace', 'print every step and its error')
  .option('--no-shrink', 'do not look for the steps that cause a finding of the final checks')
  .addOption(
    new Option('--without <fault>', 'take out the fix of a known fault').choices(
      KNOWN_FAULTS.map(({ id }) => id),
    ),
  )
  .parse()
  .opts<Flags>();

enableCompileCache();
// The fix must be out before the modules of the store and of backups load.
takeOut(flags.without ?? null);
const { search } = await import('./search.ts');
process.exit((await search(flags)) ? 0 : 1);
