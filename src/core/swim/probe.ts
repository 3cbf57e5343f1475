/**
 * Failure detection (sections 3.1 and 4.3 of the paper).
 *
 *   period starts            + probe timeout                       period ends
 *   |-- ping target ---------|-- ping-request to k helpers --------|-- no ack: suspect
 *                                helper pings target, relays ack,
 *                                or after its own timeout a nack
 *
 * 1. One probe per period. A round visits every live member once and is then reshuffled. So each
 *    member is probed within 2n - 1 periods, in an unpredictable order.
 * 2. An ack counts only if it has the current probe's sequence and target. A late ack from an
 *    earlier period is ignored.
 * 3. Helpers get two timeouts before the target is suspected, however late they were asked. Both
 *    waits grow with the local health score (health.ts).
 * 4. A suspicion carries the incarnation known when the ping was sent, so it cannot override a
 *    later refutation.
 * 5. A suspect is probed like any other member, but only its own refutation clears it (rumour.ts).
 * 6. A helper that times out sends a nack, which shows that the fault is not the requester's. It
 *    still forwards an ack that arrives later.
 */
import { assert } from '../../base/assert.ts';
import { nextBelow, shuffle } from '../../base/prng.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import { send } from './gossip.ts';
import { improveHealth, scaledTimeout, worsenHealth } from './health.ts';
import { learn } from './members.ts';
import type { Message } from './message.ts';
import {
  liveCount,
  type Peer,
  type Probe,
  RELAYS_MAX,
  type Relay,
  type SwimOut,
  type SwimState,
} from './state.ts';

export function startProbe(state: SwimState, now: number, out: SwimOut): void {
  assert(state.probe === null, 'swim-completeness', 'the last probe was not finished');
  const id = nextInRound(state);
  if (id === null) return;
  const member = state.members.get(id)!;
  member.probeByPeriod = state.period + 2 * liveCount(state);
  const sequence = nextSequence(state);
  state.probe = {
    target: id,
    sequence,
    incarnation: member.incarnation,
    startedAtMs: now,
    helpersAtMs: now + scaledTimeout(state, state.config.probeTimeoutMs),
    helpersAsked: 0,
    silentHelpers: [],
  };
  state.periodEndsAtMs = now + scaledTimeout(state, state.config.probePeriodMs);
  send(state, member, { kind: 'ping', sequence, subject: NOBODY }, out);
}

function nextInRound(state: SwimState): NodeId | null {
  if (state.round.length === 0) return null;
  if (state.cursor >= state.round.length) {
    shuffle(state.prng, state.round);
    state.cursor = 0;
  }
  const id = state.round[state.cursor]!;
  state.cursor++;
  return id;
}

/** Starts indirect probes after the direct ping timed out or could not be sent. */
export function askHelpers(state: SwimState, now: number, out: SwimOut): void {
  const { probe } = state;
  assert(probe !== null && probe.helpersAtMs !== null, 'internal', 'helpers asked twice');
  probe.helpersAtMs = null;
  const { sequence, target } = probe;
  // The target may have been removed from the table meanwhile.
  if (!state.members.has(target)) return;
  const enoughMs = now + scaledTimeout(state, 2 * state.config.probeTimeoutMs);
  state.periodEndsAtMs = Math.max(state.periodEndsAtMs, enoughMs);
  for (const helper of chooseAlive(state, state.config.helpersMax, target)) {
    probe.helpersAsked++;
    probe.silentHelpers.push(helper.id);
    send(state, helper, { kind: 'ping-request', sequence, subject: target }, out);
  }
}

/** Picks up to `count` alive members other than `except`, uniformly at random. */
export function chooseAlive(state: SwimState, count: number, except: NodeId): Peer[] {
  const candidates: Peer[] = [];
  for (const id of state.round) {
    const member = state.members.get(id)!;
    if (id !== except && member.state === 'alive') candidates.push(member);
  }
  const chosen: Peer[] = [];
  while (chosen.length < count && candidates.length > 0) {
    const place = nextBelow(state.prng, candidates.length);
    chosen.push(candidates[place]!);
    candidates.splice(place, 1);
  }
  return chosen;
}

