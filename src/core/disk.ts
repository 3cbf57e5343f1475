/**
 * The operations that a machine can request on a node's data directory, and their results.
 *
 * 1. The requester gives each submission a ticket and gets one completion for it.
 * 2. Completions may arrive in any order. To order two operations, wait for the first to complete.
 * 3. A write is durable once a sync of its file completes. The sync must be submitted after the
 *    write completed, or be part of it (`sync: true`). A create, rename or remove is durable once a
 *    `sync-directory` submitted after its completion completes.
 * 4. After a failed sync the state of the disk is unknown. Never retry it.
 * 5. After a process crash, a read may return data that is only in the page cache. Sync it before
 *    relying on it.
 * 6. `create` on an existing file keeps its bytes and extends it with zeros. A file name is
 *    resolved when the operation is submitted. A missing file gives ENOENT.
 * 7. Submitted buffers must not change until the completion.
 */
export type DiskOperation =
  /** Creates `file`, or opens the existing one, and extends it with zeros to `bytes`. Not yet synced. */
  | { readonly kind: 'create'; readonly file: string; readonly bytes: number }
  /** Writes the parts back to back from `offset`, then syncs the file's data if `sync`. */
  | {
      readonly kind: 'write';
      readonly file: string;
      readonly offset: number;
      readonly parts: readonly Uint8Array[];
      readonly sync: boolean;
    }
  /** Reads `length` bytes, or fewer at the end of the file. `fresh` bypasses the page cache. */
  | {
      readonly kind: 'read';
      readonly file: string;
      readonly offset: number;
      readonly length: number;
      readonly fresh: boolean;
    }
  | { readonly kind: 'sync'; readonly file: string }
  | { readonly kind: 'rename'; readonly source: string; readonly target: string }
  | { readonly kind: 'remove'; readonly file: string }
  | { readonly kind: 'sync-directory' }
  /** Names and sizes of all files, in no particular order. */
  | { readonly kind: 'list' };

export type DiskCode = 'OK' | 'EIO' | 'ENOSPC' | 'ENOENT';

export interface DiskFile {
  readonly name: string;
  readonly bytes: number;
}

export interface DiskCompletion {
  readonly ticket: number;
  readonly code: DiskCode;
  /** What a `read` found; empty otherwise. */
  readonly bytes: Uint8Array;
  /** What a `list` found; empty otherwise. */
  readonly files: readonly DiskFile[];
}

/** A disk operation in a machine's outbox. */
export interface DiskSubmission {
  readonly ticket: number;
  readonly operation: DiskOperation;
}

/** The store writes a group's value files, and its snapshots decide how long they live. */
export const valueFilePrefix = (group: number): string => `values-${group}-`;
