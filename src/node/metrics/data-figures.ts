/** How much data the groups hold, and the samples for INFO's peak and rates. */

import { databaseCounts, logicalBytes } from '../../core/engine/totals.ts';
import { isVoter } from '../../core/members.ts';
import type { Heard, Route } from '../route.ts';
import type { StatusView } from './view.ts';

/** A voter's own figures, or else those that the group's leader has announced. */
export function figuresOf({ replica, heard }: Route): Pick<Heard, 'databases' | 'bytes'> {
  const isVoting =
    replica !== null && heard !== null && isVoter(heard.configuration, replica.raft.config.self);
  if (replica === null || (heard !== null && !isVoting))
    return heard ?? { databases: [], bytes: 0 };
  return { databases: databaseCounts(replica.store), bytes: logicalBytes(replica.store) };
}

/** The most that `storeBytes` has been. Peaks that groups reach between two samples add up. */
export function peakBytesOf({ routes, peakBytes }: StatusView): number {
  let bytes = 0;
  for (const route of routes)
    bytes += Math.max(figuresOf(route).bytes, route.replica?.store.peakBytes ?? 0);
  return Math.max(peakBytes, bytes);
}

/** Takes the samples for INFO's peak and rates. Call it after the reader's answers were counted. */
export function sampleStatus(node: StatusView): void {
  const { counts } = node.connections.out.call.activity;
  counts.rates.sample(node.now, counts);
  node.peakBytes = peakBytesOf(node);
  for (const { store } of node.groups) store.peakBytes = 0;
}
