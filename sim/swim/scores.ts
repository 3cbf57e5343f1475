/**
 * Recomputes a member's local health score (Lifeguard) from the messages it sent and received.
 *
 * - An acknowledged probe subtracts 1.
 * - A failed probe adds 1 per silent helper, or 1 if the member asked no helper.
 * - A refutation adds 1.
 *
 * swim-accuracy: the member's own score equals the recomputed one.
 */
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/base/units.ts';
import type { Message } from '../../src/core/swim/message.ts';
import type { SwimEvent, SwimOut } from '../../src/core/swim/state.ts';
import type { SwimMember } from './member.ts';

interface Outstanding {
  readonly target: NodeId;
  readonly sequence: number;
  readonly silent: Set<NodeId>;
  asked: number;
}

interface Score {
  readonly epoch: number;
  health: number;
  period: number;
  probe: Outstanding | null;
}

export class Scores {
  private readonly healthMax: number;
  private readonly scores = new Map<NodeId, Score>();

  constructor(healthMax: number) {
    this.healthMax = healthMax;
  }

  /** Checks a step. `heard` is the message that the member accepted, if any. */
  check(
    member: SwimMember,
    step: { readonly event: SwimEvent; readonly out: SwimOut },
    heard: Message | null,
    sent: readonly Message[],
  ): void {
    const score = this.scoreOf(member);
    if (heard !== null) this.read(member, score, heard, step.out);
    if (step.event.kind === 'leave') score.probe = null;
    if (member.state.period > score.period) this.endPeriod(member, score);
    for (const message of sent) note(score, message, step.event);
    const { health } = member.state;
    const claim = `${member.id} has health score ${health}, expected ${score.health}`;
    assert(health === score.health, 'swim-accuracy', claim);
  }

  private read(member: SwimMember, score: Score, heard: Message, out: SwimOut): void {
    const accusations = heard.updates.filter(
      ({ id, state }) => id === member.id && (state === 'suspect' || state === 'dead'),
    );
    const refutations = out.changes.filter(({ id }) => id === member.id);
    this.add(score, Math.min(accusations.length, refutations.length));
    const { probe } = score;
    if (probe === null || heard.sequence !== probe.sequence) return;
    if (heard.subject !== probe.target) return;
    if (heard.kind === 'nack') probe.silent.delete(heard.sender.id);
    if (heard.kind !== 'ack') return;
    this.add(score, -1);
    score.probe = null;
  }

  private endPeriod(member: SwimMember, score: Score): void {
    score.period = member.state.period;
    const { probe } = score;
    score.probe = null;
    if (probe !== null) this.add(score, probe.asked === 0 ? 1 : probe.silent.size);
  }

  private add(score: Score, by: number): void {
    score.health = Math.min(this.healthMax, Math.max(0, score.health + by));
  }

  private scoreOf(member: SwimMember): Score {
    const known = this.scores.get(member.id);
    if (known !== undefined && known.epoch === member.epoch) return known;
    const score = { epoch: member.epoch, health: 0, period: 0, probe: null };
    this.scores.set(member.id, score);
    return score;
  }
}

function note(score: Score, message: Message, event: SwimEvent): void {
  const { kind, target, sequence, subject } = message;
  if (kind === 'ping' && event.kind === 'tick') {
    score.probe = { target, sequence, silent: new Set(), asked: 0 };
  }
  const { probe } = score;
  if (kind !== 'ping-request' || probe === null || subject !== probe.target) return;
  probe.asked++;
  probe.silent.add(target);
}

/** A sender's address must match its id, unless it left or its id can be reclaimed. */
export function isAccepted(member: SwimMember, { target, sender }: Message): boolean {
  const held = member.state.members.get(sender.id);
  if (target !== member.id) return false;
  if (held === undefined || held.address === sender.address || held.state === 'left') return true;
  const { reclaimAfterMs } = member.state.config;
  return held.state === 'dead' && member.nowMs() - held.sinceMs >= reclaimAfterMs;
}
