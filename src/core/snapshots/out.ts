/** The outbox: work for the driver, and the results of its requests. */
import type { Failure } from '../../base/errors.ts';
import type { LogIndex } from '../../base/units.ts';
import type { DiskSubmission } from '../disk.ts';
import type { Member, SnapshotMeta } from '../types.ts';

export interface OutgoingMessage {
  readonly to: Member;
  readonly type: number;
  /** The parts of the body. They must not be modified. */
  readonly parts: readonly Uint8Array[];
}

export interface LoadEnd {
  readonly index: LogIndex;
  /** The loaded snapshot; null if the load failed. */
  readonly meta: SnapshotMeta | null;
  readonly failure: Failure | null;
}

export interface SentSnapshot {
  readonly to: Member;
  readonly index: LogIndex;
  readonly isInstalled: boolean;
}

/** The driver must handle the fields in this order. */
export interface SnapshotsOut {
  /** Sticky: the disk cannot be trusted and the node must stop. */
  failed: Failure | null;
  submissions: DiskSubmission[];
  /** The directory is listed, and the machine now accepts all events. */
  opened: boolean;
  /** The local snapshot is durable, so the caller can append its mark to the WAL. */
  saved: SnapshotMeta | null;
  /** The save was abandoned. Earlier snapshots are unchanged. */
  saveFailed: { readonly index: LogIndex; readonly failure: Failure } | null;
  /** The load starts or restarts. Discard any content loaded so far. */
  loadBegun: boolean;
  /** Content in order. It is unverified until `loadDone`. */
  loaded: Uint8Array[];
  loadDone: LoadEnd | null;
  /** A leader's snapshot is durable here: `load` it, tell Raft, then `installed`; or `rejected`. */
  received: { readonly meta: SnapshotMeta; readonly from: Member } | null;
  messages: OutgoingMessage[];
  sent: SentSnapshot[];
  /** The index of a damaged file: take another snapshot. 0: none. */
  damaged: LogIndex;
}

export function newSnapshotsOut(): SnapshotsOut {
  return {
    failed: null,
    submissions: [],
    opened: false,
    saved: null,
    saveFailed: null,
    loadBegun: false,
    loaded: [],
    loadDone: null,
    received: null,
    messages: [],
    sent: [],
    damaged: 0 as LogIndex,
  };
}
