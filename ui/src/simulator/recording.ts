/** The record of a simulated run. Times are milliseconds since its start, and lists are in order. */
import type { RunSpec, SeedReport } from '../../../sim/cli/report.ts';
import type { Role } from '../../../src/core/raft/state.ts';

/** How many of a log's last entries are recorded. */
export const TAIL_ENTRIES = 14;

export interface Order {
  readonly seed: string;
  readonly spec: RunSpec;
  /** The Raft group to record. */
  readonly group: number;
}

export interface NodeMoment {
  readonly time: number;
  readonly state: Role | 'starting' | 'paused' | 'down';
  readonly term: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The terms of the last entries. 0: the entry is in a snapshot. */
  readonly tail: readonly number[];
}

export interface Flight {
  /** When it was sent. */
  readonly time: number;
  readonly from: number;
  readonly to: number;
  readonly kind: 'entries' | 'heartbeat' | 'vote' | 'reply';
  readonly text: string;
  /** Null: it is lost. */
  arrival: number | null;
}

export interface Cuts {
  readonly time: number;
  /** `FROM>TO` for each direction that drops all messages. */
  readonly paths: readonly string[];
}

/** How far a run is. */
export interface Progress {
  /** Of the phase with faults, from 0 to 1. Recovery and the final checks follow it. */
  readonly fraction: number;
  readonly simulatedMs: number;
  readonly events: number;
}

export interface Recording {
  readonly order: Order;
  readonly report: SeedReport;
  readonly groupCount: number;
  /** By node id minus 1. */
  readonly nodes: readonly (readonly NodeMoment[])[];
  readonly flights: readonly Flight[];
  readonly cuts: readonly Cuts[];
  readonly story: readonly {
    readonly time: number;
    readonly node: number;
    readonly what: string;
  }[];
}

/** The position of the last item at or before `time`, or -1. */
export function indexAt(items: readonly { readonly time: number }[], time: number): number {
  let [from, to] = [0, items.length];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (items[middle]!.time <= time) from = middle + 1;
    else to = middle;
  }
  return from - 1;
}

/** The items after `from`, up to and including `to`. */
export function within<Item extends { readonly time: number }>(
  items: readonly Item[],
  from: number,
  to: number,
): Item[] {
  return items.slice(indexAt(items, from) + 1, indexAt(items, to) + 1);
}
