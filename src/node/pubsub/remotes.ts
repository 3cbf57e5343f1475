/**
 * The counts that peers have sent (peer-counts.ts). They never enter the replicated state.
 *
 * A follower learns of a commit with the next append, up to a heartbeat later. So a leader tells
 * these peers at once, after a message.
 */

import type { NodeId } from '../../base/units.ts';
import { publishedMessages } from '../../core/engine/state.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { isLeading } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { type Count, encodeAnswer, type Head, PUBSUB_TYPE } from './codec.ts';
import { Topics } from './topics.ts';
import type { PubsubView } from './view.ts';

/** A peer repeats itself every election timeout. After this many, its subscribers are forgotten. */
const FORGET_TIMEOUTS = 6;

interface Remote {
  readonly member: Member;
  readonly topics: Topics;
  head: Head;
  heardAt: number;
}

export class Remotes {
  readonly byNode = new Map<NodeId, Remote>();
  /** By group: the store's count of messages when peers were last told. */
  readonly #published: number[] = [];

  receive(node: PubsubView, from: Member, head: Head, counts: readonly Count[]): void {
    const remote = this.#remoteFor(from, head);
    const type = remote === null ? PUBSUB_TYPE.RESTART : PUBSUB_TYPE.RECEIPT;
    const answer = encodeAnswer(head);
    node.peers!.send(from, { channel: CHANNEL.PUBSUB, type, group: 0 }, answer);
    if (remote === null) return;
    remote.heardAt = node.now;
    if (head.sequence <= remote.head.sequence) return;
    remote.head = head;
    // Additions may arrive before the removals that made room for them.
    const bytesMax = 2 * node.config.subscriptionBytesMax;
    for (const { kind, name, count } of counts) {
      if (count === 0 || remote.topics.bytes < bytesMax) remote.topics.set(kind, name, count);
    }
  }

  /** Null: earlier messages of this stream are missing, or a later stream has begun. */
  #remoteFor(member: Member, head: Head): Remote | null {
    const known = this.byNode.get(member.id);
    if (known?.head.nonce === head.nonce && known.head.stream >= head.stream) {
      const follows = known.head.stream === head.stream && head.sequence <= known.head.sequence + 1;
      return follows ? known : null;
    }
    if (head.sequence !== 1) return null;
    const before = { ...head, sequence: 0 };
    const remote = { member, topics: new Topics(), head: before, heardAt: 0 };
    this.byNode.set(member.id, remote);
    return remote;
  }

  step(node: PubsubView): void {
    for (const [id, { heardAt }] of this.byNode) {
      if (node.now - heardAt >= FORGET_TIMEOUTS * node.config.electionTimeoutMs)
        this.byNode.delete(id);
    }
    for (const group of node.groups) {
      if (!isLeading(group)) continue;
      const published = publishedMessages(group.store);
      if (published === this.#published[group.id]) continue;
      this.#published[group.id] = published;
      for (const { member, topics } of this.byNode.values()) {
        if (topics.bytes > 0) stepRaft(node, group, { kind: 'tell-commit', member });
      }
    }
  }
}
