/**
 * The write-ahead log's types and state.
 *
 *   append → queue → flush in flight → done → (in order) applied to the ledger, reported durable
 *
 *   segments:  [ 7: live ][ 8: live ][ 9: tail ]  [ 10: spare ]   retired: 6
 *                                     ^ end
 *
 * A file is named after its sequence, which is never reused. Before the first write, the log
 * creates it at full size under a temporary name, syncs it, renames it and syncs the directory.
 */

import { assert } from '../../base/assert.ts';
import type { Failure } from '../../base/errors.ts';
import { Distribution } from '../../base/histograms/distribution.ts';
import { InFlight } from '../../base/in-flight.ts';
import { clearList } from '../../base/lists.ts';
import type { GroupId, LogIndex, Millis, StoreId, Ticket } from '../../base/units.ts';
import { millis, NEVER, ZERO_TICKET } from '../../base/units.ts';
import type { DiskCompletion, DiskOperation, DiskSubmission } from '../disk.ts';
import type { Durability, MissingEntry, RecoveredGroup, WalRecord } from '../types.ts';
import { BLOCK_BYTES, LOG_START, type Position } from './flush.ts';
import { type Ledger, newLedger, type Segment } from './ledger.ts';
import { FlushEncoder } from './payload.ts';
import type { Extent, Read, ReadRequest, ReadResult } from './reads.ts';
import type { LoggedRecord } from './record.ts';
import type { Recovery } from './recovery/replay.ts';

export interface WalConfig {
  readonly storeId: StoreId;
  /** The store has written a flush before, so an empty log means data loss. */
  readonly hasBegun: boolean;
  /** At least two blocks of 4096 bytes. A flush that does not fit gets a larger segment. */
  readonly segmentBytes: number;
  readonly flushesInFlightMax: number;
  /** An idle log confirms its last flush with a sync marker after this long. */
  readonly idleMarkMs: number;
  readonly durability: Durability;
  /** 1: preallocate the next segment while this one fills. 0: create it on demand. */
  readonly zeroedAheadMax: 0 | 1;
  /** The payload limit of a flush. A single record may exceed it. */
  readonly flushBytesMax: number;
  /** The limit for queued record bytes. `queueFreeBytes` returns the remainder. */
  readonly queueBytesMax: number;
  /** Extra queue capacity for votes, truncations, snapshot marks and record headers. */
  readonly queueHeadroomBytes: number;
  /** The size limit of one read during recovery, or for copying forward. */
  readonly readBytesMax: number;
  /** A flush that waits in vain stops this many later ones from waiting (flush-wait.ts). */
  readonly missCredit: number;
  /** A flush waits only after a millisecond with so many appends. */
  readonly waitAppendsMin: number;
}

/** The limits that a node can configure, besides the segment size. */
export type WalSizes = Pick<
  WalConfig,
  | 'zeroedAheadMax'
  | 'flushBytesMax'
  | 'queueBytesMax'
  | 'queueHeadroomBytes'
  | 'readBytesMax'
  | 'missCredit'
  | 'waitAppendsMin'
>;

const MIB = 1024 * 1024;

export const WAL_SIZES: WalSizes = {
  zeroedAheadMax: 1,
  flushBytesMax: 4 * MIB,
  queueBytesMax: 64 * MIB,
  queueHeadroomBytes: 32 * MIB,
  readBytesMax: MIB,
  missCredit: 512,
  waitAppendsMin: 8,
};

export function defaultWalConfig(storeId: StoreId): WalConfig {
  return {
    storeId,
    hasBegun: false,
    segmentBytes: 32 * MIB,
    flushesInFlightMax: 1,
    idleMarkMs: 1000,
    durability: 'durable',
    ...WAL_SIZES,
  };
}

export type WalEvent =
  /** Starts recovery; once. It keeps the selected entries in memory, or by default all. */
  | { readonly kind: 'open'; readonly keepsEntry?: (entry: Uint8Array) => boolean }
  | { readonly kind: 'disk'; readonly completion: DiskCompletion }
  /** Tickets strictly increase. Only in phase `ready`. Entry bytes must not change afterwards. */
  | {
      readonly kind: 'append';
      readonly ticket: Ticket;
      readonly records: readonly WalRecord[];
    }
  | { readonly kind: 'tick' }
  /** Writes a sync marker if the log is empty. `hasFlush` is true once it is durable. */
  | { readonly kind: 'begin' }
  | { readonly kind: 'durability'; readonly durability: Durability }
  /**
   * Frees entries up to `index`, as far as a durable snapshot mark covers them. Those above
   * `retainedAfter` stay readable while there is room for their files.
   */
  | {
      readonly kind: 'release';
      readonly group: GroupId;
      readonly index: LogIndex;
      readonly retainedAfter?: LogIndex;
    }
  /** Reads durable entries. `out.reads` has the result, possibly in the same step. */
  | { readonly kind: 'read'; readonly request: ReadRequest }
  /** Keeps the files of retained entries while the footprint is within `bytesMax`. Initially 0. */
  | { readonly kind: 'retain'; readonly bytesMax: number }
  /** Keeps dead files for reuse while the log's footprint is within `bytesMax`. Initially 0. */
  | { readonly kind: 'recycle'; readonly bytesMax: number }
  /** Supplies the missing entries listed in `recovered.damage`. Others are ignored. */
  | { readonly kind: 'repair'; readonly entries: readonly Uint8Array[] };

