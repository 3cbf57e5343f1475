/**
 * The part of the reader port with which readers confirm reads among themselves (ADR 0041). This is
 * Raft's ReadIndex, and no clock decides whether a read is correct.
 *
 * 1. A reader sends and accepts frames only while its core's *mandate* stands, and only in the
 *    mandate's term and with the members that it names. Other frames go to the core.
 * 2. A *round* serves the reads that arrived before the reader looked at its mandate to begin it. One
 *    round is open at a time. An answer counts only if it names that round and this boot.
 * 3. A leader's round takes the commit index and the stamp when it begins, and needs the answers of
 *    `Quorum.needed` voters. A follower's round takes both from the leader's answer.
 * 4. A follower answers its leader at once. A leader answers at once if it and the sender are a
 *    quorum, and otherwise after a round of its own that began after the question had arrived.
 * 5. Confirmed reads run once `Permit.appliedIndex` has reached their index. Their horizon is at least
 *    their stamp.
 * 6. The reads of a round that fails ask for a ticket. So do all reads until a round succeeds again,
 *    and until the first round under a new quorum has succeeded.
 *
 * docs/internals/formats/peer-frame.md has the frames. Types only.
 */

export interface QuorumPeer {
  /** The address of frames to this member. Its own frames must have the reverse address. */
  readonly address: {
    readonly from: number;
    readonly to: number;
    readonly cluster: Uint8Array;
    readonly fromStore: Uint8Array;
    readonly toStore: Uint8Array;
  };
  readonly isVoter: boolean;
}

/** A quorum never changes. When another object replaces it, the open round fails. */
export interface Quorum {
  /** The random number of this run of the process. */
  readonly boot: number;
  readonly term: number;
  readonly isLeader: boolean;
  /** A leader has all other members here. A follower has only its leader, as a voter. */
  readonly peers: readonly QuorumPeer[];
  /** The number of voters among the peers that must answer a round. */
  readonly needed: number;
  /** A round fails after this time. */
  readonly patienceMs: number;
}

/** The core reuses this object, so the port keeps no reference to it. */
export interface Mandate {
  /** The quorum that the mandate is for, or null if there is no mandate. */
  quorum: Quorum | null;
  /** The mandate ends at this time on the turns' monotonic clock. */
  end: number;
  /** The mandate also needs the wall clock minus the monotonic clock to be within 5 ms of this. */
  wallOffset: number;
  commitIndex: number;
  /** A leader's stamp is at most the monotonic clock plus this. */
  stampOffset: number;
  /**
   * Whether the reader may confirm this node's own reads. If not, they ask for tickets, and the
   * reader only serves its peers.
   */
  mayAsk: boolean;
}

/** Numbers of reads for which the reader has got or given an index. */
export interface ConfirmedCounts {
  readonly own: number;
  readonly ofFollowers: number;
}

export interface MandatePort {
  /** Replaces the mandate before it returns. The gate and the loans have no effect on it. */
  setMandate(mandate: Mandate): void;
  /** Returns the counts since the last call, or null if no read was confirmed. */
  takeConfirmed(): ConfirmedCounts | null;
}

/**
 * The leader's reader has given `peer` an index that the peer did not know to be committed. The
 * event comes at most once for each quorum, peer and index.
 */
export interface CommitWanted {
  readonly kind: 'commit-wanted';
  readonly peer: number;
}
