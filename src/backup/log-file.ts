/**
 * Lists, opens and writes an archive's log files.
 *
 * Files may overlap: a merged file exists beside its parts for a while, and two archivers cut the same
 * entries at different points.
 */
import { entryIndex, entryStamp } from '../core/entry.ts';
import type { Archive, LogFile } from './archive.ts';
import { damaged } from './failure.ts';
import { BackupFile, FileWriter } from './file.ts';
import {
  type GroupLog,
  type LogManifest,
  type LogRange,
  rangeInName,
  shortId,
} from './manifest.ts';
import type { Chunks } from './places/place.ts';

type Where = Pick<Archive, 'place' | 'id'>;

/** A file comes before those that it covers. */
const byStart = (a: LogRange, b: LogRange): number =>
  a.after - b.after || a.from - b.from || b.index - a.index || b.time - a.time;

/** The files of one group as they are now, oldest first. */
export async function listLogs({ place, id }: Where, group: number): Promise<LogFile[]> {
  const files = await place.list(`${id}-log-${group}-`);
  const logs = files.flatMap(({ name, bytes }) => {
    const range = rangeInName(name);
    return range === null ? [] : { name, bytes, ...range };
  });
  return logs.sort(byStart);
}

/** Whether `outer` has all the entries and all the time of `inner`. */
export const isWithin = (inner: LogRange, outer: LogRange): boolean =>
  inner.group === outer.group &&
  inner.offset === outer.offset &&
  inner.after >= outer.after &&
  inner.index <= outer.index &&
  inner.from >= outer.from &&
  inner.time <= outer.time;

/** The last index up to which files that are sorted by their start continue `index` without a hole. */
export const reachOf = (logs: readonly LogRange[], index: number): number =>
  logs.reduce((end, log) => (log.after <= end ? Math.max(end, log.index) : end), index);

/** Of one group's files, those that are not within another, oldest first. */
export function outermost(logs: readonly LogFile[]): LogFile[] {
  const kept: LogFile[] = [];
  for (const log of logs.toSorted(byStart)) {
    if (kept.length === 0 || !isWithin(log, kept.at(-1)!)) kept.push(log);
  }
  return kept;
}

/**
 * It and its generators throw BACKUP_DAMAGED, BACKUP_COLD, or BACKUP_NOT_FOUND if the file is gone.
 * `chunks` has the entries. `payloads` has them as they are stored, and needs no private key.
 */
export async function openLog({ place, id }: Where, file: LogFile) {
  const opened = await BackupFile.open(place, file, 'log');
  const { cluster, groups, recipients } = opened.manifest;
  const log = groups[0]!;
  const fields = ['group', 'after', 'index', 'from', 'time', 'offset'] as const;
  if (shortId(cluster) !== id || fields.some((field) => log[field] !== file[field])) {
    throw damaged(opened.path, 'does not have the entries that its name says');
  }
  const { path, keyFault } = opened;
  const [chunks, payloads] = [opened.read(log), opened.payloads(log)];
  return { file, path, log, recipients, keyFault, chunks, payloads };
}

/** Gives the log time at which an entry of the file counts as made. Ask in the entries' order. */
export function timesIn({ quietUntil, quiet = [] }: GroupLog): (entry: Uint8Array) => number {
  let [least, at] = [quietUntil, 0];
  return (entry) => {
    for (; at < quiet.length && quiet[at]![0] <= entryIndex(entry); at++) least = quiet[at]![1];
    return Math.max(entryStamp(entry), least);
  };
}

/** The bytes of a log file. `logOf` is called after the last payload. */
export async function* logBytes(
  common: Pick<LogManifest, 'cluster' | 'recipients'>,
  payloads: Chunks,
  logOf: () => GroupLog,
) {
  const writer = new FileWriter(common);
  yield writer.header;
  const section = yield* writer.sectionOfPayloads(payloads);
  yield writer.end({ kind: 'log', ...common, groups: [{ ...logOf(), ...section }] });
}
