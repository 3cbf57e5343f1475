/** What the request path does when this node gives up a replica (placement/drop.ts). */

import { noteDrop } from '../feeds/entries.ts';
import { endTracking } from '../forwarding/outcomes.ts';
import type { Group } from '../group.ts';
import type { DropView } from './view.ts';

/** Whether requests or a load need the replica. Each ends in time, and a drop or a sleep waits for that. */
export function isReplicaBusy(node: DropView, group: Group): boolean {
  const { requested, confirmed, refused, safe, expiring, stale, retry } = group.readRounds;
  const { writes, reads, staleReads, confirmedReads } = group.batch;
  if (node.pausedJob?.group === group || retry !== null) return true;
  if (group.install.incoming !== null || confirmedReads.rows.count > 0) return true;
  if (writes.rows.count + reads.rows.count + staleReads.rows.count > 0) return true;
  if (group.readRounds.questions.length + group.readRounds.asked.length > 0) return true;
  if (group.routing.stream?.held.isEmpty === false) return true;
  if (requested.length + confirmed.length + refused.length > 0) return true;
  return group.proposals.waiting.length + safe.length + expiring.length + stale.length > 0;
}

/** Runs at the end of a turn, after the replica has left `node.groups` and its route. */
export function forgetReplica(node: DropView, group: Group): void {
  const { stream, kept } = group.routing;
  if (stream !== null) endTracking(stream);
  kept.restart(0);
  noteDrop(group);
  node.served.forgetGroup(group);
}
