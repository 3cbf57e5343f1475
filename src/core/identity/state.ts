/** Types for the identity of a data directory. */

import type { Failure } from '../../base/errors.ts';
import { clearList } from '../../base/lists.ts';
import type { ClusterId, NodeId, StoreId } from '../../base/units.ts';
import type { DiskCompletion, DiskOperation, DiskSubmission } from '../disk.ts';

export const IDENTITY_FILE = 'identity';
export const IDENTITY_DRAFT = 'identity.tmp';

/** The node, store and cluster that a data directory belongs to. */
export interface Identity {
  readonly nodeId: NodeId;
  readonly storeId: StoreId;
  /** Null until the store joins a cluster. Never changes afterwards. */
  readonly clusterId: ClusterId | null;
  /**
   * The log had a flush before the cluster id was written, so a log without one has been lost.
   * False before that, and if an earlier version wrote the id.
   */
  readonly hasLog: boolean;
  /** The directory is an older copy of this store. The store only waits to be discarded. */
  readonly isSetBack: boolean;
}

export interface IdentityConfig {
  /** The node id from the command line. */
  readonly nodeId: NodeId;
  /** Name prefixes of data files. A directory with data files is never formatted. */
  readonly dataPrefixes: readonly string[];
}

export type IdentityEvent =
  /** Sent once. `storeWords`: four random 32-bit words, the store id if the directory is new. */
  | { readonly kind: 'open'; readonly storeWords: readonly number[] }
  | { readonly kind: 'disk'; readonly completion: DiskCompletion }
  /** Joins a cluster permanently. Requires a known identity and a log with a flush. */
  | { readonly kind: 'adopt'; readonly clusterId: ClusterId }
  /** Records that the store was set back. Requires a known identity. */
  | { readonly kind: 'set-back' }
  /**
   * Discards the store: the directory gets a new store id and no cluster. Its files are invalid as
   * soon as this is durable. Requires a known identity.
   */
  | { readonly kind: 'reformat'; readonly storeWords: readonly number[] };

export interface IdentityOut {
  submissions: DiskSubmission[];
  /** The durable identity. Set once after `open`, and again after each change. */
  identity: Identity | null;
  /** The store belongs to another cluster; nothing was changed. */
  refused: Failure | null;
  /** The node must stop. */
  failed: Failure | null;
}

export function newIdentityOut(): IdentityOut {
  return { submissions: [], identity: null, refused: null, failed: null };
}

export function clearIdentityOut(out: IdentityOut): void {
  clearList(out.submissions);
  out.identity = null;
  out.refused = null;
  out.failed = null;
}

export interface IdentityState {
  readonly config: IdentityConfig;
  phase: 'closed' | 'opening' | 'open' | 'failed';
  failure: Failure | null;
  storeWords: readonly number[];
  /** The durable identity. */
  identity: Identity | null;
  /** The identity that is being made durable. */
  draft: Identity | null;
  /** The first read was bad. The file is reread, bypassing the cache, before it is rejected. */
  isReadAgain: boolean;
  /** Remaining operations, run in order. */
  readonly plan: DiskOperation[];
  nextDiskTicket: number;
  /** The operation in flight. */
  pending: DiskSubmission | null;
}

export function initialState(config: IdentityConfig): IdentityState {
  return {
    config,
    phase: 'closed',
    failure: null,
    storeWords: [],
    identity: null,
    draft: null,
    isReadAgain: false,
    plan: [],
    nextDiskTicket: 1,
    pending: null,
  };
}
