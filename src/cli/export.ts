/** `kv export`: writes the keys of a running cluster as JSON lines, as CSV or as an RDB file. */

import { type Command, Option } from 'commander';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { exportSnapshots } from '../backup/export/snapshots.ts';
import { RdbFormat } from '../backup/export/to-rdb.ts';
import { textFormat } from '../backup/export/to-text.ts';
import { BackupError, runAction } from '../backup/failure.ts';
import { causeText, demandComplete } from '../backup/incomplete.ts';
import { Source } from '../backup/source.ts';
import { type Access, clientOptionsOf } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { routesOf } from '../client/endpoints.ts';
import { escapePattern } from '../core/access/rights.ts';
import type { Incompleteness } from '../core/features/follow/public.ts';
import { countText, type Progress } from '../terminal/progress.ts';
import type { Account } from '../transfer/account.ts';
import { ClusterConnection } from '../transfer/connection.ts';
import { demandWhole, notesOn, usage } from '../transfer/failure.ts';
import { CsvWriter } from '../transfer/files/csv.ts';
import { type Format, formatOfName } from '../transfer/files/from-file.ts';
import { type Write, withOutput, withScratch } from '../transfer/files/output-file.ts';
import { hasEveryName, type Selection } from '../transfer/files/scopes.ts';
import { TextOutput } from '../transfer/files/text-output.ts';
import { type Scan, ScanExport } from '../transfer/files/to-file.ts';
import { apartText, PATHS } from '../transfer/paths.ts';
import { infoIn } from '../transfer/redis/survey.ts';
import { ALLOW_FLAG, incompletenessAt } from '../transfer/safety/complete-source.ts';
import { demandKeysInFile } from '../transfer/safety/read-back.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from './options/access-flags.ts';
import { databaseNumber, timeoutOption } from './options/arguments.ts';
import { httpOption, nodesIn } from './options/http-nodes.ts';
import { type MissingFlags, missingOption } from './options/missing-flag.ts';

const TIMEOUT_MS = 30_000;
const DELIMITERS = { comma: ',', semicolon: ';', tab: '\t' };

interface ExportFlags extends ClusterFlags, MissingFlags {
  readonly format?: Format | 'rdb';
  readonly delimiter?: keyof typeof DELIMITERS;
  readonly redis8?: true;
  readonly db?: number;
  readonly match?: string;
  readonly prefix?: string;
  readonly allowIncomplete?: true;
  readonly http?: readonly Address[];
}

export function register(program: Command): void {
  const format = new Option(
    '--format <format>',
    "the format to write (default: by the file's extension, else jsonl)",
  );
  const delimiter = new Option(
    '--delimiter <name>',
    'the character between the fields of CSV (default: comma; tab for .tsv)',
  );
  const command = program
    .command('export')
    .argument('[file]', 'the file to write or replace; - is standard output', '-')
    .addOption(nodesOption())
    .addOption(format.choices(['jsonl', 'csv', 'rdb']))
    .addOption(delimiter.choices(Object.keys(DELIMITERS)))
    .option('--db <number>', 'export only this database (default: all)', databaseNumber)
    .option('--match <pattern>', 'export only the keys that match this Redis pattern')
    .addOption(
      new Option('--prefix <text>', 'export only the keys with this prefix').conflicts('match'),
    )
    .option(
      '--redis-8',
      'write RDB for Redis 8.8, which keeps the expiry of hash fields and all state of streams',
    )
    .addOption(httpOption(', which have the snapshots'))
    .option(ALLOW_FLAG, 'export a cluster that is being filled, or that `go-back` has emptied')
    .addOption(missingOption())
    .addOption(timeoutOption(TIMEOUT_MS));
  withAccess(command).action((path: string) =>
    runAction((account) => exportTo(path, command, account)),
  );
}

