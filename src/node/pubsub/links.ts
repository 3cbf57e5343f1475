/** Sends this node's counts to all peers. */

import type { NodeId } from '../../base/units.ts';
import { allMembers, sameMember } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import { type Head, PUBSUB_TYPE } from './codec.ts';
import { Link } from './peer-counts.ts';
import type { PubSubNode } from './state.ts';
import type { Topic, Topics } from './topics.ts';

/** A peer that has not answered for this many election timeouts is silent. */
const SILENT_TIMEOUTS = 2;
const COUNTS = { channel: CHANNEL.PUBSUB, type: PUBSUB_TYPE.COUNTS, group: 0 };

export class Links {
  /** When `send` is due next. Infinity: there is nothing to tell. */
  deadline = Number.POSITIVE_INFINITY;
  #links: Link[] = [];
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
    for (const link of this.#links) link.noteChange(topic);
  }

  /** A peer that connects may have restarted, so it is asked at once. */
  noteConnection(peer: NodeId, isUp: boolean): void {
    if (isUp) this.#down.delete(peer);
    else this.#down.add(peer);
    for (const link of this.#links) {
      if (link.member.id !== peer) continue;
      link.isSilent = !isUp;
      if (isUp) link.sentAt = Number.NEGATIVE_INFINITY;
    }
  }

  receive(from: Member, head: Head, isReceipt: boolean): void {
    this.#links.find(({ member }) => sameMember(member, from))?.receive(head, isReceipt);
  }

  /** Whether every peer that answers has the counts of that round. */
  isSynced(round: number): boolean {
    return this.#links.every(({ isSilent, syncedRound }) => isSilent || syncedRound >= round);
  }

  /** `intervalMs`: how often a peer is asked without a change. Null: this node has no subscriber. */
  send(node: PubSubNode, intervalMs: number | null): void {
    const { now, config } = node;
    if (now - this.#membersAt >= config.heartbeatMs) this.#followMembers(node);
    this.deadline = Number.POSITIVE_INFINITY;
    for (const link of this.#links) {
      const waitedMs = now - (link.inFlight?.since ?? now);
      if (waitedMs >= SILENT_TIMEOUTS * config.electionTimeoutMs) link.isSilent = true;
      // A silent peer forgets our counts by itself.
      if (intervalMs === null && link.isSilent) link.restart();
      else this.#sendTo(node, link, intervalMs);
    }
  }

  #sendTo(node: PubSubNode, link: Link, intervalMs: number | null): void {
    const { now, config, nonce } = node;
    const repeatMs = link.isSilent ? (intervalMs ?? 0) : config.heartbeatMs;
    const hasNews = link.hasChanges || (intervalMs !== null && link.syncedRound < this.#round);
    const idleMs = hasNews ? 0 : intervalMs;
    const waitMs = link.inFlight === null ? idleMs : repeatMs;
    if (waitMs === null) return;
    if (now - link.sentAt < waitMs) {
      this.deadline = Math.min(this.deadline, link.sentAt + waitMs);
      return;
    }
    const newStream = () => ({ nonce, stream: ++this.#streams, sequence: 1 });
    const { body } = link.inFlight ?? link.prepare(this.#round, now, newStream);
    node.peers!.send(link.member, COUNTS, [body]);
    link.sentAt = now;
    this.deadline = Math.min(this.deadline, now + config.heartbeatMs);
  }

  #followMembers(node: PubSubNode): void {
    this.#membersAt = node.now;
    const links: Link[] = [];
    for (const { raft } of node.groups) {
      for (const member of allMembers(currentConfiguration(raft))) {
        const isIt = (link: Link): boolean => sameMember(link.member, member);
        if (member.id === node.config.id || links.some(isIt)) continue;
        links.push(this.#links.find(isIt) ?? this.#newLink(member));
      }
    }
    this.#links = links;
  }

  #newLink(member: Member): Link {
    const link = new Link(member, this.#topics);
    link.isSilent = this.#down.has(member.id);
    return link;
  }
}
