/** `kv export`: writes the keys of a running cluster as JSON lines, as CSV or as an RDB file. */

import type { FileHandle } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { runAction } from '../backup/failure.ts';
import { causeText, demandComplete } from '../backup/incomplete.ts';
import { Source } from '../backup/source.ts';
import { RdbExport } from '../backup/to-rdb.ts';
import type { Address } from '../client/address.ts';
import { escapePattern } from '../core/access/rights.ts';
import type { Incompleteness } from '../core/features/follow/public.ts';
import { countText, type Progress } from '../terminal/progress.ts';
import type { Account } from '../transfer/account.ts';
import { ClusterConnection } from '../transfer/connection.ts';
import { demandWhole, notesOn, usage } from '../transfer/failure.ts';
import { CsvWriter } from '../transfer/files/csv.ts';
import { type Format, formatOfName } from '../transfer/files/from-file.ts';
import { type Write, withOutput, withScratch } from '../transfer/files/output-file.ts';
import { FileExport } from '../transfer/files/to-file.ts';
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
    .addOption(httpOption(', which an RDB export reads from'))
    .option(ALLOW_FLAG, 'export a cluster that is being filled, or that `go-back` has emptied')
    .addOption(missingOption())
    .addOption(timeoutOption(TIMEOUT_MS));
  withAccess(command).action((path: string, flags: ExportFlags) => {
    const isRdb = flags.format === undefined ? /\.rdb$/i.test(path) : flags.format === 'rdb';
    return runAction((account) => {
      account.allow(flags.allowMissing);
      return isRdb ? exportRdb(path, command, account) : exportTo(path, flags, account);
    });
  });
}

const patternOf = ({ match, prefix = '' }: ExportFlags): Buffer =>
  Buffer.from(match ?? `${escapePattern(prefix)}*`);

/** A file with gaps gets a name that is free, but never replaces another file. */
const checkOf =
  (path: string, format: Format | 'rdb', copy: { exported: number }, account: Account) =>
  async (file: FileHandle, isReplacing: boolean): Promise<void> => {
    if (isReplacing) demandWhole(account, `${path} stays as it was.`);
    await demandKeysInFile(file, { format, keys: copy.exported }, account);
  };

function report(keys: number, state: Incompleteness | null, progress: Progress): void {
  if (state !== null) progress.say(`note: the export is incomplete, because ${causeText(state)}`);
  progress.say(`exported ${countText(keys, 'key')}`);
}

async function exportRdb(path: string, command: Command, account: Account): Promise<void> {
  const flags = command.opts<ExportFlags>();
  if (flags.delimiter !== undefined) throw usage('--delimiter needs --format csv.');
  if (path === '-') throw usage('an RDB file needs a name, because stdout lists what it lacks.');
  const selection = { db: flags.db ?? null, pattern: patternOf(flags) };
  const source = await Source.open(
    nodesIn(command),
    await accessOf(flags),
    'backup',
    flags.timeout,
  );
  const copy = new RdbExport(
    {
      source,
      account,
      patienceMs: flags.timeout,
      allowsIncomplete: flags.allowIncomplete === true,
    },
    { ...selection, isForRedis8: flags.redis8 === true, hasLibraries: flags.match === undefined },
  );
  await withOutput(
    path,
    (write) => withScratch(path, (scratch) => copy.run(write, scratch)),
    checkOf(path, 'rdb', copy, account),
  );
  report(copy.exported, copy.incomplete, account.progress);
}

async function exportTo(path: string, flags: ExportFlags, account: Account): Promise<void> {
  const csv = csvWriterOf(path, flags, account.progress);
  if (flags.http !== undefined) throw usage('--http is only for an RDB file.');
  if (flags.redis8) throw usage('--redis-8 is only for an RDB file.');
  const pattern = patternOf(flags);
  const connection = new ClusterConnection(flags.nodes, flags.timeout, await accessOf(flags));
  const copy = new FileExport(connection, csv, account);
  let incomplete: Incompleteness | null = null;
  const judge = async (): Promise<void> => {
    incomplete ??= await incompletenessAt(connection);
    demandComplete(incomplete, flags.allowIncomplete === true);
  };
  const fill = async (output: Write): Promise<void> => {
    const write: Write = (text) => {
      if (path === '-' && process.stdout.isTTY) account.progress.erase();
      return output(text);
    };
    // Excel reads a file as UTF-8 only if it has a byte-order mark.
    if (csv !== null) await write(`${path === '-' ? '' : '\ufeff'}${csv.header}`);
    await copy.run({ db: flags.db ?? null, pattern }, write);
    // An importer may have emptied the cluster during the scan.
    await judge();
  };
  const check = checkOf(path, csv === null ? 'jsonl' : 'csv', copy, account);
  try {
    await connection.open('--nodes');
    await judge();
    await withOutput(path, fill, check);
  } finally {
    connection.close();
  }
  report(copy.exported, incomplete, account.progress);
}

/** Null: JSON lines. */
function csvWriterOf(path: string, flags: ExportFlags, progress: Progress): CsvWriter | null {
  if (/^[^/]+:\d+$/.test(path)) {
    throw usage(
      `${path} looks like an address. Name the cluster with --nodes, or the file as ./${path}.`,
    );
  }
  if (flags.format === undefined && /\.(xlsx?|ods|gz|zip)$/i.test(path)) {
    throw usage('an export is not packed. End the name with .jsonl, .csv or .rdb, or use a pipe.');
  }
  if ((flags.format ?? formatOfName(path)) !== 'csv') {
    if (flags.delimiter !== undefined) throw usage('--delimiter needs --format csv.');
    return null;
  }
  const delimiter = flags.delimiter ?? (/\.tsv$/i.test(path) ? 'tab' : 'comma');
  return new CsvWriter(DELIMITERS[delimiter], notesOn(progress));
}
