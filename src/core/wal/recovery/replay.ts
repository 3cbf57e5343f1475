/**
 * Replays segments into the ledger, flush by flush.
 *
 * A flush continues the log only if its `previousEnd` and `ordinal` match the replay so far. So
 * replay never skips a blank or bad flush between two valid ones.
 */
import { fromHex } from '../../../base/bytes.ts';
import type { DiskOperation } from '../../disk.ts';
import type { FlushHeader, Position } from '../flush.ts';
import { comparePositions, flushBytes, LOG_START, readFlushHeader } from '../flush.ts';
import { applyRecord, forgetEntries, groupOf, type Segment } from '../ledger.ts';
import { readFlushRecords } from '../payload.ts';
import { type LoggedRecord, RECORD_HEADER_BYTES } from '../record.ts';
import { submit, type WalOut, type WalState } from '../state.ts';

export interface LoadedSegment {
  readonly segment: Segment;
  readonly salt: number;
  readonly bytes: Uint8Array;
}

/** The CRC of the bytes after `end` at the last read, and the number of reads. */
export interface Reread {
  readonly crc: number;
  readonly readings: number;
}

export interface Recovery {
  readonly storeIdBytes: Uint8Array;
  /** Segments that are not known to be dead, in order. */
  files: Segment[];
  /** Files to remove. */
  readonly deadFiles: string[];
  /** The segment that holds `end`, then the later segments read so far. */
  readonly loaded: LoadedSegment[];
  /** The buffers of segments that are no longer loaded. The next segments reuse them. */
  readonly buffers: Uint8Array[];
  nextFile: number;
  /** The segment being read, and the next offset. */
  reading: { readonly target: LoadedSegment; at: number } | null;
  /** Set while recovery rereads the bytes after `end`. */
  reread: Reread | null;
  /** No flush has been replayed yet. The first one may continue a removed segment. */
  isAtStart: boolean;
  /** End of the replay. */
  end: Position;
  /** Records up to `end`; -1 while unknown. */
  ordinal: number;
  /** Values from the newest headers. */
  durableThrough: Position;
  firstLive: number;
  groupCount: number;
  /** Bad flushes that had been synced. */
  readonly damagedAt: Position[];
  damagedThrough: number;
  /** Recovery truncated unsynced data. */
  isTorn: boolean;
  /** The remaining disk operations, in order. */
  readonly plan: DiskOperation[];
}

export function newRecovery(state: WalState, files: Segment[], deadFiles: string[]): Recovery {
  const first = files[0];
  return {
    storeIdBytes: fromHex(state.config.storeId),
    files,
    deadFiles,
    loaded: [],
    buffers: [],
    nextFile: 0,
    reading: null,
    reread: null,
    isAtStart: true,
    end: first === undefined ? LOG_START : { sequence: first.sequence, offset: 0 },
    ordinal: (first?.sequence ?? 1) === 1 ? 0 : -1,
    durableThrough: LOG_START,
    firstLive: 0,
    groupCount: 0,
    damagedAt: [],
    damagedThrough: 0,
    isTorn: false,
    plan: [],
  };
}

export function submitRecovery(state: WalState, out: WalOut, operation: DiskOperation): void {
  submit(state, out, operation, { kind: 'recovery', operation });
}

/** Replays the flush at `end`, or the next segment's first flush if that continues the log. */
export function replayNext(state: WalState, recovery: Recovery): boolean {
  const [head, next] = recovery.loaded;
  if (replayAt(state, recovery, head!, recovery.end.offset)) return true;
  if (next === undefined || !replayAt(state, recovery, next, 0)) return false;
  recovery.buffers.push(recovery.loaded.shift()!.bytes);
  return true;
}

function replayAt(state: WalState, recovery: Recovery, loaded: LoadedSegment, at: number): boolean {
  const { segment, bytes, salt } = loaded;
  const header = readFlushHeader(bytes, at, recovery.storeIdBytes, segment.sequence);
  if (header === null || !continuesLog(recovery, header)) return false;
  const records = readFlushRecords(bytes, header, salt);
  if (records === null) return false;
  replayRecords(state, recovery, records, segment);
  advancePastFlush(recovery, header);
  return true;
}

/** Whether the flush is the next one of the log. */
export function continuesLog(recovery: Recovery, header: FlushHeader): boolean {
  if (recovery.isAtStart && comparePositions(header.position, recovery.end) === 0) return true;
  if (comparePositions(header.previousEnd, recovery.end) !== 0) return false;
  return recovery.ordinal < 0 || header.ordinal === recovery.ordinal;
}

/** Advances the end of the replay past the flush. */
export function advancePastFlush(recovery: Recovery, header: FlushHeader): void {
  const { sequence, offset } = header.position;
  recovery.isAtStart = false;
  recovery.end = { sequence, offset: offset + flushBytes(header.payloadBytes) };
  recovery.ordinal = header.ordinal + header.count;
  recovery.durableThrough = header.durableThrough;
  recovery.firstLive = Math.max(recovery.firstLive, header.firstLive);
  recovery.groupCount = Math.max(recovery.groupCount, header.groupCount);
}

/** A record that contradicts the log is damage that no CRC caught. Its group counts as lost. */
export function replayRecords(
  state: WalState,
  recovery: Recovery,
  records: readonly LoggedRecord[],
  segment: Segment,
): void {
  for (const logged of records) {
    const { record } = logged;
    const row = groupOf(state.ledger, record.group);
    // An entry is a view of the buffer that has its whole segment.
    const offset = record.kind === 'entry' ? record.bytes.byteOffset - RECORD_HEADER_BYTES : 0;
    if (applyRecord(state.ledger, logged, segment, offset)) {
      if (record.kind === 'snapshot') forgetEntries(row, row.snapshotIndex);
      continue;
    }
    row.isLogInDoubt = true;
    row.isHardStateInDoubt = true;
    row.lastIndex = null;
    recovery.damagedAt.push(recovery.end);
    recovery.damagedThrough = Math.max(recovery.damagedThrough, segment.sequence);
  }
}
