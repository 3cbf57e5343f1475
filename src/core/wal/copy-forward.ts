/**
 * Copies the few live records of old segments to the tail, so that the segments can be freed.
 *
 * 1. The log copies its oldest segments if at most a quarter of their bytes is live. So an idle
 *    group's hard state cannot pin a segment forever. A fuller segment counts together with the
 *    later ones, which cannot be freed before it. If more is live, the caller must watch
 *    `footprintBytes` and take a snapshot.
 * 2. A round writes fewer bytes than it frees, and no more than the caller wrote since the last
 *    round. So no record is copied endlessly, and an idle log writes nothing.
 * 3. A copy is flagged and repeats durable state. It waits while the group has a
 *    truncation, hard state or snapshot mark in flight, because it would follow and undo them.
 * 4. Copies fill the space after a flush's appended records. Writers wait for that flush or behind
 *    it, so it grows only to COPY_BYTES, or to twice its size. Small writes leave segments that are
 *    mostly padding, so a round can have tens of thousands of copies.
 * 5. Entries are read back first, a bounded amount ahead of the copies. Old segments never change,
 *    so an entry that is still live in one is the entry that was read. An unreadable entry ends the
 *    round, and stays where it is.
 */
import { assert } from '../../base/assert.ts';
import { clearList } from '../../base/lists.ts';
import { type GroupId, type LogIndex, ZERO_INDEX, ZERO_TICKET } from '../../base/units.ts';
import { entryIndex } from '../entry.ts';
import type { WalRecord } from '../types.ts';
import { BLOCK_BYTES, FLUSH_HEADER_BYTES, flushBytes } from './flush.ts';
import type { GroupLedger } from './ledger.ts';
import { entryCopy, hardStateCopy, snapshotCopy, sortedGroups } from './ledger.ts';
import { hasHeaderOf } from './live-entries.ts';
import { queueRead, type ReadResult } from './reads.ts';
import { type LoggedRecord, recordBytes } from './record.ts';
import { type CopyCandidate, fail, type WalOut, type WalState } from './state.ts';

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
      state.copies.push(newCandidate(group, 'hard-state'));
    }
    if ((row.snapshotSegment?.sequence ?? Number.POSITIVE_INFINITY) <= through) {
      state.copies.push(newCandidate(group, 'snapshot'));
    }
    const isOld = (at: number) => (row.entries.segmentOf(at)?.sequence ?? through + 1) <= through;
    let lastIndex = row.highIndex;
    while (lastIndex >= row.lowIndex && !isOld(lastIndex)) lastIndex--;
    if (lastIndex >= row.lowIndex) {
      state.copies.push({ ...newCandidate(group, 'entry'), index: row.lowIndex, lastIndex });
    }
  }
  // The next candidate is the last.
  state.copies.reverse();
}

function newCandidate(group: GroupId, what: CopyCandidate['what']): CopyCandidate {
  return { group, what, index: ZERO_INDEX, lastIndex: ZERO_INDEX, fetched: [], fetchIndex: 1 };
}

/** Asks for the next entries that the round needs from the disk (rule 5). */
export function fetchCopies(state: WalState): void {
  const { copies, config } = state;
  if (state.isFetching || state.fetchedBytes >= Math.max(COPY_BYTES, config.readBytesMax)) return;
  for (let at = copies.length - 1; at >= 0; at--) {
    const candidate = copies[at]!;
    const { group, index, fetchIndex, lastIndex } = candidate;
    const row = state.ledger.groups.get(group)!;
    let first = Math.max(index, fetchIndex, row.lowIndex) as LogIndex;
    while (first <= lastIndex && !needsRead(state, row, first)) first++;
    candidate.fetchIndex = first;
    if (first > lastIndex) continue;
    state.isFetching = true;
    const countMax = lastIndex - first + 1;
    queueRead(state, { id: 0, group, first, countMax, bytesMax: config.readBytesMax }, candidate);
    return;
  }
}

function needsRead({ copyThrough }: WalState, row: GroupLedger, index: LogIndex): boolean {
  const entry = row.entries.get(index);
  return entry !== undefined && entry.segment.sequence <= copyThrough && entry.bytes === null;
}

export function onFetched(
  state: WalState,
  candidate: CopyCandidate,
  result: ReadResult,
  out: WalOut,
): void {
  const { request, entries, fault } = result;
  state.isFetching = false;
  if (fault !== null) {
    clearList(state.copies);
    state.fetchedBytes = 0;
    if (state.phase === 'repairing') fail(state, out, fault);
    else out.reads.push(result);
    return;
  }
  candidate.fetchIndex = request.first + entries.length;
  for (const entry of entries) {
    if (entryIndex(entry) < candidate.index) continue;
    // A view would keep the dead bytes around the entry in memory.
    candidate.fetched.push(entry.slice());
    state.fetchedBytes += entry.length;
  }
  fetchCopies(state);
}

/** The size of the next copy that is possible now; 0: none. Drops obsolete candidates. */
export function nextCopyBytes(state: WalState): number {
  // A flush for each small read would be mostly padding.
  if (state.isFetching && state.fetchedBytes < COPY_BYTES) return 0;
  while (state.copies.length > 0) {
    const candidate = state.copies.at(-1)!;
    const row = state.ledger.groups.get(candidate.group)!;
    if (candidate.fetched.length === 0 && needsRead(state, row, candidate.index)) return 0;
    const record = copyOf(state, row, candidate);
    if (record !== null) return row.unsettledCount === 0 ? recordBytes(record) : 0;
    advance(state, row);
  }
  return 0;
}

/** Moves on to the next candidate, past entries that were released meanwhile. */
function advance(state: WalState, { lowIndex }: GroupLedger): void {
  const candidate = state.copies.at(-1)!;
  const { fetched } = candidate;
  candidate.index = Math.max(candidate.index + 1, lowIndex) as LogIndex;
  while (fetched.length > 0 && entryIndex(fetched[0]!) < candidate.index) {
    state.fetchedBytes -= fetched.shift()!.length;
  }
  if (candidate.index > candidate.lastIndex) state.copies.pop();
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
  const entry = row.entries.get(candidate.index);
  if (entry === undefined || entry.segment.sequence > through) return null;
  const bytes = entry.bytes ?? candidate.fetched[0]!;
  assert(entry.intact, 'durable-quorum', 'a lost entry cannot be copied');
  assert(hasHeaderOf(entry, bytes), 'log-matching', 'a copy differs from its entry');
  return entryCopy(row, bytes);
}
