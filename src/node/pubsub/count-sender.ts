/**
 * Tells every peer how many subscribers this node has for each channel and pattern.
 *
 * This file decides when a message goes to which peer, and follows the members of the node's groups.
 * peer-counts.ts has the state of the exchange with one peer.
 */

import type { NodeId } from '../../base/units.ts';
import { allMembers, sameMember } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import { type Head, PUBSUB_TYPE } from './codec.ts';
import { PeerCounts } from './peer-counts.ts';
import type { Topic, Topics } from './topics.ts';
import type { PubsubView } from './view.ts';

/** A peer that has not answered for this many election timeouts is silent. */
const SILENT_TIMEOUTS = 2;
const COUNTS = { channel: CHANNEL.PUBSUB, type: PUBSUB_TYPE.COUNTS, group: 0 };

export class CountSender {
  /** When `send` is due next. Infinity: there is nothing to tell. */
  deadline = Number.POSITIVE_INFINITY;
  #peers: PeerCounts[] = [];
  /** The peers whose connection is down. */
  readonly #down = new Set<NodeId>();
  #round = 0;
  #streams = 0;
  #membersAt = Number.NEGATIVE_INFINITY;
  readonly #topics: Topics;

  constructor(topics: Topics) {
    this.#topics = topics;
  }

  newRound(): number {
    return ++this.#round;
  }

  noteChange(topic: Topic): void {
    for (const peer of this.#peers) peer.noteChange(topic);
  }

  /** A peer that connects may have restarted, so it is asked at once. */
  noteConnection(id: NodeId, isUp: boolean): void {
    if (isUp) this.#down.delete(id);
    else this.#down.add(id);
    for (const peer of this.#peers) {
      if (peer.member.id !== id) continue;
      peer.isSilent = !isUp;
      if (isUp) peer.sentAt = Number.NEGATIVE_INFINITY;
    }
  }

  receive(from: Member, head: Head, isReceipt: boolean): void {
    this.#peers.find(({ member }) => sameMember(member, from))?.receive(head, isReceipt);
  }

  /** Whether every peer that answers has the counts of that round. */
  isSynced(round: number): boolean {
    return this.#peers.every(({ isSilent, syncedRound }) => isSilent || syncedRound >= round);
  }

  /** `intervalMs`: how often a peer is asked without a change. Null: this node has no subscriber. */
  send(node: PubsubView, intervalMs: number | null): void {
    const { now, config } = node;
    if (now - this.#membersAt >= config.heartbeatMs) this.#followMembers(node);
    this.deadline = Number.POSITIVE_INFINITY;
    for (const peer of this.#peers) {
      const waitedMs = now - (peer.inFlight?.since ?? now);
      if (waitedMs >= SILENT_TIMEOUTS * config.electionTimeoutMs) peer.isSilent = true;
      // A silent peer forgets our counts by itself.
      if (intervalMs === null && peer.isSilent) peer.restart();
      else this.#sendTo(node, peer, intervalMs);
    }
  }

  #sendTo(node: PubsubView, peer: PeerCounts, intervalMs: number | null): void {
    const { now, config, nonce } = node;
    const repeatMs = peer.isSilent ? (intervalMs ?? 0) : config.heartbeatMs;
    const hasNews = peer.hasChanges || (intervalMs !== null && peer.syncedRound < this.#round);
    const idleMs = hasNews ? 0 : intervalMs;
    const waitMs = peer.inFlight === null ? idleMs : repeatMs;
    if (waitMs === null) return;
    if (now - peer.sentAt < waitMs) {
      this.deadline = Math.min(this.deadline, peer.sentAt + waitMs);
      return;
    }
    const newStream = () => ({ nonce, stream: ++this.#streams, sequence: 1 });
    const { body } = peer.inFlight ?? peer.prepare(this.#round, now, newStream);
    node.peers!.send(peer.member, COUNTS, [body]);
    peer.sentAt = now;
    this.deadline = Math.min(this.deadline, now + config.heartbeatMs);
  }

  #followMembers(node: PubsubView): void {
    this.#membersAt = node.now;
    const peers: PeerCounts[] = [];
    for (const { raft } of node.groups) {
      for (const member of allMembers(currentConfiguration(raft))) {
        const isIt = (peer: PeerCounts): boolean => sameMember(peer.member, member);
        if (member.id === node.config.id || peers.some(isIt)) continue;
        peers.push(this.#peers.find(isIt) ?? this.#newPeer(member));
      }
    }
    this.#peers = peers;
  }

  #newPeer(member: Member): PeerCounts {
    const peer = new PeerCounts(member, this.#topics);
    peer.isSilent = this.#down.has(member.id);
    return peer;
  }
}