export interface WalDamage {
  /** False: lost records cannot be identified, so the store must be reformatted. */
  readonly isRepairable: boolean;
  /** Fetch these from any peer and pass them to `repair`. If empty, send an empty `repair`. */
  readonly missing: readonly MissingEntry[];
  /** Groups whose newest hard state may be lost. */
  readonly lostHardStates: readonly GroupId[];
  /** Groups that may have lost unidentifiable log records. */
  readonly lostLogs: readonly GroupId[];
  /** The positions of the bad flushes. */
  readonly positions: readonly Position[];
}

export interface WalRecovery {
  /** clean: the log ends where it was last written. torn: an unsynced tail was cut off. */
  readonly verdict: 'clean' | 'torn' | 'damaged';
  /** Sorted by group. Empty if the log is damaged, because the caller must not use it then. */
  readonly groups: readonly RecoveredGroup[];
  readonly damage: WalDamage | null;
}

/** The outbox. The driver must handle the fields in this order. */
export interface WalOut {
  /** The log has failed and makes nothing durable any more. Repeated for every later append. */
  failed: Failure | null;
  submissions: DiskSubmission[];
  recovered: WalRecovery | null;
  /** The log is repaired and accepts appends. */
  repaired: readonly RecoveredGroup[] | null;
  /** All tickets up to this one are durable; 0: nothing new. */
  durable: Ticket;
  /** The reads that have ended. The log reports a read of its own only if it has failed. */
  reads: ReadResult[];
}

export function newWalOut(): WalOut {
  return {
    failed: null,
    submissions: [],
    recovered: null,
    repaired: null,
    durable: ZERO_TICKET,
    reads: [],
  };
}

export function clearWalOut(out: WalOut): void {
  out.failed = null;
  clearList(out.submissions);
  out.recovered = null;
  out.repaired = null;
  out.durable = ZERO_TICKET;
  if (out.reads.length > 0) out.reads = [];
}

/** A flush that is in flight, or done but waiting for an earlier one. */
export interface Flush {
  readonly segment: Segment;
  readonly offset: number;
  readonly end: Position;
  readonly records: readonly LoggedRecord[];
  readonly parts: readonly Uint8Array[];
  readonly isSynced: boolean;
  /** The lowest live sequence according to its header. */
  readonly firstLive: number;
  isDone: boolean;
}

/** The progress of a segment's preallocation. */
export interface Preallocation {
  step: 'rename-source' | 'create' | 'sync' | 'rename' | 'sync-directory' | 'remove';
  readonly sequence: number;
  readonly bytes: number;
  /** The file to recycle; null: create a new one. */
  readonly source: string | null;
}

/** A dead file of `segmentBytes` that is kept for reuse. */
export interface FreeFile {
  readonly file: string;
  /** False while the rename to `file` is in flight. */
  isRenamed: boolean;
}

/** The state of flush-wait.ts. */
export interface FlushWait {
  /** When the running wait ends. NEVER: no flush waits. */
  until: Millis;
  /** The last append before the running wait. */
  afterTicket: Ticket;
  /** When a flush was last allowed to start. */
  flushedAt: Millis;
  credit: number;
  /** The millisecond whose appends are being counted, and the last append before it. */
  countedAt: Millis;
  countedFrom: number;
  /** The appends of the millisecond before. */
  appends: number;
}

/** The purpose of an outstanding disk ticket. */
export type Pending =
  | { readonly kind: 'flush'; readonly flush: Flush }
  | { readonly kind: 'barrier'; readonly end: Position }
  | { readonly kind: 'preallocation' }
  | { readonly kind: 'removal' }
  | { readonly kind: 'read'; readonly read: Read; readonly extent: Extent }
  | { readonly kind: 'pinning'; readonly segment: Segment }
  | { readonly kind: 'recycling'; readonly kept: FreeFile; readonly source: string }
  | { readonly kind: 'recovery'; readonly operation: DiskOperation };

