/**
 * The entry point of the SWIM machine. It dispatches events to the other files.
 *
 *   message.ts    bytes ⇄ messages            rumour.ts     received claims, refutation
 *   members.ts    the table and its merge     suspicion.ts  timers between suspect and dead
 *   gossip.ts     piggybacked updates         probe.ts      ping, ping-request, ack, nack
 *   exchange.ts   full sync, join, leave      health.ts     local health
 *   check.ts      invariants
 */
import { unreachable } from '../../base/assert.ts';
import { nextBelow } from '../../base/prng.ts';
import { type Millis, millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { checkSwim } from './check.ts';
import { announceLeave, answerSync, exchangeTables, join, leave, tellSender } from './exchange.ts';
import { forgetExpired, isStranger, learn, mayHoldAddress, setMembers } from './members.ts';
import { decodeMessage, type Message } from './message.ts';
import {
  answerPing,
  askHelpers,
  earliestNackMs,
  finishProbe,
  forgetRelays,
  relayPing,
  sendFailed,
  sendNacks,
  startProbe,
  takeAck,
  takeNack,
} from './probe.ts';
import { receiveClaims } from './rumour.ts';
import {
  initSwim,
  type SwimConfig,
  type SwimEvent,
  type SwimOut,
  type SwimState,
} from './state.ts';
import { earliestSuspicionMs, postponeSuspicions, takeVerdicts } from './suspicion.ts';

export const swim: Core<SwimConfig, SwimState, SwimEvent, SwimOut> = {
  init: initSwim,
  step,
  deadline,
  check: checkSwim,
};

function step(state: SwimState, event: SwimEvent, now: Millis, out: SwimOut): void {
  switch (event.kind) {
    case 'tick':
      tick(state, now, out);
      break;
    case 'datagram':
      receive(state, event.bytes, now, out);
      break;
    case 'send-failed':
      sendFailed(state, event.peer, now, out);
      break;
    case 'leave':
      leave(state, out);
      break;
    case 'members':
      setMembers(state, event.peers, now, out);
      break;
    case 'join':
      join(state, event.peers, out);
      break;
    default:
      unreachable(event);
  }
}

function deadline(state: SwimState): Millis {
  if (state.tickedAtMs === null) return millis(0);
  if (state.left) return state.leavePeriodsLeft > 0 ? millis(state.periodEndsAtMs) : NEVER;
  const helpersAtMs = state.probe?.helpersAtMs ?? NEVER;
  const othersAtMs = Math.min(earliestSuspicionMs(state), earliestNackMs(state));
  return millis(Math.min(state.periodEndsAtMs, helpersAtMs, othersAtMs));
}

function tick(state: SwimState, now: Millis, out: SwimOut): void {
  if (state.tickedAtMs === null) {
    // Members that start together must not probe in lockstep.
    state.periodEndsAtMs = now + nextBelow(state.prng, state.config.probePeriodMs);
    if (!state.left) exchangeTables(state, out);
  } else {
    compensateStall(state, now);
  }
  forgetExpired(state, now, out);
  if (state.left) leavingTick(state, now, out);
  else detectionTick(state, now, out);
  state.tickedAtMs = now;
}

/**
 * A local stall must not count against peers: their acks may be unread in our queue. Postpones all
 * timers by the stall plus one probe timeout.
 */
function compensateStall(state: SwimState, now: Millis): void {
  const lateMs = now - deadline(state);
  const { probePeriodMs, probeTimeoutMs } = state.config;
  if (lateMs <= probePeriodMs) return;
  const stallMs = lateMs + probeTimeoutMs;
  postponeSuspicions(state, stallMs);
  state.periodEndsAtMs += stallMs;
  if (state.probe !== null && state.probe.helpersAtMs !== null) state.probe.helpersAtMs += stallMs;
}

function detectionTick(state: SwimState, now: Millis, out: SwimOut): void {
  const helpersAtMs = state.probe?.helpersAtMs ?? NEVER;
  if (helpersAtMs <= now) askHelpers(state, now, out);
  sendNacks(state, now, out);
  for (const verdict of takeVerdicts(state, now)) learn(state, verdict, now, out);
  if (state.periodEndsAtMs > now) return;
  finishProbe(state, now, out);
  state.period++;
  state.periodEndsAtMs = now + state.config.probePeriodMs;
  forgetRelays(state);
  startProbe(state, now, out);
  exchangeTables(state, out);
}

function leavingTick(state: SwimState, now: Millis, out: SwimOut): void {
  if (state.periodEndsAtMs > now || state.leavePeriodsLeft === 0) return;
  state.periodEndsAtMs = now + state.config.probePeriodMs;
  announceLeave(state, out);
}

function receive(state: SwimState, bytes: Uint8Array, now: Millis, out: SwimOut): void {
  const message = decodeMessage(bytes);
  if (message === null) state.counters.malformed++;
  else if (isForUs(state, message, now)) handle(state, message, now, out);
}

/**
 * Whether the datagram is for this cluster and member, from an address that may use the sender's
 * id.
 */
function isForUs(state: SwimState, message: Message, now: Millis): boolean {
  const { config, counters } = state;
  if (message.clusterId !== config.clusterId) {
    counters.foreignCluster++;
    return false;
  }
  const { id } = message.sender;
  if (message.target !== config.id || id === config.id || isStranger(state, id)) {
    counters.misaddressed++;
    return false;
  }
  const held = state.members.get(message.sender.id);
  if (held === undefined || mayHoldAddress(state, message.sender, held, now)) return true;
  counters.addressConflicts++;
  return false;
}

function handle(state: SwimState, message: Message, now: Millis, out: SwimOut): void {
  receiveClaims(state, message, now, out);
  switch (message.kind) {
    case 'ping':
      answerPing(state, message, out);
      break;
    case 'sync':
      answerSync(state, message, out);
      break;
    case 'ack':
      takeAck(state, message, now, out);
      break;
    case 'ping-request':
      relayPing(state, message, now, out);
      break;
    case 'nack':
      takeNack(state, message);
      break;
    case 'table':
      state.joined = true;
      break;
    case 'gossip':
      break;
    default:
      unreachable(message.kind);
  }
  tellSender(state, message, out);
}
