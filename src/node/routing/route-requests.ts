/**
 * Routes each request of the turn to where it runs.
 *
 * A connection's requests to one group take the same route in arrival order. If one waits for a
 * leader, the later ones wait too.
 */

import type { Failure } from '../../base/errors.ts';
import { type GroupId, NOBODY } from '../../base/units.ts';
import { MAY_HOLD, POSTPONABLE } from '../../core/protocol/requests.ts';
import type { AskingReply } from '../../core/protocol/resp/directory.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import { FLAG } from '../../core/protocol/wire.ts';
import { CATALOG_GROUP, isCommandList, isRead, OPERATION } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { isRedisClient } from '../clients/retry-words.ts';
import { SEVERAL } from '../clients/slots.ts';
import { isClosing, wake } from '../common.ts';
import { hold } from '../directory/polls.ts';
import { endStaleStreams } from '../forwarding/follower.ts';
import { isCrowded } from '../forwarding/stream.ts';
import { execute, hasLeader } from '../forwarding/to-leader.ts';
import { type Group, isCatchingUp, isLeading, isTied } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { noteWrite } from '../proposals/throttle.ts';
import { isScriptTag, withSubscriberCounts } from '../pubsub/script-counts.ts';
import { withTicket } from '../redelivery/tickets.ts';
import { levelRefusal } from '../replication/feature-level.ts';
import { ageOf } from '../replication/freshness.ts';
import { markIfAfterPop } from '../requests/after-pop.ts';
import { park, requestOf, takeParked } from '../requests/park.ts';
import { refuseOne } from '../requests/replies.ts';
import { messageGroupOf } from '../requests/summary.ts';
import { leaderOf, type Route, servingReplica } from '../route.ts';
import { withDrawnId } from '../spreading/group-sessions.ts';
import { crossingDetail } from '../spreading/planner.ts';
import { type Spread, sendErrands, sendParts } from '../spreading/spread.ts';
import { holdForValues, takeReady } from '../values/prefetch.ts';
import { addWaiter, takeWait } from '../waiters/arrival.ts';
import { batchAlike, startsAlike } from './alike.ts';
import { mayHoldRequests } from './users.ts';
import type { RoutingView } from './view.ts';

const REMOVED = 'this node was removed from the cluster';
const CLAIMED = 'another cluster calls this node as its member; see its log';

