/**
 * Invariants across members, checked after every step. The machine's own invariants are in
 * core/swim/check.ts. This file restates the merge rules independently. See also accusations.ts for
 * suspicions, traffic.ts for sent messages and scores.ts for health scores.
 *
 * swim-incarnation
 *   1. No record has an incarnation that its subject never reached.
 *   2. An observer's record of a member only advances: to a higher incarnation, or to a worse state
 *      at the same one. `forgotten` ends the record.
 *   3. A process's own incarnation only rises. It refutes a false claim about itself in the step
 *      that receives it.
 * swim-accuracy
 *   4. A suspect is declared dead when its suspicion timeout ends, neither earlier nor later. The
 *      observer's own pauses do not count.
 *   5. A member that left announces nothing new about itself until it rejoins.
 *   6. In a calm world no running member is accused. Records at incarnation 0 are exempt: they come
 *      from a possibly stale address list. No member that a scenario protects is declared dead.
 *   7. An accusation never adds a member. Only an alive record adds an unknown or forgotten one.
 *   8. A full table never makes a member dead. After a partition its dead records are of unknown
 *      age, so they count only as suspicions. They never turn a dead member into a suspect.
 *  10. An id keeps its address while its member is live, and for a grace period after its death.
 *  12. A member that sees a sender as dead or left informs that sender at once.
 * swim-bounds
 *   9. A tombstone is removed when it expires. Only a full table removes one earlier, oldest first.
 *  11. A member does not keep requesting ticks at the same instant.
 */
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/base/units.ts';
import type { Message } from '../../src/core/swim/message.ts';
import { type Change, isLive, type SwimEvent, type SwimOut } from '../../src/core/swim/state.ts';
import { Accusations, type Timeouts } from './accusations.ts';
import { Fairness } from './fairness.ts';
import { IndirectProbes } from './indirect-probes.ts';
import type { SwimMember } from './member.ts';
import { PingSpread } from './ping-spread.ts';
import type { SwimKnobs } from './plan.ts';
import { isAccepted, Scores } from './scores.ts';
import { Tables } from './tables.ts';
import { Traffic } from './traffic.ts';

/** At the same incarnation, a later state in this list replaces an earlier one. */
const SEVERITY = ['alive', 'suspect', 'dead', 'left'];

interface View {
  readonly state: string;
  readonly incarnation: number;
  readonly sinceMs: number;
  /** The observer's total stall time at `sinceMs`. */
  readonly stalledMs: number;
  readonly address: string;
  /** The minimum and maximum duration of a suspicion. */
  readonly timeoutsMs: Timeouts;
  /** The number of accusers when the suspicion was first found overdue. */
  lateAccusers: number;
}

interface Observer {
  epoch: number;
  tickedAtMs: number;
  /** The number of ticks at `tickedAtMs`. */
  ticks: number;
  ownIncarnation: number;
  readonly views: Map<NodeId, View>;
  /** The members it knows, starting with its address list. */
  readonly known: Set<NodeId>;
}

/** A tick may make another tick due at once, but only this many times. */
const TICKS_AT_ONCE_MAX = 8;

/** One step of one member. */
interface Step {
  /** The received message, or null. */
  readonly heard: Message | null;
  readonly member: SwimMember;
  readonly observer: Observer;
  readonly event: SwimEvent;
  readonly out: SwimOut;
}

export interface OracleCounts {
  suspicions: number;
  deaths: number;
  refutations: number;
  returns: number;
  forgotten: number;
}

const NO_COUNTS: OracleCounts = {
  suspicions: 0,
  deaths: 0,
  refutations: 0,
  returns: 0,
  forgotten: 0,
};

