/**
 * Turns queued records into flushes, and reports them durable when the flushes complete.
 *
 * 1. Group commit: at the limit of flushes in flight, records collect for the next flush. Only the
 *    flush that contains a record makes it durable. A small flush may also wait (flush-wait.ts).
 * 2. Durability is a prefix: a flush that completes before an earlier one waits for it.
 * 3. `unsafe` skips the sync of flushes that hold only new entries. A synced flush confirms all
 *    earlier ones, so it waits for them. If they are in another file, that file is synced first.
 * 4. `strict` writes one entry per flush. But the first entries of all groups share one flush of
 *    any size. An initial member that crashed between them would never bootstrap the other groups.
 * 5. A sync marker is a flush without records. It confirms to recovery that the last flush was
 *    synced, and declares dead segments. After it, an idle log writes nothing.
 */
import { assert } from '../../base/assert.ts';
import { dropFirst, takeFirst } from '../../base/lists.ts';
import type { GroupId, Millis, Ticket } from '../../base/units.ts';
import { logIndex, NEVER, ZERO_TICKET } from '../../base/units.ts';
import type { DiskCompletion } from '../disk.ts';
import { appendCopies, hasCopies, nextCopyBytes } from './copy-forward.ts';
import { comparePositions, FLUSH_HEADER_BYTES, flushBytes } from './flush.ts';
import { mustFlushWait } from './flush-wait.ts';
import { applyRecord, forgetEntries, groupOf, releaseEntries, type Segment } from './ledger.ts';
import type { LoggedRecord } from './record.ts';
import { firstLiveSequence, hasUndeclaredDead, rollOver, tailFreeBytes } from './segments.ts';
import { type Flush, fail, submit, tailOf, type WalOut, type WalState } from './state.ts';

/** Starts flushes until nothing is left to write or the in-flight limit is reached. */
export function startFlushes(state: WalState, now: Millis, out: WalOut): void {
  if (state.phase !== 'ready' && state.phase !== 'repairing') return;
  const { flushesInFlightMax } = state.config;
  state.isMarkWaiting = false;
  while (state.flushes.length < flushesInFlightMax && startFlush(state, now, out)) {
    state.markAt = NEVER;
  }
  scheduleSyncMarker(state, now);
}

function startFlush(state: WalState, now: Millis, out: WalOut): boolean {
  const firstBytes = state.queue.length > 0 ? minPayloadBytes(state) : nextCopyBytes(state);
  const isMarker = firstBytes === 0;
  if (isMarker && now < state.markAt) return false;
  if (mustFlushWait(state, now)) return deferSyncMarker(state, now);
  if (tailFreeBytes(state, isMarker) < flushBytes(firstBytes)) {
    if (!rollOver(state, firstBytes, out)) {
      if (!isMarker && startSyncMarker(state, now, out)) return true;
      return deferSyncMarker(state, now);
    }
  }
  const records = gatherRecords(state, firstBytes);
  const isSynced = needsSync(state, records);
  if (!mayFollowUnsynced(state, isSynced, out)) return deferSyncMarker(state, now);
  const copiesFrom = records.length;
  dropFirst(state.queue, copiesFrom);
  for (const logged of records) state.copyCreditBytes += logged.bytes;
  if (state.copies.length > 0) appendCopies(state, records, payloadFreeBytes(state));
  submitFlush(state, records, isSynced || records.length > copiesFrom, out);
  return true;
}

/**
 * Writes a sync marker to the reserved block while records wait for a segment. On a full disk that
 * wait can be long. The last flush still needs confirming, and only a marker can free segments.
 */
function startSyncMarker(state: WalState, now: Millis, out: WalOut): boolean {
  if (state.flushes.length > 0 || now < state.markAt) return false;
  if (tailFreeBytes(state, true) < flushBytes(0)) return false;
  const isSynced = needsSync(state, []);
  if (!mayFollowUnsynced(state, isSynced, out)) return false;
  submitFlush(state, [], isSynced, out);
  return true;
}

/** An event ends every wait of a sync marker, so the marker needs no tick meanwhile. */
function deferSyncMarker(state: WalState, now: Millis): false {
  state.isMarkWaiting = now >= state.markAt;
  return false;
}