/** A live record, or a range of entries, that waits to be copied forward. */
export interface CopyCandidate {
  readonly group: GroupId;
  readonly what: 'hard-state' | 'snapshot' | 'entry';
  /** The next entry of the range, and its last. Entries in newer segments are skipped. */
  index: LogIndex;
  readonly lastIndex: LogIndex;
  /** The entries of the range that were read from disk and are not copied yet, in order. */
  readonly fetched: Uint8Array[];
  /** No entry below this index needs to be read any more. */
  fetchIndex: number;
}

export interface WalStats {
  flushes: number;
  syncs: number;
  marks: number;
  records: number;
  copiedRecords: number;
  writtenBytes: number;
  /** Entries that were read back, attempts that were repeated, and reads that failed for good. */
  entriesRead: number;
  readRetries: number;
  readFailures: number;
  /** Entries per flush, without copies. */
  readonly flushEntries: Distribution;
}

export const FLUSH_ENTRIES_EDGES: readonly number[] = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000];

export interface WalState {
  readonly config: WalConfig;
  phase: 'closed' | 'recovering' | 'damaged' | 'repairing' | 'ready' | 'failed';
  failure: Failure | null;
  durability: Durability;
  recovery: Recovery | null;
  ledger: Ledger;
  /** The damage found, in the phases `damaged` and `repairing`. */
  damage: WalDamage | null;
  /** The highest sequence that holds damage; 0: none. */
  damagedThrough: number;

  /** In log order. New flushes go to the last one. */
  readonly segments: Segment[];
  spare: Segment | null;
  preallocation: Preallocation | null;
  /** When to retry the preallocation after the disk was full. */
  retryAt: Millis;
  /** Dead segments whose files are still read or retained, oldest first. */
  readonly pinned: Segment[];
  /** The pins, or the room for them, may have changed since `settlePins` ran. */
  arePinsStale: boolean;
  retainBytesMax: number;
  /** Files of dead segments. */
  readonly retired: { readonly file: string; readonly bytes: number }[];
  /** Oldest first. */
  readonly free: FreeFile[];
  recycleBytesMax: number;
  /** Higher than every sequence seen. */
  nextSequence: number;

  readonly queue: LoggedRecord[];
  queuedBytes: number;
  lastTicket: Ticket;
  readonly flushWait: FlushWait;
  /** In the order of the log. */
  readonly flushes: Flush[];
  /** The end of the submitted flushes. */
  end: Position;
  /** End of the flushes that are done, and of those known synced. */
  doneEnd: Position;
  durableEnd: Position;
  /** The end of the flushes submitted with `unsafe` durability. */
  unsafeEnd: Position;
  /** With `unsafe`: the segment that holds flushes done but not synced. */
  unsyncedSegment: Segment | null;
  isBarrierInFlight: boolean;
  durableTicket: Ticket;
  /** Records logged by this store so far. */
  ordinal: number;

  /** The lowest live sequence in a durable flush header. Files below it can be freed. */
  claimedFirstLive: number;
  /** The last flush has records that no later header confirms as synced. */
  isLastFlushUncovered: boolean;
  markAt: Millis;
  /** A sync marker is due but waits for a segment or a sync. */
  isMarkWaiting: boolean;
  /** In reverse order: the next copy is last. */
  readonly copies: CopyCandidate[];
  copiesInFlight: number;
  /** The copies empty the segments up to this sequence. The tail must be past it. */
  copyThrough: number;
  /** Bytes that the caller has written since the last round of copies. */
  copyCreditBytes: number;
  /** The bytes of all candidates' `fetched`, and whether a read for them is under way. */
  fetchedBytes: number;
  isFetching: boolean;

  /** Reads that wait for their turn, oldest first. */
  readonly waitingReads: Read[];
  runningReads: number;

  nextDiskTicket: number;
  readonly pending: InFlight<Pending>;
  readonly encoder: FlushEncoder;
  /** One block of zeros. Never modified. */
  readonly zeros: Uint8Array;
  readonly stats: WalStats;
}

