/** What the request path does when this node gives up a replica (placement/drop.ts). */
import { noteDrop } from '../feeds/entries.ts';
import { endTracking } from '../forwarding/outcomes.ts';
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';

/** Whether requests still need the replica. Each of them ends in time, and the drop waits for that. */
export function isReplicaBusy(_node: NodeState, { proposals, readRounds }: Group): boolean {
  const { requested, safe, expiring, stale } = readRounds;
  return [proposals.waiting, requested, safe, expiring, stale].some(({ length }) => length > 0);
}

/** Runs at the end of a turn, after the replica has left `node.groups` and its route. */
export function forgetReplica(node: NodeState, group: Group): void {
  const { stream, kept } = group.routing;
  if (stream !== null) endTracking(stream);
  kept.restart(0);
  noteDrop(group);
  node.served.forgetGroup(group);
  node.waiters.commits.forget(group);
}
