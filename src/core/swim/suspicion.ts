/**
 * Suspicion (section 4.2 of the paper): a member gets time to refute before it is declared dead.
 *
 * 1. A new suspicion starts one timer for its (member, incarnation). A duplicate neither restarts
 *    the timer nor spreads again.
 * 2. The minimum timeout is multiplier × bits(n) × period. Gossip needs O(log n) periods to reach
 *    the suspect, and the refutation needs as long to return.
 * 3. With a single accuser the timeout is `suspicionStretch` times the minimum, because the accuser
 *    may be the slow one. Each further accuser of the same incarnation is a confirmation, and the
 *    timeout shrinks logarithmically (Lifeguard):
 *
 *      max - (max - min) × log(confirmations + 1) / log(wanted + 1)
 *
 *    The first accuser and duplicates do not count. Each confirmation is broadcast again.
 * 4. `wanted` is `confirmationsMax`, but at most half of the other members, so a live majority can
 *    always reach the minimum. With two members it is 0.
 * 5. An expired timer acts only if its suspicion is still current. A refutation does not cancel the
 *    timer, because then a stale claim could cancel it too.
 */
import { assert } from '../../base/assert.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import {
  CONFIRMATIONS_LIMIT,
  liveCount,
  type Suspicion,
  type SwimState,
  type Update,
} from './state.ts';

/** 1000 × log2 of 1, 2, 3 …: engines may differ in the last bit of a logarithm. */
const LOG2_MILLI = [0, 1000, 1585, 2000, 2322, 2585, 2807, 3000] as const;

/** Bits of `count`: the least b with count < 2^b. An integer stand-in for the logarithm. */
export function bitLength(count: number): number {
  let bits = 0;
  for (let rest = count; rest > 0; rest = Math.floor(rest / 2)) bits++;
  return bits;
}

/** Rule 2. */
export function suspicionTimeoutMsMin(state: SwimState): number {
  const { suspicionMultiplier, probePeriodMs } = state.config;
  return suspicionMultiplier * bitLength(liveCount(state)) * probePeriodMs;
}

/** Rule 4. */
export function confirmationsWanted(state: SwimState): number {
  const half = Math.floor((liveCount(state) - 1) / 2);
  return Math.min(state.config.confirmationsMax, half);
}

/** Rule 3, in whole milliseconds. */
export function suspicionTimeoutMs(suspicion: Suspicion, stretch: number): number {
  const { timeoutMsMin, confirmationsWanted: wanted, accusers } = suspicion;
  const confirmations = accusers.length - 1;
  assert(confirmations <= wanted, 'swim-bounds', 'more confirmations than wanted');
  assert(wanted <= CONFIRMATIONS_LIMIT, 'swim-bounds', 'beyond the logarithm table');
  if (wanted === 0) return timeoutMsMin;
  const slackMs = timeoutMsMin * (stretch - 1);
  const share = (slackMs * LOG2_MILLI[confirmations]!) / LOG2_MILLI[wanted]!;
  return timeoutMsMin + slackMs - Math.floor(share);
}

/** Starts the timer for a newly accepted suspicion. */
export function armSuspicion(state: SwimState, accusation: Update, now: number): void {
  const { id, incarnation, accuser } = accusation;
  assert(accuser !== NOBODY, 'internal', 'a suspicion without an accuser');
  const suspicion: Suspicion = {
    incarnation,
    armedAtMs: now,
    deadlineMs: now,
    timeoutMsMin: suspicionTimeoutMsMin(state),
    confirmationsWanted: confirmationsWanted(state),
    accusers: [accuser],
  };
  suspicion.deadlineMs += suspicionTimeoutMs(suspicion, state.config.suspicionStretch);
  state.suspicions.set(id, suspicion);
}

/** If the claim confirms the current suspicion, shortens the timeout and returns true. */
export function confirmSuspicion(state: SwimState, accusation: Update, now: number): boolean {
  const suspicion = state.suspicions.get(accusation.id);
  if (suspicion === undefined || suspicion.incarnation !== accusation.incarnation) return false;
  const { accusers, armedAtMs } = suspicion;
  if (accusers.length > suspicion.confirmationsWanted) return false;
  if (accusers.includes(accusation.accuser)) return false;
  accusers.push(accusation.accuser);
  state.counters.confirmations++;
  const timeoutMs = suspicionTimeoutMs(suspicion, state.config.suspicionStretch);
  // Never in the past: a long-overdue deadline would look like a local stall (step.ts).
  suspicion.deadlineMs = Math.max(now, armedAtMs + timeoutMs);
  return true;
}

/** Removes expired timers and returns the resulting `dead` claims, sorted by id. */
export function takeVerdicts(state: SwimState, now: number): Update[] {
  const due: NodeId[] = [];
  for (const [id, { deadlineMs }] of state.suspicions) if (deadlineMs <= now) due.push(id);
  const verdicts: Update[] = [];
  for (const id of due.sort(ascending)) {
    const suspicion = state.suspicions.get(id)!;
    state.suspicions.delete(id);
    const member = state.members.get(id);
    if (member === undefined) continue;
    if (member.state !== 'suspect' || member.incarnation !== suspicion.incarnation) continue;
    const { incarnation, address } = member;
    verdicts.push({ id, state: 'dead', incarnation, address, accuser: NOBODY });
  }
  return verdicts;
}

export function earliestSuspicionMs(state: SwimState): number {
  let earliest = Number.POSITIVE_INFINITY;
  for (const { deadlineMs } of state.suspicions.values()) {
    if (deadlineMs < earliest) earliest = deadlineMs;
  }
  return earliest;
}

/** A local stall does not count against suspects. */
export function postponeSuspicions(state: SwimState, stallMs: number): void {
  for (const suspicion of state.suspicions.values()) {
    suspicion.armedAtMs += stallMs;
    suspicion.deadlineMs += stallMs;
  }
}

export const ascending = (left: NodeId, right: NodeId): number => left - right;
