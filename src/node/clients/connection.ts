/** What a node keeps for one client connection. */

import type { LogIndex, Millis } from '../../base/units.ts';
import type { Arena } from '../../core/arena.ts';
import { isResumable, type ProtocolState } from '../../core/protocol/state.ts';
import { protocol } from '../../core/protocol/step.ts';
import type { ResultLane } from '../../core/results.ts';
import type { ConnectionId } from '../../ports/net.ts';
import type { ConnectionLimits } from '../config.ts';
import { Charges } from './charges.ts';
import type { Borrower } from './loans.ts';
import type { Outlet } from './outlets.ts';
import type { Requester } from './requester.ts';
import { Slots } from './slots.ts';

/** A port may count unsent bytes only after the turn. Large replies wait this long for the count. */
const COUNT_DELAY_MS = 100;
const LARGE_REPLIES_BYTES = 64 * 1024;
const BACKLOG_BYTES_MAX = 16 * 1024;

/** What watches the replies to a connection's held pops (redelivery/receipts.ts). */
export interface PopReceipts {
  /** A reply that was sent is not known to have arrived, or its job is not pushed. The connection is not closed. */
  readonly isWaiting: boolean;
  /** A reset would return an element. The connection is not lent, so that the node sees its input. */
  readonly isWatching: boolean;
  /** A script has taken a job, or may take one, whose push is still to come. A stopping node waits for it. */
  readonly awaitsPush: boolean;
  /** Input has arrived, and is not parsed yet. */
  heard(): void;
  completed(slot: number, lane: ResultLane, row: number): void;
  /** The reply in this row of the slots is written. It fills `arena` from `from` on. */
  replied(at: number, arena: Arena, from: number): void;
  flushed(sentBytes: number): void;
  /** Takes the net port's event. */
  unacknowledged(bytes: number): void;
  /** The client has read all its replies, and has left in order. */
  deliverAll(): void;
  /** The client or the network has ended the connection. `closed` follows. */
  reset(): void;
  closed(): void;
}

export class Connection {
  readonly id: ConnectionId;
  readonly address: string;
  /** The node's address that the client has connected to. It is empty without a socket. */
  localAddress = '';
  readonly openedAt: Millis;
  readonly requester: Requester;
  readonly protocol: ProtocolState;
  readonly slots = new Slots();
  isPaused = false;
  /** Reading is paused because the client writes faster than the log or the leader allows. */
  isThrottled = false;
  isClosing = false;
  /** The client sends no more, and may still read. */
  isHalfClosed = false;
  /** From this time on, the port's count of unsent bytes includes the last large replies. */
  countedAt = 0;
  isDirty = false;
  /** The time of the last request bytes or reply. */
  activeAt: Millis;
  /** When bytes last arrived or reading resumed, and the next slot's number at that time. */
  heardAt: Millis;
  firstSlotHeard = 0;
  /** Since when the client has been at its unsent limit without progress. 0: it is below it. */
  stuckSince = 0;
  /** For each group, the newest entry that a request of this connection runs with. */
  readonly lastEntries: LogIndex[] = [];
  /** For each group, the newest entry that holds a write of this connection. */
  readonly lastWrites: LogIndex[] = [];
  /** For each group, the slot after the newest read that this follower holds, and after the newest forwarded request. */
  readonly heldBefore: number[] = [];
  readonly forwardedBefore: number[] = [];
  /** Its reads are forwarded until then (forwarding/follower-reads.ts). */
  forwardsUntil = 0;
  unsentBefore = 0;
  /** The bytes that the client had taken at the last sweep, or -1 if none were unread. */
  takenBytes = -1;
  /** The last sweep at which the client had taken more, or had nothing to read. */
  takenAt: Millis;
  /** Unsent bytes at the last measurement, including replies that wait for earlier ones. */
  unsent = 0;
  /** `unsent` when it was last found above the limit of unread replies. 0: it is below. */
  unreadBefore = 0;
  /** The client has stopped reading, perhaps until it has written its whole pipeline. */
  isWritingFirst = false;
  /** The requests parsed so far, and the estimated work of the unanswered ones (intake.ts). */
  requests = 0;
  openWork = 0;
  /** By this factor its recent replies have exceeded their estimates (intake.ts, rule 5). */
  underestimate = 1;
  readonly charges = new Charges();
  /** This connection's part of the bytes that the node holds for partial requests. */
  heldBytes = 0;
  bytesIn = 0;
  bytesOut = 0;
  /** A native client's last database and command. A Redis client has them in its protocol state. */
  database = 0;
  lastCommand = 0;
  /** Whether the client has sent a blocking pop (worker-hosts.ts). */
  isWorker = false;
  /** The client has spelt a held pop in lower case, which shows that it is not unnamed (resetting-clients.ts). */
  popsInLowerCase = false;
  /** It may have taken an element that it has not pushed to a list yet (requests/after-pop.ts). */
  mayHoldElement = false;
  /** Null until it has sent a read that the reader could answer. */
  borrower: Borrower | null = null;
  /** Null until it has sent a pop that the store may hold. */
  receipts: PopReceipts | null = null;
  /** Written replies that wait for the next ones, and since when (reply-sender.ts, rule 5). */
  corked: Uint8Array | null = null;
  corkedAt = 0;
  /** The streamed reply of which it has got a part. */
  outlet: Outlet | null = null;

