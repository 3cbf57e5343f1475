/**
 * Checks that each gossip update is sent in fair order and often enough.
 *
 * swim-bounds
 *   1. An update never waits while one with more transmissions takes its place.
 *   2. An update stays queued until it is sent often enough, superseded or forgotten.
 *   3. A leaving member stays until its leave message has had time to spread.
 *   4. A changed record restarts its transmission count at zero.
 */
import { assert } from '../../src/base/assert.ts';
import { NEVER, type NodeId } from '../../src/base/units.ts';
import { decimalDigits } from '../../src/core/swim/gossip.ts';
import { type Message, recordBytes } from '../../src/core/swim/message.ts';
import { liveCount, type SwimEvent, type SwimOut } from '../../src/core/swim/state.ts';
import { swim } from '../../src/core/swim/step.ts';
import type { SwimMember } from './member.ts';
import { newsOf } from './traffic.ts';

/** One process's gossip queue after its last step. */
interface Queue {
  readonly epoch: number;
  /** The transmission count of each update. */
  readonly waiting: Map<NodeId, number>;
  /** The order number of the newest update. */
  newsOrder: number;
  leavesSent: number;
  leavesDue: number;
}

export class Fairness {
  private readonly gossipMultiplier: number;
  private readonly queues = new Map<NodeId, Queue>();

  constructor(gossipMultiplier: number) {
    this.gossipMultiplier = gossipMultiplier;
  }

  check(member: SwimMember, event: SwimEvent, out: SwimOut, sent: readonly Message[]): void {
    const queue = this.queueOf(member);
    this.checkTurns(member, queue, event, sent);
    this.checkEnough(member, queue, out, sent);
    this.checkLeave(member, queue, event);
    checkNew(member, out, sent);
    queue.waiting.clear();
    for (const { id, transmissions } of member.state.broadcasts.values()) {
      queue.waiting.set(id, transmissions);
    }
    queue.newsOrder = member.state.broadcastOrder;
  }

  /**
   * Rule 1. The queue is read after the step, so its counts are upper bounds. A tick sends some
   * messages before it changes member states, and those cannot carry the changes.
   */
  private checkTurns(
    member: SwimMember,
    queue: Queue,
    event: SwimEvent,
    sent: readonly Message[],
  ): void {
    const { broadcasts } = member.state;
    const isEarly = ({ kind }: Message): boolean =>
      event.kind === 'tick' && (kind === 'nack' || kind === 'ping-request');
    const gossiped = sent.flatMap(newsOf);
    if (gossiped.length === 0) return;
    const gossipedLate = sent.filter((message) => !isEarly(message)).flatMap(newsOf);
    const named = new Set(sent.flatMap(({ updates }) => updates.map(({ id }) => id)));
    const times = new Map<NodeId, number>();
    for (const { id } of gossiped) times.set(id, (times.get(id) ?? 0) + 1);
    for (const waiting of broadcasts.values()) {
      if (named.has(waiting.id)) continue;
      const size = recordSize(member, waiting.id);
      for (const update of waiting.order > queue.newsOrder ? gossipedLate : gossiped) {
        const { id } = update;
        const gossipedBefore = (broadcasts.get(id)?.transmissions ?? 0) - times.get(id)!;
        const isUnfair = gossipedBefore > waiting.transmissions && recordBytes(update) >= size;
        const text = `${member.id} gossips about ${id} (transmission ${gossipedBefore + 1}) before ${waiting.id}`;
        assert(!isUnfair, 'swim-bounds', text);
      }
    }
  }

  /** Rule 2. */
  private checkEnough(
    member: SwimMember,
    { waiting }: Queue,
    out: SwimOut,
    sent: readonly Message[],
  ): void {
    const { broadcasts } = member.state;
    const least = Math.max(1, liveCount(member.state) - out.changes.length);
    const wanted = this.gossipMultiplier * decimalDigits(least);
    const changed = new Set(out.changes.map(({ id }) => id));
    for (const [id, transmissions] of waiting) {
      if (broadcasts.has(id) || changed.has(id)) continue;
      const now = sent.filter(({ updates }) => updates.some((update) => update.id === id)).length;
      const text = `${member.id} stops gossiping about ${id} after ${transmissions + now} transmissions`;
      assert(transmissions + now >= wanted, 'swim-bounds', text);
    }
  }

  /** Rule 3. */
  private checkLeave(member: SwimMember, queue: Queue, event: SwimEvent): void {
    if (!member.hasLeft) {
      queue.leavesSent = 0;
      return;
    }
    if (event.kind === 'leave' && queue.leavesSent === 0) {
      queue.leavesDue = this.gossipMultiplier * decimalDigits(liveCount(member.state));
    }
    if (event.kind === 'leave' || event.kind === 'tick') queue.leavesSent++;
    const isSilent = swim.deadline(member.state) === NEVER;
    const text = `${member.id} left after only ${queue.leavesSent} announcements`;
    assert(!isSilent || queue.leavesSent >= queue.leavesDue, 'swim-bounds', text);
  }

  private queueOf(member: SwimMember): Queue {
    const known = this.queues.get(member.id);
    if (known !== undefined && known.epoch === member.epoch) return known;
    const { epoch } = member;
    const queue: Queue = { epoch, waiting: new Map(), newsOrder: 0, leavesSent: 0, leavesDue: 0 };
    this.queues.set(member.id, queue);
    return queue;
  }
}

/** Rule 4. */
function checkNew({ id: self, state }: SwimMember, out: SwimOut, sent: readonly Message[]): void {
  for (const { id } of out.changes) {
    const gossiped = state.broadcasts.get(id)?.transmissions ?? 0;
    const now = sent.filter(({ updates }) => updates.some((update) => update.id === id)).length;
    const text = `${self} counts ${gossiped} transmissions about ${id}, but sent ${now}`;
    assert(gossiped <= now, 'swim-bounds', text);
  }
}

/** An upper bound. The record may have become a suspicion, which has the same size. */
function recordSize(member: SwimMember, id: NodeId): number {
  const { state, incarnation, address } = member.state.members.get(id)!;
  return recordBytes({ id, state, incarnation, address, accuser: id });
}
