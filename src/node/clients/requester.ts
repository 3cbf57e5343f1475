/** The handle through which any folder replies to a request. requests/replies.ts has the functions that use it. */
import type { ErrorCode } from '../../base/errors.ts';
import type { GroupId, LogIndex } from '../../base/units.ts';
import type { BatchName } from '../../core/forward/origins.ts';
import type { ResultLane } from '../../core/results.ts';

/** What the reader has established for one input of a connection (ports/reader.ts). */
export interface Confirmation {
  readonly term: number;
  /** The leader's log time at a moment after the input had arrived, and the most that it can have been. */
  readonly stamp: number;
  readonly horizon: number;
  /** The input's slots from `next` to before `end` have not used the confirmation yet. */
  next: number;
  end: number;
}

/**
 * Where a request came from, and where its reply goes. `slot` is the request's number there.
 *
 * There is one requester for each connection and for each forwarded batch. It is a small handle
 * that keeps no buffer alive. Once its connection or batch is gone, calls have no effect.
 */
export interface Requester {
  /** A client connection of this node, or a batch that a peer forwarded. */
  readonly kind: 'client' | 'peer';
  /** The number of the connection or batch. It is unique within its kind. */
  readonly id: number;
  /** The forwarded batch, if its sender wants it named in the entries of its writes. */
  readonly origin: BatchName | null;
  /** If it acts for a connection, as a part of a request does (spread.ts): the connection's own requester. */
  readonly whole?: Requester | undefined;
  /** In which clusters the requester sends a refused request again by itself (forwarding/patience.ts). */
  readonly retries?: 'always' | 'with several groups';
  /** It sends for many clients, and the end of one of its requests ends no other (proposals/gathering.ts). */
  readonly isForMany?: true;
  /** Only a connection's own requester has this field (reads/confirmed-reads.ts). */
  confirmation?: Confirmation | null;
  /** Whether the request still waits for its reply. */
  isOpen(slot: number): boolean;
  /** Replies with the result in `row` of `lane`. */
  complete(slot: number, lane: ResultLane, row: number): void;
  /** A follower's read has met a key that is due by this stamp. True: it will be sent again (routing/postponed-reads.ts). */
  awaitLogTime?(stamp: number): boolean;
  /** Replies that the request was not applied. `detail` reaches only this node's own clients. */
  refuse(slot: number, code: ErrorCode, detail?: string | null): void;
  /** Replies that the request may or may not be applied. */
  endUnknown(slot: number): void;
  /**
   * Records that one of its requests runs with the group's entry at `index`. Only connections and forwarded
   * batches have this method and the next, so call them on `whole` if there is one.
   */
  noteEntry?(group: GroupId, index: LogIndex, isWrite: boolean): void;
  /** The newest entry of the group that its next read must see. */
  lastEntry?(group: GroupId): LogIndex;
}
