/** `kv export`: writes the keys of a running cluster as JSON lines or as CSV. */
import { type Command, Option } from 'commander';
import { EXIT } from '../base/errors.ts';
import { escapePattern } from '../core/access/rights.ts';
import { countText, leasedText, type Progress } from '../terminal/progress.ts';
import { ClusterConnection } from '../transfer/connection.ts';
import { notesOn, runTransfer, usage } from '../transfer/failure.ts';
import { CsvWriter } from '../transfer/files/csv.ts';
import { type Format, formatOfName } from '../transfer/files/from-file.ts';
import { withOutput } from '../transfer/files/output-file.ts';
import { FileExport } from '../transfer/files/to-file.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from './options/access-flags.ts';
import { databaseNumber, timeoutOption } from './options/arguments.ts';

const TIMEOUT_MS = 30_000;
const DELIMITERS = { comma: ',', semicolon: ';', tab: '\t' };

interface ExportFlags extends ClusterFlags {
  readonly format?: Format;
  readonly delimiter?: keyof typeof DELIMITERS;
  readonly db?: number;
  readonly match?: string;
  readonly prefix?: string;
}

export function register(program: Command): void {
  const format = new Option('--format <format>', 'default: by the name of the file, else jsonl');
  const delimiter = new Option('--delimiter <name>', 'for CSV (default: comma; tab for .tsv)');
  const command = program
    .command('export')
    .description('write the keys as JSON lines, or the strings as CSV')
    .argument('[file]', 'the file to write or replace; - is standard output', '-')
    .addOption(nodesOption())
    .addOption(format.choices(['jsonl', 'csv']))
    .addOption(delimiter.choices(Object.keys(DELIMITERS)))
    .option('--db <number>', 'only this database (default: all)', databaseNumber)
    .option('--match <pattern>', 'only the keys that match this Redis pattern')
    .addOption(new Option('--prefix <text>', 'only the keys that start so').conflicts('match'))
    .addOption(timeoutOption(TIMEOUT_MS));
  withAccess(command).action((path: string, flags: ExportFlags) =>
    runTransfer((progress) => exportTo(path, flags, progress)),
  );
}

async function exportTo(path: string, flags: ExportFlags, progress: Progress): Promise<number> {
  const csv = csvWriterOf(path, flags, progress);
  const pattern = Buffer.from(flags.match ?? `${escapePattern(flags.prefix ?? '')}*`);
  const connection = new ClusterConnection(flags.nodes, flags.timeout, await accessOf(flags));
  const copy = new FileExport(connection, csv, progress);
  try {
    await connection.open('--nodes');
    await withOutput(path, async (output) => {
      const write = (text: string): Promise<void> => {
        if (path === '-' && process.stdout.isTTY) progress.erase();
        return output(text);
      };
      // Excel reads a file as UTF-8 only if it has a byte-order mark.
      if (csv !== null) await write(`${path === '-' ? '' : '\ufeff'}${csv.header}`);
      await copy.run({ db: flags.db ?? null, pattern }, write);
    });
  } finally {
    connection.close();
  }
  if (copy.leased > 0) progress.say(leasedText(copy.leased));
  const skipped = copy.skipped === 0 ? '' : `, skipped ${copy.skipped}`;
  progress.say(`exported ${countText(copy.exported, 'key')}${skipped}`);
  return copy.skipped === 0 ? EXIT.OK : EXIT.ERROR;
}

/** Null: JSON lines. */
function csvWriterOf(path: string, flags: ExportFlags, progress: Progress): CsvWriter | null {
  if (/^[^/]+:\d+$/.test(path)) {
    throw usage(
      `${path} looks like an address. Name the cluster with --nodes, or the file as ./${path}.`,
    );
  }
  if (flags.format === undefined && /\.(xlsx?|ods|gz|zip)$/i.test(path)) {
    throw usage('an export is plain text. End the name with .jsonl or .csv, or use a pipe.');
  }
  if ((flags.format ?? formatOfName(path)) !== 'csv') {
    if (flags.delimiter !== undefined) throw usage('--delimiter needs --format csv.');
    return null;
  }
  const delimiter = flags.delimiter ?? (/\.tsv$/i.test(path) ? 'tab' : 'comma');
  return new CsvWriter(DELIMITERS[delimiter], notesOn(progress));
}
