/**
 * The ledger: an in-memory index of the log's live records, by group.
 *
 * `applyRecord` alone defines what a record means. It runs when a flush becomes durable, and again
 * during recovery. So the ledger matches what recovery would find after a crash.
 *
 * 1. An entry must have the last index + 1. Any other index is a violation, never an overwrite.
 * 2. A truncate removes entries from an index on. A snapshot mark past the last index removes all.
 * 3. A copy repeats a record of an older segment. It moves the record, or restores it if that
 *    segment is gone. It never truncates or extends the log.
 * 4. The last index is unknown until a record other than a copy sets it. Earlier segments may be
 *    gone, and copies come late.
 * 5. Each live record points to the segment of its newest copy. A segment with none can be freed.
 * 6. After unknown records are lost, a group's hard state is in doubt until a later one appears.
 *    Its log is in doubt until a snapshot mark covers all entries.
 * 7. The ledger has the position of each entry. It has the bytes only of those that recovery keeps.
 */

import { compareBytes } from '../../base/bytes.ts';
import { type GroupId, type LogIndex, type Term, ZERO_INDEX, ZERO_TERM } from '../../base/units.ts';
import { expectChanges } from '../changing-fields.ts';
import { ENTRY_HEADER_BYTES, entryIndex, entryTerm } from '../entry.ts';
import type { HardState, WalRecord } from '../types.ts';
import { type EntryRecord, hasHeaderOf, LiveEntries } from './live-entries.ts';
import type { LoggedRecord } from './record.ts';

/** A file of the log. */
export interface Segment {
  readonly sequence: number;
  /** The name changes when a dead segment is pinned (pins.ts). */
  file: string;
  /** The file's size. */
  readonly bytes: number;
  /** Where the next flush goes. */
  usedBytes: number;
  liveCount: number;
  liveBytes: number;
  flushesInFlight: number;
  /** Its entries that a snapshot covers, and that the caller may still want to read. */
  retainedCount: number;
  readsInFlight: number;
  /** A read may start only while the segment is `open`. `closed` is final. */
  access: 'open' | 'renaming' | 'closed';
}

export interface GroupLedger {
  readonly group: GroupId;
  hardState: HardState;
  hardStateSegment: Segment | null;
  snapshotIndex: LogIndex;
  snapshotTerm: Term;
  snapshotSegment: Segment | null;
  /** The mark is that of a drop. */
  isDropped: boolean;
  /** The last index; null while unknown (rule 4). */
  lastIndex: LogIndex | null;
  /** Bounds of the keys in `entries`. */
  lowIndex: LogIndex;
  highIndex: LogIndex;
  readonly entries: LiveEntries;
  isHardStateInDoubt: boolean;
  isLogInDoubt: boolean;
  /** The state after all appended records, durable or not. */
  appendedLastIndex: LogIndex;
  appendedHardState: HardState;
  appendedSnapshotIndex: LogIndex;
  /** Appended records, other than entries, that are not yet durable. They block copying. */
  unsettledCount: number;
  /** Set by `release`. Takes effect up to the durable snapshot mark. */
  releasedIndex: LogIndex;
  /** Set by `release`. The released entries above it are retained. */
  retainedAfter: LogIndex;
}

export interface Ledger {
  readonly groups: Map<GroupId, GroupLedger>;
  /** Records were lost that cannot be identified (rule 6). */
  hasUnknownLoss: boolean;
  /** Selects the entries whose bytes stay in memory. Null once the log is ready. */
  keepsEntry: ((entry: Uint8Array) => boolean) | null;
}

export function newLedger(keepsEntry: Ledger['keepsEntry']): Ledger {
  return { groups: new Map(), hasUnknownLoss: false, keepsEntry };
}

export function newSegment(sequence: number, file: string, bytes: number): Segment {
  return {
    sequence,
    file,
    bytes,
    usedBytes: 0,
    liveCount: 0,
    liveBytes: 0,
    flushesInFlight: 0,
    retainedCount: 0,
    readsInFlight: 0,
    access: 'open',
  };
}

/** The group's row, created on first use. */
export function groupOf(ledger: Ledger, group: GroupId): GroupLedger {
  const known = ledger.groups.get(group);
  if (known !== undefined) return known;
  const made: GroupLedger = {
    group,
    hardState: { term: ZERO_TERM, votedFor: null },
    hardStateSegment: null,
    snapshotIndex: ZERO_INDEX,
    snapshotTerm: ZERO_TERM,
    snapshotSegment: null,
    isDropped: false,
    lastIndex: null,
    lowIndex: ZERO_INDEX,
    highIndex: ZERO_INDEX,
    entries: new LiveEntries(),
    isHardStateInDoubt: ledger.hasUnknownLoss,
    isLogInDoubt: ledger.hasUnknownLoss,
    appendedLastIndex: ZERO_INDEX,
    appendedHardState: { term: ZERO_TERM, votedFor: null },
    appendedSnapshotIndex: ZERO_INDEX,
    unsettledCount: 0,
    releasedIndex: ZERO_INDEX,
    retainedAfter: ZERO_INDEX,
  };
  ledger.groups.set(group, expectChanges(made));
  return made;
}

/** All groups in ascending order: nothing may depend on the order of their first records. */
export function sortedGroups(ledger: Ledger): GroupLedger[] {
  return [...ledger.groups.values()].sort((left, right) => left.group - right.group);
}

