/**
 * The input events of a Raft machine.
 *
 * `wall` is the node's wall clock in milliseconds when the event arrived. Log time and leases use it.
 */
import type { LogIndex, Term } from '../../base/units.ts';
import type { EntryKind } from '../entry.ts';
import type { Configuration, Durability, Member, SnapshotMeta } from '../types.ts';
import type { LogSize } from './log.ts';
import type { Message } from './message.ts';

export type RaftEvent =
  | { readonly kind: 'tick'; readonly wall: number }
  | { readonly kind: 'message'; readonly message: Message; readonly wall: number }
  /**
   * Appends one entry on a leader. `bytes` has 48 bytes reserved for the header, then the body.
   * Raft seals the header in place and takes ownership of the bytes.
   */
  | {
      readonly kind: 'propose';
      readonly entryKind: EntryKind;
      readonly count: number;
      readonly bytes: Uint8Array;
      readonly wall: number;
    }
  /** All writes up to and including `ticket` are durable. (index, term) is the last entry. */
  | {
      readonly kind: 'synced';
      readonly ticket: number;
      readonly index: LogIndex;
      readonly term: Term;
    }
  /**
   * Reads that arrived together; `minIndex` is the last write they must see. With `wall`, a lease may
   * confirm them. Both clocks must then have been read after the reads arrived.
   */
  | {
      readonly kind: 'read';
      readonly id: number;
      readonly minIndex: LogIndex;
      readonly wall?: number;
    }
  /** Reads timed out. Refuses those that wait for an uncommitted index. */
  | { readonly kind: 'end-reads' }
  | { readonly kind: 'transfer'; readonly target: Member }
  /** The voters and learners wanted; voters change through a joint configuration. */
  | {
      readonly kind: 'reconfigure';
      readonly voters: readonly Member[];
      readonly learners: readonly Member[];
      readonly wall: number;
    }
  /** A peer reconnected. Messages in flight to it may be lost. */
  | { readonly kind: 'peer-connected'; readonly member: Member }
  /** The process of this node's leader seems to have ended. */
  | { readonly kind: 'leader-gone' }
  /** Whether this node, as a leader, does without read leases from now on. */
  | { readonly kind: 'promises'; readonly areWaived: boolean }
  /** The shortest election timeout has changed. */
  | { readonly kind: 'election-timeout'; readonly timeoutMs: number }
  /** The member waits for the commit index, so it should not wait for the next heartbeat. */
  | { readonly kind: 'tell-commit'; readonly member: Member }
  /**
   * A local snapshot at `index` is durable. `keptMax` limits the log that a leader keeps before it
   * for followers that were sent an older snapshot.
   */
  | { readonly kind: 'snapshot-taken'; readonly index: LogIndex; readonly keptMax: LogSize }
  /** A leader's snapshot is durable here and its state is loaded. */
  | {
      readonly kind: 'snapshot-installed';
      readonly meta: SnapshotMeta;
      /** Log time at the snapshot's index. */
      readonly stamp: number;
      readonly from: Member;
      readonly wall: number;
    }
  /** A transfer of the snapshot at `index` to `member` ended. */
  | {
      readonly kind: 'snapshot-sent';
      readonly member: Member;
      readonly index: LogIndex;
      readonly isInstalled: boolean;
    }
  /** The entries through `index`, which are durable, leave memory. */
  | { readonly kind: 'unload'; readonly index: LogIndex }
  /** Consecutive entries that were read from disk for `member`. They may be out of date. */
  | {
      readonly kind: 'entries-read';
      readonly member: Member;
      readonly entries: readonly Uint8Array[];
    }
  /** The disk no longer has the entry at `index`, which the snapshot covers. */
  | { readonly kind: 'entry-lost'; readonly index: LogIndex }
  /** Entry 1 of a new cluster. Only formation sends this, and only to an empty store. */
  | {
      readonly kind: 'form';
      readonly configuration: Configuration;
      readonly bytes: Uint8Array;
    }
  /**
   * `durability` is the level required from now on. `kept` is the level our log provides so far.
   */
  | { readonly kind: 'durability'; readonly durability: Durability; readonly kept: Durability }
  /** Our state is lost or wrong: we neither campaign nor lead until it is replaced. */
  | { readonly kind: 'quarantine' }
  /** A snapshot that matches our log (`isJoined`) replaced the state. `stamp` is its log time. */
  | { readonly kind: 'state-rebuilt'; readonly meta: SnapshotMeta; readonly stamp: number };
