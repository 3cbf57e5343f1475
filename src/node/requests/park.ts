/** A bounded queue of requests that wait to be routed (route.ts). */

import type { ErrorCode } from '../../base/errors.ts';
import type { Millis } from '../../base/units.ts';
import type { CommonView } from '../common.ts';
import type { Parked } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { leaderOf, type Route } from '../route.ts';
import { refuseOne } from './replies.ts';
import type { RefusalView } from './view.ts';

/** Why it is no use to wait for the group's leader, or null. */
export const lostQuorumOf = (node: CommonView, route: Route): string | null =>
  route.routing.lostQuorum !== null && leaderOf(node, route) === null
    ? route.routing.lostQuorum
    : null;

/** Only requests of this node's clients may wait. Forwarded ones are refused. */
export function park(
  node: CommonView,
  route: Route,
  request: RoutedRequest,
  since = node.now,
): void {
  const { requester, slot, operation, source, at, bytes } = request;
  const { parkedMax, waitingBytesMax } = node.config;
  const isFull =
    route.routing.parked.length >= parkedMax || route.routing.parkedBytes + bytes > waitingBytesMax;
  if (requester.kind === 'peer' || isFull) {
    refuseOne(node, requester, slot, requester.kind === 'peer' ? 'UNAVAILABLE' : 'OVERLOADED');
    return;
  }
  const lostQuorum = lostQuorumOf(node, route);
  if (lostQuorum !== null) {
    requester.refuse(slot, 'NO_LEADER', lostQuorum);
    return;
  }
  const command = source.slice(at, at + bytes);
  route.routing.parkedBytes += bytes;
  route.routing.parked.push({ since, requester, slot, operation, command });
}

/** Parks requests ahead of those that already wait. */
export function parkFirst(
  node: CommonView,
  route: Route,
  earlier: readonly { readonly request: RoutedRequest; readonly since: Millis }[],
): void {
  const later = takeParked(route);
  for (const { request, since } of earlier) park(node, route, request, since);
  for (const parked of later) park(node, route, requestOf(parked), parked.since);
}

export function takeParked({ routing }: Route): Parked[] {
  const { parked } = routing;
  routing.parked = [];
  routing.parkedBytes = 0;
  return parked;
}

export function requestOf({ requester, slot, operation, command }: Parked): RoutedRequest {
  return { requester, slot, operation, source: command, at: 0, bytes: command.length };
}

/** A closing node refuses its parked requests, so that clients try another node. Some may stay. */
export function refuseParked(node: RefusalView, stays = (_: Parked): boolean => false): void {
  node.heldPublishes.refuseAll(node);
  for (const route of node.routes) {
    for (const parked of takeParked(route)) {
      if (stays(parked)) park(node, route, requestOf(parked), parked.since);
      else parked.requester.refuse(parked.slot, 'UNAVAILABLE', null);
    }
  }
}

export function refuseParkedOf(route: Route, code: ErrorCode, detail: string | null): void {
  for (const { requester, slot } of takeParked(route)) requester.refuse(slot, code, detail);
}
