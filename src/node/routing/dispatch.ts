/**
 * The last part of a request's way in: it waits in its connection's queue if it has a reason to
 * (requests/queues.ts), and then goes to this node's replica, to the leader, or back to its client.
 */

import type { Failure } from '../../base/errors.ts';
import { NEVER, NOBODY } from '../../base/units.ts';
import { FLAG } from '../../core/protocol/wire.ts';
import { CATALOG_GROUP, isRead } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { wake } from '../common.ts';
import { isCrowded } from '../forwarding/stream.ts';
import { execute, hasLeader } from '../forwarding/to-leader.ts';
import { type Group, isCatchingUp, isLeading, isTied } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { levelRefusal } from '../replication/feature-level.ts';
import { ageOf } from '../replication/freshness.ts';
import {
  awaitSideQueue,
  enqueue,
  isBehind,
  park,
  resumeQueues,
  waitsUntil,
} from '../requests/queues.ts';
import { leaderOf, type Route, servingReplica } from '../route.ts';
import type { RoutingView } from './view.ts';

/** Dispatches the request, unless it has `node.reasons` to wait or an earlier one of its connection waits. */
export function enter(
  node: RoutingView,
  route: Route,
  connection: Connection,
  request: RoutedRequest,
) {
  const mayWait = node.reasons.length > 0 || route.routing.queues.size > 0;
  if (!mayWait || !tryEnqueue(node, route, connection, request))
    dispatch(node, route, connection, request);
}

function tryEnqueue(
  node: RoutingView,
  route: Route,
  connection: Connection,
  request: RoutedRequest,
) {
  const reasons = node.reasons.splice(0);
  const side = reasons.find((it) => it.letsOthersPass)?.name ?? sideOf(connection, request);
  const staleReads = side === null ? awaitSideQueue(route, request, STALE_SIDE) : null;
  if (staleReads !== null) reasons.push(staleReads);
  if (reasons.length === 0 && !isBehind(route, request, side)) return false;
  const resume = (copy: RoutedRequest): void => {
    connection.slots.group[connection.slots.at(copy.slot)] = route.id;
    dispatch(node, route, connection, copy);
  };
  enqueue(node, route, request, { reasons, resume, side });
  return true;
}

/** Sends a part of a split request that has just arrived. */
export function sendPart(node: RoutingView, route: Route, part: RoutedRequest): void {
  const reason = route.routing.queues.size > 0 ? awaitSideQueue(route, part, STALE_SIDE) : null;
  if (reason === null) send(node, route, part);
  else enqueue(node, route, part, { reasons: [reason], resume: null, side: null });
}

/**
 * Stale reads have a side queue, because they must not wait behind a request that needs a leader.
 * Later requests still wait for them, or a read could see what its connection wrote after it.
 */
const STALE_SIDE = 'stale';

export const sideOf = (connection: Connection, request: RoutedRequest): string | null =>
  isStale(connection, request) ? STALE_SIDE : null;

export const isStale = ({ slots }: Connection, { slot, operation }: RoutedRequest): boolean =>
  (slots.flags[slots.at(slot)]! & FLAG.STALE) !== 0 && isRead(operation);

const isLed = (node: RoutingView, route: Route): boolean =>
  hasLeader(node, route) && !isCrowded(node, route);

/** Dispatches the group's waiting requests whose reasons have ended. */
export function resumeWaiting(node: RoutingView, route: Route): void {
  resumeQueues(node, route, isLed(node, route), (request) => send(node, route, request));
}

/** When `resumeWaiting` next has something to do, unless an input comes first. */
export function queuesDeadline(node: RoutingView, route: Route): number {
  const isLeaderReady = isLed(node, route);
  let earliest: number = NEVER;
  for (const [head] of route.routing.queues.values())
    earliest = Math.min(earliest, waitsUntil(head!, isLeaderReady));
  return Math.max(earliest, node.now);
}

export function dispatch(
  node: RoutingView,
  route: Route,
  connection: Connection,
  request: RoutedRequest,
) {
  if (isStale(connection, request)) sendStale(node, route, request);
  else if (wantsRedirect(node, route, connection, request.slot) && !isLeadingHere(route)) {
    node.connections.redirect(connection, request.slot, leaderOf(node, route)?.id ?? NOBODY);
  } else send(node, route, request);
}

/** With several groups no node leads them all. So a connection is redirected only for the group that it has named. */
function wantsRedirect({ ring }: RoutingView, { id }: Route, connection: Connection, slot: number) {
  const { slots, protocol } = connection;
  if ((slots.flags[slots.at(slot)]! & FLAG.REDIRECT) === 0) return false;
  return !ring!.isSplit || (id !== CATALOG_GROUP && id === protocol.home);
}

const isLeadingHere = ({ replica }: Route): boolean => replica !== null && isLeading(replica);

export function send(node: RoutingView, route: Route, request: RoutedRequest): void {
  if (node.connections.logins.users.isKnown) execute(node, route, request);
  else park(node, route, request);
}

/** A node without the group's keys reads through the leader. The age of a split read is that of its oldest part. */
export function sendStale(node: RoutingView, route: Route, request: RoutedRequest): void {
  const group = servingReplica(route);
  const isLoading = group !== null && isCatchingUp(group) && hasLeader(node, route);
  if (group === null || isLoading || (node.ring!.isSplit && group.store.settings === null)) {
    send(node, route, request);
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
  group.batch.staleReads.add(request);
}

/** Why this node cannot serve reads from the group's state, or null. */
function faultOf(group: Group): Failure | null {
  const { rebuild, hashes } = group;
  if (rebuild !== null) return { code: rebuild.code, detail: rebuild.detail };
  if (!isTied(group)) return null;
  const detail = `at index ${hashes.tiedIndex} no state has a majority of the voters`;
  return { code: 'STATE_DIVERGED', detail };
}
