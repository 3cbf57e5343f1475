/**
 * Decides whether a call starts, and whether a stream goes on.
 *
 * A call waits while the node boots, catches up with its users, or has its token checked. It gets an
 * error after the request timeout. Its messages wait with it, and keep their order.
 */

import { ETCD_ERROR } from '../../core/etcd/errors.ts';
import { etcdSpace } from '../../core/features/etcd/public.ts';
import type { Call, CallEvent } from '../../core/protocol/grpc/call.ts';
import { CALL_WORK } from '../../core/protocol/http/state.ts';
import { NOT_READY, USER_CHANGED } from './errors.ts';
import { hasRoomFor, refuseAtLimit, streamBytesOf } from './limits.ts';
import { isUnchanged } from './logins.ts';
import { STARTS } from './methods.ts';
import { dismissal, hasState, isLeaderless, obstacleOf } from './readiness.ts';
import { endStream } from './replies.ts';
import { type EtcdNode, type Stream, storeOf } from './state.ts';

/** The memory of a waiting event without its message. */
const EVENT_BYTES = 128;

export interface WaitingCall {
  readonly since: number;
  readonly events: CallEvent[];
  bytes: number;
}

export function takeEvent(node: EtcdNode, event: CallEvent): void {
  const { etcd } = node;
  const { call, kind } = event;
  const stream = call.owner as Stream | null;
  const waiting = etcd.waiting.size > 0 ? etcd.waiting.get(call) : undefined;
  if (stream !== null) {
    if (kind === 'cancel') endStream(node, stream, null);
    else if (call.isOpen) stream.take(event);
  } else if (waiting !== undefined) wait(node, waiting, event);
  else if (kind === 'cancel') etcd.health.forget(call);
  else if (kind === 'begin' || (kind === 'message' && call.method.shape !== 'streams')) {
    etcd.replies.calls[call.method.number]!++;
    if (call.isOpen && !tryStart(node, event)) {
      wait(node, { since: node.now, events: [], bytes: 0 }, event);
    }
  }
}

/** Starts the call, or ends it with an error. Returns false if the call must wait. */
function tryStart(node: EtcdNode, { call, bytes }: CallEvent): boolean {
  const { logins, replies } = node.etcd;
  const { name, shape } = call.method;
  if (name === 'HealthCheck' || name === 'HealthList' || name === 'HealthWatch') {
    node.etcd.health.start(node, call, bytes);
    return true;
  }
  const error = obstacleOf(node, call.needsLeader);
  if (error === NOT_READY) return false;
  if (error !== null) {
    replies.fail(call, error);
    return true;
  }
  if (shape !== 'unary' && !hasRoomFor(node, call)) {
    replies.fail(call, refuseAtLimit(node, call, 'etcd-streams'));
    return true;
  }
  etcdSpace(storeOf(node));
  if (name === 'Authenticate') {
    logins.authenticate(node, call, bytes);
    return true;
  }
  const user = logins.userOf(node, call);
  if (user === null) return false;
  if ('code' in user) replies.fail(call, user);
  else STARTS[name](node, { call, user }, bytes);
  return true;
}

function wait(node: EtcdNode, waiting: WaitingCall, { kind, call, bytes }: CallEvent): void {
  const { etcd } = node;
  etcd.waiting.set(call, waiting);
  waiting.events.push({ kind, call, bytes: new Uint8Array(bytes) });
  const held = bytes.length + (waiting.bytes === 0 ? streamBytesOf(call) : EVENT_BYTES);
  waiting.bytes += held;
  etcd.waitingBytes += held;
  if (call.isOpen && etcd.waitingBytes > node.config.waitingBytesMax) {
    etcd.replies.fail(call, refuseAtLimit(node, call, 'etcd-waiting-calls'));
  }
  if (!call.isOpen) endWait(node, call, waiting);
}

function endWait({ etcd }: EtcdNode, call: Call, { bytes }: WaitingCall): void {
  etcd.waiting.delete(call);
  etcd.waitingBytes -= bytes;
}

/** The calls that start use what the turn's new requests have left of its budget, but one always may. */
export function reviewWaiting(node: EtcdNode): void {
  const { etcd, now, config } = node;
  const { budget } = node.connections.intake;
  for (const [call, waiting] of etcd.waiting) {
    const { since, events } = waiting;
    if (call.isOpen && !tryStart(node, events[0]!)) {
      if (now - since < config.requestTimeoutMs) continue;
      etcd.replies.fail(call, NOT_READY);
    }
    endWait(node, call, waiting);
    for (const event of events.slice(1)) takeEvent(node, event);
    budget.spent += CALL_WORK * events.length + waiting.bytes;
    if (!budget.isSpent) continue;
    etcd.reviewAt = now;
    return;
  }
}

/** Ends the streams that cannot go on. It visits them only if some may have to. */
export function reviewStreams(node: EtcdNode): void {
  const { etcd } = node;
  const { revision } = node.connections.logins.users;
  const fault = dismissal(node) ?? (hasState(node) ? null : NOT_READY);
  // Idle connections are closed in the turn in which the node begins to close.
  const error = node.stopping === null ? fault : ETCD_ERROR.STOPPED;
  const lacksLeader = isLeaderless(node);
  if (error === null && !lacksLeader && revision === etcd.usersRevision) return;
  etcd.usersRevision = revision;
  for (const stream of etcd.streams.keys()) {
    if (error !== null) endStream(node, stream, error);
    else if (lacksLeader && stream.call.needsLeader) endStream(node, stream, ETCD_ERROR.NO_LEADER);
    else if (!isUnchanged(node, stream)) endStream(node, stream, USER_CHANGED);
  }
}
