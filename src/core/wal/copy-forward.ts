/**
 * Copies the few live records of old segments to the tail, so that the segments can be freed.
 *
 * 1. The log copies its oldest segments if at most a quarter of their bytes is live. So an idle
 *    group's hard state cannot pin a segment forever. A fuller segment counts together with the
 *    later ones, which cannot be freed before it. If more is live, the caller must watch
 *    `footprintBytes` and take a snapshot.
 * 2. A round writes fewer bytes than it frees, and no more than the caller wrote since the last
 *    round. So no record is copied endlessly, and an idle log writes nothing.
 * 3. A copy is flagged and repeats durable state from memory. It waits while the group has a
 *    truncation, hard state or snapshot mark in flight, because it would follow and undo them.
 * 4. Copies fill the space after a flush's appended records. Writers wait for that flush or behind
 *    it, so it grows only to COPY_BYTES, or to twice its size. Small writes leave segments that are
 *    mostly padding, so a round can have tens of thousands of copies.
 */
import type { LogIndex } from '../../base/units.ts';
import { ZERO_INDEX, ZERO_TICKET } from '../../base/units.ts';
import type { WalRecord } from '../types.ts';
import { BLOCK_BYTES, FLUSH_HEADER_BYTES, flushBytes } from './flush.ts';
import type { GroupLedger } from './ledger.ts';
import { entryCopy, hardStateCopy, snapshotCopy, sortedGroups } from './ledger.ts';
import type { LoggedRecord } from './record.ts';
import { recordBytes } from './record.ts';
import type { CopyCandidate, WalState } from './state.ts';

const LIVE_SHARE_MAX = 4;
/** Filling a whole flush with small records would make the turn too long. */
const COPIES_PER_FLUSH = 1024;
/** A flush of this size takes a disk about as long as one of a single block. */
const COPY_BYTES = 8 * BLOCK_BYTES - FLUSH_HEADER_BYTES;

export const hasCopies = (state: WalState): boolean => state.copies.length > 0;

/** Chooses the next records to copy, unless the previous round is still running. */
export function chooseCopies(state: WalState): void {
  if (state.phase !== 'ready' || hasCopies(state) || state.copiesInFlight > 0) return;
  const through = copyThroughSequence(state);
  if (through === 0) return;
  state.copyCreditBytes = 0;
  listCopies(state, through);
}

/** The newest of the old segments that are worth copying together; 0: none. */
function copyThroughSequence(state: WalState): number {
  let liveBytes = 0;
  let usableBytes = 0;
  let through = 0;
  /** Totals of the segments after `through`. */
  const run = { bytes: 0, liveBytes: 0 };
  for (let at = 0; at < state.segments.length - 1; at++) {
    const segment = state.segments[at]!;
    if (segment.flushesInFlight > 0) break;
    if (liveBytes + segment.liveBytes > state.copyCreditBytes) break;
    // Leading dead segments are freed anyway, so they do not count as a gain.
    if (liveBytes + segment.liveBytes === 0) continue;
    liveBytes += segment.liveBytes;
    usableBytes += segment.bytes - BLOCK_BYTES;
    run.bytes += segment.bytes;
    run.liveBytes += segment.liveBytes;
    if (run.liveBytes * LIVE_SHARE_MAX > run.bytes) continue;
    if (flushBytes(liveBytes) >= usableBytes) continue;
    through = segment.sequence;
    run.bytes = 0;
    run.liveBytes = 0;
  }
  return through;
}

/** Queues all live records of the segments up to `through` for copying. */
export function listCopies(state: WalState, through: number): void {
  state.copyThrough = through;
  for (const row of sortedGroups(state.ledger)) {
    const { group } = row;
    if ((row.hardStateSegment?.sequence ?? Number.POSITIVE_INFINITY) <= through) {
      state.copies.push({ group, what: 'hard-state', index: ZERO_INDEX, lastIndex: ZERO_INDEX });
    }
    if ((row.snapshotSegment?.sequence ?? Number.POSITIVE_INFINITY) <= through) {
      state.copies.push({ group, what: 'snapshot', index: ZERO_INDEX, lastIndex: ZERO_INDEX });
    }
    const isOld = (at: number) => (row.entries.segmentOf(at)?.sequence ?? through + 1) <= through;
    let lastIndex = row.highIndex;
    while (lastIndex >= row.lowIndex && !isOld(lastIndex)) lastIndex--;
    if (lastIndex >= row.lowIndex) {
      state.copies.push({ group, what: 'entry', index: row.lowIndex, lastIndex });
    }
  }
  // The next candidate is the last.
  state.copies.reverse();
}

/** The size of the next copy that is possible now; 0: none. Drops obsolete candidates. */
export function nextCopyBytes(state: WalState): number {
  while (state.copies.length > 0) {
    const row = state.ledger.groups.get(state.copies.at(-1)!.group)!;
    const record = copyOf(state, row, state.copies.at(-1)!);
    if (record !== null) return row.unsettledCount === 0 ? recordBytes(record) : 0;
    advance(state, row);
  }
  return 0;
}

/** Moves on to the next candidate, past entries that were released meanwhile. */
function advance({ copies }: WalState, { lowIndex }: GroupLedger): void {
  const candidate = copies.at(-1)!;
  candidate.index = Math.max(candidate.index + 1, lowIndex) as LogIndex;
  if (candidate.index > candidate.lastIndex) copies.pop();
}

/** Appends copies to a flush's records as long as its payload stays within `bytesMax`. */
export function appendCopies(state: WalState, records: LoggedRecord[], bytesMax: number): void {
  let bytes = 0;
  for (const logged of records) bytes += logged.bytes;
  // Nobody writes during a repair.
  const enoughBytes = state.phase === 'ready' ? Math.max(COPY_BYTES, 2 * bytes) : bytesMax;
  for (let count = 0; count < COPIES_PER_FLUSH; count++) {
    const nextBytes = nextCopyBytes(state);
    const isFirst = records.length === 0;
    if (nextBytes === 0 || (!isFirst && bytes + nextBytes > bytesMax)) return;
    if (count > 0 && bytes + nextBytes > enoughBytes) return;
    const candidate = state.copies.at(-1)!;
    const row = state.ledger.groups.get(candidate.group)!;
    records.push(loggedCopy(copyOf(state, row, candidate)!, row));
    advance(state, row);
    state.copiesInFlight++;
    state.stats.copiedRecords++;
    bytes += nextBytes;
  }
}

function loggedCopy(record: WalRecord, row: GroupLedger): LoggedRecord {
  return {
    record,
    copied: true,
    intact: true,
    bytes: recordBytes(record),
    lastIndex: row.lastIndex ?? ZERO_INDEX,
    ticket: ZERO_TICKET,
  };
}

/** The record that copies the candidate, or null when it is dead or has moved meanwhile. */
function copyOf(state: WalState, row: GroupLedger, candidate: CopyCandidate): WalRecord | null {
  const through = state.copyThrough;
  if (candidate.what === 'hard-state') {
    return (row.hardStateSegment?.sequence ?? 0) <= through ? hardStateCopy(row) : null;
  }
  if (candidate.what === 'snapshot') {
    return (row.snapshotSegment?.sequence ?? 0) <= through ? snapshotCopy(row) : null;
  }
  const segment = row.entries.segmentOf(candidate.index);
  if (segment === null || segment.sequence > through) return null;
  return entryCopy(row, candidate.index);
}
