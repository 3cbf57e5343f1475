/**
 * The second half of recovery: truncate the torn tail, sync the replayed data, report.
 *
 * 1. Bytes after the end are zeroed and synced before any append, so no later crash can revive
 *    them. If a crash interrupts the zeroing, the log is still torn at the same position.
 * 2. Replayed data may come from the page cache of a process that died before its sync. So recovery
 *    syncs everything that no header confirms before it reports.
 * 3. Dead files and nonblank later segments are removed. A blank segment becomes the spare.
 * 4. The torn tail may hold the only proof of damage. A sync marker replaces it first (sync-marker.ts).
 * 5. The operations run one at a time and end with a directory sync.
 */
import { assert } from '../../../base/assert.ts';
import { type GroupId, logIndex } from '../../../base/units.ts';
import { readEntryHeader } from '../../entry.ts';
import { LogOutline } from '../../log-outline.ts';
import type { MissingEntry, RecoveredGroup } from '../../types.ts';
import { BLOCK_BYTES, isBlank } from '../flush.ts';
import type { GroupLedger, Segment } from '../ledger.ts';
import { forgetEntries, lastKnownIndex, noteUnknownLoss, sortedGroups } from '../ledger.ts';
import { RECORD_HEADER_BYTES } from '../record.ts';
import type { WalDamage, WalOut, WalRecovery, WalState } from '../state.ts';
import { type Recovery, submitRecovery } from './replay.ts';
import { planSyncMarker } from './sync-marker.ts';

const ZERO_BYTES_MAX = 1024 * 1024;

/** Plans the disk operations that follow the replay, and starts the first. */
export function planEnd(state: WalState, recovery: Recovery, out: WalOut): void {
  if (isLost(state, recovery)) {
    // The log may be valid and the identity file wrong. Only a replacement store clears it.
    finishRecovery(state, recovery, out);
    return;
  }
  planSyncMarker(state, recovery);
  for (const { segment, bytes } of recovery.loaded) {
    if (segment.sequence === recovery.end.sequence) planTail(state, recovery, segment, bytes);
    else if (segment.sequence > recovery.end.sequence) planLater(state, recovery, segment, bytes);
  }
  for (const segment of recovery.files) planKept(state, recovery, segment);
  for (const file of recovery.deadFiles) recovery.plan.push({ kind: 'remove', file });
  recovery.plan.push({ kind: 'sync-directory' });
  runPlan(state, recovery, out);
}

/** The store has written a log, and nothing of it can be read. */
const isLost = ({ config }: WalState, recovery: Recovery): boolean =>
  config.hasBegun && recovery.isAtStart;

/** Zeroes every nonblank block after the end. */
function planTail(state: WalState, recovery: Recovery, segment: Segment, bytes: Uint8Array): void {
  const { file } = segment;
  for (let at = recovery.end.offset; at < bytes.length;) {
    const end = dirtyEnd(bytes, at);
    if (end > at) {
      recovery.isTorn = true;
      const parts = zeroParts(state, end - at);
      recovery.plan.push({ kind: 'write', file, offset: at, parts, sync: false });
    }
    at = Math.max(end, at + BLOCK_BYTES);
  }
}

/** The end of the run of nonblank blocks at `at`, limited to one write. */
function dirtyEnd(bytes: Uint8Array, at: number): number {
  let end = at;
  while (end < bytes.length && end - at < ZERO_BYTES_MAX) {
    const blockEnd = Math.min(end + BLOCK_BYTES, bytes.length);
    if (isBlank(bytes, end, blockEnd)) return end;
    end = blockEnd;
  }
  return end;
}

function zeroParts(state: WalState, bytes: number): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < bytes; at += BLOCK_BYTES) {
    parts.push(state.zeros.subarray(0, Math.min(BLOCK_BYTES, bytes - at)));
  }
  return parts;
}

function planLater(state: WalState, recovery: Recovery, segment: Segment, bytes: Uint8Array): void {
  const isUnused = isBlank(bytes, 0, bytes.length);
  if (!isUnused) recovery.isTorn = true;
  const isUsable = isUnused && bytes.length >= 2 * BLOCK_BYTES && state.spare === null;
  if (isUsable) state.spare = segment;
  else recovery.deadFiles.push(segment.file);
}

/** Keeps a live segment up to the end of the log, and syncs it unless a header confirms it. */
function planKept(state: WalState, recovery: Recovery, segment: Segment): void {
  const { end, durableThrough, firstLive } = recovery;
  if (segment.sequence > end.sequence) return;
  if (segment.sequence < firstLive) {
    recovery.deadFiles.push(segment.file);
    return;
  }
  segment.usedBytes = segment.sequence === end.sequence ? end.offset : segment.bytes;
  state.segments.push(segment);
  if (segment.sequence >= durableThrough.sequence) {
    recovery.plan.push({ kind: 'sync', file: segment.file });
  }
}

