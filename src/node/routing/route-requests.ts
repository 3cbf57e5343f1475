/**
 * The one way in for clients' requests (ADR 0131):
 *
 *   may this node serve? → which group? → the features admit it → its connection's queue → dispatch.ts
 *
 * A connection's requests to one group take the same route in arrival order.
 */

import type { GroupId } from '../../base/units.ts';
import { DATABASE_AT } from '../../core/command.ts';
import type { RequestLane } from '../../core/protocol/requests.ts';
import type { AskingReply } from '../../core/protocol/resp/directory.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import { FLAG } from '../../core/protocol/wire.ts';
import { CATALOG_GROUP, isCommandList, isRead, OPERATION } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { isRedisClient } from '../clients/retry-words.ts';
import { SEVERAL } from '../clients/slots.ts';
import { findGroup, isClosing } from '../common.ts';
import { endStaleStreams } from '../forwarding/follower.ts';
import type { RoutedRequest, Rows } from '../group-state/batch.ts';
import { addToBatch, appendToBatch } from '../proposals/propose.ts';
import { noteWrite } from '../proposals/throttle.ts';
import { offeredLevel } from '../replication/feature-level.ts';
import { refuseOne } from '../requests/replies.ts';
import { withDrawnId } from '../spreading/group-sessions.ts';
import { crossingDetail } from '../spreading/planner.ts';
import { type Send, type Spread, sendErrands, sendParts } from '../spreading/spread.ts';
import { roomOf } from '../storage/room.ts';
import { enter, isStale, resumeWaiting, sendPart, sendStale } from './dispatch.ts';
import { mayHoldRequests } from './users.ts';
import type { RoutingView } from './view.ts';

const REMOVED = 'this node was removed from the cluster';
const CLAIMED = 'another cluster calls this node as its member; see its log';

export function routeRequests(node: RoutingView): void {
  endStaleStreams(node);
  for (const route of node.routes) if (route.routing.queues.size > 0) resumeWaiting(node, route);
  const { out } = node.connections;
  const { requests } = out;
  let request: RoutedRequest | null = null;
  for (let row = 0; row < requests.count; row++) {
    const connection = node.connections.find(requests.connection[row]!);
    if (connection === null) continue;
    const { requester } = connection;
    request ??= { requester, slot: 0, operation: 0, source: requests.commands, at: 0, bytes: 0 };
    routeRow(node, connection, row, request);
    if (startsAlike(node, row)) row = batchAlike(node, connection, row, request);
  }
  for (const { connection, reason, isAsked } of out.closes) {
    const cause = reason === 'OVERLOADED' ? 'too-much-input' : 'protocol-error';
    node.connections.close(connection, isAsked ? null : cause);
  }
  out.clear();
  node.summary.release();
}

function routeRow(
  node: RoutingView,
  connection: Connection,
  row: number,
  request: RoutedRequest,
): void {
  const { requests } = node.connections.out;
  // Read the reply first, because opening the slot removes it from the row.
  const reply: AskingReply | null = requests.reply[row] ?? null;
  const slot = node.connections.openSlot(connection, row);
  const error = requests.error[row] ?? null;
  if (error !== null) {
    if (reply?.detail === undefined) refuseOne(node, connection.requester, slot, error);
    else connection.requester.refuse(slot, error, reply.detail);
  } else if (requests.operation[row] === 0) {
    if (reply?.asks === undefined) node.connections.answerLocally(connection, slot);
    else node.features.askPeers(node, connection, slot, reply.asks);
  } else {
    request.requester = connection.requester;
    request.slot = slot;
    request.operation = requests.operation[row]!;
    request.at = requests.at[row]!;
    request.bytes = requests.bytes[row]!;
    routeCommand(node, connection, row, request);
  }
}

const isShutOut = ({ stopping, connections }: RoutingView, connection: Connection): boolean =>
  isClosing(stopping) && !(connections.intake.servesRedis && isRedisClient(connection));

function routeCommand(
  node: RoutingView,
  connection: Connection,
  row: number,
  request: RoutedRequest,
): void {
  const { slot, operation } = request;
  const flags = node.connections.out.requests.flags[row]!;
  const { isKnown } = node.connections.logins.users;
  const isServing = node.phase === 'serving' && (isKnown || mayHold(node, flags));
  const isMember = node.roster.standing === 'member';
  if (node.ring === null || !isServing || !isMember || isShutOut(node, connection)) {
    const { standing } = node.roster;
    const detail = standing === 'removed' ? REMOVED : standing === 'claimed' ? CLAIMED : null;
    node.connections.refuse(connection.id, slot, { code: 'UNAVAILABLE', detail });
    if (standing === 'removed') node.connections.dismiss(connection);
    return;
  }
  const isPop = (flags & RESP_FLAG.BLOCKS) !== 0 && connection.protocol.resp?.wait?.kind === 'pop';
  if (node.crossings.isOn) {
    const isExec = (flags & RESP_FLAG.EXEC) !== 0;
    node.crossings.noteRequest(request, { isExec, isPop });
  }
  // A pop may wait for keys of several groups.
  const isPlanned = node.ring.isSplit && !isPop;
  const plan = isPlanned ? node.planner.plan(node, request, row) : CATALOG_GROUP;
  if (plan === 'CROSSSLOT') {
    connection.requester.refuse(slot, plan, crossingDetail(node, request));
    return;
  }
  const isWrite = !isRead(operation);
  if (isWrite) node.counters.puts++;
  else node.counters.gets++;
  const route = typeof plan === 'number' ? node.routes[plan]! : null;
  if (route !== null) connection.slots.group[connection.slots.at(slot)] = route.id;
  const admitted = node.features.admit(node, connection, route, request, flags);
  if (admitted === null) return;
  if (isPlanned) routePlanned(node, connection, admitted, plan);
  else if (operation !== OPERATION.OPEN_SESSION) enter(node, route!, connection, admitted);
  else enter(node, route!, connection, withDrawnId(node, admitted));
  if (isWrite) noteWrite(node.throttle.turn, connection, request.bytes);
}

