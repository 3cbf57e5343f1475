/**
 * Checks that the parts of a restore are of one history (ADR 0076).
 *
 * An archiver stores only one. But its place may also have backups from `kv backup create` and from
 * `kv recover`, which are from before or after the cluster went back to an earlier state.
 */
import { ENTRY_HEADER_BYTES, readEntryHeader } from '../core/entry.ts';
import { boundsOf, type EntryBounds, evidenceAt, verdictOn } from '../core/lineage.ts';
import type { Archive, LogFile } from './archive.ts';
import { BackupError, expecting } from './failure.ts';
import { openLog } from './log-file.ts';
import { boundsOfMark, type GroupState, type Mark, type ReadEntry } from './manifest.ts';

/** Whether the log has another entry at the index of a snapshot. A file that cannot be read tells nothing. */
export async function isOfOtherHistory(
  snapshot: ReadEntry,
  archive: Archive,
  logs: readonly LogFile[],
): Promise<boolean> {
  const { index } = snapshot;
  const holders = logs.filter((log) => log.after < index && index <= log.index);
  const [file] = holders.sort((left, right) => left.bytes - right.bytes);
  if (file === undefined) return false;
  const entry = await entryIn(archive, file, index).catch(
    expecting('BACKUP_DAMAGED', 'BACKUP_COLD', 'BACKUP_NOT_FOUND', 'BACKUP_ENCRYPTED'),
  );
  if (entry === null || entry instanceof BackupError) return false;
  return verdictOn(boundsOfMark(snapshot), { ...entry, isCertain: true }) === 'other';
}

async function entryIn(
  archive: Archive,
  file: LogFile,
  index: number,
): Promise<EntryBounds | null> {
  const { log, chunks } = await openLog(archive, file);
  if (log.index === index && log.stamp !== undefined) return boundsOfMark(log);
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const header = readEntryHeader(chunk, at, chunk.length);
      if (header === null) return null;
      if (header.index === index) return boundsOf(header);
      at += ENTRY_HEADER_BYTES + header.bodyBytes;
    }
  }
  return null;
}

export const otherHistoryText = (path: string): string =>
  `${path} is of another history than the log, because the cluster has gone back to an earlier state`;

export const DIVERGED_TEXT =
  'the log in this archive has ended, because its cluster went back to an earlier state. It lacks the writes since then';

/** The end of a group in an archive. A log file's name tells neither term nor stamp. */
export type GroupEnd = Omit<Mark, 'term'> & Partial<Pick<Mark, 'term'>>;

/**
 * Tells which has all of the other's committed entries: a group from `kv recover`, or the same group in the
 * rest of the archive. Returns null if each has entries that the other lacks.
 *
 * The indexes decide, and not the times: a recovered group has only the time of its last entry, while the
 * archive's time goes on when the group is idle.
 */
export function laterOf(
  recovered: GroupState,
  archived: GroupEnd,
): 'recovered' | 'archived' | null {
  const { term = null, stamp, time } = archived;
  // The survivor may be a deposed leader, whose last entries were never committed.
  if (term !== null && recovered.term < term && recovered.time <= time) return 'archived';
  const kept = { term, earliest: stamp ?? 0, latest: stamp ?? time };
  const own = { term: recovered.term, stamp: recovered.time };
  if (recovered.index < archived.index) return own.stamp <= kept.latest ? 'archived' : null;
  const isEqual = recovered.index === archived.index;
  const end = {
    appliedIndex: recovered.index,
    logTime: own.stamp,
    lineage: recovered.lineage ?? [],
  };
  const evidence = evidenceAt(end, archived.index, isEqual ? own : null);
  if (verdictOn(kept, evidence) === 'other' || own.term < (term ?? 0)) return null;
  return isEqual ? 'archived' : 'recovered';
}
