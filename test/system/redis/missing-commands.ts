/** Each command of Valkey 9.1 exists here, or docs/reference/differences.md says why not. */
import { readFileSync } from 'node:fs';
import type { Address } from '../../../src/client/address.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect, referenceValkey, withRedis } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { entriesOf, field } from './coverage.ts';

/** The commands on keys that may be missing: MIGRATE, and those for debugging. */
const EXCUSED = ['MIGRATE', 'PFDEBUG'];

const nameOf = (name: string): string => name.toUpperCase().replace('|', ' ');

/** A key specification may also name a cursor or a channel, by which a cluster routes. */
const namesKeys = (specification: RespReply): boolean =>
  field(specification, 'flags')!.items.every((flag) => textOf(flag) !== 'not_key');

/** A command with subcommands counts as each of them. */
async function commandsAt(address: Address): Promise<Map<string, { hasKeys: boolean }>> {
  const connection = connect(address);
  try {
    const names = entriesOf(await connection.call('COMMAND', 'DOCS')).flatMap(([name, docs]) => {
      const subcommands = entriesOf(field(docs, 'subcommands')).map(([own]) => own);
      return subcommands.length > 0 ? subcommands : [name];
    });
    const infos = await connection.pipeline(names.map((name) => ['COMMAND', 'INFO', name]));
    return new Map(
      infos.map(({ items: [info] }) => [
        nameOf(textOf(info!.items[0]!)!),
        { hasKeys: info!.items[8]!.items.some(namesKeys) },
      ]),
    );
  } finally {
    connection.close();
  }
}

/** The first column of the table. A name without a subcommand stands for all of them. */
function listedInManual(): string[] {
  const page = readFileSync(
    new URL('../../../docs/reference/differences.md', import.meta.url),
    'utf8',
  );
  const section = page.split('\n## Missing commands\n')[1]!.split('\n## ')[0]!;
  return [...section.matchAll(/^\| (`.*?) \| \S.* \|$/gm)].flatMap(([, names]) =>
    [...names!.matchAll(/`(.+?)`/g)].map(([, name]) => name!),
  );
}

export async function missingCommands(cluster: Cluster): Promise<string> {
  const theirs = await withRedis([], commandsAt, referenceValkey());
  const ours = await commandsAt(cluster.address(1));
  const listed = listedInManual();
  const covers = (entry: string, name: string): boolean => `${name} `.startsWith(`${entry} `);
  const missing = [...theirs.keys()].filter((name) => !ours.has(name));
  const faults = {
    'neither exist nor are listed': missing.filter((it) => !listed.some((own) => covers(own, it))),
    'are on keys, and missing': missing.filter(
      (name) => theirs.get(name)!.hasKeys && !EXCUSED.includes(name),
    ),
    'are listed, but not missing': listed.filter((entry) => {
      const covered = [...theirs.keys()].filter((name) => covers(entry, name));
      return covered.length === 0 || covered.some((name) => ours.has(name));
    }),
  };
  const found = Object.entries(faults).filter(([, names]) => names.length > 0);
  demand(
    found.length === 0,
    found.map(([fault, names]) => `these ${fault}: ${names.join(', ')}`).join('\n'),
  );
  const existing = theirs.size - missing.length;
  return `of Valkey's ${theirs.size} commands and subcommands, ${existing} exist and ${missing.length} are in the manual`;
}
