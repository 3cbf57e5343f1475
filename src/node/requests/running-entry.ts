/**
 * The entry that a store has begun and not ended. The driver names it if the node stops there.
 *
 * A node has one such record and reuses it, because at most one of its jobs is unfinished.
 */
import type { Group } from '../group.ts';

export interface RunningEntry {
  /** The group and the entry are null between entries. */
  group: Group | null;
  entry: Uint8Array | null;
  /** The row of the entry's first result in the lane of writes. */
  firstWrite: number;
  /** The work of the entry's finished steps (core/budget/budget.ts). */
  work: number;
  /** The entry waits for its next turn, so an exception does not come from it. */
  isPaused: boolean;
  /** The driver may set this to be called before each entry. The call must not change the node. */
  onBegin: (() => void) | null;
}

export function newRunningEntry(): RunningEntry {
  return { group: null, entry: null, firstWrite: 0, work: 0, isPaused: false, onBegin: null };
}