/** With several groups a request may be split, and may cause writes in other groups. */
function routePlanned(
  node: RoutingView,
  connection: Connection,
  request: RoutedRequest,
  plan: GroupId | Spread,
): void {
  const { planner } = node;
  const { slots, requester } = connection;
  const toLeader: Send = (route, part) => sendPart(node, route, part);
  if (!isRead(request.operation))
    sendErrands(node, requester, planner.sessions.errandsFor(node, request), toLeader);
  if (typeof plan === 'number') {
    enter(node, node.routes[plan]!, connection, request);
    if (planner.mayLoadScripts && slots.isOpen(request.slot))
      sendErrands(node, requester, planner.scripts.errandsFor(node, request, plan), toLeader);
    return;
  }
  const isSeveral = plan.parts.length > 1 || plan.next !== undefined;
  slots.group[slots.at(request.slot)] = isSeveral ? SEVERAL : plan.parts[0]!.group;
  const toReplica: Send = (route, part) => sendStale(node, route, part);
  sendParts(node, request, plan, isStale(connection, request) ? toReplica : toLeader);
  sendErrands(node, requester, plan.errands, toLeader);
}

/** A client that takes a stale read or a redirect is better served by another node. */
const mayHold = (node: RoutingView, flags: number): boolean =>
  (flags & (FLAG.STALE | FLAG.REDIRECT)) === 0 && mayHoldRequests(node);

const { GET, PUT, DELETE, INCREMENT, APPEND, COMMANDS, READ_COMMANDS } = OPERATION;
const BATCHED = new Set<number>([GET, PUT, DELETE, INCREMENT, APPEND, COMMANDS, READ_COMMANDS]);

/**
 * The fast path for pipelines: the rows that are like `request`, which came from `row`, join the batch that it has
 * joined. The first one that a feature amends or lets wait ends the run. Returns the last row that was taken.
 *
 * It skips the checks of `routeCommand` and of propose.ts. Those read only the request's kind, its database, and
 * state that routing does not change. The words matter only to a leader that is short of space, or that has
 * offered more commands than its feature level has.
 */
function batchAlike(
  node: RoutingView,
  connection: Connection,
  row: number,
  request: RoutedRequest,
): number {
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null) return row;
  const { connections, counters } = node;
  const { requests } = connections.out;
  const { reads, writes, staleReads, confirmedReads } = group.batch;
  const isGet = isRead(request.operation);
  if (isCommandList(request.operation)) {
    const isShort = !isGet && roomOf(node, group).growthRefusal !== null;
    const isUnsure = offeredLevel(node) > (group.store.settings?.featureLevel ?? 0);
    const isNearlyFull = connections.workers.needMargin && !isGet;
    if (isShort || isNearlyFull || isUnsure || connection.protocol.resp === null) return row;
  }
  const flags = requests.flags[row]!;
  const isStaleRead = isGet && (flags & FLAG.STALE) !== 0;
  const { rows } = isStaleRead ? staleReads : isGet ? reads : writes;
  if (!isLast(rows, request) && !(isGet && isLast(confirmedReads.rows, request))) return row;
  const { slots } = connection;
  const staleMs = slots.staleMs[slots.at(request.slot)]!;
  let last = row;
  let bytes = 0;
  while (isAlike(requests, last + 1, row)) {
    last++;
    request.slot = connections.openSlot(connection, last, true);
    request.at = requests.at[last]!;
    request.bytes = requests.bytes[last]!;
    bytes += request.bytes;
    const admitted = node.features.admit(node, connection, group.route, request, flags);
    if (admitted !== request || node.reasons.length > 0) {
      if (admitted !== null) enter(node, group.route, connection, admitted);
      break;
    }
    if (isStaleRead) {
      slots.staleMs[slots.at(request.slot)] = staleMs;
      staleReads.add(request);
    } else if (group.damageOf?.(request)) addToBatch(node, group, request);
    else appendToBatch(node, group, request);
  }
  if (isGet) counters.gets += last - row;
  else {
    counters.puts += last - row;
    noteWrite(node.throttle.turn, connection, bytes);
  }
  return last;
}

/** Whether the row is a plain operation on a key or a Redis client's command, and the next row is like it. */
function startsAlike(node: RoutingView, row: number): boolean {
  const { requests, call } = node.connections.out;
  const operation = requests.operation[row]!;
  if (!BATCHED.has(operation)) return false;
  if (!isAlike(requests, row + 1, row) || node.crossings.isOn) return false;
  return !call.activity.wantsAll && node.ring?.isSplit === false;
}

const isLast = ({ count, requester, slot }: Rows, request: RoutedRequest): boolean =>
  count > 0 && requester[count - 1] === request.requester && slot[count - 1] === request.slot;

function isAlike(requests: RequestLane, row: number, first: number): boolean {
  const { connection, operation, flags, commands, at } = requests;
  return (
    row < requests.count &&
    connection[row] === connection[first] &&
    operation[row] === operation[first] &&
    flags[row] === flags[first] &&
    requests.error[row] === null &&
    commands[at[row]! + DATABASE_AT] === commands[at[first]! + DATABASE_AT]
  );
}
