/**
 * Followers replay the effects of scripts instead of running their Lua (ADR 0029).
 *
 *   the leader applies an entry → its *record* travels with the next frame → a follower applies the entry
 *
 * Records only save work. They are in no log, and a replica without one runs the scripts itself.
 */

import { EntryEffects } from '../../core/features/scripts/public.ts';
import type { Progress } from '../../core/raft/state.ts';

/** The bytes of the records that a follower was sent since it last showed that its link is moving. */
export interface Unconfirmed {
  bytes: number;
  /** The follower shows that by acknowledging this entry, which is sent after the first of those records. */
  index: number;
}

/** The state that all groups share. */
export class ScriptEffects {
  readonly entry: EntryEffects;
  /** The state hash before the running entry. */
  readonly chain = { low: 0, high: 0 };
  /** Some group's `reportsUntil` is set. */
  isReporting = false;
  readonly unconfirmed = new WeakMap<Progress, Unconfirmed>();
  /** The node's count of requests when it last looked, and when it last found a new one. */
  requests = 0;
  requestAt = Number.NEGATIVE_INFINITY;
  /** The entries in which a script had other effects here than at the leader, and the last of them. */
  mismatches = 0;
  lastMismatch = '';

  constructor(prepare: () => void) {
    this.entry = new EntryEffects(prepare);
  }
}
