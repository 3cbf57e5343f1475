/** A bounded queue of requests that wait to be routed (route.ts). */

import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import type { RoutedRequest } from './batch.ts';
import { refuseOne } from './requester.ts';

/** Only requests of this node's clients may wait. Forwarded ones are refused. */
export function park(node: NodeState, group: Group, request: RoutedRequest): void {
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
  group.routing.parked.push({ since: node.now, requester, slot, operation, command });
}

/** A closing node refuses its parked requests, so that clients try another node. */
export function refuseParked(node: NodeState): void {
  for (const group of node.groups) {
    for (const { requester, slot } of group.routing.parked)
      refuseOne(node, requester, slot, 'UNAVAILABLE');
    group.routing.parked = [];
    group.routing.parkedBytes = 0;
  }
}