export function initialState(config: WalConfig): WalState {
  const { segmentBytes } = config;
  const isWhole = segmentBytes % BLOCK_BYTES === 0 && segmentBytes >= 2 * BLOCK_BYTES;
  assert(isWhole, 'internal', 'a segment needs two or more whole blocks');
  return {
    config,
    phase: 'closed',
    failure: null,
    durability: config.durability,
    recovery: null,
    ledger: newLedger(null),
    damage: null,
    damagedThrough: 0,
    segments: [],
    spare: null,
    preallocation: null,
    retryAt: NEVER,
    pinned: [],
    arePinsStale: false,
    retainBytesMax: 0,
    retired: [],
    free: [],
    recycleBytesMax: 0,
    nextSequence: 1,
    queue: [],
    queuedBytes: 0,
    lastTicket: ZERO_TICKET,
    flushWait: {
      until: NEVER,
      afterTicket: ZERO_TICKET,
      flushedAt: millis(0),
      credit: 0,
      countedAt: millis(0),
      countedFrom: 0,
      appends: 0,
    },
    flushes: [],
    end: LOG_START,
    doneEnd: LOG_START,
    durableEnd: LOG_START,
    unsafeEnd: LOG_START,
    unsyncedSegment: null,
    isBarrierInFlight: false,
    durableTicket: ZERO_TICKET,
    ordinal: 0,
    claimedFirstLive: 0,
    isLastFlushUncovered: false,
    markAt: NEVER,
    isMarkWaiting: false,
    copies: [],
    copiesInFlight: 0,
    copyThrough: 0,
    copyCreditBytes: 0,
    fetchedBytes: 0,
    isFetching: false,
    waitingReads: [],
    runningReads: 0,
    nextDiskTicket: 1,
    pending: new InFlight(),
    encoder: new FlushEncoder(config.storeId),
    zeros: new Uint8Array(BLOCK_BYTES),
    stats: {
      flushes: 0,
      syncs: 0,
      marks: 0,
      records: 0,
      copiedRecords: 0,
      writtenBytes: 0,
      entriesRead: 0,
      readRetries: 0,
      readFailures: 0,
      flushEntries: new Distribution(FLUSH_ENTRIES_EDGES),
    },
  };
}

/** Submits `operation` to the disk with a new ticket. */
export function submit(
  state: WalState,
  out: WalOut,
  operation: DiskOperation,
  pending: Pending,
): void {
  const ticket = state.nextDiskTicket++;
  state.pending.add(ticket, pending);
  out.submissions.push({ ticket, operation });
}

/** Failure is permanent: the disk's content is unknown, and a later success proves nothing. */
export function fail(state: WalState, out: WalOut, why: string | Failure): void {
  if (state.phase !== 'failed') {
    state.phase = 'failed';
    state.failure = typeof why === 'string' ? { code: 'DISK_FAILED', detail: why } : why;
    clearList(state.queue);
    state.queuedBytes = 0;
    state.markAt = NEVER;
    state.retryAt = NEVER;
    state.flushWait.until = NEVER;
  }
  out.failed = state.failure;
}

const SEGMENT_NAME = /^wal-([0-9a-f]{16})\.segment$/;
/** The temporary name of the segment being preallocated. */
export const NEXT_SEGMENT_FILE = 'wal-next.tmp';

export function segmentFile(sequence: number): string {
  return `wal-${sequence.toString(16).padStart(16, '0')}.segment`;
}

/** The name of a dead segment's file while it is pinned or kept for reuse. */
export const freeFileOf = (segment: string): string => segment.replace('.segment', '.free');

export const isFreeFile = (file: string): boolean => /^wal-[0-9a-f]{16}\.free$/.test(file);

/** Parses the sequence from a file name; 0: not a segment. */
export function sequenceOf(file: string): number {
  const match = SEGMENT_NAME.exec(file);
  return match === null ? 0 : Number.parseInt(match[1]!, 16);
}

export const tailOf = (state: WalState): Segment | null => state.segments.at(-1) ?? null;

/** Whether the log has a durable flush: each names a live segment. */
export const hasFlush = (state: WalState): boolean => state.claimedFirstLive > 0;

/**
 * Free queue capacity. Check it before appending entries, and subtract the bytes accepted since the
 * last append. Other kinds of records need no check.
 */
export function queueFreeBytes(state: WalState): number {
  return Math.max(0, state.config.queueBytesMax - state.queuedBytes);
}

/**
 * Bytes of the segments in use, plus queued bytes. Only a release reduces it. It excludes the free
 * part of the tail and unused segments.
 */
export function usedBytes(state: WalState): number {
  const tail = state.segments.at(-1);
  let bytes = state.queuedBytes;
  for (const segment of state.segments)
    bytes += segment === tail ? segment.usedBytes : segment.bytes;
  return bytes;
}

/** Bytes of disk the log takes. Bound it by snapshots and `release`. */
export function footprintBytes(state: WalState): number {
  let bytes = (state.spare?.bytes ?? 0) + (state.preallocation?.bytes ?? 0);
  for (const segment of state.segments) bytes += segment.bytes;
  for (const segment of state.pinned) bytes += segment.bytes;
  for (const file of state.retired) bytes += file.bytes;
  return bytes + state.free.length * state.config.segmentBytes;
}

/** The hard limit for `queuedBytes`. */
export const queueBoundBytes = ({ config }: WalState): number =>
  config.queueBytesMax + config.queueHeadroomBytes;

/** Preallocated bytes: the free part of the tail, plus the spare. */
export function reservedBytes(state: WalState): number {
  const tail = tailOf(state);
  return (tail === null ? 0 : tail.bytes - tail.usedBytes) + (state.spare?.bytes ?? 0);
}
