/** The events of one group's snapshots machine. */
import type { LogIndex, Term } from '../../base/units.ts';
import type { DiskCompletion } from '../disk.ts';
import type { Member, SnapshotMeta } from '../types.ts';
import type { BeginImport, Export, SnapshotFile } from './work.ts';

export type EventOf<Kind> = Extract<SnapshotsEvent, { readonly kind: Kind }>;

export type SnapshotsEvent =
  /**
   * The first event, sent once: lists the directory. `mark` is the index of the WAL's newest
   * snapshot mark, or 0.
   */
  | { readonly kind: 'open'; readonly mark: LogIndex }
  | { readonly kind: 'disk'; readonly completion: DiskCompletion }
  | { readonly kind: 'tick' }
  /** Starts saving a local snapshot and abandons any running save. */
  | {
      readonly kind: 'save-begin';
      readonly meta: SnapshotMeta;
      readonly valueFiles?: ReadonlySet<number>;
    }
  /** The next bytes, immutable from now on. Check `wantsBytes` first. Stop after `saveFailed`. */
  | { readonly kind: 'save'; readonly bytes: Uint8Array }
  | { readonly kind: 'save-end' }
  /** Abandons the save, unless its rename has started. */
  | { readonly kind: 'save-abort' }
  /** Reads and verifies the file at `index`. Abandons any running load. */
  | { readonly kind: 'load'; readonly index: LogIndex }
  /** Removes the file saved at `index`. It gets no mark, because its history was replaced. */
  | { readonly kind: 'discard'; readonly index: LogIndex }
  /** The WAL's mark for `index` is durable, so older files can be removed. */
  | { readonly kind: 'release'; readonly index: LogIndex }
  /** A backup begins or ends to read the file at `index`. It is not released meanwhile. */
  | { readonly kind: 'pin'; readonly index: LogIndex; readonly isPinned: boolean }
  /** As the leader of `term`, sends the newest snapshot to `to`. May be repeated. */
  | { readonly kind: 'send'; readonly to: Member; readonly term: Term; readonly isHeard?: boolean }
  /** The export of a file with stubs has begun, is ready, or has ended. */
  | { readonly kind: 'exported'; readonly file: SnapshotFile; readonly exported: Export | null }
  /** The file, or a value that it names, is damaged. */
  | { readonly kind: 'unexportable'; readonly file: SnapshotFile }
  /** This node has stepped down. */
  | { readonly kind: 'cancel-sends' }
  /**
   * A message on the SNAPSHOT channel. `term` is this node's current term. Snapshots at or below
   * `commitIndex` are obsolete; a node that rebuilds its state passes 0. The body is not retained.
   */
  | {
      readonly kind: 'message';
      readonly from: Member;
      readonly type: number;
      readonly body: Uint8Array;
      readonly commitIndex: LogIndex;
      readonly term: Term;
      readonly beginImport?: BeginImport;
    }
  /** The snapshot received at `index` is loaded, and Raft has installed it. */
  | { readonly kind: 'installed'; readonly index: LogIndex }
  /** The log has all entries of the snapshot received at `index`, so the sender may go on after it. */
  | { readonly kind: 'skipped'; readonly index: LogIndex }
  /** The snapshot received at `index` is obsolete or failed to load. */
  | { readonly kind: 'rejected'; readonly index: LogIndex };
