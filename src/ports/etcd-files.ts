/**
 * The port that writes etcd's snapshot files away from the node's thread (ADR 0066).
 *
 * `begin` and `supply` are each answered by one event. The port takes over the memory that they pass.
 * Types only.
 */
import type { Listing } from '../core/etcd/file/listing.ts';
import type { FilePart } from '../core/etcd/file/writer.ts';

/** Who saves the file. */
export interface FileCaller {
  readonly user: { readonly name: string };
  readonly address: string;
  /**
   * If the cluster needs a login, the file gets this user. Its password is null if it has logged in by a
   * certificate.
   */
  readonly login: { readonly name: string; readonly password: string | null } | null;
}

export interface EtcdFilesPort {
  /** `file` is a number that the node never reuses. */
  begin(file: number, listing: Listing, caller: FileCaller): void;
  /** Gives the KeyValues that the last part has wanted. */
  supply(file: number, values: Uint8Array): void;
  /** Frees the file's writer, if there is one. An event may still be under way. */
  close(file: number): void;
}

export type EtcdFileEvent =
  | ({ readonly kind: 'etcd-file-part'; readonly file: number } & FilePart)
  | { readonly kind: 'etcd-file-failed'; readonly file: number; readonly cause: string };
