/** A bounded queue of requests that wait to be routed (route.ts). */

import type { Millis } from '../../base/units.ts';
import type { Group, Parked } from '../group.ts';
import type { NodeState } from '../state.ts';
import type { RoutedRequest } from './batch.ts';
import { refuseOne } from './requester.ts';

/** Only requests of this node's clients may wait. Forwarded ones are refused. */
export function park(
  node: NodeState,
  group: Group,
  request: RoutedRequest,
  since = node.now,
): void {
  const { requester, slot, operation, source, at, bytes } = request;
  const { parkedMax, waitingBytesMax } = node.config;
  const isFull =
    group.routing.parked.length >= parkedMax || group.routing.parkedBytes + bytes > waitingBytesMax;
  if (requester.kind === 'peer' || isFull) {
    refuseOne(node, requester, slot, requester.kind === 'peer' ? 'UNAVAILABLE' : 'OVERLOADED');
    return;
  }
  const command = source.slice(at, at + bytes);
  group.routing.parkedBytes += bytes;
  group.routing.parked.push({ since, requester, slot, operation, command });
}

/** Parks requests ahead of those that already wait. */
export function parkFirst(
  node: NodeState,
  group: Group,
  earlier: readonly { readonly request: RoutedRequest; readonly since: Millis }[],
): void {
  const later = takeParked(group);
  for (const { request, since } of earlier) park(node, group, request, since);
  for (const parked of later) park(node, group, requestOf(parked), parked.since);
}

export function takeParked({ routing }: Group): Parked[] {
  const { parked } = routing;
  routing.parked = [];
  routing.parkedBytes = 0;
  return parked;
}

export function requestOf({ requester, slot, operation, command }: Parked): RoutedRequest {
  return { requester, slot, operation, source: command, at: 0, bytes: command.length };
}

/** A closing node refuses its parked requests, so that clients try another node. */
export function refuseParked(node: NodeState): void {
  for (const group of node.groups) {
    for (const { requester, slot } of takeParked(group))
      refuseOne(node, requester, slot, 'UNAVAILABLE');
  }
}
