/**
 * Tracks which member accused which, independently of the members' own state.
 *
 * 1. A member becomes an accuser when its own probe fails. It must have pinged, waited a full
 *    period scaled by its health score, and given its helpers two timeouts. A member whose table
 *    lists the subject as dead is an accuser too.
 * 2. A message names an accuser only if it really accused that member at that incarnation.
 * 3. A suspicion lasts at least the timeout for its number of confirmations. Confirmations are the
 *    distinct accusers that the observer can know of, minus the first. This file computes the
 *    timeout independently, with its own logarithm table.
 */
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/base/units.ts';
import type { Message } from '../../src/core/swim/message.ts';
import { liveCount, type SwimOut, type Update } from '../../src/core/swim/state.ts';
import { bitLength } from '../../src/core/swim/suspicion.ts';
import type { SwimMember } from './member.ts';
import type { SwimKnobs } from './plan.ts';

/** ln(n + 1) in millionths. */
const LN_MICRO = [0, 693_147, 1_098_612, 1_386_294, 1_609_438, 1_791_759, 1_945_910, 2_079_442];

/** Milliseconds, by the number of confirmations. */
export interface Timeouts {
  readonly min: (confirmations: number) => number;
  readonly max: (confirmations: number) => number;
}

interface Ping {
  readonly atMs: number;
  /** The sender's health score at the time of the ping. */
  readonly health: number;
  /** The sender's total stall time before the ping. */
  readonly stalledMs: number;
  askedAtMs: number | null;
}

/** What one process sent and received. */
interface ProcessRecord {
  readonly epoch: number;
  readonly pings: Map<NodeId, Ping>;
  /** Accusers, by suspect and incarnation. */
  readonly heard: Map<string, Set<NodeId>>;
}

export class Accusations {
  private readonly knobs: SwimKnobs;
  private readonly made = new Set<string>();
  private readonly records = new Map<NodeId, ProcessRecord>();

  constructor(knobs: SwimKnobs) {
    this.knobs = knobs;
  }

  /** Records a received message. Call it before checking the step's changes. */
  hear(member: SwimMember, message: Message): void {
    const isTable = message.kind === 'sync' || message.kind === 'table';
    for (const { id, state, incarnation, accuser } of message.updates) {
      if (state === 'suspect') this.note(member, { id, incarnation, accuser });
      if (state !== 'dead' || !isTable) continue;
      this.note(member, { id, incarnation, accuser: message.sender.id });
    }
  }

  /** Rule 1, for accusations and confirmations alike. */
  checkOwn(member: SwimMember): void {
    for (const [id, { incarnation, accusers }] of member.state.suspicions) {
      if (!accusers.includes(member.id)) continue;
      const heard = this.recordOf(member).heard.get(nameOf(id, incarnation));
      if (heard?.has(member.id) === true) continue;
      this.checkWaited(member, id);
      this.note(member, { id, incarnation, accuser: member.id });
      this.made.add(keyOf(member.id, id, incarnation));
    }
  }

  /** Call this before checking the step's accusations: the same step may ask helpers. */
  noteAsked(member: SwimMember, message: Message): void {
    const ping = this.recordOf(member).pings.get(message.subject);
    if (message.kind === 'ping-request' && ping !== undefined) ping.askedAtMs = member.nowMs();
  }

  noteDeath(member: SwimMember, id: NodeId, incarnation: number): void {
    this.made.add(keyOf(member.id, id, incarnation));
  }

  /** Records a sent message. A ping starts the wait that must precede an accusation. */
  noteSent(member: SwimMember, message: Message, isTick: boolean): void {
    const { pings } = this.recordOf(member);
    if (message.kind === 'ping' && isTick) {
      const { stalledMs, state } = member;
      const ping = { atMs: member.nowMs(), health: state.health, stalledMs, askedAtMs: null };
      pings.set(message.target, ping);
    }
    for (const update of message.updates) this.checkNamed(member, update);
  }

