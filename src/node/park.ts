/** A bounded queue of requests that wait to be routed (route.ts). */
import type { Routed } from './batch.ts';
import type { Group } from './group.ts';
import { refuseOne } from './owners.ts';
import type { NodeState } from './state.ts';

/** Only requests of this node's clients may wait. Forwarded ones are refused. */
export function park(node: NodeState, group: Group, request: Routed): void {
  const { requester, slot, operation, source, at, bytes } = request;
  const { parkedMax, waitingBytesMax } = node.config;
  const isFull = group.parked.length >= parkedMax || group.parkedBytes + bytes > waitingBytesMax;
  if (requester.kind === 'peer' || isFull) {
    refuseOne(node, requester, slot, requester.kind === 'peer' ? 'UNAVAILABLE' : 'OVERLOADED');
    return;
  }
  const command = source.slice(at, at + bytes);
  group.parkedBytes += bytes;
  group.parked.push({ since: node.now, requester, slot, operation, command });
}

/** A closing node refuses its parked requests, so that clients try another node. */
export function refuseParked(node: NodeState): void {
  for (const group of node.groups) {
    for (const { requester, slot } of group.parked) refuseOne(node, requester, slot, 'UNAVAILABLE');
    group.parked = [];
    group.parkedBytes = 0;
  }
}