export function routeRequests(node: RoutingView): void {
  endStaleStreams(node);
  node.planner.hasParkedParts = false;
  for (const route of node.routes) unpark(node, route);
  if (node.heldPublishes.byConnection.size > 0) node.heldPublishes.release(node, send);
  if (node.postponedReads.queue.length > 0) node.postponedReads.resend(node, routeTo);
  const { held } = node.values;
  if (held.size > 0) for (const connection of held.keys()) sendHeld(node, connection, false);
  const { out } = node.connections;
  const { requests } = out;
  let request: RoutedRequest | null = null;
  for (let row = 0; row < requests.count; row++) {
    const connection = node.connections.find(requests.connection[row]!);
    if (connection === null) continue;
    if (held.size > 0 && requests.operation[row] === 0) sendHeld(node, connection, true);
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
  // The slot takes the reply out of the row.
  const reply: AskingReply | null = requests.reply[row] ?? null;
  const slot = node.connections.openSlot(connection, row);
  const error = requests.error[row] ?? null;
  if (error !== null) {
    refuseOne(node, connection.requester, slot, error);
  } else if (requests.operation[row] === 0) {
    if (reply?.asks === undefined) node.connections.answerLocally(connection, slot);
    else hold(node, connection, slot, reply.asks);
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
  const wait = takeWait(connection, flags);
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
  if (node.crossings.isOn) {
    const isExec = (flags & RESP_FLAG.EXEC) !== 0;
    node.crossings.noteRequest(request, { isExec, isPop: wait?.kind === 'pop' });
  }
  if (node.connections.workers.needMargin && operation === OPERATION.COMMANDS && wait === null)
    markIfAfterPop(node, connection, request);
  // A pop may wait for keys of several groups.
  const isPlanned = node.ring.isSplit && wait?.kind !== 'pop';
  const plan = isPlanned ? node.planner.plan(node, request, row) : CATALOG_GROUP;
  if (plan === 'CROSSSLOT') {
    node.connections.refuse(connection.id, slot, {
      code: plan,
      detail: crossingDetail(node, request),
    });
    return;
  }
  count(node, operation);
  if (node.values.held.size > 0) {
    // Only a request that takes no other way than `routeTo` can wait behind held ones.
    const isWhole = !isPlanned || (typeof plan === 'number' && isRead(operation));
    if (wait !== null || !isWhole) sendHeld(node, connection, true);
  }
  if (wait !== null) {
    connection.slots.group[connection.slots.at(slot)] = SEVERAL;
    addWaiter(node, connection, wait, request);
    return;
  }
  if ((flags & POSTPONABLE) !== 0 && typeof plan === 'number') {
    const route = node.routes[plan]!;
    connection.slots.group[connection.slots.at(slot)] = plan;
    routeTo(node, route, connection, node.postponedReads.begin(node, route, connection, request));
  } else if ((flags & MAY_HOLD) !== 0 && typeof plan === 'number') {
    const route = node.routes[plan]!;
    const held = withTicket(node, route, connection, request);
    if (isPlanned) routePlanned(node, connection, request, plan, held);
    else routeTo(node, route, connection, held);
  } else if (isPlanned) routePlanned(node, connection, request, plan);
  else {
    const whole = operation === OPERATION.OPEN_SESSION ? withDrawnId(node, request) : request;
    routeTo(node, node.routes[CATALOG_GROUP]!, connection, whole);
  }
  if (!isRead(operation)) noteWrite(node.throttle.turn, connection, request.bytes);
}

function routePlanned(
  node: RoutingView,
  connection: Connection,
  request: RoutedRequest,
  plan: GroupId | Spread,
  sent = request,
): void {
  const { planner, heldPublishes } = node;
  const { slots, requester } = connection;
  const at = slots.at(request.slot);
  if (!isRead(request.operation)) {
    sendErrands(node, requester, planner.sessions.errandsFor(node, request), send);
  }
  if (typeof plan !== 'number') {
    slots.group[at] =
      plan.parts.length > 1 || plan.next !== undefined ? SEVERAL : plan.parts[0]!.group;
    sendParts(node, request, plan, isStale(connection, request) ? sendStale : send);
    sendErrands(node, requester, plan.errands, send);
    return;
  }
  slots.group[at] = plan;
  const isMessage = planner.onlyPublishes && plan === messageGroupOf(node.ring!);
  if (isMessage && heldPublishes.hold(connection, request, plan)) return;
  routeTo(node, node.routes[plan]!, connection, sent);
  if (planner.mayLoadScripts && slots.isOpen(request.slot)) {
    sendErrands(node, requester, planner.scripts.errandsFor(node, request, plan), send);
  }
}

const mayRunScript = (node: RoutingView, { protocol, slots }: Connection, slot: number): boolean =>
  protocol.resp === null || isScriptTag(node, slots.tag[slots.at(slot)]!);

const isStale = ({ slots }: Connection, { slot, operation }: RoutedRequest): boolean =>
  isRead(operation) && (slots.flags[slots.at(slot)]! & FLAG.STALE) !== 0;

function routeTo(
  node: RoutingView,
  route: Route,
  connection: Connection,
  given: RoutedRequest,
  mayWait = true,
) {
  if (node.space.memory.spill !== 'off' && mayWait && holdForValues(node, route, connection, given))
    return;
  const mayCount =
    node.usesPubSub && isCommandList(given.operation) && mayRunScript(node, connection, given.slot);
  const request = mayCount ? withSubscriberCounts(node, route, given) : given;
  if (request === null) refuseOne(node, given.requester, given.slot, 'TRANSACTION_TOO_LARGE');
  else if (isStale(connection, request)) sendStale(node, route.id, request);
  else if (wantsRedirect(node, route, connection, request.slot) && !isLeadingHere(route)) {
    node.connections.redirect(connection, request.slot, leaderOf(node, route)?.id ?? NOBODY);
  } else send(node, route.id, request);
}

/** Sends the requests that have waited for cold values (values/prefetch.ts), unless they were refused meanwhile. */
function sendHeld(node: RoutingView, connection: Connection, takesAll: boolean): void {
  for (const { route, request } of takeReady(node, connection, takesAll)) {
    const { requester, slot } = request;
    if (!requester.isOpen(slot)) continue;
    if (isShutOut(node, connection)) refuseOne(node, requester, slot, 'UNAVAILABLE');
    else routeTo(node, route, connection, request, false);
  }
}

/** With several groups no node leads them all. So a connection is redirected only for the group that it has named. */
function wantsRedirect({ ring }: RoutingView, { id }: Route, connection: Connection, slot: number) {
  const { slots, protocol } = connection;
  if ((slots.flags[slots.at(slot)]! & FLAG.REDIRECT) === 0) return false;
  return !ring!.isSplit || (id !== CATALOG_GROUP && id === protocol.home);
}

const isLeadingHere = ({ replica }: Route): boolean => replica !== null && isLeading(replica);

function send(node: RoutingView, group: GroupId, request: RoutedRequest): void {
  if (node.connections.logins.users.isKnown) execute(node, node.routes[group]!, request);
  else park(node, node.routes[group]!, request);
}

/** A node without the group's keys reads through the leader. A reply is as old as its oldest part. */
function sendStale(node: RoutingView, id: GroupId, request: RoutedRequest): void {
  const group = servingReplica(node.routes[id]!);
  const isLoading = group !== null && isCatchingUp(group) && hasLeader(node, group.route);
  if (group === null || isLoading || (node.ring!.isSplit && group.store.settings === null)) {
    send(node, id, request);
    return;
  }
  const { slots, id: connection } = node.connections.find(request.requester.id)!;
  const code = levelRefusal(node, group, request);
  const fault = faultOf(group) ?? (code === null ? null : { code, detail: null });
  if (fault !== null) {
    node.connections.refuse(connection, request.slot, fault);
    return;
  }
  const at = slots.at(request.slot);
  slots.staleMs[at] = Math.max(slots.staleMs[at]!, ageOf(node, group));
  wake(node, group);
  group.batch.staleReads.append(request.source, request.at, request.bytes, 0);
  group.batch.staleReads.rows.push(request.requester, request.slot);
}

/** A client that takes a stale read or a redirect is better served by another node. */
const mayHold = (node: RoutingView, flags: number): boolean =>
  (flags & (FLAG.STALE | FLAG.REDIRECT)) === 0 && mayHoldRequests(node);

function count(node: RoutingView, operation: number): void {
  if (isRead(operation)) node.counters.gets++;
  else node.counters.puts++;
}

/** Why this node cannot serve reads from the group's state, or null. */
function faultOf(group: Group): Failure | null {
  const { rebuild, hashes } = group;
  if (rebuild !== null) return { code: rebuild.code, detail: rebuild.detail };
  if (!isTied(group)) return null;
  const detail = `at index ${hashes.tiedIndex} no state has a majority of the voters`;
  return { code: 'STATE_DIVERGED', detail };
}

/** Once there is a leader and the users are current, parked requests run before new ones. */
function unpark(node: RoutingView, route: Route): void {
  if (route.routing.parked.length === 0 || !hasLeader(node, route)) return;
  if (isCrowded(node, route)) return;
  for (const parked of takeParked(route)) {
    // A request that was refused meanwhile must not be applied.
    if (parked.requester.isOpen(parked.slot)) execute(node, route, requestOf(parked));
  }
}
