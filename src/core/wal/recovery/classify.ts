/**
 * Classifies the bad flush that ended the replay as torn or damaged.
 *
 *   bad flush p;  a later header's "durable through" is past p   ─▶ p was synced: damaged
 *                 no such header                                 ─▶ p was not synced: torn
 *
 * 1. A power loss can reorder sectors, so valid flushes may follow a torn one. A flush is known to
 *    be synced only if a later header confirms it.
 * 2. A header confirms a sync even if its own payload is torn, because it was built after the sync.
 * 3. Recovery looks for headers in every block after p, in all remaining segments. Old headers in a
 *    recycled file have another sequence, so it ignores them.
 * 4. Replay continues past damage and uses each record with a valid CRC. The ordinals in the
 *    headers show how many records are lost entirely.
 */
import {
  BLOCK_BYTES,
  comparePositions,
  FLUSH_HEADER_BYTES,
  type FlushHeader,
  flushBytes,
  LOG_START,
  type Position,
  readFlushHeader,
} from '../flush.ts';
import { noteUnknownLoss } from '../ledger.ts';
import { readFlushRecords, salvageRecords } from '../payload.ts';
import type { LoggedRecord } from '../record.ts';
import type { WalState } from '../state.ts';
import type { LoadedSegment, Recovery } from './replay.ts';
import { advancePastFlush, continuesLog, replayRecords } from './replay.ts';

interface FoundHeader {
  readonly header: FlushHeader;
  readonly loaded: LoadedSegment;
}

/**
 * Replays the usable records after `recovery.end`, moves `end` to the end of the log and returns 0.
 * If the current segment turns out to be dead, returns the sequence to restart from.
 */
export function classifyTail(state: WalState, recovery: Recovery): number {
  const headers = findHeaders(recovery);
  const confirmedThrough = confirmedFrom(headers);
  const liveFrom = nextLiveSequence(recovery, headers, confirmedThrough);
  if (liveFrom > 0) return liveFrom;
  for (const [at, candidate] of headers.entries()) {
    if (!continuesLog(recovery, candidate.header)) {
      if (comparePositions(confirmedThrough[at]!, recovery.end) <= 0) break;
      salvageGap(state, recovery, candidate);
    }
    // A backup marker confirms the log but is not part of it (sync-marker.ts).
    if (!isNextPosition(recovery.end, candidate.header.position)) break;
    const isReplayed = replayFoundFlush(state, recovery, candidate, confirmedThrough[at + 1]!);
    if (!isReplayed) break;
  }
  return 0;
}

/** Whether the log can continue at `place`: at its end, or at the start of a later segment. */
function isNextPosition(end: Position, place: Position): boolean {
  if (place.sequence > end.sequence) return place.offset === 0;
  return comparePositions(place, end) === 0;
}

/**
 * The lowest `firstLive` that declares the current segment dead; 0: none. A higher one, or one from
 * a torn flush, may be truncated later. The remaining log must hold every segment that its own
 * headers declare live.
 */
function nextLiveSequence(
  recovery: Recovery,
  headers: readonly FoundHeader[],
  confirmedThrough: readonly Position[],
): number {
  const { sequence } = recovery.loaded[0]!.segment;
  let liveFrom = recovery.firstLive > sequence ? recovery.firstLive : 0;
  for (const [at, { header, loaded }] of headers.entries()) {
    const isConfirmed = comparePositions(confirmedThrough[at + 1]!, header.position) > 0;
    if (!isConfirmed && readFlushRecords(loaded.bytes, header, loaded.salt) === null) break;
    if (header.firstLive <= sequence) continue;
    if (liveFrom === 0 || header.firstLive < liveFrom) liveFrom = header.firstLive;
  }
  return liveFrom;
}

