/** Types for snapshot files and running work: temporary files, loads and transfers. */
import type { LogIndex, Millis, Term } from '../../base/units.ts';
import type { DiskCompletion, DiskOperation } from '../disk.ts';
import type { Member, SnapshotMeta } from '../types.ts';
import type { FileHeader } from './file-format.ts';
import type { FileIdentity } from './message.ts';
import type { Scan } from './scan.ts';

/**
 * A file under its final name. Its status is one of:
 * - found: it existed at the start and has not been read yet.
 * - received: it is durable but not installed.
 * - whole: it is verified and can be sent.
 * - damaged: it failed verification.
 */
export interface SnapshotFile {
  readonly name: string;
  readonly index: LogIndex;
  status: 'found' | 'received' | 'whole' | 'damaged';
  /** Null until it was read. */
  header: FileHeader | null;
  /** It replaced a file with the same index. A mark may name it, so a rejection must keep it. */
  readonly isReplacement: boolean;
  /** The numbers of the value files that its stubs name. Null: they are not known. */
  valueFiles: ReadonlySet<number> | null;
  /** Only with stubs: its export, which keeps the file. */
  exported: Export | null;
}

export type Export = FullFile | 'planning';

/** A snapshot file with all values, which others can use. An export is one that lies nowhere. */
export interface FullFile {
  readonly header: FileHeader;
  /** The piece that starts at this offset. That of a real file has `bytesMax` at most. */
  pieceAt(offset: number, bytesMax: number): Piece;
}

export interface Piece {
  readonly source: { readonly file: string; readonly offset: number; readonly length: number };
  /** Makes the piece from what was read at its source. Null: that is damaged. */
  make(read: Uint8Array): Uint8Array | null;
}

export type WriterKind = 'own' | 'incoming';

/** The next step for a temporary file. Each stage waits for the previous one. */
export type Stage =
  'clear' | 'create' | 'write' | 'seal' | 'sync' | 'verify' | 'rename' | 'sync-directory';

/** A snapshot file that is being written. */
export interface TempFile {
  readonly index: LogIndex;
  stage: Stage;
  /** Parts that wait to be written, in order. */
  readonly queue: Uint8Array[];
  /** Bytes accepted but not yet written. */
  queuedBytes: number;
  /** The part of `queuedBytes` in the write in flight. */
  writingBytes: number;
  /** Where the next write goes. */
  writtenBytes: number;
  unsyncedBytes: number;
  /** Nothing will be added to the queue. */
  isComplete: boolean;
  isSynced: boolean;
  /** The identity to verify: computed for a local file, announced for an incoming one. */
  expected: FileIdentity | null;
  /** It is written after the content. Null: the file is written as it arrives. */
  header: FileHeader | null;
  scan: Scan | null;
  /** With an import, `writtenBytes` counts the bytes that it has taken. */
  importing: { readonly steps: ImportSteps; step: ReturnType<ImportSteps['next']> } | null;
}

/**
 * Writes an arriving file with stubs. It yields disk operations, or asks for the file's next bytes,
 * which it gets as if it had read them. It returns the header to write, or null after damage.
 */
export type ImportSteps = Generator<DiskOperation | 'more', FileHeader | null, DiskCompletion>;

/** Null: the file is written as it is. An import adds the value files that it writes to the set. */
export type BeginImport = (file: FileIdentity, valueFiles: Set<number>) => ImportSteps | null;

/** Writes one temporary file at a time: the node's own snapshot, or one that a peer sends. */
export interface FileWriter {
  readonly kind: WriterKind;
  readonly file: string;
  tempFile: TempFile | null;
  /** One operation at a time. */
  isBusy: boolean;
  /** The temporary file may exist. */
  mayHaveFile: boolean;
}

export interface Save {
  readonly meta: SnapshotMeta;
  /** The store adds to it while it writes stubs. */
  readonly valueFiles: ReadonlySet<number>;
  contentBytes: number;
  contentCrc: number;
}

export interface Load {
  readonly index: LogIndex;
  scan: Scan;
}

export interface Transfer {
  readonly to: Member;
  term: Term;
  /** Raft has requested it since it last ended. */
  isWanted: boolean;
  /** The member was up at the last request. Only then is a snapshot exported for it. */
  isHeard: boolean;
  /** The earliest start; 0 once it waits only for a free slot. */
  startAt: Millis;
  /** The file being sent; null while the transfer waits. */
  file: SnapshotFile | null;
  round: number;
  /** The receiver has the bytes before this offset. */
  ackedBytes: number;
  /** The bytes before this offset have been sent. */
  sentBytes: number;
  /** The next bytes, which have been read. */
  unsent: Uint8Array | null;
  /** `crc` covers the content before this offset. */
  verifiedBytes: number;
  crc: number;
  isReading: boolean;
  heardAt: Millis;
  progressAt: Millis;
  /** The current resend timeout. */
  resendMs: number;
  resendAt: Millis;
}

/**
 * A snapshot from a leader. It is `arriving` until the file is durable and verified. Then it waits
 * for the caller to install or reject it.
 */
export interface IncomingSnapshot {
  readonly from: Member;
  readonly identity: FileIdentity;
  readonly valueFiles: ReadonlySet<number>;
  leaderTerm: Term;
  phase: 'arriving' | 'landed';
  /** Bytes accepted, whether written or queued. */
  acceptedBytes: number;
  /** The round of the last chunk. Answers echo it. */
  round: number;
  /** A chunk was dropped because the buffer was full. Request it again. */
  hasDroppedChunk: boolean;
  heardAt: Millis;
  /** Disk progress on the fully received file, and when it last changed. */
  workedBytes: number;
  workedAt: Millis;
}

/** The purpose of an outstanding disk ticket. */
export type Pending =
  | { readonly kind: 'list'; readonly mark: LogIndex }
  | { readonly kind: 'removal'; readonly file: string }
  | {
      readonly kind: 'writer';
      readonly writer: FileWriter;
      readonly tempFile: TempFile | null;
      readonly operation: DiskOperation;
    }
  | { readonly kind: 'load'; readonly load: Load }
  | {
      readonly kind: 'send';
      readonly transfer: Transfer;
      readonly round: number;
      readonly piece: Piece;
    };
