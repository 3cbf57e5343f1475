/** `kv range PREFIX`: prints the keys of an index in order, page after page. */

import { type Command, Option } from 'commander';
import type { ApexClient } from '../../clients/js/apex_kv.mjs';
import { parseAddresses } from '../client/address.ts';
import { BOUND_NAMES, type RangeRequest, type RangeRow, readRange } from '../client/ranges.ts';
import { typeName } from '../core/apply/data-types.ts';
import { exitOnClosedStdout, note, writeStdout } from '../terminal/output.ts';
import { printable, printableJson } from '../terminal/quoting.ts';
import { nestedJson } from './client/nested.ts';
import { type ClusterFlags, nodesOption } from './options/access-flags.ts';
import { databaseNumber, integerWithin, outputOption } from './options/arguments.ts';
import { withClient, withCluster } from './range/cluster.ts';

const PAGE_KEYS = 1000;
const FORMS = ['text', 'json', 'jsonl', 'raw'] as const;

interface Flags extends ClusterFlags, Partial<Record<(typeof BOUND_NAMES)[number], string>> {
  readonly db?: number;
  readonly reverse?: true;
  readonly limit?: number;
  readonly keysOnly?: true;
  readonly count?: true;
  readonly output?: (typeof FORMS)[number];
}

export function register(program: Command): void {
  const command = program
    .command('range')
    .argument('<prefix>', 'the prefix of the keys to print')
    .option('--from <key>', 'print only this key and those that sort after it')
    .option('--after <key>', 'print only the keys that sort after this one')
    .option('--to <key>', 'print only this key and those that sort before it')
    .option('--before <key>', 'print only the keys that sort before this one')
    .option('--reverse', 'print the keys in descending order')
    .option(
      '--limit <number>',
      'print at most this many keys',
      integerWithin(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--keys-only', 'leave out the values')
    .addOption(new Option('--count', 'print only the number of keys').conflicts('limit'))
    .option('--db <number>', 'the database, 0 to 15 (default: 0)', databaseNumber)
    .addOption(outputOption('text').choices(FORMS));
  withCluster(command, nodesOption('--nodes <addresses>')).action(
    (prefix: string, flags: Flags) => {
      noteAddressAsBound(prefix, flags.to);
      return withClient(flags, (client) => print(client, prefix, flags));
    },
  );
}

/** In the other commands --to names the cluster. A key such as `user:7` looks like an address too. */
function noteAddressAsBound(prefix: string, bound: string | undefined): void {
  if (bound === undefined || typeof parseAddresses(bound) === 'string') return;
  if (prefix !== '' && bound.startsWith(prefix)) return;
  note('note: in kv range, --to is the last key to print. Name the cluster with --nodes.');
}

async function* pagesOf(client: ApexClient, first: RangeRequest, most: number) {
  for (let left = most, { bounds } = first; left > 0;) {
    const limit = Math.min(left, PAGE_KEYS);
    const { rows, hasMore } = await readRange(client, { ...first, bounds, limit });
    yield rows;
    if (!hasMore) return;
    left -= rows.length;
    bounds = [...first.bounds, [first.isReverse ? 'before' : 'after', rows.at(-1)!.key]];
  }
}

async function print(client: ApexClient, prefix: string, flags: Flags): Promise<void> {
  const { db = 0, output: form = 'text', limit = Number.POSITIVE_INFINITY } = flags;
  const request: RangeRequest = {
    db,
    prefix,
    bounds: BOUND_NAMES.flatMap((name) => (flags[name] === undefined ? [] : [[name, flags[name]]])),
    limit: 0,
    isReverse: flags.reverse === true,
    hasValues: flags.keysOnly !== true,
    hasCount: flags.count === true,
  };
  exitOnClosedStdout();
  if (request.hasCount) return writeStdout(`${(await readRange(client, request)).count}\n`);
  let printed = 0;
  for await (const rows of pagesOf(client, request, limit)) {
    const parts = rows.map((row) => {
      if (form !== 'json') return LINES[form](row, request.hasValues);
      return `${printed++ === 0 ? '[' : ','}\n  ${jsonOf(row, request.hasValues)}`;
    });
    await writeStdout(Buffer.concat(parts.map((part) => Buffer.from(part))));
  }
  if (form === 'json') await writeStdout(printed === 0 ? '[]\n' : '\n]\n');
}

const jsonOf = ({ key, value, revision, type }: RangeRow, hasValues: boolean): string =>
  printableJson({
    key: nestedJson(key),
    ...(hasValues ? { value: nestedJson(value) } : {}),
    revision,
    type,
  });

const TAB = Buffer.from('\t');
const NEWLINE = Buffer.from('\n');

const LINES = {
  text({ key, value, type }: RangeRow, hasValues: boolean): string {
    const shown = value === null ? `(${typeName(type!)})` : printable(value);
    return `${printable(key)}${hasValues ? `\t${shown}` : ''}\n`;
  },
  jsonl: (row: RangeRow, hasValues: boolean): string => `${jsonOf(row, hasValues)}\n`,
  raw: ({ key, value }: RangeRow): Buffer =>
    Buffer.concat(value === null ? [key, NEWLINE] : [key, TAB, value, NEWLINE]),
};
