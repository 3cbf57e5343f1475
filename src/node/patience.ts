/**
 * Times out requests and closes slow readers.
 *
 * A read, or a request that was never proposed or forwarded, was certainly not applied. A proposed
 * write may still be applied. Its outcome is unknown, and the node does not retry it.
 */
import { millis } from '../base/units.ts';
import { expireForwards } from './forwarding.ts';
import type { Group } from './group.ts';
import { endHeldUp } from './held-up.ts';
import { endUnknown, refuse, refuseOne } from './owners.ts';
import type { NodeState } from './state.ts';

const SWEEP_MS = 100;

export function expireRequests(node: NodeState): void {
  if (node.phase !== 'serving' || node.now < node.nextSweep) return;
  node.nextSweep = millis(node.now + SWEEP_MS);
  const before = node.now - node.config.requestTimeoutMs;
  for (const group of node.groups) expireGroup(node, group, before);
  expireForwards(node, before);
  node.served.forgetSilent(node.now - node.config.forwardIdleMs);
  node.connections.closeSlowReaders(node.now);
}

/** Only a node with clients wakes up for the sweep. */
export const sweepDeadline = ({ connections, nextSweep }: NodeState): number =>
  connections.count > 0 ? nextSweep : Number.POSITIVE_INFINITY;

function expireGroup(node: NodeState, group: Group, before: number): void {
  const hasReadExpired =
    group.waiting.some(({ since, reads }) => since < before && reads !== null) ||
    (group.asked[0]?.since ?? before) < before;
  while (group.waiting.length > 0 && group.waiting[0]!.since < before) {
    const { index, term, writes, reads } = group.waiting.shift()!;
    group.givenUp = { index, term };
    endUnknown(writes);
    if (reads !== null) refuse(node, reads.rows, 'UNAVAILABLE');
  }
  while (group.asked.length > 0 && group.asked[0]!.since < before) {
    refuse(node, group.asked.shift()!.reads.rows, 'UNAVAILABLE');
  }
  if (hasReadExpired) endHeldUp(node, group);
  // Followers may commit entries that our slow disk has not stored, so we cannot apply them.
  while (group.safe.length > 0 && group.safe[0]!.since < before) {
    refuse(node, group.safe.shift()!.reads.rows, 'UNAVAILABLE');
  }
  while (group.parked.length > 0 && group.parked[0]!.since < before) {
    const { requester, slot, command } = group.parked.shift()!;
    group.parkedBytes -= command.length;
    refuseOne(node, requester, slot, 'NO_LEADER');
  }
}