/** All flush headers after the end of the replay, in order. */
function findHeaders(recovery: Recovery): FoundHeader[] {
  const headers: FoundHeader[] = [];
  for (const [index, loaded] of recovery.loaded.entries()) {
    const { bytes, segment } = loaded;
    let at = index === 0 ? recovery.end.offset : 0;
    while (at < bytes.length) {
      const header = readFlushHeader(bytes, at, recovery.storeIdBytes, segment.sequence);
      if (header !== null) headers.push({ header, loaded });
      at += header === null ? BLOCK_BYTES : flushBytes(header.payloadBytes);
    }
  }
  return headers;
}

/** Item i is the furthest position that headers i and later confirm. The last item is "none". */
function confirmedFrom(headers: readonly FoundHeader[]): Position[] {
  const confirmed: Position[] = new Array(headers.length + 1).fill(LOG_START);
  for (let at = headers.length - 1; at >= 0; at--) {
    const own = headers[at]!.header.durableThrough;
    const later = confirmed[at + 1]!;
    confirmed[at] = comparePositions(own, later) > 0 ? own : later;
  }
  return confirmed;
}

/** False: the flush is torn, and the log ends before it. */
function replayFoundFlush(
  state: WalState,
  recovery: Recovery,
  candidate: FoundHeader,
  confirmedThrough: Position,
): boolean {
  const { header, loaded } = candidate;
  const records = readFlushRecords(loaded.bytes, header, loaded.salt);
  if (records !== null) {
    replayRecords(state, recovery, records, loaded.segment);
  } else {
    if (comparePositions(confirmedThrough, header.position) <= 0) return false;
    noteDamage(recovery, header.position, loaded.segment.sequence);
    const from = header.position.offset + FLUSH_HEADER_BYTES;
    const found = salvageRecords(loaded.bytes, from, from + header.payloadBytes, loaded.salt);
    const lostCount = header.count - found.length;
    replaySalvaged(state, recovery, [{ loaded, found }], lostCount);
  }
  advancePastFlush(recovery, header);
  return true;
}

function noteDamage(recovery: Recovery, at: Position, through: number): void {
  recovery.damagedAt.push(at);
  recovery.damagedThrough = Math.max(recovery.damagedThrough, through);
}

interface Salvage {
  readonly loaded: LoadedSegment;
  readonly found: readonly LoggedRecord[];
}

/** Salvages records from `recovery.end`, whose header is lost, up to the next valid header. */
function salvageGap(state: WalState, recovery: Recovery, candidate: FoundHeader): void {
  const { position, previousEnd, ordinal, groupCount } = candidate.header;
  const salvages: Salvage[] = [];
  let foundCount = 0;
  for (const loaded of recovery.loaded) {
    const { sequence } = loaded.segment;
    if (sequence < recovery.end.sequence || sequence > position.sequence) continue;
    const from = sequence === recovery.end.sequence ? recovery.end.offset : 0;
    const to = sequence === position.sequence ? position.offset : loaded.bytes.length;
    const found = salvageRecords(loaded.bytes, from, to, loaded.salt);
    foundCount += found.length;
    salvages.push({ loaded, found });
  }
  noteDamage(recovery, recovery.end, position.sequence);
  const lostCount = recovery.ordinal < 0 ? 1 : ordinal - recovery.ordinal - foundCount;
  replaySalvaged(state, recovery, salvages, lostCount);
  // The lost range belongs to the log, even if the flush after it does not.
  recovery.isAtStart = false;
  recovery.end = previousEnd;
  recovery.ordinal = ordinal;
  recovery.groupCount = Math.max(recovery.groupCount, groupCount);
}

/** Replays the salvaged records. If others are lost, every group's newest state is in doubt. */
function replaySalvaged(
  state: WalState,
  recovery: Recovery,
  salvages: readonly Salvage[],
  lostCount: number,
): void {
  for (const { loaded, found } of salvages) {
    replayRecords(state, recovery, found, loaded.segment);
  }
  if (lostCount !== 0) noteUnknownLoss(state.ledger);
}