async function exportTo(path: string, command: Command, account: Account): Promise<void> {
  const flags = command.opts<ExportFlags>();
  const { progress } = account;
  account.allow(flags.allowMissing);
  const format = formatOf(path, flags);
  const pattern = Buffer.from(flags.match ?? `${escapePattern(flags.prefix ?? '')}*`);
  const selection = { db: flags.db ?? null, pattern };
  const isWhole = selection.db === null && hasEveryName(selection);
  if (format !== 'rdb' && flags.http !== undefined && !isWhole)
    throw usage('an export of some keys as text scans them, so it takes --nodes and no --http.');
  const access = await accessOf(flags);
  let source: Source | null = null;
  if (format === 'rdb' || flags.http !== undefined)
    source = await Source.open(nodesIn(command), access, 'backup', flags.timeout);
  else if (isWhole) source = await findSource(flags, access, progress);
  const wish = { isForRedis8: flags.redis8 === true, hasLibraries: flags.match === undefined };
  const delimiter = DELIMITERS[flags.delimiter ?? (/\.tsv$/i.test(path) ? 'tab' : 'comma')];
  const csv = format === 'csv' ? new CsvWriter(delimiter, path !== '-', notesOn(progress)) : null;
  const output = format === 'rdb' ? new RdbFormat(wish, account) : new TextOutput(csv, account);
  let incomplete = null as Incompleteness | null;
  const fill = async (toFile: Write): Promise<void> => {
    const write: Write = async (bytes) => {
      if (path === '-' && process.stdout.isTTY) progress.erase();
      if (bytes.length > 0) await toFile(bytes);
      progress.show(`exported ${countText(output.exported, 'key')}`, 0, 0);
    };
    if (source === null) {
      incomplete = await scan(
        { flags, access, selection, output: output as TextOutput, write },
        account,
      );
      return;
    }
    const taking = {
      source,
      account,
      patienceMs: flags.timeout,
      allowsIncomplete: flags.allowIncomplete === true,
    };
    const job = {
      taking,
      selection,
      format: output instanceof TextOutput ? textFormat(output, account) : output,
    };
    incomplete = await withScratch(path, (scratch) => exportSnapshots(job, write, scratch));
  };
  // A file with gaps gets a name that is free, but never replaces another file.
  await withOutput(path, fill, async (file, isReplacing) => {
    if (isReplacing) demandWhole(account, `${path} stays as it was.`);
    await demandKeysInFile(file, { format, keys: output.exported }, account);
  });
  if (isWhole) progress.say(apartText(output instanceof TextOutput ? output.path : PATHS.rdb));
  if (format === 'rdb' && isWhole && !wish.hasLibraries)
    progress.say('note: --match leaves out functions too');
  if (incomplete !== null)
    progress.say(`note: the export is incomplete, because ${causeText(incomplete)}`);
  progress.say(`exported ${countText(output.exported, 'key')}`);
}

/**
 * Returns null if this user gets no snapshot here. Behind mapped ports, the number of the node's HTTP port
 * may lead to another cluster. So it is tried only if the client port keeps its number, and the ids must match.
 */
async function findSource({ nodes, timeout }: ExportFlags, access: Access, progress: Progress) {
  const connection = new ClusterConnection(nodes, timeout, access);
  const [reply] = await connection
    .open('--nodes')
    .then(() => connection.send([['INFO', 'server']]))
    .finally(() => connection.close());
  const info = infoIn(reply!);
  const port = Number(info.get('apex_http_port'));
  const node = await connection.lastNode();
  let cause = 'name the HTTP ports with --http';
  try {
    if (`${node.port}` === info.get('tcp_port') && port > 0) {
      const source = await Source.open([{ ...node, port }], access, 'backup', timeout);
      if (source.cluster === info.get('apex_cluster')) return source;
    }
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    cause = error.code;
  }
  progress.say(`note: without a snapshot (${cause}), a scan reads each key at another moment`);
  return null;
}

interface ScanJob extends Pick<Scan, 'output' | 'write'> {
  readonly flags: ExportFlags;
  readonly access: Access;
  readonly selection: Selection;
}

/** Returns why the cluster is incomplete, if a flag allows that. */
async function scan({ flags, access, selection, ...file }: ScanJob, account: Account) {
  const connection = new ClusterConnection(flags.nodes, flags.timeout, access);
  const routes = await routesOf(flags.nodes, access);
  const client = new ApexClient(routes.addresses, {
    ...clientOptionsOf(routes.access),
    timeoutMs: flags.timeout,
  });
  const judge = async () => {
    const state = await incompletenessAt(connection);
    demandComplete(state, flags.allowIncomplete === true);
    return state;
  };
  try {
    await connection.open('--nodes');
    const before = await judge();
    await new ScanExport({ connection, client, ...file }, account).run(selection);
    // An importer may have emptied the cluster during the scan.
    return before ?? (await judge());
  } finally {
    connection.close();
    await client.close();
  }
}

/** Throws if the name or a flag does not fit the format. */
function formatOf(path: string, flags: ExportFlags): Format | 'rdb' {
  if (/^[^/]+:\d+$/.test(path)) {
    throw usage(
      `${path} looks like an address. Name the cluster with --nodes, or the file as ./${path}.`,
    );
  }
  if (flags.format === undefined && /\.(xlsx?|ods|gz|zip)$/i.test(path)) {
    throw usage('an export is not packed. End the name with .jsonl, .csv or .rdb, or use a pipe.');
  }
  const format = flags.format ?? (/\.rdb$/i.test(path) ? 'rdb' : (formatOfName(path) ?? 'jsonl'));
  if (format !== 'csv' && flags.delimiter !== undefined)
    throw usage('--delimiter needs --format csv.');
  if (format !== 'rdb' && flags.redis8) throw usage('--redis-8 is only for an RDB file.');
  if (format === 'rdb' && path === '-')
    throw usage('an RDB file needs a name, because stdout lists what it lacks.');
  return format;
}
