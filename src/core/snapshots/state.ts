/**
 * The state of one group's snapshot files and transfers.
 *
 *   save ────► own writer ──────┐  clear create write… seal sync verify rename sync-directory
 *   receive ─► incoming writer ─┴───────────────────────────► files ─► load, sends
 *
 * Each writer has one temporary file at a time, and the two run concurrently. A file gets its final
 * name, and joins `files`, only once it is complete, synced and verified.
 */
import { assert } from '../../base/assert.ts';
import type { Failure } from '../../base/errors.ts';
import type { GroupId, LogIndex } from '../../base/units.ts';
import type { DiskFile, DiskOperation } from '../disk.ts';
import { CHUNK_BYTES_LIMIT } from './message.ts';
import { incomingTemporary, ownTemporary } from './names.ts';
import type { SnapshotsOut } from './out.ts';
import type {
  FileWriter,
  FullFile,
  IncomingSnapshot,
  Load,
  Pending,
  Piece,
  Save,
  SnapshotFile,
  Transfer,
  WriterKind,
} from './work.ts';

/** The size limits that a node can configure. */
export interface SnapshotSizes {
  /** The size limit of one write. A single part may exceed it. */
  readonly writeBytesMax: number;
  /** Bytes that may wait for the disk in each writer. */
  readonly bufferBytesMax: number;
  /** A temporary file is synced at least this often, so that every sync is short. */
  readonly unsyncedBytesMax: number;
  readonly readBytesMax: number;
  /** The data limit of one message. */
  readonly chunkBytesMax: number;
  /** Bytes in flight to one receiver. */
  readonly windowBytesMax: number;
  /** The limit of concurrent transfers. Others queue. */
  readonly sendsMax: number;
}

export interface SnapshotsConfig extends SnapshotSizes {
  readonly group: GroupId;
  /** An unanswered chunk is sent again after this long. */
  readonly resendMs: number;
  /** A transfer without an answer for this long is abandoned. */
  readonly answerTimeoutMs: number;
  /** A transfer without progress for this long is abandoned. A stuck receiver stops answering. */
  readonly stallMs: number;
  /** The delay before a failed transfer restarts. */
  readonly retryMs: number;
  /** An incoming snapshot without a chunk for this long is dropped. */
  readonly incomingIdleMs: number;
}

const KIB = 1024;

export const SNAPSHOT_SIZES: SnapshotSizes = {
  writeBytesMax: 1024 * KIB,
  bufferBytesMax: 4096 * KIB,
  unsyncedBytesMax: 256 * KIB,
  readBytesMax: 4096 * KIB,
  chunkBytesMax: 256 * KIB,
  windowBytesMax: 1024 * KIB,
  sendsMax: 2,
};

export function defaultSnapshotsConfig(group: GroupId): SnapshotsConfig {
  return {
    group,
    ...SNAPSHOT_SIZES,
    resendMs: 500,
    answerTimeoutMs: 5_000,
    stallMs: 120_000,
    retryMs: 1_000,
    incomingIdleMs: 30_000,
  };
}

export interface SnapshotsState {
  readonly config: SnapshotsConfig;
  phase: 'closed' | 'listing' | 'clearing' | 'open' | 'failed';
  failure: Failure | null;
  /** Ordered by index. */
  readonly files: SnapshotFile[];
  /** The group's value files as they were found when it was opened. */
  foundValueFiles: readonly DiskFile[];
  /** Files below this index are removed once they are not being read. */
  releasedIndex: LogIndex;
  /** The index of a file, for each backup that reads one. */
  readonly pins: LogIndex[];
  /** Files whose removal is in flight. */
  readonly removals: string[];
  readonly own: FileWriter;
  readonly incoming: FileWriter;
  save: Save | null;
  load: Load | null;
  receiving: IncomingSnapshot | null;
  /** In request order. */
  readonly transfers: Transfer[];
  nextRound: number;
  nextTicket: number;
  readonly pending: Map<number, Pending>;
}

/** Whether the rename has started. The file can then no longer be abandoned. */
export function isRenaming({ tempFile, isBusy }: FileWriter): boolean {
  return tempFile?.stage === 'sync-directory' || (tempFile?.stage === 'rename' && isBusy);
}

function newWriter(kind: WriterKind, file: string): FileWriter {
  return { kind, file, tempFile: null, isBusy: false, mayHaveFile: false };
}

export function initSnapshots(config: SnapshotsConfig): SnapshotsState {
  const { chunkBytesMax, windowBytesMax } = config;
  assert(chunkBytesMax > 0 && chunkBytesMax <= CHUNK_BYTES_LIMIT, 'internal', 'chunk too large');
  assert(windowBytesMax >= chunkBytesMax, 'internal', 'no chunk fits the window');
  assert(config.bufferBytesMax > 0 && config.sendsMax > 0, 'internal', 'a limit is zero');
  return {
    config,
    phase: 'closed',
    failure: null,
    files: [],
    foundValueFiles: [],
    releasedIndex: 0 as LogIndex,
    pins: [],
    removals: [],
    own: newWriter('own', ownTemporary(config.group)),
    incoming: newWriter('incoming', incomingTemporary(config.group)),
    save: null,
    load: null,
    receiving: null,
    transfers: [],
    nextRound: 1,
    nextTicket: 1,
    pending: new Map(),
  };
}

export function submit(
  state: SnapshotsState,
  out: SnapshotsOut,
  operation: DiskOperation,
  pending: Pending,
): void {
  const ticket = state.nextTicket++;
  state.pending.set(ticket, pending);
  out.submissions.push({ ticket, operation });
}

/** Failure is permanent: the disk's content is unknown, and a later success proves nothing. */
export function fail(state: SnapshotsState, detail: string): void {
  if (state.failure !== null) return;
  state.phase = 'failed';
  state.failure = { code: 'DISK_FAILED', detail };
}

export function findFile(state: SnapshotsState, index: LogIndex): SnapshotFile | null {
  return state.files.find((file) => file.index === index) ?? null;
}

/** The newest file, except one that is received but not installed. Null: none. */
export function newestInstalled(state: SnapshotsState): SnapshotFile | null {
  return state.files.findLast((file) => file.status !== 'received') ?? null;
}

/** The file that peers and backups get for a verified snapshot. Null: it has stubs, and no export yet. */
export function fullFileOf({ name: file, header, exported }: SnapshotFile): FullFile | null {
  if (header === null || header.hasStubs) return exported === 'planning' ? null : exported;
  const pieceAt = (offset: number, bytesMax: number): Piece => ({
    source: { file, offset, length: Math.min(bytesMax, header.fileBytes - offset) },
    make: (read) => (read.length > 0 ? read : null),
  });
  return { header, pieceAt };
}

export const isSaving = (state: SnapshotsState): boolean => state.save !== null;

/** Whether a save is running and has buffer space for more bytes. */
export function wantsBytes(state: SnapshotsState): boolean {
  const { tempFile } = state.own;
  if (state.phase !== 'open' || tempFile === null || tempFile.isComplete) return false;
  return tempFile.queuedBytes < state.config.bufferBytesMax;
}
