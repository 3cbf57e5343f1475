/** How a replica follows its log: the age of its state, its clock, and what it has ready for the next entries. */
import { type LogIndex, type Millis, millis, type StoreId, type Term } from '../../base/units.ts';

export interface Freshness {
  /** Every entry committed by this time is applied. Null: no such time is known. */
  currentAt: Millis | null;
  /** A leader's commit index and its time, which becomes `currentAt` once that index is applied. */
  awaited: CommitPoint | null;
  readonly goal: Goal;
  /** The commit index that a leader announced last. */
  leaderCommitIndex: LogIndex;
}

/** A leader's recent commit index. Health checks use it to see whether this store keeps up. */
export interface Goal {
  index: LogIndex;
  /** When the goal was set. Null: it is the first since boot and covers all missed entries. */
  since: Millis | null;
}

export interface CommitPoint {
  readonly index: LogIndex;
  readonly term: Term;
  readonly at: Millis;
}

/** What the leader of `term` needs to stamp its entries (replication/log-clock.ts). */
export interface LogClock {
  term: number;
  /** The offset of log time from the wall clocks, after the last entry of the leader's log. */
  offset: number;
  /** Log time minus the monotonic clock, at the last check. Null: there was none in this term. */
  reading: number | null;
  checkAt: Millis;
}

/** The entries of one read, from the index `first` on, and the memory that they may take. */
interface Batch {
  readonly first: number;
  readonly entries: readonly Uint8Array[];
  readonly bytes: number;
}

/** A group's reads of entries that have left memory (entries/reads.ts). */
export class GroupReads {
  /** At most two batches of committed entries that wait to be applied, in order. */
  readonly ahead: Batch[] = [];
  /** The size of the running read for `ahead`. 0: none is running. */
  awaitedBytes = 0;
  /** The members for which a read is running. */
  readonly members = new Set<StoreId>();
  /** After a failed read, none is started for a member before this time. */
  retryAt: Millis = millis(0);
}

/** The effects of an entry's scripts, if that entry runs on the state with this hash. */
export interface EffectsRecord {
  readonly index: number;
  readonly term: number;
  readonly headerCrc: number;
  readonly chainLow: number;
  readonly chainHigh: number;
  readonly effects: Uint8Array;
}

/** What a replica keeps to replay the effects of scripts (script-effects/state.ts). */
export class GroupEffects {
  /** A leader reports its progress to its followers until this time. 0: it does not report. */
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