function payloadFreeBytes(state: WalState): number {
  const freeBytes = tailFreeBytes(state, false) - FLUSH_HEADER_BYTES;
  return Math.min(freeBytes, state.config.flushBytesMax);
}

/** The next flush's minimum payload: one record, or all groups' first entries (rule 4). */
function minPayloadBytes({ queue }: WalState): number {
  let least = queue[0]!.bytes;
  let bytes = 0;
  for (const logged of queue) {
    if (logged.record.kind === 'entry' && logged.record.index > 1) break;
    bytes += logged.bytes;
    if (logged.record.kind === 'entry') least = bytes;
  }
  return least;
}

/** Selects the next flush's records without dequeuing them: the minimum, plus all that fit. */
function gatherRecords(state: WalState, firstBytes: number): LoggedRecord[] {
  const bytesMax = Math.max(firstBytes, payloadFreeBytes(state));
  let count = 0;
  let bytes = 0;
  let entries = 0;
  let isBootstrap = true;
  for (const logged of state.queue) {
    const { record } = logged;
    if (record.kind === 'entry') {
      entries++;
      if (record.index > 1) isBootstrap = false;
    }
    bytes += logged.bytes;
    const isAlone = state.durability === 'strict' && entries > 1 && !isBootstrap;
    if (bytes > bytesMax || isAlone) break;
    count++;
  }
  return state.queue.slice(0, count);
}

/** Hard states, truncations, snapshot marks and sync markers are synced in every mode. */
function needsSync(state: WalState, records: readonly LoggedRecord[]): boolean {
  if (state.durability !== 'unsafe' || records.length === 0 || hasCopies(state)) return true;
  return records.some((logged) => logged.record.kind !== 'entry');
}

/**
 * Whether a flush may follow the unsynced ones (rule 3). If not, the log waits for the flushes in
 * flight, or this submits a sync of their segment.
 */
function mayFollowUnsynced(state: WalState, isSynced: boolean, out: WalOut): boolean {
  if (state.isBarrierInFlight) return false;
  const tail = tailOf(state);
  for (const flush of state.flushes) {
    if (!flush.isSynced && (isSynced || flush.segment !== tail)) return false;
  }
  const unsynced = state.unsyncedSegment;
  if (unsynced === null || unsynced === tail) return true;
  state.isBarrierInFlight = true;
  state.stats.syncs++;
  const barrier = { kind: 'barrier', end: state.doneEnd } as const;
  submit(state, out, { kind: 'sync', file: unsynced.file }, barrier);
  return false;
}

export function onBarrier(
  state: WalState,
  pending: { readonly end: Flush['end'] },
  completion: DiskCompletion,
  out: WalOut,
): void {
  state.isBarrierInFlight = false;
  if (completion.code !== 'OK') {
    fail(state, out, `${completion.code} in a sync`);
    return;
  }
  state.unsyncedSegment = null;
  if (comparePositions(pending.end, state.durableEnd) > 0) state.durableEnd = pending.end;
}

function submitFlush(
  state: WalState,
  records: readonly LoggedRecord[],
  isSynced: boolean,
  out: WalOut,
): void {
  const segment = tailOf(state)!;
  let payloadBytes = 0;
  for (const logged of records) payloadBytes += logged.bytes;
  const bytes = flushBytes(payloadBytes);
  const offset = segment.usedBytes;
  const firstLive = firstLiveSequence(state);
  const header = {
    count: records.length,
    position: { sequence: segment.sequence, offset },
    previousEnd: state.end,
    durableThrough: state.durableEnd,
    firstLive,
    ordinal: state.ordinal,
    payloadBytes,
    groupCount: state.ledger.groups.size,
  };
  const parts = state.encoder.encode(header, records);
  const end = { sequence: segment.sequence, offset: offset + bytes };
  const flush: Flush = { segment, offset, end, records, parts, isSynced, firstLive, isDone: false };
  segment.usedBytes += bytes;
  segment.flushesInFlight++;
  state.flushes.push(flush);
  state.end = end;
  state.ordinal += records.length;
  countFlush(state, flush, bytes);
  const operation = { kind: 'write', file: segment.file, offset, parts, sync: isSynced } as const;
  submit(state, out, operation, { kind: 'flush', flush });
}

