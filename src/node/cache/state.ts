/**
 * A cluster as a cache: eviction, and the counts of use that guide it (docs/develop/cache.md, ADR
 * 0068).
 *
 *   reads here, and in the reader ──► the store's use counts ◄── reads at other replicas
 *                                              │                      (shared-reads.ts)
 *   writes in flight ──► the leader (evictor.ts) ────────► EVICT in the log ──► every replica
 *
 * The store's side is core/features/eviction. While no store counts uses, nothing here runs.
 */

import type { StoreState } from '../../core/engine/state.ts';
import { Sweep } from '../../core/features/eviction/public.ts';
import type { LeaderState } from '../../core/raft/state.ts';
import type { Settings } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { Forecast } from './forecast.ts';

export class Cache {
  /** Whether any store counts uses. Only then does the turn run `serveCache`. */
  isOn = false;
  isReaderNoting = false;
  /** The evictor of each group that this node leads and that evicts. */
  readonly evictors = new WeakMap<Group, Evictor>();
  /** When the cache next needs a turn, and when all groups are visited next. */
  dueAt = Number.POSITIVE_INFINITY;
  visitAt = 0;
  /** The number of keys that this turn has visited. */
  visitedKeys = 0;
  /** When the keys of leases are surveyed again. */
  surveyAt = 0;
  /** The period in which hot keys are counted, or null if nobody has asked for them lately. */
  hot: { since: number; until: number } | null = null;
}

/** An entry of the leader that is not applied yet. */
export interface InFlight {
  readonly index: number;
  /** The logical bytes that the entry may add. The number is negative for an eviction. */
  readonly bytes: number;
  readonly victims: readonly number[];
  /** The ids of the keys and fields that the entry has added to the forecast. */
  readonly written: readonly number[];
}

/**
 * A leader's back-off after a round without a victim. It ends when the settings change, or when
 * `until` has passed and the keys have changed.
 */
interface BackOff {
  /** This is false if the round skipped victims in flight, which apply may still spare. */
  readonly isFinal: boolean;
  readonly until: number;
  /** The store's revision, applied index and settings when the round ended. */
  readonly revision: number;
  readonly index: number;
  readonly settings: Settings;
}

/** The state of eviction that a leader keeps for its group, for the time of one leadership. */
export class Evictor {
  readonly leading: LeaderState;
  readonly sweep: Sweep;
  readonly forecast: Forecast;
  /** The entries that the leader has proposed and not yet applied, oldest first. */
  readonly inFlight: InFlight[] = [];
  /** The bytes that the writes in flight may add, and the bytes that the evictions in flight free. */
  addedBytes = 0;
  freedBytes = 0;
  /** The leader's last EVICT entry, or null once that entry is applied. */
  last: { readonly index: number; readonly isExhausted: boolean } | null = null;
  /** Whether the stored data exceeds the target, without counting the entries in flight. */
  isOver = false;
  /** Raft or the disk had no room for this turn's entry of victims. */
  wasRefused = false;
  /** When the leader last chose victims. */
  choseAt = 0;
  backOff: BackOff | null = null;
  /** The size of the group that a lack of memory allows until the next step (size.ts). */
  pressure: { readonly bytes: number; readonly until: number } | null = null;

  constructor(leading: LeaderState, store: StoreState) {
    this.leading = leading;
    this.sweep = new Sweep(store);
    this.forecast = new Forecast(store, this.sweep.chosen);
  }
}
