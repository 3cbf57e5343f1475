/**
 * Tells whether a log still has an entry that a tool has read from it earlier (ADR 0076).
 *
 * A cluster that is put back to a copy of its disks, or that loses its unsynced entries, gives the same
 * indexes and even the same terms to other entries. But it writes those at a later time. So an entry's
 * index, term and stamp together name the history up to that entry.
 *
 * 1. While the log has an entry, its term and stamp are compared directly.
 * 2. For compacted entries, the store keeps the log's *lineage*: a list of *epochs*. An epoch is a run of
 *    entries of one term. Two histories can part only where an epoch begins, because every start of a node
 *    leads to an election. A compacted entry must have its epoch's term, and a stamp within its times.
 * 3. A new leader repeats the previous stamp until it knows the voters' clocks. Those entries form an
 *    *undated* epoch of their own, and their stamps do not tell two histories apart. Only the first is
 *    certain, because it is the leader's no-op.
 */
import { getU64, isSafeU64, putU64 } from '../base/bytes.ts';

/** Older epochs are forgotten. An election adds one or two. */
export const EPOCHS_MAX = 128;
const COUNT_BYTES = 8;
const EPOCH_FIELDS = ['index', 'term', 'stamp', 'stampBefore'] as const;
const EPOCH_BYTES = 8 * EPOCH_FIELDS.length;

export interface StampedEntry {
  readonly index: number;
  readonly term: number;
  readonly stamp: number;
}

/** An epoch is described by its first entry. */
export interface Epoch extends StampedEntry {
  /** The stamp of the entry before that one. */
  readonly stampBefore: number;
}

/** The oldest epoch comes first. A lineage is never changed in place, so a snapshot can share it. */
export type Lineage = readonly Epoch[];

/** What is known of one entry. Its stamp lies between `earliest` and `latest`, both included. */
export interface EntryBounds {
  /** The entry's term, or null if that is unknown. */
  readonly term: number | null;
  readonly earliest: number;
  readonly latest: number;
}

/** What a log can tell of its entry at some index. */
export interface Evidence extends EntryBounds {
  /** Whether an entry within these bounds must be the log's own. */
  readonly isCertain: boolean;
}

/** Whether a log has a given entry, and with it the whole history before that entry. */
export type Verdict = 'same' | 'other' | 'unknown';

/** A log, as far as its store has applied it. */
export interface LogEnd {
  readonly appliedIndex: number;
  readonly logTime: number;
  readonly lineage: Lineage;
}

const isUndated = ({ stamp, stampBefore }: Epoch): boolean => stamp === stampBefore;

/** Returns the lineage after one more entry. It is the same object unless the entry begins an epoch. */
export function lineageAfter(lineage: Lineage, entry: StampedEntry, stampBefore: number): Lineage {
  const { index, term, stamp } = entry;
  const last = lineage.length === 0 ? null : lineage[lineage.length - 1]!;
  const continues = last !== null && last.term === term;
  if (continues && (!isUndated(last) || stamp === stampBefore)) return lineage;
  return [...lineage.slice(1 - EPOCHS_MAX), { index, term, stamp, stampBefore }];
}

/**
 * Returns what the log knows of its entry at `index`, or null if it ends before that index. `held` is that
 * entry, unless it has been compacted.
 */
export function evidenceAt(
  { appliedIndex, logTime, lineage }: LogEnd,
  index: number,
  held: Omit<StampedEntry, 'index'> | null,
): Evidence | null {
  if (index > appliedIndex) return null;
  const at = lineage.findLastIndex((epoch) => epoch.index <= index);
  const [before, epoch, next] = [lineage[at - 1], lineage[at], lineage[at + 1]];
  const isNoop = index === epoch?.index && before !== undefined && !isUndated(before);
  const isCertain = epoch === undefined ? held !== null : !isUndated(epoch) || isNoop;
  if (held !== null) return { ...boundsOf(held), isCertain };
  const latest = next?.stampBefore ?? logTime;
  return { term: epoch?.term ?? null, earliest: epoch?.stamp ?? 0, latest, isCertain };
}

export const boundsOf = ({ term, stamp }: Omit<StampedEntry, 'index'>): EntryBounds => ({
  term,
  earliest: stamp,
  latest: stamp,
});

/** Compares what a tool has kept of an entry with what the log now tells of the same index. */
export function verdictOn(kept: EntryBounds, evidence: Evidence | null): Verdict {
  if (evidence === null) return 'other';
  const hasOtherTerm = kept.term !== null && evidence.term !== null && kept.term !== evidence.term;
  const hasOtherTime = kept.latest < evidence.earliest || kept.earliest > evidence.latest;
  if (hasOtherTerm || hasOtherTime) return 'other';
  return evidence.isCertain ? 'same' : 'unknown';
}

export const lineageBytes = ({ length }: Lineage): number => COUNT_BYTES + EPOCH_BYTES * length;

export function encodeLineage(lineage: Lineage): Uint8Array {
  const bytes = new Uint8Array(lineageBytes(lineage));
  const numbers = lineage.flatMap((epoch) => EPOCH_FIELDS.map((field) => epoch[field]));
  for (const [word, value] of [lineage.length, ...numbers].entries())
    putU64(bytes, 8 * word, value);
  return bytes;
}

/** Returns the lineage that starts at `at` and ends before `end`, or null if there is no valid one. */
export function decodeLineage(bytes: Uint8Array, at: number, end: number): Lineage | null {
  const wordAt = (offset: number): number =>
    offset + 8 <= end && isSafeU64(bytes, offset) ? getU64(bytes, offset) : -1;
  const count = wordAt(at);
  if (count < 0 || count > EPOCHS_MAX) return null;
  const lineage: Epoch[] = [];
  for (let offset = at + COUNT_BYTES; lineage.length < count; offset += EPOCH_BYTES) {
    const [index = -1, term = -1, stamp = -1, stampBefore = -1] = EPOCH_FIELDS.map((_, word) =>
      wordAt(offset + 8 * word),
    );
    if (Math.min(term, stamp, stampBefore) < 0 || index <= (lineage.at(-1)?.index ?? 0))
      return null;
    lineage.push({ index, term, stamp, stampBefore });
  }
  return lineage;
}
