/** The steps of a start or a catch-up that a node is in, and how far each has come. */

import type { StoreState } from '../../core/engine/state.ts';
import { SHARDS } from '../../core/engine/table/shard.ts';
import type { Scan } from '../../core/snapshots/scan.ts';
import type { Group } from '../../node/group.ts';
import type { Loading } from '../../node/snapshots/view.ts';
import { sizeText } from '../../terminal/progress.ts';
import type { StepFacts } from '../facts.ts';
import { listText } from '../groups/texts.ts';

/** Programs match the names, so they never change. */
const STEPS = {
  'read-log': { words: 'reading the log', unit: 'bytes' },
  'receive-snapshot': { words: 'receiving a snapshot', unit: 'bytes' },
  'verify-snapshot': { words: 'verifying a snapshot', unit: 'bytes' },
  'free-state': { words: 'freeing the old state', unit: 'records' },
  'load-snapshot': { words: 'loading a snapshot', unit: 'bytes' },
  'apply-log': { words: 'applying the log', unit: 'entries' },
} as const;

export interface Step {
  readonly step: keyof typeof STEPS;
  /** Empty for `read-log`, because all groups share the log. */
  readonly groups: readonly number[];
  readonly done: number;
  readonly total: number;
}

/** The steps of a node that does not serve yet. */
export function startSteps({ phase, wal, loading }: StepFacts): Step[] {
  if (phase === 'loading') return loading.flatMap(loadStep);
  const recovery = wal?.recovery ?? null;
  if (phase !== 'recovering' || recovery === null) return [];
  const { files, end } = recovery;
  let [done, total] = [0, 0];
  for (const { sequence, bytes } of files) {
    total += bytes;
    if (sequence <= end.sequence) done += sequence < end.sequence ? bytes : end.offset;
  }
  return [{ step: 'read-log', groups: [], done, total }];
}

/** A group that has finished still counts, so that the sum over the groups only grows. */
function loadStep({ recovered, files }: Loading): Step[] {
  const bytes = files.files.at(-1)?.header?.fileBytes ?? 0;
  const figures = files.load === null ? { done: bytes, total: bytes } : scanned(files.load.scan);
  if (figures.total === 0) return [];
  return [{ step: 'load-snapshot', groups: [recovered.group], ...figures }];
}

const scanned = ({ readBytes, header }: Scan) => ({
  done: readBytes,
  total: header?.fileBytes ?? 0,
});

/** Null: the group is not getting a snapshot from its leader. */
export function snapshotStep({ id, files, install, store }: Group): Step | null {
  const { receiving, incoming, load } = files;
  if (receiving === null) return null;
  const groups = [id];
  const total = receiving.identity.fileBytes;
  const stage = install.incoming?.stage ?? null;
  if (stage === 'freeing') return { step: 'free-state', groups, ...freed(store) };
  if (stage === 'loading' || stage === 'loaded') {
    return { step: 'load-snapshot', groups, done: load?.scan.readBytes ?? total, total };
  }
  if (receiving.acceptedBytes < total) {
    return { step: 'receive-snapshot', groups, done: receiving.acceptedBytes, total };
  }
  const done = incoming.tempFile === null ? total : (incoming.tempFile.scan?.readBytes ?? 0);
  return { step: 'verify-snapshot', groups, done, total };
}

/** An estimate: the shards of a table have about as many records each. */
function freed({ retired, vacated }: StoreState): Pick<Step, 'done' | 'total'> {
  let left = 0;
  for (const { table, shard } of retired) left += Math.ceil(table.keys * (1 - shard / SHARDS));
  const total = Math.max(left, vacated!.records);
  return { done: total - left, total };
}

/** Adds up the groups that are in the same step. */
export function mergeSteps(steps: readonly Step[]): Step[] {
  return [...Map.groupBy(steps, ({ step }) => step)].map(([step, same]) => ({
    step,
    groups: same.flatMap(({ groups }) => groups),
    done: same.reduce((sum, { done }) => sum + done, 0),
    total: same.reduce((sum, { total }) => sum + total, 0),
  }));
}

/** For example `loading a snapshot, 25% (512.0 MiB of 2.0 GiB)`. */
export function stepText({ step, groups, done, total }: Step, namesGroups: boolean): string {
  const { words, unit } = STEPS[step];
  const where = namesGroups && groups.length > 0 ? ` in ${listText('group', groups)}` : '';
  const percent = Math.floor((100 * done) / Math.max(1, total));
  const amount =
    unit === 'bytes' ? `${sizeText(done)} of ${sizeText(total)}` : `${done} of ${total} ${unit}`;
  return `${words}${where}, ${percent}% (${amount})`;
}
