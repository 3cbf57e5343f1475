/** `kv inspect`: shows a stopped node's identity, snapshots and entries, and changes nothing. */
import { type Command, Option } from 'commander';
import { directoriesIn, readDirectory, type Survivor } from '../../backup/directory.ts';
import { listRequest } from '../../backup/entries/listing.ts';
import { type EntryName, entryNameText } from '../../backup/entries/names.ts';
import { BackupError, runAction } from '../../backup/failure.ts';
import { useHelper } from '../../backup/replica.ts';
import { requestsOf } from '../../core/apply/entry-summary.ts';
import { useOf } from '../../runtime/disk/data-directory.ts';
import { exitOnClosedStdout, writeStdout } from '../../terminal/output.ts';
import type { Progress } from '../../terminal/progress.ts';
import { wholeEntry } from '../backup/entry-flags.ts';
import { integerWithin } from '../options/arguments.ts';
import { JSON_FORM, TEXT_FORM } from './forms.ts';
import { entryReports, groupReport, nodeReport } from './report.ts';

const USUAL_ENTRIES = 10;

interface Flags {
  readonly group?: number;
  readonly entry?: EntryName;
  readonly from?: number;
  readonly limit?: number;
  readonly values?: true;
  readonly json?: true;
}

export function register(program: Command): void {
  const count = integerWithin(0, Number.MAX_SAFE_INTEGER);
  program
    .command('inspect')
    .argument('<directory>', "a node's directory, or its --wal-dir; it is not changed")
    .option('--group <id>', 'show only this group', count)
    .option(
      '--from <index>',
      'show the log entries from this index on, instead of the last ones',
      count,
    )
    .option(
      '--limit <count>',
      `how many log entries to show for each group (default: ${USUAL_ENTRIES}; with --from, all)`,
      count,
    )
    .addOption(
      new Option('--entry <group:index>', 'show only this log entry')
        .argParser(wholeEntry)
        .conflicts(['group', 'from', 'limit']),
    )
    .option('--values', 'show values and scripts too, and truncate nothing')
    .option('--json', 'print one JSON object on each line')
    .action((path: string, flags: Flags) =>
      runAction((account) => inspect(path, flags, account.progress)),
    );
}

async function inspect(given: string, flags: Flags, progress: Progress): Promise<void> {
  exitOnClosedStdout();
  useHelper();
  const form = flags.json ? JSON_FORM : TEXT_FORM;
  const print = (lines: readonly string[]) => writeStdout(`${lines.join('\n')}\n`);
  const only = flags.entry?.group ?? flags.group ?? null;
  const shown = { groups: 0, entries: 0 };
  for (const path of directoriesIn(given)) {
    const use = useOf(path);
    if (use !== null) progress.say(`warning: ${use}. Its files may change while they are read`);
    const directory = readDirectory(path);
    await print(form.node(nodeReport(directory)));
    const groups = directory.groups.filter(({ group }) => (only ?? group) === group);
    for (const survivor of groups.sort((left, right) => left.group - right.group)) {
      shown.groups++;
      await print(form.group(groupReport(survivor)));
      for (const { entry, report } of entryReports(survivor, rangeOf(survivor, flags))) {
        shown.entries++;
        const requests = Array.from(requestsOf(entry), (it) =>
          listRequest(entry, it, flags.values === true),
        );
        await print(form.entry(report, requests));
      }
    }
  }
  if (only !== null && shown.groups === 0) {
    throw new BackupError('BAD_FLAG', `${given} has no log of group ${only}`);
  }
  if (flags.entry !== undefined && shown.entries === 0) {
    throw new BackupError(
      'BAD_FLAG',
      `the log in ${given} has no entry ${entryNameText(flags.entry)}`,
    );
  }
}

function rangeOf({ snapshotIndex, lastIndex }: Survivor, { entry, from, limit }: Flags) {
  if (entry !== undefined) return { first: entry.index, last: entry.index };
  if (from === undefined)
    return { first: lastIndex + 1 - (limit ?? USUAL_ENTRIES), last: lastIndex };
  const first = Math.max(from, snapshotIndex + 1);
  return { first, last: limit === undefined ? lastIndex : first + limit - 1 };
}
