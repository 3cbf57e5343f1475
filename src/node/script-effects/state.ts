/**
 * Followers replay the effects of scripts instead of running their Lua (ADR 0029).
 *
 *   the leader applies an entry → its *record* travels with the next frame → a follower applies the entry
 *
 * Records only save work. They are in no log, and a replica without one runs the scripts itself.
 */

import { EntryEffects } from '../../core/features/scripts/entry-effects.ts';
import type { Progress } from '../../core/raft/state.ts';
import type { EffectsRecord } from './codec.ts';

/** The bytes of the records that a follower was sent since it last showed that its link is moving. */
export interface Unconfirmed {
  bytes: number;
  /** The follower shows that by acknowledging this entry, which is sent after the first of those records. */
  index: number;
}

/** The node's part. */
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

/** A replica's part. */
export class GroupEffects {
  /** As a leader, it reports its progress until then. 0: it does not. */
  reportsUntil = 0;
  /** The applied index and the commit index of its last report. */
  reportedApplied = 0;
  reportedCommit = 0;

  /** As a follower: the records of entries that it has not applied, ordered by index, and their bytes. */
  readonly records: EffectsRecord[] = [];
  bytes = 0;
  /** The cold values of the records up to this index have been read ahead (values/prefetch.ts). */
  prefetchedIndex = 0;
  /** The leader of this term has sent wrong effects, so its further records are dropped. */
  distrustedTerm = 0;
  /** The leader of `term` has applied the entries through `leaderApplied`, and has committed more. */
  term = 0;
  leaderApplied = 0;
  leaderCommit = 0;
  /** The follower waits until `waitUntil` at most. A new wait begins once the leader has applied `goal`. */
  waitUntil = 0;
  goal = 0;
}
