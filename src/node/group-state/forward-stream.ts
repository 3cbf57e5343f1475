/** The state of a follower's stream of requests to one leader. forwarding/follower.ts has the rules. */

import type { GroupId, LogIndex, Millis, Term } from '../../base/units.ts';
import type { Member } from '../../core/types.ts';
import { ReadBatchBuilder, type ReadRows } from './batch.ts';
import { Asker } from './feed.ts';

export interface Outstanding {
  readonly sequence: number;
  readonly since: Millis;
  sentAt: Millis;
  /** The number of the last progress query before this batch was sent. */
  lastQuery: number;
  readonly requests: ReadRows;
  /** Whether our log will show the outcome of its writes (forwarding/outcomes.ts). */
  isTracked: boolean;
  /** Whether the replicas keep their results, and whether one has told them all (forwarding/ask-outcomes.ts). */
  isKept: boolean;
  isSettled: boolean;
  /** An index that was committed before it was sent. */
  readonly afterIndex: number;
  /** The clients whose requests still wait after the leader was lost. Patient ones are those that cannot retry safely. */
  waitingClients: 'all' | 'patient' | 'none';
  /** The requests that precede a write in our applied log, and their size (forwarding/reads-from-log.ts). */
  passedRows: number;
  passedBytes: number;
  /** What has come of a reply that exceeds a frame (forwarding/reply-parts.ts). */
  parts: { readonly bytes: Uint8Array; used: number } | null;
}

export interface ForwardStream {
  /** Distinguishes this stream from all other streams of this node. */
  readonly nonce: number;
  readonly group: GroupId;
  readonly leader: Member;
  readonly term: Term;
  /** At the start of this turn, its leader was still known to lead. */
  isCurrent: boolean;
  /** When the stream was last found to be overdue and without its leader (forwarding/in-doubt.ts). */
  leaderMissedAt: Millis | null;
  /** When a later leader may be asked for outcomes again. */
  askAt: number;
  /** Until then a read that cannot run again waits for the former leader's reply (forwarding/outcomes.ts). */
  replyDueAt: number;
  /** The last applied entry that was searched for our writes, or preceded the stream. */
  seenIndex: LogIndex;
  /** Whether reads may be answered from our own state (forwarding/reads-from-log.ts). */
  readsFromLog: boolean;
  nextSequence: number;
  /** The last batch that was sent. Later ones wait for space in the window. */
  sentSequence: number;
  /** The number of progress queries so far, and the time of the last one. */
  queries: number;
  queriedAt: Millis;
  outstanding: Outstanding[];
  batched: ReadBatchBuilder;
  batchedBytes: number;
  /** Bytes of all unanswered requests. */
  waitingBytes: number;
  /** The part of `waitingBytes` that was sent. */
  sentBytes: number;
  /** The leader has asked us not to read from writing clients until then. */
  pausedUntil: Millis;
  readonly held: FollowerReads;
}

interface HeldBatch {
  /** The barrier's round, or 0 if the reader has confirmed the reads. */
  readonly round: number;
  /** When the batch began to wait. It is infinite once the batch runs, however long that takes. */
  since: number;
  readonly reads: ReadRows;
  /** The read index and the stamp from the leader's answer. Both are 0 until it arrives. */
  index: number;
  stamp: number;
  /** After a round of the readers, the stamp may be too low. A key that is due by this time is in doubt. */
  readonly horizon: number;
}

export class FollowerReads {
  batched = new ReadBatchBuilder();
  /** This turn's reads that the reader has confirmed, and the latest stamp and horizon among them. */
  readonly confirmed = new ReadBatchBuilder();
  confirmedStamp = 0;
  confirmedHorizon = 0;
  /** The held batches, oldest first. A batch stays here while it runs. */
  batches: HeldBatch[] = [];
  bytes = 0;
  readonly asker: Asker;
  /** No read is held before this time, or before this index is applied. */
  restUntil = 0;
  missedIndex = 0;
  /** The stream's last batch with a request that may be ordered with those of any connection. */
  unorderedSequence = 0;

  constructor(streamNonce: number) {
    this.asker = new Asker(streamNonce);
  }

  get isEmpty(): boolean {
    return this.batches.length + this.batched.rows.count + this.confirmed.rows.count === 0;
  }
}
