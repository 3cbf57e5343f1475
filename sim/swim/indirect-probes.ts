/**
 * Checks indirect probes, on the requester and on its helpers.
 *
 * swim-accuracy
 *   1. The requester asks only helpers it sees as alive, never the target, and each once per probe.
 *   2. It asks after the probe timeout, scaled by its health score, or at once if the send to the
 *      target failed. No other failure triggers a request.
 *   3. A helper pings the subject in the same step, unless it is at its request limit.
 *   4. A helper sends a nack after the unscaled timeout. If it waited longer, the requester would
 *      count it as silent too. It sends no nack after it forwarded an ack.
 *   5. A restarted process uses different sequence numbers, so that old acks do not match.
 */
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/base/units.ts';
import type { Message } from '../../src/core/swim/message.ts';
import { RELAYS_MAX, type SwimEvent, type SwimOut } from '../../src/core/swim/state.ts';
import type { SwimMember } from './member.ts';

interface Request {
  readonly requester: NodeId;
  readonly sequence: number;
  readonly subject: NodeId;
  /** The sequence number of the helper's ping. */
  readonly pingSequence: number;
  readonly dueMs: number;
  readonly period: number;
  isAnswered: boolean;
}

interface Ping {
  readonly target: NodeId;
  readonly dueMs: number;
  readonly asked: Set<NodeId>;
}

/** The requests that one process received, and its own probe. */
interface ProbeState {
  readonly epoch: number;
  requests: Request[];
  ping: Ping | null;
}

export class IndirectProbes {
  private readonly probeTimeoutMs: number;
  private readonly probes = new Map<NodeId, ProbeState>();
  /** The first ping sequence number of each member's latest process. */
  private readonly firstSequences = new Map<NodeId, number>();

  constructor(probeTimeoutMs: number) {
    this.probeTimeoutMs = probeTimeoutMs;
  }

  /** Checks a step. `heard` is the message that the member accepted, if any. */
  check(
    member: SwimMember,
    step: { readonly event: SwimEvent; readonly out: SwimOut },
    heard: Message | null,
    sent: readonly Message[],
  ): void {
    const { event } = step;
    const probes = this.probesOf(member);
    if (event.kind === 'leave') probes.requests = [];
    for (const message of sent) {
      if (message.kind === 'ping-request') this.checkAsked(member, probes, step, message);
      if (message.kind === 'nack') checkNack(member, probes, message);
      if (message.kind === 'ping' && event.kind === 'tick') {
        if (probes.ping === null) this.checkNumbered(member, message);
        const dueMs = member.nowMs() + this.probeTimeoutMs * (member.state.health + 1);
        probes.ping = { target: message.target, dueMs, asked: new Set() };
      }
    }
    if (heard?.kind === 'ack') noteAnswer(probes, heard);
    if (heard?.kind === 'ping-request') this.takeRequest(member, probes, heard, sent);
    if (event.kind === 'tick') checkDue(member, probes);
  }

  /** Rule 5. */
  private checkNumbered({ id }: SwimMember, { sequence }: Message): void {
    const isAnother = this.firstSequences.get(id) !== sequence;
    assert(isAnother, 'swim-accuracy', `${id} reuses its ping sequence numbers after a restart`);
    this.firstSequences.set(id, sequence);
  }

  /** Rules 1 and 2. */
  private checkAsked(
    member: SwimMember,
    { ping }: ProbeState,
    { event, out }: { readonly event: SwimEvent; readonly out: SwimOut },
    { target, subject }: Message,
  ): void {
    const claim = `${member.id} asks ${target} to help with ${subject}`;
    const isProbed = ping !== null && ping.target === subject && target !== subject;
    assert(isProbed, 'swim-accuracy', `${claim}, which it does not probe`);
    assert(!ping.asked.has(target), 'swim-accuracy', `${claim} twice`);
    ping.asked.add(target);
    const held = member.state.members.get(target)?.state;
    // The step may change the helper's state after it sends the request.
    const isTrusted = held === 'alive' || out.changes.some(({ id }) => id === target);
    assert(isTrusted, 'swim-accuracy', `${claim}, but sees it as ${held}`);
    const isRefused = event.kind === 'send-failed' && event.peer === subject;
    const isTime = isRefused || member.nowMs() >= ping.dueMs;
    assert(isTime, 'swim-accuracy', `${claim} before its timeout`);
  }

  /** Rule 3. */
  private takeRequest(
    member: SwimMember,
    probes: ProbeState,
    { sender, sequence, subject, updates }: Message,
    sent: readonly Message[],
  ): void {
    if (member.hasLeft || subject === member.id) return;
    if (!updates.some(({ id }) => id === subject)) return;
    const { period } = member.state;
    probes.requests = probes.requests.filter((request) => request.period + 1 >= period);
    const ping = sent.find(({ kind, target }) => kind === 'ping' && target === subject);
    if (ping === undefined) {
      const isBusy = probes.requests.length >= RELAYS_MAX;
      const claim = `${member.id} does not ping ${subject} for ${sender.id}`;
      assert(isBusy, 'swim-accuracy', `${claim}, with ${probes.requests.length} requests`);
      return;
    }
    const dueMs = member.nowMs() + this.probeTimeoutMs;
    const known = { requester: sender.id, sequence, subject, pingSequence: ping.sequence };
    probes.requests.push({ ...known, dueMs, period, isAnswered: false });
  }

  private probesOf(member: SwimMember): ProbeState {
    const known = this.probes.get(member.id);
    if (known !== undefined && known.epoch === member.epoch) return known;
    const probes: ProbeState = { epoch: member.epoch, requests: [], ping: null };
    this.probes.set(member.id, probes);
    return probes;
  }
}

function noteAnswer({ requests }: ProbeState, { sequence, sender }: Message): void {
  for (const request of requests) {
    if (request.pingSequence !== sequence || request.subject !== sender.id) continue;
    request.isAnswered = true;
  }
}

/** Rule 4. */
function checkNack(member: SwimMember, { requests }: ProbeState, nack: Message): void {
  const { target, sequence, subject } = nack;
  const asked = requests.filter(
    (request) => request.requester === target && request.sequence === sequence,
  );
  if (asked.length === 0) return;
  const open = asked.find((request) => !request.isAnswered);
  const claim = `${member.id} sends ${target} a nack for ${subject}`;
  assert(open !== undefined, 'swim-accuracy', `${claim}, but has its ack`);
  open.isAnswered = true;
}

/** Rule 4. */
function checkDue(member: SwimMember, { requests }: ProbeState): void {
  for (const { requester, subject, dueMs, isAnswered } of requests) {
    const claim = `${member.id} has not sent ${requester} a nack for ${subject}`;
    assert(isAnswered || dueMs > member.nowMs(), 'swim-accuracy', claim);
  }
}
