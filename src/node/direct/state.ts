/**
 * Direct reads: the core's side of the reader (ports/reader.ts, ADR 0041).
 *
 * Theory of operation. The reader looks keys up in the store's table and answers by itself. That is
 * linearizable in two cases, and only the core can tell them:
 *
 *   a permit   no client anywhere can have seen a change that this table lacks     (permit.ts)
 *   a ticket   this table has all that was committed when the read arrived         (tickets.ts)
 *
 * The core publishes both after it has applied a turn's entries (step.ts). Between two such steps it
 * only takes away, as the node's `ReaderGuard`: it withdraws the permit where Raft is stepped, and
 * closes the gate where the store is. clients/loans.ts chooses the connections.
 *
 * Under a mandate, the reader learns from other readers what a ticket would tell it (mandate.ts).
 */

import type { LogIndex } from '../../base/units.ts';
import { ReadCursor } from '../../core/apply/reads.ts';
import type { StoreEvent, StoreState } from '../../core/engine/state.ts';
import { currentConfiguration, type LeaderState, type RaftState } from '../../core/raft/state.ts';
import { previousStamp } from '../../core/raft/time.ts';
import { type Configuration, DATABASES } from '../../core/types.ts';
import type { Permit, ReaderPort } from '../../ports/reader.ts';
import type { ReaderGuard } from '../common.ts';
import { Asker } from '../group-state/feed.ts';
import type { ForwardStream } from '../group-state/forward-stream.ts';
import { MandateState } from './mandate-state.ts';

/** The reads up to `number`, which wait for a ticket. */
export interface Wait {
  /** The barrier's round that began after these reads had arrived. */
  round: number;
  number: number;
  reads: number;
  readonly since: number;
  /** The read index and the stamp from the leader's answer. Both are 0 until the answer arrives. */
  index: number;
  stamp: number;
}

/** Whether the table holds half of an entry. */
export const isInsideEntry = ({ paused }: StoreState): boolean =>
  paused !== null && !(paused instanceof ReadCursor);

export class DirectReads implements ReaderGuard {
  readonly port: ReaderPort | null;
  /**
   * The leadership, or the follower's forwarding stream, that all loans and tickets belong to. It
   * is null while there are no loans.
   */
  source: LeaderState | ForwardStream | null = null;
  usersRevision = 0;
  isGateOpen = false;
  /** The permit that was published last. Its `end` is 0 once it is withdrawn. */
  readonly permit: Permit = {
    end: 0,
    wallOffset: 0,
    ticket: 0,
    appliedIndex: 0,
    term: 0,
    horizon: 0,
    isLeader: false,
    tables: new Array(DATABASES).fill(null),
  };
  /** The permit is valid only while Raft has this commit index and this configuration. */
  commitIndex = 0 as LogIndex;
  configuration: Configuration | null = null;
  isOnlyVoter = false;
  /** The reads that wait for a ticket, oldest first. */
  waits: Wait[] = [];
  /** The barrier's round in which the leader was last asked about waiting reads. */
  askedRound = 0;
  /** The leader's stamp for the last ticket. */
  ticketStamp = 0;
  /** A leader confirms its own tickets through this asker. A follower asks through its stream. */
  readonly asker = new Asker(null);
  /** After a ticket has failed, all reads go to the core until this time. */
  restUntil = 0;
  /** The number of reads that have asked for a ticket. */
  ticketReads = 0;
  readonly mandate: MandateState;

  constructor(port: ReaderPort | null) {
    this.port = port;
    this.mandate = new MandateState(port);
  }

  /** Withdraws a permit or mandate that no longer holds. */
  afterRaftStep(raft: RaftState): void {
    if (this.mandate.published.quorum !== null) this.mandate.follow(raft);
    if (this.permit.end === 0 || this.#stillHolds(raft)) return;
    this.permit.end = 0;
    this.port!.withdraw();
  }

  #stillHolds(raft: RaftState): boolean {
    const { leading } = raft;
    if (leading === null || leading !== this.source) return false;
    if (leading.transfer !== null || leading.hasSentTimeoutNow) return false;
    if (raft.commitIndex !== this.commitIndex) return false;
    if (currentConfiguration(raft) !== this.configuration) return false;
    return previousStamp(raft) <= this.permit.horizon;
  }

  /** Closes the gate if the event may change the tables. */
  beforeStoreStep(store: StoreState, { kind }: StoreEvent): void {
    if (!this.isGateOpen || kind === 'read' || kind === 'snapshot-slice') return;
    if (kind === 'resume' && !isInsideEntry(store)) return;
    this.isGateOpen = false;
    this.permit.end = 0;
    this.port!.closeGate();
  }

  noteUncertainForward(round: number): void {
    this.mandate.noteUncertainForward(round);
  }
}
