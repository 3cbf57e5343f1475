/**
 * Dissemination (section 4.1 of the paper): updates are piggybacked on outgoing datagrams.
 *
 * 1. A changed or confirmed record is queued for broadcast. Each member that learns it sends it at
 *    most multiplier × ceil(log10(n + 1)) times. The least-sent goes first, the newest on a tie.
 * 2. No datagram exceeds the configured size. Updates that do not fit wait for the next one.
 * 3. Every datagram starts with the sender's own record, so a refutation is not queued.
 * 4. Every datagram to a member not considered alive carries its record, outside the count of rule
 *    1. So a suspect can refute in its ack to a ping (Lifeguard's buddy system), and a member
 *    declared dead learns which incarnation to exceed.
 * 5. A ping-request carries our record of its subject, and the helper probes that address. If the
 *    helper used its own record and the subject had moved, we would never declare the old address
 *    dead, and the id would stay bound to it forever.
 */
import { assert } from '../../base/assert.ts';
import type { NodeId } from '../../base/units.ts';
import {
  encodeMessage,
  HEADER_BYTES,
  type MessageKind,
  recordBytes,
  TRAILER_BYTES,
} from './message.ts';
import type { SwimOut, SwimState, Update } from './state.ts';
import { type Broadcast, liveCount, ownRecord, type Peer, recordOf } from './state.ts';

/** ceil(log10(count + 1)), at least 1, from a table: engines may differ in a logarithm's last bit. */
export function decimalDigits(count: number): number {
  const powers = [10, 100, 1000, 10_000];
  let digits = 1;
  for (const power of powers) if (count + 1 > power) digits++;
  return digits;
}

/** How many times a member sends each update. */
export const transmissionsMax = (state: SwimState): number =>
  state.config.gossipMultiplier * decimalDigits(liveCount(state));

/** Queues the record of `id` for broadcast, replacing any older one. */
export function spread(state: SwimState, id: NodeId): void {
  state.broadcastOrder++;
  state.broadcasts.set(id, { id, order: state.broadcastOrder, transmissions: 0 });
}

/** The fields of a datagram other than its updates. */
export interface Purpose {
  readonly kind: MessageKind;
  readonly sequence: number;
  /** 0 (NOBODY) when the kind has no subject. */
  readonly subject: NodeId;
}

/** Sends one datagram with as many updates as fit. */
export function send(state: SwimState, target: Peer, purpose: Purpose, out: SwimOut): void {
  const required = requiredRecords(state, target, purpose);
  sendRecords(
    state,
    target,
    { ...purpose, updates: [...required, ...takeBroadcasts(state, required)] },
    out,
  );
}

/** Sends one datagram with exactly these records. */
export function sendRecords(
  state: SwimState,
  target: Peer,
  content: Purpose & { readonly updates: readonly Update[] },
  out: SwimOut,
): void {
  assert(target.id !== state.config.id, 'internal', 'a datagram to ourselves');
  const { clusterId, datagramBytesMax } = state.config;
  const { kind, sequence, subject, updates } = content;
  const sender = ownRecord(state);
  const message = { kind, target: target.id, sequence, clusterId, subject, sender, updates };
  const bytes = encodeMessage(message);
  assert(bytes.length <= datagramBytesMax, 'swim-bounds', 'datagram above its bound');
  out.datagrams.push({ target: target.id, address: target.address, bytes });
}

/** Bytes available in a datagram for records other than our own. */
export function capacityBytes(state: SwimState): number {
  const { datagramBytesMax } = state.config;
  return datagramBytesMax - HEADER_BYTES - TRAILER_BYTES - recordBytes(ownRecord(state));
}

/** The records that a datagram must carry (rules 4 and 5). */
function requiredRecords(state: SwimState, target: Peer, purpose: Purpose): Update[] {
  const required: Update[] = [];
  const held = state.members.get(target.id);
  if (held !== undefined && held.state !== 'alive') required.push(recordOf(state, held, 0));
  if (purpose.kind === 'ping-request') {
    const subject = state.members.get(purpose.subject);
    assert(subject !== undefined, 'internal', 'a ping-request for an unknown member');
    required.push(recordOf(state, subject, 0));
  }
  return required;
}

/** Picks updates for one datagram and counts them as sent. Skips those already included. */
function takeBroadcasts(state: SwimState, required: readonly Update[]): Update[] {
  const chosen: Update[] = [];
  if (state.broadcasts.size === 0) return chosen;
  let free = capacityBytes(state);
  for (const update of required) free -= recordBytes(update);
  for (const broadcast of [...state.broadcasts.values()].sort(leastSentThenFreshest)) {
    const member = state.members.get(broadcast.id);
    assert(member !== undefined, 'swim-bounds', 'an update for an unknown member');
    if (required.some((update) => update.id === broadcast.id)) continue;
    const update = recordOf(state, member, broadcast.transmissions);
    if (recordBytes(update) > free) continue;
    free -= recordBytes(update);
    chosen.push(update);
    countTransmission(state, broadcast);
  }
  return chosen;
}

function countTransmission(state: SwimState, broadcast: Broadcast): void {
  broadcast.transmissions++;
  if (broadcast.transmissions >= transmissionsMax(state)) state.broadcasts.delete(broadcast.id);
}

const leastSentThenFreshest = (left: Broadcast, right: Broadcast): number =>
  left.transmissions - right.transmissions || right.order - left.order;
