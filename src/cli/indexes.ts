/** `kv index`: declares the prefixes whose keys can be read in order. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { AccessError } from '../client/access.ts';
import { addIndex, findIndex, type IndexRow, listIndexes, removeIndex } from '../client/ranges.ts';
import { column, exitOnClosedStdout, formOf, type OutputForm, textIn } from '../terminal/output.ts';
import { printable } from '../terminal/quoting.ts';
import { nestedJson } from './client/nested.ts';
import type { ClusterFlags } from './options/access-flags.ts';
import { databaseNumber, outputOption } from './options/arguments.ts';
import { withClient, withCluster } from './range/cluster.ts';

const POLL_MS = 100;
const LINE_EVERY_MS = 1000;

interface Flags extends ClusterFlags {
  readonly db?: number;
  readonly wait?: boolean;
  readonly output?: OutputForm;
}

export function register(program: Command): void {
  const index = program.command('index');
  const onPrefix = (name: string, description: string): Command =>
    index
      .command(name)
      .description(description)
      .argument('<prefix>', "the prefix of the indexed keys; '' for all keys")
      .option('--db <number>', 'the database, 0 to 15 (default: 0)', databaseNumber);
  onPrefix('add', 'index the keys with a prefix, and wait until that is done')
    .option('--no-wait', 'return at once, while the cluster builds the index in the background')
    .action(add);
  onPrefix('remove', 'remove an index; its keys stay').action(remove);
  index
    .command('list')
    .description('show the indexes and their progress')
    .addOption(outputOption())
    .action(list);
  for (const command of index.commands) withCluster(command);
}

const shown = (prefix: Uint8Array | string): string => printable(Buffer.from(prefix)) || '""';

const add = (prefix: string, flags: Flags): Promise<void> =>
  withClient(flags, async (client) => {
    const { db = 0 } = flags;
    await addIndex(client, db, prefix);
    for (let lineAt = performance.now(); ; await sleep(POLL_MS)) {
      const index = await findIndex(client, db, prefix);
      if (index === null)
        throw new AccessError('NOT_FOUND', 'another command has removed the index');
      const progress = `building the index of ${shown(prefix)}: ${index.percent} %\n`;
      if (index.keys !== null || flags.wait === false) {
        const done = `indexed ${shown(prefix)}: ${index.keys} ${index.keys === 1 ? 'key' : 'keys'}\n`;
        process.stdout.write(index.keys === null ? progress : done);
        return;
      }
      if (performance.now() - lineAt < LINE_EVERY_MS) continue;
      lineAt = performance.now();
      process.stderr.write(progress);
    }
  });

const remove = (prefix: string, flags: Flags): Promise<void> =>
  withClient(flags, async (client) => {
    await removeIndex(client, flags.db ?? 0, prefix);
    process.stdout.write(`removed the index of ${shown(prefix)}\n`);
  });

const list = (flags: Flags): Promise<void> =>
  withClient(flags, async (client) => {
    exitOnClosedStdout();
    const indexes = await listIndexes(client);
    const items = indexes.map((index) => ({ ...index, prefix: nestedJson(index.prefix) }));
    const listing = { columns: COLUMNS, rows: indexes.map(cellsOf), items };
    process.stdout.write(textIn(formOf(flags.output), listing));
  });

const COLUMNS = [column('PREFIX'), column('DB', true), column('STATE'), column('KEYS', true)];

const cellsOf = ({ prefix, database, percent, keys }: IndexRow): string[] => [
  shown(prefix),
  `${database}`,
  keys === null ? `building, ${percent} %` : 'complete',
  `${keys ?? '-'}`,
];
