/**
 * Merges a group's small log files into large ones (ADR 0035).
 *
 * 1. The files of a *window* of time become one when the window has ended.
 * 2. The files between two snapshots become one when the log has reached the later snapshot.
 * 3. No file spans a hole or a change of the offset to the clocks, and a large file stays as it is.
 * 4. Encrypted chunks are copied as they are, and no file spans a change of the keys (ADR 0035).
 */
import { entryIndex, entryStamp } from '../../core/entry.ts';
import { type Archive, inOrder, type LogFile } from '../archive.ts';
import { areSameKeys } from '../encryption/keys.ts';
import { damaged } from '../failure.ts';
import { payloadsOf } from '../file.ts';
import { logBytes, openLog, timesIn } from '../log-file.ts';
import { type GroupLog, type LogRange, logName, type Mark } from '../manifest.ts';
import { entriesIn, plain } from '../replica.ts';

const MERGED_BYTES = 512 * 1024 * 1024;
/** Below MERGED_BYTES, because a merged file is smaller than its parts. */
const LARGE_BYTES = MERGED_BYTES / 2;

export interface Borders {
  /** How far the log is stored. */
  readonly head: Mark;
  /** The indexes of the snapshots, in rising order. */
  readonly snapshots: readonly number[];
  readonly windowMs: number;
  /** The indexes after which the files are known to have other keys. */
  readonly keyChanges: readonly number[];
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
    const continues =
      log.after <= index && log.offset === offset && !borders.keyChanges.includes(log.after);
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

/** A merge has met a part with other keys than the first. File names do not show that. */
export class KeyChange extends Error {
  readonly after: number;

  constructor(after: number) {
    super(`the archive's keys change after entry ${after}`);
    this.after = after;
  }
}

type Parts = AsyncIterable<Awaited<ReturnType<typeof openLog>>>;

/** The merged log so far. */
interface Merged {
  index: number;
  term: number;
  readonly quiet: [index: number, time: number][];
}

const broken = (path: string, { index }: Merged) =>
  damaged(path, `does not continue the log after entry ${index}`);

/** Writes nothing unless every part is intact. It holds only a few chunks at a time. */
export async function merge(parts: readonly LogFile[], { archive, cluster, signal }: Merging) {
  const range = rangeOf(parts);
  const merged: Merged = { index: range.after, term: 0, quiet: [] };
  const first = await openLog(archive, parts[0]!);
  const { recipients } = first;
  async function* opened() {
    const open = async (file: LogFile) => (file === first.file ? first : openLog(archive, file));
    for await (const part of inOrder(parts, open)) {
      if (!areSameKeys(part.recipients, recipients)) throw new KeyChange(part.log.after);
      yield part;
      if (merged.index < part.log.index) throw broken(part.path, merged);
      if (merged.index === part.log.index) merged.term = part.log.term;
    }
  }
  const payloads =
    recipients === undefined
      ? payloadsOf(plainEntries(opened(), merged, signal))
      : encryptedPayloads(opened(), merged, signal);
  const logOf = (): GroupLog => ({
    ...range,
    term: merged.term,
    quietUntil: 0,
    quiet: merged.quiet,
  });
  const bytes = logBytes({ cluster, recipients }, payloads, logOf);
  await archive.place.write(logName(cluster, range), bytes);
}

async function* plainEntries(parts: Parts, merged: Merged, signal: AbortSignal) {
  let least = 0;
  for await (const { path, log, chunks } of parts) {
    const timeOf = timesIn(log);
    for await (const chunk of chunks) {
      signal.throwIfAborted();
      for (const entry of entriesIn(plain(chunk))) {
        if (entry !== null && entryIndex(entry) <= merged.index) continue;
        if (entry === null || entryIndex(entry) !== merged.index + 1) throw broken(path, merged);
        merged.index++;
        const time = timeOf(entry);
        if (time > Math.max(least, entryStamp(entry))) merged.quiet.push([merged.index, time]);
        least = time;
        yield entry;
      }
    }
  }
}

/** Where parts overlap, entries appear twice. A reader skips them, as it does between files. */
async function* encryptedPayloads(parts: Parts, merged: Merged, signal: AbortSignal) {
  const { quiet } = merged;
  for await (const { path, log, payloads } of parts) {
    if (log.after > merged.index) throw broken(path, merged);
    if (log.index <= merged.index) continue;
    for (const [index, time] of [[0, log.quietUntil] as const, ...(log.quiet ?? [])]) {
      if (time > (quiet.at(-1)?.[1] ?? 0)) quiet.push([Math.max(index, merged.index + 1), time]);
    }
    for await (const payload of payloads) {
      signal.throwIfAborted();
      yield payload;
    }
    merged.index = log.index;
  }
}
