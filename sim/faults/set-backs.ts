/**
 * Tracks the stores whose disks were put back to an earlier copy.
 *
 * 1. Only such a store may be reported as set back. The checkers forget what it had promised.
 * 2. Its loss is *open* until the store is replaced, or has caught up while no peer has proof of the
 *    loss. Meanwhile no other disk may be damaged, and the cluster has not converged.
 * 3. A serving node acts on the proof that it receives.
 */
import { InvariantViolation } from '../../src/base/assert.ts';
import { NOBODY, type NodeId, type StoreId } from '../../src/base/units.ts';
import {
  CHANNEL,
  newPeerFrameView,
  nextMessage,
  peerFrameToStore,
  readPeerFrame,
} from '../../src/core/protocol/peer-frame.ts';
import { decodePositions, REPAIR_TYPE } from '../../src/core/repair/codec.ts';
import type { Member } from '../../src/core/types.ts';
import { comparePositions, type Position } from '../../src/core/wal/flush.ts';
import type { NodeState } from '../../src/node/state.ts';
import type { Cluster } from '../run/cluster.ts';
import { newestLeader } from '../run/membership.ts';
import type { SavedMembers } from '../run/sites.ts';
import type { DiskCopy } from '../world/disk-names.ts';

/** A node's data directory at one moment. */
export interface NodeCopy {
  readonly member: Member;
  readonly disk: DiskCopy;
  readonly members: SavedMembers;
}

interface OpenLoss {
  readonly store: StoreId;
  /** By group: what was committed when the disk was put back. */
  readonly committed: readonly number[];
}

/** A node drops some frames, for example while its log's queue is full. */
const IGNORED_PROOFS_MAX = 5;

const isProof = ({ nonce, setBack }: NodeState, seenNonce: number, seen: Position): boolean =>
  seenNonce !== nonce && comparePositions(seen, setBack.found) > 0;

export class SetBacks {
  readonly #cluster: Cluster;
  readonly #stores = new Set<StoreId>();
  readonly #open = new Map<NodeId, OpenLoss>();
  /** By run: the turns in which a proof has arrived, and when the last one began. */
  readonly #proofs = new WeakMap<NodeState, { count: number; at: number }>();
  readonly #view = newPeerFrameView();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  note({ id, store }: Member): void {
    const length = this.#cluster.config.node.settings.groupCount;
    const commitOf = (group: number) => newestLeader(this.#cluster, group)?.commitIndex ?? 0;
    const committed = Array.from({ length }, (_, group) => commitOf(group));
    this.#stores.add(store);
    this.#open.set(id, { store, committed });
  }

  /** Whether the node's store was ever put back. */
  includes({ self }: NodeState): boolean {
    return self !== null && this.#stores.has(self.store);
  }

  /** Rule 3. Call it with each frame, before the node's turn. */
  heard(state: NodeState, frame: Uint8Array): void {
    if (!this.includes(state) || state.phase !== 'serving') return;
    if (state.setBack.witness !== NOBODY || !this.#holdsProof(state, frame)) return;
    const known = this.#proofs.get(state);
    if (known?.at === state.now) return;
    const count = (known?.count ?? 0) + 1;
    this.#proofs.set(state, { count, at: state.now });
    if (count <= IGNORED_PROOFS_MAX) return;
    const message = `node ${state.config.id} keeps a store that is proved to be set back`;
    throw new InvariantViolation('liveness', message);
  }

  #holdsProof(state: NodeState, frame: Uint8Array): boolean {
    const view = this.#view;
    if (readPeerFrame(view, frame) !== null || peerFrameToStore(view) !== state.self!.store) {
      return false;
    }
    while (nextMessage(view)) {
      if (view.channel !== CHANNEL.REPAIR || view.type !== REPAIR_TYPE.POSITIONS) continue;
      const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
      const { seenNonce, seen } = decodePositions(body)!;
      if (isProof(state, seenNonce, seen)) return true;
    }
    return false;
  }

  isOpen(id: NodeId): boolean {
    const loss = this.#open.get(id);
    if (loss === undefined) return false;
    const state = this.#cluster.node(id)?.state;
    if (state?.phase !== 'serving') return true;
    if (state.self!.store === loss.store && this.#mayBeReported(state, loss)) return true;
    this.#open.delete(id);
    return false;
  }

  #mayBeReported(state: NodeState, { store, committed }: OpenLoss): boolean {
    const { config, setBack, groups } = state;
    const hasProof = (peer: NodeState): boolean => {
      const seen = peer.setBack.seen.get(config.id);
      if (seen?.store !== store || this.#cluster.lost.has(peer.config.id)) return false;
      return peer.roster.standing !== 'removed' && isProof(state, seen.nonce, seen.end);
    };
    const isBehind = groups.some(({ id, raft }) => raft.appliedIndex < committed[id]!);
    const isKnown = this.#cluster.running().some((peer) => hasProof(peer.state));
    return isBehind || isKnown || setBack.witness !== NOBODY;
  }
}
