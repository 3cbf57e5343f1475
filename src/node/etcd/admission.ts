/**
 * Decides whether a call starts, and whether a stream goes on.
 *
 * A call waits while the node boots, catches up with its users, or has its token checked. It gets an
 * error after the request timeout. Its messages wait with it, and keep their order.
 */
import { ETCD_ERROR, type EtcdError } from '../../core/etcd/errors.ts';
import type { Call, CallEvent } from '../../core/protocol/grpc/call.ts';
import { CALL_WORK } from '../../core/protocol/http/state.ts';
import { LEVEL_5 } from '../../core/settings.ts';
import { etcdSpace } from '../../core/store/etcd/space.ts';
import { isTied } from '../group.ts';
import { knownLevel } from '../replication/feature-level.ts';
import { leaderOf } from '../route.ts';
import { isClosing, type NodeState } from '../state.ts';
import { LEVEL_TOO_LOW, NO_MEMBER, NOT_READY, USER_CHANGED } from './errors.ts';
import { isUnchanged } from './logins.ts';
import { STARTS } from './methods.ts';
import { endStream } from './replies.ts';
import { type EtcdNode, type Stream, storeOf } from './state.ts';

/** A call that needs a leader outlasts an election of this many timeouts. */
const LEADERLESS_TIMEOUTS = 6;
/** The memory of a waiting event without its message. */
const EVENT_BYTES = 128;

export interface WaitingCall {
  readonly since: number;
  readonly events: CallEvent[];
  bytes: number;
}

/** Whether group 0's replica may be read. */
export function hasState(node: NodeState): boolean {
  const group = node.routes[0]?.replica ?? null;
  if (node.phase !== 'serving' || group === null || group.store.settings === null) return false;
  return group.rebuild === null && !isTied(group);
}

/** Why the node takes no calls, and waiting does not help. */
function dismissal({ stopping, roster: { standing } }: NodeState): EtcdError | null {
  if (isClosing(stopping)) return ETCD_ERROR.STOPPED;
  return standing === 'leaving' || standing === 'removed' ? NO_MEMBER : null;
}

function isLeaderless(node: NodeState): boolean {
  const { now, leaderContactAt, config, routes } = node;
  const silentMs = now - (leaderContactAt ?? Number.NEGATIVE_INFINITY);
  const isOverdue = silentMs > LEADERLESS_TIMEOUTS * config.electionTimeoutMs;
  return isOverdue && (routes[0] === undefined || leaderOf(node, routes[0]) === null);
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
  else if (kind === 'begin' || (kind === 'message' && call.method.shape !== 'streams')) {
    etcd.replies.calls[call.method.number]!++;
    if (call.isOpen && !tryStart(node, event)) {
      wait(node, { since: node.now, events: [], bytes: 0 }, event);
    }
  }
}

/** False: it must wait. */
function tryStart(node: EtcdNode, { call, bytes }: CallEvent): boolean {
  const { logins, replies } = node.etcd;
  const level = knownLevel(node);
  const error =
    dismissal(node) ??
    (call.needsLeader && isLeaderless(node) ? ETCD_ERROR.NO_LEADER : null) ??
    (level > 0 && level < LEVEL_5 && hasState(node) ? LEVEL_TOO_LOW : null);
  if (error !== null) {
    replies.fail(call, error);
    return true;
  }
  const isCurrent = node.roster.standing === 'member' && node.connections.logins.users.isKnown;
  if (level < LEVEL_5 || !isCurrent || !hasState(node)) return false;
  etcdSpace(storeOf(node));
  const { name } = call.method;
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
  waiting.bytes += EVENT_BYTES + bytes.length;
  etcd.waitingBytes += EVENT_BYTES + bytes.length;
  if (etcd.waitingBytes > node.config.waitingBytesMax) {
    etcd.replies.fail(call, ETCD_ERROR.TOO_MANY_REQUESTS);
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
  for (const stream of etcd.streams) {
    if (error !== null) endStream(node, stream, error);
    else if (lacksLeader && stream.call.needsLeader) endStream(node, stream, ETCD_ERROR.NO_LEADER);
    else if (!isUnchanged(node, stream)) endStream(node, stream, USER_CHANGED);
  }
}
