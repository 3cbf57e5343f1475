/**
 * liveness: a Raft message takes effect in the turn in which it arrives.
 *
 * 1. A node adopts a higher term from a reply (§3.3). Otherwise a stale leader shuts the sender
 *    out. Later elections would hide this bug.
 * 2. A heartbeat counts as leader contact even if the follower has no space for entries (§3.4).
 *    Otherwise the follower would campaign.
 * 3. A leader does not step down for lack of a quorum in a turn in which a quorum replied (§6.2).
 *    The leader itself may have been paused.
 *
 * Where peers need certificates, a node may drop the messages of a removed id that has no vote in any
 * of its groups (ADR 0027). A node that knows that its store was set back drops all messages.
 */
import { getU32, getU64 } from '../../../src/base/bytes.ts';
import { NOBODY } from '../../../src/base/units.ts';
import { isVoter } from '../../../src/core/members.ts';
import {
  CHANNEL,
  newPeerFrameView,
  nextMessage,
  type PeerFrameView,
  peerFrameCluster,
  peerFrameFromStore,
  peerFrameToStore,
  readPeerFrame,
} from '../../../src/core/protocol/peer-frame.ts';
import { MESSAGE_TYPE } from '../../../src/core/raft/codec.ts';
import { currentConfiguration, type RaftState } from '../../../src/core/raft/state.ts';
import { queueFreeBytes } from '../../../src/core/wal/state.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';

/** Replies and heartbeats are short, so longer frames are skipped. */
const FRAME_BYTES_MAX = 1024;
const REPLY_TYPES: readonly number[] = [
  MESSAGE_TYPE['pre-vote-reply'],
  MESSAGE_TYPE['vote-reply'],
  MESSAGE_TYPE['append-reply'],
];

const APPEND_REPLY = MESSAGE_TYPE['append-reply'];

/** Offset of the entry count in an append. */
const COUNT_AT = 48;

interface Received {
  readonly from: number;
  readonly isHeartbeat: boolean;
  /** The sender of an append reply. Null for other messages. */
  readonly follower: string | null;
  readonly cluster: string;
  readonly store: string;
  readonly group: number;
  readonly term: number;
}

export class DeliveryCheck {
  readonly #view = newPeerFrameView();
  #received: Received[] = [];
  /** A node ignores messages until it serves. */
  #wasServing = false;
  /** `removedWithoutVote` at the end of the node's last turn. */
  #removed: readonly number[] = [];
  readonly #known = new WeakSet<RaftState>();
  /** The term of each group that the node led at the end of its last turn. */
  readonly #leaderships = new Map<number, number>();

  restarted(): void {
    this.#received = [];
    this.#leaderships.clear();
    this.#wasServing = false;
  }

  heard(frame: Uint8Array): void {
    const view = this.#view;
    if (frame.length > FRAME_BYTES_MAX || readPeerFrame(view, frame) !== null) return;
    while (nextMessage(view)) {
      if (view.channel !== CHANNEL.RAFT) continue;
      const isHeartbeat = view.type === MESSAGE_TYPE.append && isEmpty(view);
      if (!isHeartbeat && !REPLY_TYPES.includes(view.type)) continue;
      this.#received.push({
        from: view.from,
        isHeartbeat,
        follower: view.type === APPEND_REPLY ? `${view.from} ${peerFrameFromStore(view)}` : null,
        cluster: peerFrameCluster(view),
        store: peerFrameToStore(view),
        group: view.group,
        term: getU64(view.bytes, view.bodyAt),
      });
    }
  }

  afterTurn(node: NodeState): void {
    const received = node.config.arePeersCertified ? this.#withoutRefused(node) : this.#received;
    this.#received = [];
    if (node.setBack.witness !== NOBODY) return;
    for (const { id, raft } of node.groups) {
      const term = this.#leaderships.get(id);
      if (raft.leading !== null) this.#leaderships.set(id, raft.currentTerm);
      else if (term !== undefined) {
        this.#leaderships.delete(id);
        if (raft.currentTerm === term) checkStepDown(node, raft, received);
      }
    }
    this.#checkHandled(node, received);
    if (node.groups.length > 1) for (const { raft } of node.groups) this.#known.add(raft);
  }

  /** Each condition can change within a turn, so it counts if it held at the turn's start or end. */
  #withoutRefused(node: NodeState): Received[] {
    const before = this.#removed;
    this.#removed = removedWithoutVote(node);
    const exempt = [...before, ...this.#removed];
    return this.#received.filter(({ from }) => !exempt.includes(from));
  }

  #checkHandled(
    { phase, self, cluster, groups, wal, now }: NodeState,
    received: readonly Received[],
  ): void {
    const hasListened = this.#wasServing && phase === 'serving';
    this.#wasServing = phase === 'serving';
    if (!hasListened || wal === null || queueFreeBytes(wal) <= wal.config.queueBytesMax / 2) return;
    for (const { cluster: toCluster, store, group, term, isHeartbeat } of received) {
      if (store !== self?.store || toCluster !== cluster) continue;
      const raft = groups.find(({ id }) => id === group)?.raft;
      if (raft === undefined || raft.currentTerm > term) continue;
      // Not every message creates a replica of a group that moves.
      if (group > 0 && !this.#known.has(raft)) continue;
      const { id } = raft.config.self;
      if (raft.currentTerm === term) {
        if (!isHeartbeat || raft.lastLeaderContact === now) continue;
        violate('liveness', `node ${id} ignores a heartbeat of its leader`);
      }
      violate('liveness', `node ${id} received term ${term}, but is in ${raft.currentTerm}`);
    }
  }
}

const removedWithoutVote = ({ roster, groups }: NodeState): number[] =>
  roster.removedIds.filter((id) =>
    groups.every(({ raft }) => {
      const { voters, outgoing } = currentConfiguration(raft);
      return [...voters, ...outgoing].every((voter) => voter.id !== id);
    }),
  );

/** Runs when the leader stepped down in this turn without a term change. */
function checkStepDown(
  { self, cluster }: NodeState,
  raft: RaftState,
  received: readonly Received[],
): void {
  const { group, self: own } = raft.config;
  const followers = new Set<string>();
  for (const { follower, group: of, term, cluster: toCluster, store } of received) {
    const isForUs = store === self?.store && toCluster === cluster && of === group;
    if (isForUs && term === raft.currentTerm && follower !== null) followers.add(follower);
  }
  const configuration = currentConfiguration(raft);
  const isFollowed = isQuorum(
    configuration,
    ({ id, store }) => id === own.id || followers.has(`${id} ${store}`),
  );
  const hasOtherReason = raft.isQuarantined || !isVoter(configuration, own);
  if (!isFollowed || hasOtherReason) return;
  violate('availability', `node ${own.id} steps down although a quorum has just replied`);
}

const isEmpty = ({ bytes, bodyAt }: PeerFrameView): boolean =>
  getU32(bytes, bodyAt + COUNT_AT) === 0;
