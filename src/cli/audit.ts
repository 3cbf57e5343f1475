/** `kv audit`: who changed users, settings, members or functions, flushed, restored or took a backup. */
import { type Command, Option } from 'commander';
import { AccessError } from '../client/access.ts';
import { ARCHIVE, readTrail, revisionsText } from '../client/trail.ts';
import type { TrailEntry } from '../client/trail-types.ts';
import { RECORDS_MAX } from '../core/access/audit-record.ts';
import { KINDS, type Kind } from '../core/commands/audit.ts';
import { column, exitOnClosedStdout, formOf, type OutputForm, textIn } from '../terminal/output.ts';
import { escapeControls } from '../terminal/quoting.ts';
import type { ClusterFlags } from './options/access-flags.ts';
import { integerWithin, outputOption } from './options/arguments.ts';
import { givenTarget } from './options/given-target.ts';
import { withClient, withCluster } from './range/cluster.ts';

const COUNT_DEFAULT = 50;

interface Flags extends ClusterFlags {
  readonly kind?: Kind;
  readonly count: number;
  readonly output?: OutputForm;
}

export function register(program: Command): void {
  const count = integerWithin(1, KINDS.length * RECORDS_MAX);
  const command = program
    .command('audit')
    .addOption(new Option('--kind <kind>', 'show only actions of this kind').choices(KINDS))
    .option('--count <number>', 'how many of the latest actions to show', count, COUNT_DEFAULT)
    .addOption(outputOption());
  withCluster(command).action((flags: Flags) => show(flags, flagsToRepeat(command)));
}

function flagsToRepeat(command: Command): string[] {
  const { to, access } = givenTarget(command);
  return [...(to === null ? [] : ['--nodes', to]), ...access];
}

const show = (flags: Flags, repeated: readonly string[]): Promise<void> =>
  withClient(flags, async (client) => {
    exitOnClosedStdout();
    const { count, kind = null } = flags;
    const trail = await readTrail(client, { count, kind, flags: repeated });
    const entries = trail.entries.toReversed();
    const form = formOf(flags.output);
    const rows = entries.map((it) => [...cellsOf(it), ...(form === 'raw' ? [it.undo ?? ''] : [])]);
    const items = entries.map((it) => ({ ...it, time: new Date(it.time).toISOString() }));
    const text = textIn(form, { columns: COLUMNS, rows, items });
    process.stdout.write(form === 'table' ? withUndo(text, entries) : text);
    if (trail.hasMore && form === 'table') process.stderr.write('--count shows earlier actions\n');
    if (trail.silentGroups.length === 0) return;
    const groups = trail.silentGroups.join(', ');
    throw new AccessError('UNAVAILABLE', `the records of these groups are missing: ${groups}`);
  });

const COLUMNS = ['TIME', 'USER', 'ADDRESS', 'KIND', 'REVISION', 'CHANGE'].map((it) => column(it));

function cellsOf({ time, user, address, kind, revisions, change, database }: TrailEntry) {
  const revision = revisionsText(revisions.slice(0, 2)) + (revisions.length > 2 ? ',...' : '');
  const where = database === null ? '' : ` in database ${database}`;
  return [new Date(time).toISOString(), user, address, kind, revision, change + where];
}

const ABOUT_QUEUES =
  'Old jobs cannot return to a queue that producers have created again. The command then stops, and shows how to keep both.';

/** Puts each undo command under its row. */
function withUndo(table: string, entries: readonly TrailEntry[]): string {
  const lines = table.split('\n').map((line, at) => {
    const undo = entries[at - 1]?.undo ?? null;
    return undo === null ? line : `${line}\n  undo: ${escapeControls(undo)}`;
  });
  const hint = `\nFor ${ARCHIVE}, put the place that \`kv backup follow\` writes to.\n${ABOUT_QUEUES}\n`;
  return lines.join('\n') + (entries.some(({ undo }) => undo !== null) ? hint : '');
}