  constructor(requester: Requester, now: Millis, address: string) {
    this.id = requester.id;
    this.address = address;
    this.requester = requester;
    this.protocol = protocol.init({ connection: requester.id, mode: 'unknown' });
    this.openedAt = now;
    this.activeAt = now;
    this.heardAt = now;
    this.takenAt = now;
  }
}

export function noteHeard(connection: Connection, now: Millis): void {
  connection.heardAt = now;
  const { slots, protocol } = connection;
  connection.firstSlotHeard = slots.tail;
  // A client that has all its replies begins a new pipeline (retry-words.ts, rule 5).
  const isAnswered = slots.head >= connection.requests && !protocol.resp?.long;
  if (isAnswered && protocol.tail.used + protocol.backlog.length === 0) slots.possibleWrites = 0;
}

export function noteReplies(connection: Connection, bytes: number, now: Millis): void {
  connection.activeAt = now;
  connection.bytesOut += bytes;
  if (bytes >= LARGE_REPLIES_BYTES) connection.countedAt = now + COUNT_DELAY_MS;
}

/**
 * Whether a half-closed client has taken all its replies. Closing earlier would cut off a slow but
 * steady reader, since a port flushes a closed connection for a few seconds only.
 */
export function isFinished(connection: Connection, now: Millis): boolean {
  const { isHalfClosed, slots, unsent, countedAt } = connection;
  const { protocol } = connection;
  if (!isHalfClosed || isResumable(protocol) || protocol.login.wait !== null) return false;
  // A client that gave up during a pause looks half-closed. As in Redis, its command is dropped.
  const isWaiting = protocol.resp?.flow === 'blocked' && protocol.resp.postponed === null;
  if (isWaiting || protocol.http?.isBusy === true) return false;
  return slots.pending === 0 && unsent === 0 && now >= countedAt;
}

/** Whether the node should stop reading, because the input cannot be parsed now. */
export const isBacklogged = ({ protocol }: Connection): boolean =>
  protocol.backlog.length >= BACKLOG_BYTES_MAX;

/** With this many bytes unsent, the connection's next request waits. */
export function unreadLimit(connection: Connection, limits: ConnectionLimits): number {
  if (connection.protocol.resp === null) return limits.unsentBytesMax;
  const most = pipelineBytesMax(limits);
  return connection.isWritingFirst ? most : Math.min(most, 4 * limits.unsentBytesMax);
}

/** Call it at intervals. It finds the clients that wait for the node to read on. */
export function noteReading(connection: Connection, limits: ConnectionLimits): void {
  const { unsent, unreadBefore } = connection;
  const isWaiting = unsent >= unreadLimit(connection, limits);
  if (isWaiting && unreadBefore > 0 && unsent >= unreadBefore) connection.isWritingFirst = true;
  connection.unreadBefore = isWaiting ? unsent : 0;
}

/** Many Redis clients send a whole pipeline before they read its first reply. */
const pipelineBytesMax = (limits: ConnectionLimits): number =>
  Math.max(limits.unsentBytesMax, Math.floor(limits.unsentTotalBytesMax / 4));

/** With this many bytes unsent, a client must make progress or be closed. */
export function unsentLimit(connection: Connection, limits: ConnectionLimits): number {
  if (connection.isHalfClosed) return 1;
  return connection.protocol.resp === null ? limits.unsentBytesMax : pipelineBytesMax(limits);
}