export class SwimOracle {
  readonly counts: OracleCounts = { ...NO_COUNTS };
  countsInChaos: OracleCounts = { ...NO_COUNTS };
  /** While set, accusing a running member is a violation. */
  isCalm = false;
  /** Whether the current scenario forbids `observer` to declare `subject` dead. May be null. */
  isProtected: ((observer: NodeId, subject: NodeId) => boolean) | null = null;
  private readonly accusations: Accusations;
  private readonly traffic: Traffic;
  private readonly scores: Scores;
  private readonly fairness: Fairness;
  private readonly indirectProbes: IndirectProbes;
  private readonly tables: Tables;
  private readonly pingSpread: PingSpread;
  private readonly knobs: SwimKnobs;
  private readonly members: ReadonlyMap<NodeId, SwimMember>;
  private readonly observers = new Map<NodeId, Observer>();
  /** The highest incarnation that each member has reached. */
  private readonly taken = new Map<NodeId, number>();

  constructor(knobs: SwimKnobs, worldSize: number, members: ReadonlyMap<NodeId, SwimMember>) {
    this.knobs = knobs;
    this.members = members;
    this.accusations = new Accusations(knobs);
    this.traffic = new Traffic(knobs, worldSize);
    this.scores = new Scores(knobs.healthMax);
    this.fairness = new Fairness(knobs.gossipMultiplier);
    this.indirectProbes = new IndirectProbes(knobs.probeTimeoutMs);
    this.tables = new Tables(knobs.syncEveryPeriods);
    this.pingSpread = new PingSpread(knobs.probePeriodMs, worldSize);
  }

  afterStep(member: SwimMember, event: SwimEvent, out: SwimOut): void {
    const observer = this.observerOf(member);
    const heard = event.kind === 'datagram' ? this.traffic.readOwn(member, event.bytes) : null;
    const step = { heard, member, observer, event, out };
    this.takeOwn(member);
    if (heard !== null) this.accusations.hear(member, heard);
    for (const { bytes } of out.datagrams) {
      const message = this.traffic.read(bytes);
      if (message !== null) this.accusations.noteAsked(member, message);
    }
    if (event.kind === 'tick') this.accusations.checkOwn(member);
    for (const change of out.changes) {
      if (change.id === member.id) this.checkOwnChange(step, change);
      else this.checkChange(step, change);
    }
    if (heard !== null) this.checkRefuted(member, heard);
    if (event.kind === 'tick') {
      checkAdvance(member, observer);
      this.checkOverdue(member, observer);
    }
    const isTick = event.kind === 'tick';
    const sent = out.datagrams.map(({ bytes }) => this.traffic.check(member, bytes, isTick));
    for (const message of sent) this.accusations.noteSent(member, message, isTick);
    const accepted = heard !== null && isAccepted(member, heard) ? heard : null;
    if (accepted !== null) checkInformed(member, accepted, sent);
    this.scores.check(member, step, accepted, sent);
    this.indirectProbes.check(member, step, accepted, sent);
    this.tables.check(member, step, accepted, sent);
    this.fairness.check(member, event, out, sent);
    this.pingSpread.check(member, event, sent);
  }

  /** Records that the world has one more member. */
  addMember(): void {
    this.traffic.addMember();
  }

  endChaos(): void {
    this.countsInChaos = { ...this.counts };
  }

  private observerOf(member: SwimMember): Observer {
    const present = this.observers.get(member.id);
    if (present !== undefined && present.epoch === member.epoch) return present;
    const known = new Set(member.state.config.peers.map(({ id }) => id));
    const begun = { epoch: member.epoch, tickedAtMs: -1, ticks: 0 };
    const observer = { ...begun, ownIncarnation: 0, views: new Map(), known };
    this.observers.set(member.id, observer);
    return observer;
  }

  private takeOwn(member: SwimMember): void {
    const { incarnation } = member.state;
    if (incarnation > (this.taken.get(member.id) ?? 0)) this.taken.set(member.id, incarnation);
  }

  private checkOwnChange({ member, observer, event }: Step, change: Change): void {
    const mayChange = !member.hasLeft || event.kind === 'leave';
    assert(mayChange, 'swim-accuracy', `${member.id} left and announced itself again`);
    if (change.state === 'alive') {
      const rises = change.incarnation > observer.ownIncarnation;
      assert(rises, 'swim-incarnation', `${member.id} did not increase its incarnation`);
      if (event.kind === 'datagram') this.counts.refutations++;
    }
    observer.ownIncarnation = change.incarnation;
  }

