/**
 * Bootstraps a cluster from empty stores (docs/internals/architecture.md, "Identity").
 *
 * An empty node tells its peers that it is empty and which ids are in its list. If every listed
 * peer replies "empty, same list, same spread prefixes", the lowest id forms the cluster. A reply
 * counts only if it echoes this boot's nonce, so delayed replies to an earlier process run are ignored.
 *
 * The list may lack members of a cluster that has grown. So the lowest id first gives them time to
 * call, and a node that they have called does not report "empty".
 */
import type { Millis, NodeId } from '../../base/units.ts';
import type { Member } from '../types.ts';

export interface FormationConfig {
  readonly self: Member;
  /** The ids of the address list, our own included. */
  readonly ids: readonly NodeId[];
  /** Random, new with every boot. */
  readonly nonce: number;
  readonly announceMs: number;
  /** The node forms no cluster before this time. */
  readonly formsAt: Millis;
  /** Whether the store holds nothing yet. */
  readonly isEmpty: boolean;
  /** The flag's value, in its stored form. */
  readonly spreadPrefixes: string;
}

/** The status that a node announces. */
export interface Status {
  readonly nonce: number;
  /** The receiver's nonce as the sender last heard it; 0 if never. */
  readonly echo: number;
  readonly isEmpty: boolean;
  /** The sender is not a member as far as it knows, and wants to join. */
  readonly isSeeking: boolean;
  /** Sorted ids of the address list, or of the members if a cluster already exists. */
  readonly ids: readonly NodeId[];
  /** Those with which an empty sender was started. Otherwise it is empty. */
  readonly spreadPrefixes: string;
}

export interface Heard {
  readonly member: Member;
  readonly status: Status;
  readonly at: Millis;
}

export interface FormationState {
  readonly config: FormationConfig;
  /** Sorted. */
  ids: readonly NodeId[];
  /** False: the node joins a cluster that exists, and takes no part in forming one. */
  mayForm: boolean;
  /** An unlisted node that may belong to a cluster has called. */
  isCalled: boolean;
  isEmpty: boolean;
  isSeeking: boolean;
  /** The latest status of each peer, by id. */
  heard: Map<NodeId, Heard>;
  nextAnnounce: Millis;
}

export type FormationEvent =
  | { readonly kind: 'tick' }
  | { readonly kind: 'status'; readonly from: Member; readonly status: Status }
  /** The store has data now. The node never reports "empty" again. */
  | { readonly kind: 'filled' }
  | { readonly kind: 'callers'; readonly isCalled: boolean }
  /** A cluster exists, and has these ids. Our own is among them. */
  | { readonly kind: 'cluster'; readonly ids: readonly NodeId[] }
  /** Whether the known configurations include our store. */
  | { readonly kind: 'membership'; readonly isMember: boolean };

export class FormationOut {
  /** Statuses to send, addressed by node id. */
  statuses: { to: NodeId; status: Status }[] = [];
  /** If not empty: form a cluster of exactly these members, sorted by id. */
  form: Member[] = [];
  /** Peers that just asked to join. A leader may add one as a replacement. */
  seekers: Member[] = [];

  clear(): void {
    this.statuses = [];
    this.form = [];
    this.seekers = [];
  }
}