function countFlush({ stats }: WalState, { records, isSynced }: Flush, bytes: number): void {
  stats.flushes++;
  stats.records += records.length;
  stats.writtenBytes += bytes;
  if (isSynced) stats.syncs++;
  if (records.length === 0) stats.marks++;
  let entries = 0;
  for (const { record, copied } of records) if (record.kind === 'entry' && !copied) entries++;
  if (entries > 0) stats.flushEntries.note(entries);
}

/** Handles the completion of a flush. */
export function onFlush(
  state: WalState,
  flush: Flush,
  completion: DiskCompletion,
  out: WalOut,
): void {
  if (completion.code !== 'OK') {
    fail(state, out, `${completion.code} in a flush`);
    return;
  }
  flush.isDone = true;
  const { flushes } = state;
  while (flushes.length > 0 && flushes[0]!.isDone) settleFlush(state, takeFirst(flushes), out);
}

/** Applies a flush to the ledger once it and all earlier ones are done. */
function settleFlush(state: WalState, flush: Flush, out: WalOut): void {
  const { segment } = flush;
  segment.flushesInFlight--;
  state.doneEnd = flush.end;
  state.encoder.recycle(flush.parts);
  let offset = flush.offset + FLUSH_HEADER_BYTES;
  for (const logged of flush.records) {
    settleRecord(state, logged, segment, offset);
    offset += logged.bytes;
    if (logged.ticket !== ZERO_TICKET) reportDurable(state, logged.ticket, out);
  }
  if (!flush.isSynced) {
    state.unsyncedSegment = segment;
    state.isLastFlushUncovered = true;
    return;
  }
  state.unsyncedSegment = null;
  state.durableEnd = flush.end;
  state.claimedFirstLive = flush.firstLive;
  state.isLastFlushUncovered = flush.records.length > 0;
}

function settleRecord(
  state: WalState,
  logged: LoggedRecord,
  segment: Segment,
  offset: number,
): void {
  const isConsistent = applyRecord(state.ledger, logged, segment, offset);
  assert(isConsistent, 'index-order', 'the log contradicts itself');
  if (logged.copied) state.copiesInFlight--;
  else state.queuedBytes -= logged.bytes;
  if (logged.record.kind === 'entry' || logged.copied) return;
  groupOf(state.ledger, logged.record.group).unsettledCount--;
  if (logged.record.kind === 'snapshot') releaseSettled(state, logged.record.group);
}

/** Frees the entries that the caller has released and a durable snapshot mark covers. */
export function releaseSettled(state: WalState, group: GroupId): void {
  const row = groupOf(state.ledger, group);
  releaseEntries(row, logIndex(Math.min(row.releasedIndex, row.snapshotIndex)));
  state.arePinsStale = true;
  forgetEntries(row, logIndex(Math.min(row.retainedAfter, row.snapshotIndex)));
}

function reportDurable(state: WalState, ticket: Ticket, out: WalOut): void {
  assert(ticket > state.durableTicket, 'monotonic', 'durability went back');
  state.durableTicket = ticket;
  out.durable = ticket;
}

/**
 * Schedules a sync marker, if needed, `idleMarkMs` after the last flush. With dead segments it is
 * due at once, because writes may be waiting for their space.
 */
function scheduleSyncMarker(state: WalState, now: Millis): void {
  if (state.flushes.length > 0) {
    state.markAt = NEVER;
  } else if (!needsSyncMarker(state)) {
    state.markAt = NEVER;
  } else if (state.markAt === NEVER) {
    state.markAt = (now + state.config.idleMarkMs) as Millis;
  }
  if (state.markAt !== NEVER && (state.phase === 'repairing' || hasUndeclaredDead(state))) {
    state.markAt = Math.min(state.markAt, now) as Millis;
  }
}

/** Makes a sync marker due now, even if there is nothing to confirm. */
export function requestSyncMarker(state: WalState, now: Millis): void {
  state.isLastFlushUncovered = true;
  state.markAt = now;
}

function needsSyncMarker(state: WalState): boolean {
  return state.isLastFlushUncovered || firstLiveSequence(state) > state.claimedFirstLive;
}
