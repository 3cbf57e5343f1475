/**
 * Checks the datagrams that a member sends.
 *
 * swim-bounds
 *   1. Every datagram fits the size limit and decodes.
 *   2. An update is sent at most multiplier × digits of the cluster size times, and as often
 *      again per confirmation of a suspicion. Mandatory records do not count: the recipient's, if it
 *      is not alive, and the subject's in a ping-request.
 *   3. A member pings each live member within 2n of its periods. Each new member may add two.
 * swim-accuracy
 *   4. A sender reports itself as left if and only if it has left.
 *   5. A ping or reply carries the recipient's record if that is not alive. A suspect can refute
 *      in its ack (the buddy system), and a restarted member learns the incarnation to exceed.
 *   7. A record names only one accuser, so updates rotate through the accusers.
 * swim-incarnation
 *   6. Every datagram carries the sender's current incarnation.
 */
import { assert } from '../../src/base/assert.ts';
import { NOBODY, type NodeId } from '../../src/base/units.ts';
import { decimalDigits } from '../../src/core/swim/gossip.ts';
import type { Message } from '../../src/core/swim/message.ts';
import { decodeMessage } from '../../src/core/swim/message.ts';
import { type Change, isLive, liveCount, type Update } from '../../src/core/swim/state.ts';
import type { SwimMember } from './member.ts';
import type { SwimKnobs } from './plan.ts';

/** Message kinds that a step sends after all its state changes. */
const SENT_AFTER_CHANGES: ReadonlySet<Message['kind']> = new Set(['ping', 'ack', 'gossip']);

/** A datagram's piggybacked updates, without its mandatory records. */
export function newsOf({ kind, target, subject, updates }: Message): readonly Update[] {
  if (kind === 'sync' || kind === 'table') return [];
  const must = ({ id, state }: Update): boolean =>
    (id === target && state !== 'alive') || (id === subject && kind === 'ping-request');
  return updates.filter((update) => !must(update));
}

interface Gossiped {
  readonly record: string;
  times: number;
  /** The accuser named last, and the number of accusers. */
  accuser: NodeId;
  accusers: number;
}

/** What one process has sent. */
interface Sender {
  readonly epoch: number;
  /** How often each member's current record was piggybacked. */
  readonly news: Map<NodeId, Gossiped>;
  /** Elapsed periods, counted by the process's pings. */
  periods: number;
  /** By when each live member must have been pinged. */
  readonly dueBy: Map<NodeId, number>;
}

export class Traffic {
  private readonly knobs: SwimKnobs;
  private members: number;
  private readonly readings = new WeakMap<Uint8Array, Message | null>();
  private readonly senders = new Map<NodeId, Sender>();

  constructor(knobs: SwimKnobs, members: number) {
    this.knobs = knobs;
    this.members = members;
  }

  addMember(): void {
    this.members++;
  }

  /** A newly live member becomes due for a ping. A forgotten record may be gossiped again. */
  noteChange(member: SwimMember, change: Change): void {
    const sender = this.senderOf(member);
    if (change.state === 'forgotten') sender.news.delete(change.id);
    if (change.state === 'forgotten' || !isLive(change.state)) sender.dueBy.delete(change.id);
    else if (!sender.dueBy.has(change.id)) this.enter(member, sender, change.id);
  }

  /** Decodes a datagram and caches the result. Returns null if it is invalid. */
  read(bytes: Uint8Array): Message | null {
    const known = this.readings.get(bytes);
    if (known !== undefined) return known;
    const message = decodeMessage(bytes);
    this.readings.set(bytes, message);
    return message;
  }

  /** Like `read`, but also null for another cluster's datagram, which members ignore. */
  readOwn(member: SwimMember, bytes: Uint8Array): Message | null {
    const message = this.read(bytes);
    return message?.clusterId === member.state.config.clusterId ? message : null;
  }

  /** Checks an outgoing datagram and returns its message. */
  check(member: SwimMember, bytes: Uint8Array, isTick: boolean): Message {
    const fits = bytes.length <= this.knobs.datagramBytesMax;
    assert(fits, 'swim-bounds', `${member.id} sends ${bytes.length} bytes`);
    const message = this.read(bytes);
    assert(message !== null, 'swim-bounds', `${member.id} sends an invalid datagram`);
    const { state, incarnation } = message.sender;
    const claim = `${member.id} reports itself as ${state}@${incarnation}`;
    assert((state === 'left') === member.hasLeft, 'swim-accuracy', claim);
    assert(incarnation === member.state.incarnation, 'swim-incarnation', claim);
    this.countNews(member, message, isTick);
    if (SENT_AFTER_CHANGES.has(message.kind)) this.checkInformed(member, message);
    if (message.kind === 'ping' && isTick) this.notePing(member, message.target);
    return message;
  }

  private countNews(member: SwimMember, message: Message, isTick: boolean): void {
    const { news } = this.senderOf(member);
    const newsMax = this.knobs.gossipMultiplier * decimalDigits(this.members);
    for (const { id, state, incarnation, accuser } of newsOf(message)) {
      const record = `${state}@${incarnation}`;
      const known = news.get(id);
      const gossiped =
        known?.record === record ? known : { record, times: 0, accuser: NOBODY, accusers: 0 };
      gossiped.times++;
      news.set(id, gossiped);
      const spreads = state === 'suspect' ? 1 + this.knobs.confirmationsMax : 1;
      const isFew = gossiped.times <= newsMax * spreads;
      const claim = `${member.id} gossips ${gossiped.times} times that ${id} is ${record}`;
      assert(isFew, 'swim-bounds', claim);
      // A tick may confirm a suspicion after it has already sent it.
      const isTurn = isTick || gossiped.accusers < 2 || gossiped.accuser !== accuser;
      assert(isTurn, 'swim-accuracy', `${claim}, and names ${accuser} only`);
      gossiped.accuser = accuser;
      const accusers = member.state.suspicions.get(id)?.accusers.length ?? 0;
      gossiped.accusers = state === 'suspect' ? accusers : 0;
    }
  }

  private checkInformed(member: SwimMember, { target, updates }: Message): void {
    const held = member.state.members.get(target);
    if (held === undefined || held.state === 'alive') return;
    const matches = ({ id, state, incarnation }: Update): boolean =>
      id === target && state === held.state && incarnation === held.incarnation;
    const claim = `${member.id} sends to ${target} without informing it that it is ${held.state}`;
    assert(updates.some(matches), 'swim-accuracy', claim);
  }

  private notePing(member: SwimMember, target: NodeId): void {
    const sender = this.senderOf(member);
    sender.periods++;
    sender.dueBy.set(target, sender.periods + 2 * liveCount(member.state));
    for (const [id, dueBy] of sender.dueBy) {
      const isDue = sender.periods <= dueBy;
      assert(isDue, 'swim-bounds', `${member.id} did not ping ${id} within two rounds`);
    }
  }

  private enter(member: SwimMember, sender: Sender, id: NodeId): void {
    for (const [waiting, dueBy] of sender.dueBy) sender.dueBy.set(waiting, dueBy + 2);
    sender.dueBy.set(id, sender.periods + 2 * liveCount(member.state));
  }

  private senderOf(member: SwimMember): Sender {
    const known = this.senders.get(member.id);
    if (known !== undefined && known.epoch === member.epoch) return known;
    const { epoch } = member;
    const sender: Sender = { epoch, news: new Map(), periods: 0, dueBy: new Map() };
    this.senders.set(member.id, sender);
    // The members that the process knew at its start.
    const { members } = member.state;
    for (const { id, state } of members.values()) if (isLive(state)) this.enter(member, sender, id);
    return sender;
  }
}