  private checkRefuted(member: SwimMember, message: Message): void {
    if (member.hasLeft || message.target !== member.id) return;
    const { incarnation, config, members } = member.state;
    // Members ignore a sender whose address does not match its id.
    if (members.get(message.sender.id)?.address !== message.sender.address) return;
    for (const claim of message.updates) {
      if (claim.id !== member.id || claim.incarnation < incarnation) continue;
      const isTrue = claim.state === 'alive' && claim.address === config.address;
      const agrees = isTrue && claim.incarnation === incarnation;
      const heard = `${member.id} received ${claim.state}@${claim.incarnation} at ${claim.address}`;
      assert(agrees, 'swim-incarnation', `${heard} and stays at ${incarnation}`);
    }
  }

  private checkChange(step: Step, change: Change): void {
    const { member, observer } = step;
    const { id, state, incarnation, address } = change;
    const held = observer.views.get(id);
    const claim = `${member.id} marks ${id} ${state}@${incarnation}`;
    this.traffic.noteChange(member, change);
    if (state === 'forgotten') {
      this.checkForgotten(member, observer, change, claim);
      observer.views.delete(id);
      observer.known.delete(id);
      return;
    }
    const isIntroduced = observer.known.has(id) || state === 'alive';
    assert(isIntroduced, 'swim-accuracy', `${claim}, an unknown member`);
    observer.known.add(id);
    assert(incarnation <= (this.taken.get(id) ?? 0), 'swim-incarnation', `${claim}: never reached`);
    if (held !== undefined) this.checkMoved(step, held, change);
    this.checkCalm(member, change, claim);
    const timeoutsMs = this.accusations.timeoutsMs(member, step.out);
    const { stalledMs } = member;
    const sinceMs = member.nowMs();
    const times = { sinceMs, stalledMs, timeoutsMs, lateAccusers: 0 };
    observer.views.set(id, { state, incarnation, address, ...times });
    if (state === 'dead') this.accusations.noteDeath(member, id, incarnation);
    if (state === 'suspect') this.counts.suspicions++;
    if (state === 'dead') this.counts.deaths++;
  }

  /** Rule 2. */
  private checkMoved({ member, event, heard }: Step, held: View, change: Change): void {
    const { id, state, incarnation } = change;
    const claim = `${member.id} marks ${id} ${state}@${incarnation}`;
    const worse = SEVERITY.indexOf(state) > SEVERITY.indexOf(held.state);
    const moved = incarnation > held.incarnation || (incarnation === held.incarnation && worse);
    assert(moved, 'swim-incarnation', `${claim} after ${held.state}@${held.incarnation}`);
    if (event.kind === 'tick' && state === 'dead') this.checkVerdict(member, held, change);
    const isTable = heard?.kind === 'sync' || heard?.kind === 'table';
    const isDeadByTable = isTable && state === 'dead' && held.state !== 'dead';
    assert(!isDeadByTable, 'swim-accuracy', `${claim}, based only on a table`);
    this.checkMove(member, held, change);
    const isDeath = heard?.updates.some((update) => update.id === id && update.state === 'dead');
    const isRevived = isTable && isDeath === true && state === 'suspect' && held.state === 'dead';
    assert(!isRevived, 'swim-accuracy', `${claim}, based on a dead record`);
    if (state === 'alive' && held.state !== 'alive') this.counts.returns++;
  }

  /** Rule 10. */
  private checkMove(member: SwimMember, held: View, { id, address }: Change): void {
    if (address === held.address || held.incarnation === 0 || held.state === 'left') return;
    const deadMs = held.state === 'dead' ? member.nowMs() - held.sinceMs : 0;
    const claim = `${member.id} moves ${id} from ${held.address} to ${address}`;
    const isFree = held.state === 'dead' && deadMs >= this.knobs.reclaimAfterMs;
    assert(isFree, 'swim-accuracy', `${claim}, ${held.state} for ${deadMs} ms`);
  }