/** At the end of the period, suspects the target of an unanswered probe. */
export function finishProbe(state: SwimState, now: number, out: SwimOut): void {
  const { probe } = state;
  if (probe === null) return;
  state.probe = null;
  state.counters.failedProbes++;
  worsenHealth(state, probe.helpersAsked === 0 ? 1 : probe.silentHelpers.length);
  const target = state.members.get(probe.target);
  if (target === undefined) return;
  const { id, address } = target;
  const { incarnation } = probe;
  const accuser = state.config.id;
  learn(state, { id, state: 'suspect', incarnation, address, accuser }, now, out);
}

/** A send to `peer` failed locally, so there is no need to wait for a direct ping to it. */
export function sendFailed(state: SwimState, peer: NodeId, now: number, out: SwimOut): void {
  const { probe } = state;
  if (probe === null || probe.target !== peer || probe.helpersAtMs === null) return;
  askHelpers(state, now, out);
}

export function answerPing(state: SwimState, ping: Message, out: SwimOut): void {
  const { sequence } = ping;
  send(state, ping.sender, { kind: 'ack', sequence, subject: state.config.id }, out);
}

/** As a helper: pings the subject at the address in the request, and records the requester. */
export function relayPing(state: SwimState, request: Message, now: number, out: SwimOut): void {
  const subject = request.updates.find((update) => update.id === request.subject);
  if (state.left || subject === undefined || subject.id === state.config.id) return;
  const relay: Relay = {
    subject: subject.id,
    requester: request.sender.id,
    requesterAddress: request.sender.address,
    requesterSequence: request.sequence,
    bornPeriod: state.period,
    nackAtMs: now + state.config.probeTimeoutMs,
  };
  if (state.relays.size >= RELAYS_MAX) {
    state.counters.relaysFull++;
    answerRequest(state, 'nack', relay, out);
    return;
  }
  const sequence = nextSequence(state);
  state.relays.set(sequence, relay);
  send(state, subject, { kind: 'ping', sequence, subject: NOBODY }, out);
}

/** An ack completes our own probe, or is forwarded to the requester of a relayed one. */
export function takeAck(state: SwimState, ack: Message, now: number, out: SwimOut): void {
  const { probe } = state;
  if (probe !== null && answers(ack, probe)) {
    const usualEndMs = probe.startedAtMs + state.config.probePeriodMs;
    state.periodEndsAtMs = Math.min(state.periodEndsAtMs, Math.max(now, usualEndMs));
    state.probe = null;
    improveHealth(state);
    return;
  }
  const relay = state.relays.get(ack.sequence);
  if (relay === undefined || ack.sender.id !== relay.subject) return;
  state.relays.delete(ack.sequence);
  answerRequest(state, 'ack', relay, out);
}

const answers = ({ sequence, subject }: Message, probe: Probe): boolean =>
  sequence === probe.sequence && subject === probe.target;

/** Sends the result of a ping-request to its requester. */
function answerRequest(state: SwimState, kind: 'ack' | 'nack', relay: Relay, out: SwimOut): void {
  const requester = { id: relay.requester, address: relay.requesterAddress };
  const sequence = relay.requesterSequence;
  send(state, requester, { kind, sequence, subject: relay.subject }, out);
}

/** A helper received our request and could not reach the target either. */
export function takeNack(state: SwimState, nack: Message): void {
  const { probe } = state;
  if (probe === null || !answers(nack, probe)) return;
  const place = probe.silentHelpers.indexOf(nack.sender.id);
  if (place < 0) return;
  probe.silentHelpers.splice(place, 1);
  state.counters.nacks++;
}

/** Sends nacks for the relayed pings that timed out (rule 6). */
export function sendNacks(state: SwimState, now: number, out: SwimOut): void {
  for (const relay of state.relays.values()) {
    if (relay.nackAtMs === null || relay.nackAtMs > now) continue;
    relay.nackAtMs = null;
    answerRequest(state, 'nack', relay, out);
  }
}

export function earliestNackMs(state: SwimState): number {
  let earliest = Number.POSITIVE_INFINITY;
  for (const { nackAtMs } of state.relays.values()) {
    if (nackAtMs !== null && nackAtMs < earliest) earliest = nackAtMs;
  }
  return earliest;
}

/** A relayed answer is of no use once the requester's period is over. */
export function forgetRelays(state: SwimState): void {
  for (const [sequence, relay] of state.relays) {
    if (relay.bornPeriod + 1 < state.period) state.relays.delete(sequence);
  }
}

function nextSequence(state: SwimState): number {
  state.sequence = (state.sequence + 1) >>> 0;
  return state.sequence;
}
