/** The published mandate, and the changes to it that cannot wait for the end of a turn (mandate.ts). */
import { currentConfiguration, type RaftState } from '../../core/raft/state.ts';
import type { Configuration } from '../../core/types.ts';
import type { Mandate, MandatePort } from '../../ports/mandate.ts';

export class MandateState {
  readonly #port: MandatePort | null;
  /**
   * Whether a read has waited here, or a peer's reader has asked. Until then, turns do no work for
   * mandates.
   */
  isWanted = false;
  readonly published: Mandate = {
    quorum: null,
    end: 0,
    wallOffset: 0,
    commitIndex: 0,
    stampOffset: 0,
    mayAsk: false,
  };
  /** The Raft state and the configuration from which the published quorum was derived. */
  raft: RaftState | null = null;
  configuration: Configuration | null = null;
  /** A follower's reader may ask only once the leader has answered a later round of the barrier. */
  uncertainForwardRound = 0;
  /** When the reader's counts are taken next. */
  countAt = 0;
  /** The number of this node's reads that readers have confirmed. */
  confirmedReads = 0;

  constructor(port: MandatePort | null) {
    this.#port = port;
  }

  /**
   * Updates or withdraws the mandate to match Raft. While there is a mandate, call it after each
   * step of Raft, before its messages can leave.
   */
  follow(raft: RaftState): void {
    const { published } = this;
    if (!this.#stillHolds(raft)) this.withdraw();
    else if (raft.commitIndex !== published.commitIndex) {
      published.commitIndex = raft.commitIndex;
      this.#port!.setMandate(published);
    }
  }

  #stillHolds(raft: RaftState): boolean {
    const { term, isLeader } = this.published.quorum!;
    if (raft !== this.raft || currentConfiguration(raft) !== this.configuration) return false;
    const hasRole = isLeader ? raft.leading?.transfer === null : raft.leaderMember !== null;
    return hasRole && raft.currentTerm === term;
  }

  withdraw(): void {
    if (this.published.quorum === null) return;
    this.published.quorum = null;
    this.raft = null;
    this.#port!.setMandate(this.published);
  }

  /**
   * Stops the reader from asking the leader until a barrier round after `round` is answered,
   * because a forwarded write may commit after its client got a reply.
   */
  noteUncertainForward(round: number): void {
    this.uncertainForwardRound = round;
    if (!this.published.mayAsk) return;
    this.published.mayAsk = false;
    this.#port!.setMandate(this.published);
  }
}
