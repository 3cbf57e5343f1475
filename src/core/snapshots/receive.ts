/**
 * The receiver's side of a snapshot transfer.
 *
 * 1. There is one incoming snapshot at a time. Chunks must arrive in order, from one sender and for
 *    one file. The answer to an out-of-order chunk gives the offset to resume at.
 * 2. A transfer starts at offset 0 and does not survive a restart of the receiver. The first answer
 *    after a restart rewinds the sender to 0.
 * 3. `held` counts written bytes, so the sender's window keeps the network from outrunning the
 *    disk. With a full buffer, the receiver drops a chunk and requests it again later.
 * 4. A higher term, or a higher index in the same term, replaces the incoming snapshot. Late chunks
 *    of older transfers change nothing. A fully received file is never replaced: verifying a large
 *    one takes long, and under steady writes a newer one always comes.
 * 5. The receiver reports a file only once it is durable and verified. It answers `installed` only
 *    after the caller has installed it.
 * 6. With the whole file, the receiver answers only while verifying or loading makes progress. The
 *    sender counts these answers as progress, so a stuck receiver must stop answering.
 *
 * A sender that gets no answer retries or times out.
 */
import { assert } from '../../base/assert.ts';
import { type LogIndex, type Millis, NEVER, type Term } from '../../base/units.ts';
import { sameMember } from '../members.ts';
import type { Member } from '../types.ts';
import { dropFile } from './files.ts';
import { beginLanding, giveUpLanding, type LandingNews, queueBytes } from './landing.ts';
import {
  type Chunk,
  encodeAnswer,
  type FileIdentity,
  MESSAGE_TYPE,
  sameFile,
  type Verdict,
} from './message.ts';
import type { SnapshotsOut } from './out.ts';
import { findFile, type SnapshotsState } from './state.ts';
import type { Receipt } from './work.ts';

/** A chunk with its sender and this node's Raft state. */
export interface Arrival {
  readonly from: Member;
  readonly chunk: Chunk;
  readonly commitIndex: LogIndex;
  readonly term: Term;
}

export function receiveChunk(
  state: SnapshotsState,
  out: SnapshotsOut,
  arrival: Arrival,
  now: Millis,
): void {
  const { chunk } = arrival;
  if (chunk.leaderTerm < arrival.term) {
    answer(out, arrival, 'refused', 0);
    return;
  }
  if (chunk.identity.index <= arrival.commitIndex) {
    overtake(state, arrival);
    answer(out, arrival, 'installed', chunk.identity.fileBytes);
    return;
  }
  const receipt = findReceipt(state, arrival) ?? beginReceipt(state, out, arrival, now);
  if (receipt === null) return;
  receipt.heardAt = now;
  receipt.round = chunk.round;
  receipt.leaderTerm = chunk.leaderTerm;
  accept(state, out, receipt, arrival);
}

/** Raft has caught up another way, so an unfinished incoming snapshot is obsolete. */
function overtake(state: SnapshotsState, arrival: Arrival): void {
  const receipt = findReceipt(state, arrival);
  if (receipt?.phase === 'arriving' && giveUpLanding(state.incoming)) state.receipt = null;
}

/** The incoming snapshot that the chunk belongs to. */
function findReceipt({ receipt }: SnapshotsState, { from, chunk }: Arrival): Receipt | null {
  if (receipt === null || !sameMember(receipt.from, from)) return null;
  return sameFile(receipt.identity, chunk.identity) ? receipt : null;
}

/** Returns null if the chunk cannot start a transfer now. */
function beginReceipt(
  state: SnapshotsState,
  out: SnapshotsOut,
  arrival: Arrival,
  now: Millis,
): Receipt | null {
  const { from, chunk } = arrival;
  const { receipt } = state;
  if (receipt !== null && !isNewer(chunk, receipt)) return null;
  if (receipt?.phase === 'landed') return null;
  if (chunk.offset > 0) {
    answer(out, arrival, 'wanted', 0);
    return null;
  }
  if (state.incoming.landing?.isComplete === true) return null;
  giveUpLanding(state.incoming);
  const { identity, leaderTerm, round } = chunk;
  beginLanding(state.incoming, { index: identity.index, offset: 0, expected: identity });
  state.receipt = {
    from,
    identity,
    leaderTerm,
    phase: 'arriving',
    acceptedBytes: 0,
    round,
    isShort: false,
    heardAt: now,
    workedBytes: 0,
    workedAt: now,
  };
  return state.receipt;
}

function isNewer(chunk: Chunk, receipt: Receipt): boolean {
  if (chunk.leaderTerm !== receipt.leaderTerm) return chunk.leaderTerm > receipt.leaderTerm;
  return chunk.identity.index > receipt.identity.index;
}