  /** Rules 4 and 9: finds overdue suspicions and tombstones. */
  private checkOverdue(member: SwimMember, { views }: Observer): void {
    for (const [id, view] of views) {
      if (view.state === 'alive') continue;
      const lastedMs = member.nowMs() - view.sinceMs;
      const claim = `${member.id} has seen ${id} as ${view.state} for ${lastedMs} ms`;
      if (view.state !== 'suspect') {
        assert(lastedMs < this.knobs.forgetAfterMs, 'swim-bounds', claim);
        continue;
      }
      const accusers = member.state.suspicions.get(id)?.accusers.length ?? 1;
      const dueMs = view.timeoutsMs.max(accusers - 1);
      if (member.hasPausedOrLeft || lastedMs <= dueMs) continue;
      // After a late confirmation, the suspicion ends on the next tick.
      const isNew = view.lateAccusers !== accusers;
      assert(isNew, 'swim-completeness', `${claim} of ${dueMs}, with ${accusers} accusers`);
      view.lateAccusers = accusers;
    }
  }

  /** Rule 4. */
  private checkVerdict(member: SwimMember, held: View, { id, incarnation }: Change): void {
    const claim = `${member.id} marks ${id} dead@${incarnation}`;
    assert(held.state === 'suspect', 'swim-accuracy', `${claim} without an accusation`);
    const confirmations = this.accusations.confirmations(member, id, incarnation);
    const stalledMs = member.stalledMs - held.stalledMs;
    const lastedMs = member.nowMs() - held.sinceMs - stalledMs;
    const dueMs = held.timeoutsMs.min(confirmations);
    const after = `after ${lastedMs} of ${dueMs} ms, ${confirmations} confirmations`;
    assert(lastedMs >= dueMs, 'swim-accuracy', `${claim} ${after}`);
  }

  /** Rule 6. */
  private checkCalm(observer: SwimMember, change: Change, claim: string): void {
    const subject = this.members.get(change.id);
    if (change.incarnation === 0 || subject === undefined || !subject.isUp()) return;
    const isDead = change.state === 'dead';
    const isAccused = change.state === 'suspect' || isDead;
    assert(!this.isCalm || !isAccused, 'swim-accuracy', `${claim} though nothing is wrong`);
    const isProtected = this.isProtected?.(observer.id, change.id) ?? false;
    assert(!isDead || !isProtected, 'swim-accuracy', `${claim} though it is healthy`);
  }

  /** Rule 9. */
  private checkForgotten(
    member: SwimMember,
    { views }: Observer,
    { id }: Change,
    claim: string,
  ): void {
    this.counts.forgotten++;
    const held = views.get(id);
    if (held === undefined) return;
    const keptMs = member.nowMs() - held.sinceMs;
    const isOver = keptMs >= this.knobs.forgetAfterMs;
    const isFull = member.state.members.size >= this.knobs.membersMax;
    assert(isOver || isFull, 'swim-bounds', `${claim} after ${keptMs} ms`);
    if (isOver) return;
    for (const [other, { state, sinceMs }] of views) {
      const isOlder = (state === 'dead' || state === 'left') && sinceMs < held.sinceMs;
      assert(!isOlder, 'swim-bounds', `${claim} before ${other}, whose tombstone is older`);
    }
  }
}

/** Rule 12. Gossip gets no reply, or two members that see each other as dead would loop. */
function checkInformed(member: SwimMember, heard: Message, sent: readonly Message[]): void {
  const { kind, sender } = heard;
  if (kind === 'gossip' || sender.state === 'left' || member.hasLeft) return;
  const held = member.state.members.get(sender.id);
  if (held === undefined || isLive(held.state)) return;
  const isSent = sent.some(({ target }) => target === sender.id);
  const claim = `${member.id} does not inform sender ${sender.id} that it is marked ${held.state}`;
  assert(isSent, 'swim-accuracy', claim);
}

/** Rule 11. */
function checkAdvance(member: SwimMember, observer: Observer): void {
  const nowMs = member.nowMs();
  observer.ticks = nowMs === observer.tickedAtMs ? observer.ticks + 1 : 1;
  observer.tickedAtMs = nowMs;
  const isFew = observer.ticks <= TICKS_AT_ONCE_MAX;
  assert(isFew, 'swim-bounds', `${member.id} keeps requesting ticks at ${nowMs} ms`);
}
