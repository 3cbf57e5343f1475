/**
 * Measures the stages of a request for operators. No decision depends on these times.
 *
 *   queue      from its arrival until its entry is proposed
 *   fsync      from appending a turn's records until they are durable on this node
 *   replicate  from proposing an entry until it is committed and about to be applied
 *   apply      the part of a turn that applies committed entries and answers requests
 *   reply      the part of a turn that writes replies to the sockets
 *
 * 1. There is one sample per entry, append or turn, never one per operation.
 * 2. The first three stages span turns and use the turn's time. That time is constant within a
 *    turn, so the last two use the driver's stopwatch, if it has one.
 */

import type { Distribution } from '../../base/histograms/distribution.ts';
import { newDurations } from '../../base/histograms/durations.ts';
import { takeFirst } from '../../base/lists.ts';
import type { NodeId, Ticket } from '../../base/units.ts';
import type { TimingView } from './view.ts';

export const STAGES = ['queue', 'fsync', 'replicate', 'apply', 'reply'] as const;
export type Stage = (typeof STAGES)[number];

export class Timings {
  readonly stages: Readonly<Record<Stage, Distribution>> = {
    queue: newDurations(),
    fsync: newDurations(),
    replicate: newDurations(),
    apply: newDurations(),
    reply: newDurations(),
  };
  /** Round trips of direct pings, by peer. */
  readonly roundTrips: Map<NodeId, Distribution>;
  /** By peer: the direct pings in a row that it has not answered in time. */
  readonly missedPings = new Map<NodeId, number>();
  /** WAL appends that are not durable yet, oldest first. */
  readonly appends: { readonly ticket: Ticket; readonly since: number }[] = [];
  /** The stopwatch at the end of a sync that has caused no turn, or 0. The stage `fsync` ends there. */
  syncedAt = 0;
  /** When the current ping was sent. */
  pingedAt = 0;
  /** Returns microseconds. If null, stages within a turn measure 0. */
  readonly stopwatch: (() => number) | null;

  constructor(peers: readonly NodeId[], stopwatch: (() => number) | null) {
    this.roundTrips = new Map(peers.map((peer) => [peer, newDurations()]));
    this.stopwatch = stopwatch;
  }
}

/** Records a stage that ends in this turn. `since` is a turn's time in microseconds. */
export function noteStage(node: TimingView, stage: Stage, since: number): void {
  node.timings.stages[stage].note(Math.max(0, node.connections.micros - since));
  const { stages } = node.connections;
  if (stage === 'replicate') stages.committedAt = stages.turnAt;
}

/** The turn's records go to the log under `ticket`. */
export function noteAppend(node: TimingView, ticket: Ticket): void {
  node.timings.appends.push({ ticket, since: node.connections.micros });
}

export function noteDurable({ timings, connections }: TimingView, durable: Ticket): void {
  const { appends, syncedAt } = timings;
  timings.syncedAt = 0;
  while (appends.length > 0 && appends[0]!.ticket <= durable) {
    const { since } = takeFirst(appends);
    const micros = Math.max(0, (syncedAt > 0 ? syncedAt : connections.micros) - since);
    timings.stages.fsync.note(micros);
    connections.stages.noteDurable(since, micros);
  }
}

/** The current time within a turn, in microseconds. The slow log ends a request at the last reading. */
export function readStopwatch({ timings, connections: { stages } }: TimingView): number {
  const micros = timings.stopwatch?.() ?? 0;
  stages.now = Math.max(stages.turnAt, micros);
  return micros;
}

/** Records a stage within a turn. `since` comes from `readStopwatch`. */
export function notePart(node: TimingView, stage: Stage, since: number): void {
  node.timings.stages[stage].note(Math.max(0, readStopwatch(node) - since));
}
