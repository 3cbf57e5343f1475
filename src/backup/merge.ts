/**
 * Merges a group's small log files into large ones (ADR 0046).
 *
 * 1. The files of a *window* of time become one when the window has ended.
 * 2. The files between two snapshots become one when the log has reached the later snapshot.
 * 3. No file spans a hole or a change of the offset to the clocks, and a large file stays as it is.
 */
import { entryIndex, entryStamp } from '../core/entry.ts';
import { type Archive, inOrder, type LogFile } from './archive.ts';
import { damaged } from './failure.ts';
import { logBytes, openLog, timesIn } from './log-file.ts';
import { type GroupLog, type LogRange, logName, type Mark } from './manifest.ts';
import { entriesIn, plain } from './replica.ts';

const MERGED_BYTES = 512 * 1024 * 1024;
/** Below MERGED_BYTES, because a merged file is smaller than its parts. */
const LARGE_BYTES = MERGED_BYTES / 2;

export interface Borders {
  /** How far the log is stored. */
  readonly head: Mark;
  /** The indexes of the snapshots, in rising order. */
  readonly snapshots: readonly number[];
  readonly windowMs: number;
}

/** Files with the same key belong together. Null: more may come. */
function keyOf({ index, time }: LogRange, { head, snapshots, windowMs }: Borders): string | null {
  const next = snapshots.find((it) => it > index);
  if (next !== undefined && next <= head.index) return `before ${next}`;
  const window = Math.floor(time / windowMs);
  return window < Math.floor(head.time / windowMs) ? `window ${window}` : null;
}

/** `logs` are oldest first, and none is within another. Returns the parts of each new file. */
export function mergesOf(logs: readonly LogFile[], borders: Borders): LogFile[][] {
  const merges: LogFile[][] = [];
  let open: { key: string; bytes: number; last: LogFile } | null = null;
  for (const log of logs) {
    const key = log.bytes < LARGE_BYTES ? keyOf(log, borders) : null;
    if (key === null) {
      open = null;
      continue;
    }
    const { index, offset } = open?.last ?? log;
    const continues = log.after <= index && log.offset === offset;
    if (open === null || open.key !== key || open.bytes >= MERGED_BYTES || !continues) {
      open = { key, bytes: 0, last: log };
      merges.push([]);
    }
    merges.at(-1)!.push(log);
    open.bytes += log.bytes;
    open.last = log;
  }
  return merges.filter(({ length }) => length > 1);
}

export function rangeOf(parts: readonly LogRange[]): LogRange {
  const { group, after, index, from, time, offset } = parts[0]!;
  const range = { group, after, index, from, time, offset };
  for (const part of parts) {
    range.index = Math.max(range.index, part.index);
    range.from = Math.min(range.from, part.from);
    range.time = Math.max(range.time, part.time);
  }
  return range;
}

export interface Merging {
  readonly archive: Archive;
  readonly cluster: string;
  readonly signal: AbortSignal;
}

/** Writes nothing unless every part is intact. It holds only a few chunks at a time. */
export async function merge(parts: readonly LogFile[], { archive, cluster, signal }: Merging) {
  const range = rangeOf(parts);
  const quiet: [index: number, time: number][] = [];
  let [index, term, least] = [range.after, 0, 0];
  async function* entries() {
    for await (const { path, log, chunks } of inOrder(parts, (it) => openLog(archive, it))) {
      const timeOf = timesIn(log);
      const broken = () => damaged(path, `does not continue the log after entry ${index}`);
      for await (const chunk of chunks) {
        signal.throwIfAborted();
        for (const entry of entriesIn(plain(chunk))) {
          if (entry !== null && entryIndex(entry) <= index) continue;
          if (entry === null || entryIndex(entry) !== index + 1) throw broken();
          index++;
          const time = timeOf(entry);
          if (time > Math.max(least, entryStamp(entry))) quiet.push([index, time]);
          least = time;
          yield entry;
        }
      }
      if (index < log.index) throw broken();
      if (index === log.index) term = log.term;
    }
  }
  const logOf = (): GroupLog => ({ ...range, term, quietUntil: 0, quiet });
  await archive.place.write(logName(cluster, range), logBytes(cluster, entries(), logOf));
}