  /**
   * The minimum and maximum timeout of a suspicion that started in this step, by number of
   * confirmations. The step's other changes may have altered the member count after the timer
   * started.
   */
  timeoutsMs(member: SwimMember, out: SwimOut): Timeouts {
    const others = out.changes.length - 1;
    const count = liveCount(member.state);
    return {
      min: (confirmations) => this.timeoutMs(Math.max(2, count - others), confirmations, -1),
      max: (confirmations) => this.timeoutMs(count + others, confirmations, 1),
    };
  }

  /** `rounding` is the side to err on: the two tables are rounded differently. */
  private timeoutMs(count: number, confirmations: number, rounding: -1 | 1): number {
    const { suspicionMultiplier, suspicionStretch, confirmationsMax, probePeriodMs } = this.knobs;
    const least = suspicionMultiplier * bitLength(count) * probePeriodMs;
    const wanted = Math.min(confirmationsMax, Math.floor((count - 1) / 2));
    if (confirmations >= wanted) return least;
    const slack = least * (suspicionStretch - 1);
    const kept = LN_MICRO[wanted]! - LN_MICRO[confirmations]!;
    const left = Math.floor((slack * kept) / LN_MICRO[wanted]!);
    return Math.max(least, least + left + rounding * Math.ceil(slack / 500));
  }

  /** The number of accusers that the observer can know of, minus the first. */
  confirmations(member: SwimMember, id: NodeId, incarnation: number): number {
    const heard = this.recordOf(member).heard.get(nameOf(id, incarnation));
    return Math.max(0, (heard?.size ?? 0) - 1);
  }

  private checkWaited(member: SwimMember, id: NodeId): void {
    const ping = this.recordOf(member).pings.get(id);
    const claim = `${member.id} accuses ${id}`;
    assert(ping !== undefined, 'swim-accuracy', `${claim} without a ping`);
    // A paused member reads nothing. Exclude the pause, and allow one more probe timeout.
    const stalledMs = member.stalledMs - ping.stalledMs;
    const waitedMs = member.nowMs() - ping.atMs - stalledMs;
    const answerMs = stalledMs > 0 ? this.knobs.probeTimeoutMs : 0;
    const dueMs = this.knobs.probePeriodMs * (ping.health + 1) + answerMs;
    assert(waitedMs >= dueMs, 'swim-accuracy', `${claim} after ${waitedMs} of ${dueMs} ms`);
    if (ping.askedAtMs === null) return;
    const helpedMs = member.nowMs() - ping.askedAtMs;
    const isHelped = helpedMs >= 2 * this.knobs.probeTimeoutMs;
    assert(isHelped, 'swim-accuracy', `${claim}: its helpers had ${helpedMs} ms`);
  }

  /** Rule 2. */
  private checkNamed(member: SwimMember, { id, state, incarnation, accuser }: Update): void {
    if (state !== 'suspect') return;
    const isSo = this.made.has(keyOf(accuser, id, incarnation));
    const claim = `${member.id} says that ${accuser} accuses ${id}@${incarnation}`;
    assert(isSo, 'swim-accuracy', `${claim}, which never did`);
  }

  private note(
    member: SwimMember,
    claim: { readonly id: NodeId; readonly incarnation: number; readonly accuser: NodeId },
  ): void {
    const { heard } = this.recordOf(member);
    const name = nameOf(claim.id, claim.incarnation);
    const known = heard.get(name);
    if (known === undefined) heard.set(name, new Set([claim.accuser]));
    else known.add(claim.accuser);
  }

  private recordOf(member: SwimMember): ProcessRecord {
    const known = this.records.get(member.id);
    if (known !== undefined && known.epoch === member.epoch) return known;
    const record = { epoch: member.epoch, pings: new Map(), heard: new Map() };
    this.records.set(member.id, record);
    return record;
  }
}

const nameOf = (id: NodeId, incarnation: number): string => `${id}@${incarnation}`;

const keyOf = (accuser: NodeId, id: NodeId, incarnation: number): string =>
  `${accuser} ${id}@${incarnation}`;