function accept(
  state: SnapshotsState,
  out: SnapshotsOut,
  receipt: Receipt,
  arrival: Arrival,
): void {
  const { landing } = state.incoming;
  const { offset, data } = arrival.chunk;
  if (receipt.phase === 'landed' || landing === null || landing.isComplete) {
    if (isAtWork(state, receipt)) answer(out, arrival, 'held', receipt.acceptedBytes);
    return;
  }
  if (offset !== receipt.acceptedBytes) {
    const isEarly = offset > receipt.acceptedBytes;
    const verdict = isEarly ? 'wanted' : 'held';
    answer(out, arrival, verdict, isEarly ? receipt.acceptedBytes : landing.writtenBytes);
    return;
  }
  const { bufferBytesMax } = state.config;
  if (landing.queuedBytes > 0 && landing.queuedBytes + data.length > bufferBytesMax) {
    receipt.isShort = true;
    return;
  }
  // Copy the data. A view would keep the whole frame alive, and the frame may be reused.
  queueBytes(landing, data.slice());
  receipt.acceptedBytes += data.length;
  landing.isComplete = receipt.acceptedBytes === receipt.identity.fileBytes;
}

/** Whether writing, verifying or loading the received file advanced recently (rule 6). */
function isAtWork({ incoming, load, config }: SnapshotsState, receipt: Receipt): boolean {
  const { landing } = incoming;
  const scan = landing === null ? load?.scan : landing.scan;
  const workedBytes = (landing?.writtenBytes ?? 0) + (scan?.readBytes ?? 0);
  if (workedBytes !== receipt.workedBytes) receipt.workedAt = receipt.heardAt;
  receipt.workedBytes = workedBytes;
  return receipt.heardAt - receipt.workedAt < config.stallMs;
}

export function receiptNews(state: SnapshotsState, out: SnapshotsOut, news: LandingNews): void {
  const { receipt, incoming } = state;
  assert(receipt !== null, 'internal', 'incoming file without a transfer');
  switch (news.kind) {
    case 'written':
      if (receipt.isShort) tell(out, receipt, 'wanted', receipt.acceptedBytes);
      else tell(out, receipt, 'held', incoming.landing!.writtenBytes);
      receipt.isShort = false;
      break;
    case 'landed':
      receipt.phase = 'landed';
      out.received = { meta: news.header.meta, from: receipt.from };
      break;
    case 'given-up': {
      const isDamaged = news.failure.code === 'SNAPSHOT_DAMAGED';
      tell(out, receipt, isDamaged ? 'damaged' : 'refused', 0);
      state.receipt = null;
      break;
    }
    default:
      break;
  }
}

/** Handles the caller's decision on the received snapshot. */
export function endReceipt(
  state: SnapshotsState,
  out: SnapshotsOut,
  index: LogIndex,
  isInstalled: boolean,
): void {
  const { receipt } = state;
  const isIts = receipt?.phase === 'landed' && receipt.identity.index === index;
  assert(isIts, 'internal', 'installed or rejected a snapshot that was not received');
  const file = findFile(state, index);
  assert(file !== null, 'durable-quorum', 'a received snapshot is gone');
  state.receipt = null;
  if (isInstalled) {
    assert(file.standing === 'received', 'state-machine-safety', 'installed from a bad file');
    file.standing = 'whole';
    tell(out, receipt, 'installed', receipt.identity.fileBytes);
  } else {
    if (file.isReplacement) file.standing = 'found';
    else dropFile(state, out, file);
    tell(out, receipt, 'refused', 0);
  }
}

/** Drops an incoming snapshot and its temporary file when the sender times out. */
export function watchReceipt(state: SnapshotsState, now: Millis): void {
  if (now < receiptDeadline(state)) return;
  if (giveUpLanding(state.incoming)) state.receipt = null;
}

export function receiptDeadline({ receipt, incoming, config }: SnapshotsState): Millis {
  if (receipt === null || receipt.phase === 'landed') return NEVER;
  // The whole file has arrived, so the sender cannot time out.
  if (incoming.landing === null || incoming.landing.isComplete) return NEVER;
  return (receipt.heardAt + config.receiptIdleMs) as Millis;
}

function answer(out: SnapshotsOut, arrival: Arrival, verdict: Verdict, offset: number): void {
  const { from, chunk } = arrival;
  say(out, { to: from, identity: chunk.identity, round: chunk.round, verdict, offset });
}

function tell(out: SnapshotsOut, receipt: Receipt, verdict: Verdict, offset: number): void {
  const { from, identity, round } = receipt;
  say(out, { to: from, identity, round, verdict, offset });
}

function say(
  out: SnapshotsOut,
  reply: {
    readonly to: Member;
    readonly identity: FileIdentity;
    readonly round: number;
    readonly verdict: Verdict;
    readonly offset: number;
  },
): void {
  const { to, identity, round, verdict, offset } = reply;
  const { index, fileCrc } = identity;
  const parts = encodeAnswer({ index, fileCrc, offset, round, verdict });
  out.messages.push({ to, type: MESSAGE_TYPE.ANSWER, parts });
}