/** Applies the next record, which is at `offset`. False: it contradicts earlier records. */
export function applyRecord(
  ledger: Ledger,
  logged: LoggedRecord,
  segment: Segment,
  offset: number,
): boolean {
  const { record } = logged;
  const row = groupOf(ledger, record.group);
  switch (record.kind) {
    case 'entry':
      if (logged.copied && record.index <= row.snapshotIndex) return true;
      if (!(logged.copied ? isCopyOfLog(row, record) : extendLog(row, record))) return false;
      placeEntry(row, logged, segment, offset);
      if (!logged.intact || ledger.keepsEntry?.(record.bytes) === true) {
        row.entries.hold(record.index, record.bytes.slice(), logged.intact);
      }
      return true;
    case 'truncate':
      return applyTruncate(row, record.from);
    case 'hard-state':
      return applyHardState(row, record.hardState, segment);
    case 'snapshot':
      return applySnapshot(row, logged, record, segment);
  }
}

type SnapshotRecord = Extract<WalRecord, { kind: 'snapshot' }>;

function extendLog(row: GroupLedger, record: EntryRecord): boolean {
  if (row.lastIndex !== null && record.index !== row.lastIndex + 1) return false;
  if (record.index <= row.highIndex) return false;
  row.lastIndex = record.index;
  return true;
}

function isCopyOfLog(row: GroupLedger, record: EntryRecord): boolean {
  const known = row.entries.get(record.index);
  if (known !== undefined) return known.term === record.term && hasHeaderOf(known, record.bytes);
  return row.lastIndex === null || record.index <= row.lastIndex;
}

/** Compares only the headers, which hold group, term, index, stamp and the body's CRC. */
export function isSameEntry(left: Uint8Array, right: Uint8Array): boolean {
  const leftHead = left.subarray(0, ENTRY_HEADER_BYTES);
  return compareBytes(leftHead, right.subarray(0, ENTRY_HEADER_BYTES)) === 0;
}

function applyTruncate(row: GroupLedger, from: LogIndex): boolean {
  if (from === 0) return false;
  row.entries.remove(Math.max(from, row.lowIndex), row.highIndex);
  row.highIndex = Math.min(row.highIndex, from - 1) as LogIndex;
  row.lastIndex = (from - 1) as LogIndex;
  return true;
}

function applyHardState(row: GroupLedger, hardState: HardState, segment: Segment): boolean {
  if (hardState.term < row.hardState.term) return false;
  moveSmall(row.hardStateSegment, segment, 'hard-state');
  row.hardState = hardState;
  row.hardStateSegment = segment;
  row.isHardStateInDoubt = false;
  return true;
}

function applySnapshot(
  row: GroupLedger,
  logged: LoggedRecord,
  record: SnapshotRecord,
  segment: Segment,
): boolean {
  if (record.index < row.snapshotIndex) return false;
  moveSmall(row.snapshotSegment, segment, 'snapshot');
  row.snapshotIndex = record.index;
  row.snapshotTerm = record.term;
  row.snapshotSegment = segment;
  row.isDropped = record.isDrop === true;
  if (logged.copied) return true;
  if (logged.lastIndex === record.index) {
    applyTruncate(row, (record.index + 1) as LogIndex);
    releaseEntries(row, record.index);
    row.isLogInDoubt = false;
    if (row.isDropped) row.releasedIndex = record.index;
    if (row.isDropped) forgetEntries(row, record.index);
  }
  row.lastIndex = logged.lastIndex;
  return true;
}

const SMALL_BYTES = { 'hard-state': 48, snapshot: 40 } as const;

function moveSmall(source: Segment | null, target: Segment, kind: keyof typeof SMALL_BYTES): void {
  if (source !== null) {
    source.liveCount--;
    source.liveBytes -= SMALL_BYTES[kind];
  }
  target.liveCount++;
  target.liveBytes += SMALL_BYTES[kind];
}

/** Adds an entry, replacing any older copy. */
function placeEntry(
  row: GroupLedger,
  logged: LoggedRecord,
  segment: Segment,
  offset: number,
): void {
  const { index } = logged.record as EntryRecord;
  if (row.entries.size === 0 || index < row.lowIndex) row.lowIndex = index;
  if (row.entries.size === 0 || index > row.highIndex) row.highIndex = index;
  row.entries.set(logged, segment, offset);
}

/** Forgets the entries at or below `index`: they are in a durable snapshot. */
export function forgetEntries(row: GroupLedger, index: LogIndex): void {
  releaseEntries(row, index);
  row.entries.remove(0, index);
}

/** The same, but the entries are retained. */
export function releaseEntries(row: GroupLedger, index: LogIndex): void {
  const end = Math.min(index, row.highIndex);
  row.entries.release(row.lowIndex, end);
  if (row.lowIndex <= end) row.lowIndex = (end + 1) as LogIndex;
}

/** The last index the log is known to have had. */
export function lastKnownIndex(row: GroupLedger): LogIndex {
  const last = row.lastIndex ?? row.highIndex;
  return Math.max(last, row.snapshotIndex) as LogIndex;
}

/** Marks every group's newest state as in doubt (rule 6). */
export function noteUnknownLoss(ledger: Ledger): void {
  ledger.hasUnknownLoss = true;
  for (const row of sortedGroups(ledger)) {
    row.isHardStateInDoubt = true;
    row.isLogInDoubt = true;
    row.lastIndex = null;
  }
}

/** The record that copies a live entry forward. */
export function entryCopy({ group }: GroupLedger, bytes: Uint8Array): WalRecord {
  return { kind: 'entry', group, index: entryIndex(bytes), term: entryTerm(bytes), bytes };
}

/** The group's hard state as a record: from memory, never from old bytes. */
export function hardStateCopy(row: GroupLedger): WalRecord {
  return { kind: 'hard-state', group: row.group, hardState: row.hardState };
}

export function snapshotCopy(row: GroupLedger): WalRecord {
  return {
    kind: 'snapshot',
    group: row.group,
    index: row.snapshotIndex,
    term: row.snapshotTerm,
    ...(row.isDropped ? { isDrop: true } : {}),
  };
}