/** Starts the next operation of the plan; after the last one, reports. */
export function runPlan(state: WalState, recovery: Recovery, out: WalOut): void {
  const operation = recovery.plan.shift();
  if (operation !== undefined) submitRecovery(state, out, operation);
  else finishRecovery(state, recovery, out);
}

function finishRecovery(state: WalState, recovery: Recovery, out: WalOut): void {
  const damage = assessDamage(state, recovery);
  state.recovery = null;
  state.end = recovery.end;
  state.doneEnd = recovery.end;
  state.durableEnd = recovery.end;
  state.ordinal = Math.max(0, recovery.ordinal);
  state.claimedFirstLive = recovery.firstLive;
  state.isLastFlushUncovered = !recovery.isAtStart;
  // A restart loses the credit. Grant some, so a hard state cannot pin an idle log's segment.
  state.copyCreditBytes = BLOCK_BYTES;
  state.phase = damage === null ? 'ready' : 'damaged';
  state.damage = damage;
  state.damagedThrough = recovery.damagedThrough;
  const verdict = damage !== null ? 'damaged' : recovery.isTorn ? 'torn' : 'clean';
  const groups = damage === null ? recoveredGroups(state) : [];
  out.recovered = { verdict, groups, damage } satisfies WalRecovery;
}

/** Drops the entries that snapshots cover, then lists what is missing. Null: no damage. */
function assessDamage(state: WalState, recovery: Recovery): WalDamage | null {
  if (isLost(state, recovery)) {
    // All records are gone, and no header is left to identify them.
    const positions = [recovery.end];
    return { isRepairable: false, missing: [], lostHardStates: [], lostLogs: [], positions };
  }
  const firstFile = recovery.files[0];
  const isFirstGone = recovery.firstLive > 0 && firstFile!.sequence > recovery.firstLive;
  if (isFirstGone) {
    noteUnknownLoss(state.ledger);
    recovery.damagedAt.push({ sequence: recovery.firstLive, offset: 0 });
  }
  const missing: MissingEntry[] = [];
  const lostHardStates: GroupId[] = [];
  const lostLogs: GroupId[] = [];
  for (const row of sortedGroups(state.ledger)) {
    assessGroup(row, missing);
    if (row.isHardStateInDoubt) lostHardStates.push(row.group);
    if (row.isLogInDoubt) lostLogs.push(row.group);
  }
  const isIntact = missing.length === 0 && lostHardStates.length === 0 && lostLogs.length === 0;
  if (isIntact && recovery.damagedAt.length === 0) return null;
  // A group that lost all its records has no known id, but headers count the groups.
  const isGroupLost = state.ledger.hasUnknownLoss && recovery.groupCount > state.ledger.groups.size;
  const isRepairable = lostHardStates.length === 0 && lostLogs.length === 0 && !isGroupLost;
  const positions = recovery.damagedAt;
  return { isRepairable, missing, lostHardStates, lostLogs, positions };
}

function assessGroup(row: GroupLedger, missing: MissingEntry[]): void {
  forgetEntries(row, row.snapshotIndex);
  const lastIndex = lastKnownIndex(row);
  for (let at = row.snapshotIndex + 1; at <= lastIndex; at++) {
    const entry = row.entries.get(logIndex(at));
    if (entry === undefined) row.isLogInDoubt = true;
    else if (!entry.intact) missing.push(missingEntry(row, at, entry.bytes!));
  }
  row.lastIndex = lastIndex;
  row.releasedIndex = row.snapshotIndex;
  row.appendedLastIndex = lastIndex;
  row.appendedHardState = row.hardState;
  row.appendedSnapshotIndex = row.snapshotIndex;
}

function missingEntry(row: GroupLedger, index: number, head: Uint8Array): MissingEntry {
  const header = readEntryHeader(head, 0, head.length)!;
  return { group: row.group, index: logIndex(index), term: header.term, bodyCrc: header.bodyCrc };
}

/** The log's content for the caller. From now on the ledger keeps the bytes of no further entry. */
export function recoveredGroups(state: WalState): RecoveredGroup[] {
  state.ledger.keepsEntry = null;
  return sortedGroups(state.ledger).map((row) => {
    const { group, hardState, snapshotIndex, snapshotTerm } = row;
    const recovered = { group, hardState, snapshotIndex, snapshotTerm, ...entriesOf(row) };
    return row.isDropped ? { ...recovered, isDropped: true } : recovered;
  });
}

function entriesOf(row: GroupLedger): Pick<RecoveredGroup, 'entries' | 'outline'> {
  const entries: Uint8Array[] = [];
  const outline = new LogOutline();
  for (let at = row.snapshotIndex + 1; at <= row.highIndex; at++) {
    const entry = row.entries.get(at);
    assert(entry !== undefined, 'log-matching', 'a recovered log has no gaps');
    outline.push(entry.term, entry.stamp, entry.recordBytes - RECORD_HEADER_BYTES);
    if (entry.bytes !== null) entries.push(entry.bytes);
  }
  return entries.length === outline.count ? { entries } : { entries, outline };
}
