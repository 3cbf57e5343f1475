/**
 * The receiver's side of a snapshot transfer.
 *
 * 1. There is one incoming snapshot at a time. Chunks must arrive in order, from one sender and for
 *    one file. The answer to an out-of-order chunk gives the offset to resume at.
 * 2. A transfer starts at offset 0 and does not survive a restart of the receiver. The first answer
 *    after a restart rewinds the sender to 0.
 * 3. `held` counts written or imported bytes, so the sender's window keeps the network from outrunning
 *    the disk. With a full buffer, the receiver drops a chunk and requests it again later.
 * 4. Another file replaces the incoming one if its term, else its index, else its round is higher.
 *    Late chunks of older transfers change nothing. A fully received file is never replaced:
 *    verifying a large one takes long, and under steady writes a newer one always comes.
 * 5. The receiver reports a file only once it is durable and verified. It answers `installed` only
 *    after the caller has installed it, or has found its entries in the log.
 * 6. With the whole file, the receiver answers only while verifying or loading makes progress. The
 *    sender counts these answers as progress, so a stuck receiver must stop answering.
 *
 * A sender that gets no answer retries or times out.
 */
import { assert } from '../../base/assert.ts';
import { type LogIndex, type Millis, NEVER } from '../../base/units.ts';
import { sameMember } from '../members.ts';
import type { EventOf } from './event.ts';
import { dropFile } from './files.ts';
import { type Chunk, encodeAnswer, MESSAGE_TYPE, sameFile, type Verdict } from './message.ts';
import type { SnapshotsOut } from './out.ts';
import { findFile, type SnapshotsState } from './state.ts';
import {
  abandonTempFile,
  beginTempFile,
  feedImport,
  queueBytes,
  type TempFileResult,
} from './temp-file.ts';
import type { IncomingSnapshot } from './work.ts';

/** A chunk with its sender and this node's Raft state. */
export type Arrival = EventOf<'message'> & { readonly chunk: Chunk };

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
    abandonObsolete(state, arrival);
    answer(out, arrival, 'installed', chunk.identity.fileBytes);
    return;
  }
  const receiving = findIncoming(state, arrival) ?? beginIncoming(state, out, arrival, now);
  if (receiving === null) return;
  receiving.heardAt = now;
  receiving.round = chunk.round;
  receiving.leaderTerm = chunk.leaderTerm;
  accept(state, out, receiving, arrival);
}

/** Raft has caught up another way, so an unfinished incoming snapshot is obsolete. */
function abandonObsolete(state: SnapshotsState, arrival: Arrival): void {
  const receiving = findIncoming(state, arrival);
  if (receiving?.phase === 'arriving' && abandonTempFile(state.incoming)) state.receiving = null;
}

/** The incoming snapshot that the chunk belongs to. */
function findIncoming(
  { receiving }: SnapshotsState,
  { from, chunk }: Arrival,
): IncomingSnapshot | null {
  if (receiving === null || !sameMember(receiving.from, from)) return null;
  return sameFile(receiving.identity, chunk.identity) ? receiving : null;
}

/** Returns null if the chunk cannot start a transfer now. */
function beginIncoming(
  state: SnapshotsState,
  out: SnapshotsOut,
  arrival: Arrival,
  now: Millis,
): IncomingSnapshot | null {
  const { from, chunk } = arrival;
  const { receiving } = state;
  if (receiving !== null && !isNewer(chunk, receiving)) return null;
  if (receiving?.phase === 'landed') return null;
  if (chunk.offset > 0) {
    answer(out, arrival, 'wanted', 0);
    return null;
  }
  if (state.incoming.tempFile?.isComplete === true) return null;
  abandonTempFile(state.incoming);
  const { identity, leaderTerm, round } = chunk;
  const valueFiles = new Set<number>();
  const steps = arrival.beginImport?.(identity, valueFiles);
  const importing = steps ? { steps, step: steps.next() } : null;
  const { index } = identity;
  beginTempFile(state.incoming, { index, writtenBytes: 0, expected: identity, importing });
  state.receiving = {
    from,
    identity,
    valueFiles,
    leaderTerm,
    phase: 'arriving',
    acceptedBytes: 0,
    round,
    hasDroppedChunk: false,
    heardAt: now,
    workedBytes: 0,
    workedAt: now,
  };
  return state.receiving;
}

function isNewer(chunk: Chunk, receiving: IncomingSnapshot): boolean {
  if (chunk.leaderTerm !== receiving.leaderTerm) return chunk.leaderTerm > receiving.leaderTerm;
  const { index } = receiving.identity;
  if (chunk.identity.index !== index) return chunk.identity.index > index;
  // The leader has replaced its file by another with the same index. Its rounds only grow.
  return chunk.round > receiving.round;
}

function accept(
  state: SnapshotsState,
  out: SnapshotsOut,
  receiving: IncomingSnapshot,
  arrival: Arrival,
): void {
  const { tempFile } = state.incoming;
  const { offset, data } = arrival.chunk;
  if (receiving.phase === 'landed' || tempFile === null || tempFile.isComplete) {
    if (isProgressing(state, receiving)) answer(out, arrival, 'held', receiving.acceptedBytes);
    return;
  }
  if (offset !== receiving.acceptedBytes) {
    const isEarly = offset > receiving.acceptedBytes;
    const verdict = isEarly ? 'wanted' : 'held';
    answer(out, arrival, verdict, isEarly ? receiving.acceptedBytes : tempFile.writtenBytes);
    return;
  }
  const { bufferBytesMax } = state.config;
  if (tempFile.queuedBytes > 0 && tempFile.queuedBytes + data.length > bufferBytesMax) {
    receiving.hasDroppedChunk = true;
    return;
  }
  // Copy the data. A view would keep the whole frame alive, and the frame may be reused.
  queueBytes(tempFile, data.slice());
  receiving.acceptedBytes += data.length;
  tempFile.isComplete = receiving.acceptedBytes === receiving.identity.fileBytes;
  if (tempFile.importing !== null) onIncomingResult(state, out, feedImport(state.incoming));
}

/** Whether writing, verifying or loading the received file advanced recently (rule 6). */
function isProgressing(
  { incoming, load, config }: SnapshotsState,
  receiving: IncomingSnapshot,
): boolean {
  const { tempFile } = incoming;
  const scan = tempFile === null ? load?.scan : tempFile.scan;
  const workedBytes = (tempFile?.writtenBytes ?? 0) + (scan?.readBytes ?? 0);
  if (workedBytes !== receiving.workedBytes) receiving.workedAt = receiving.heardAt;
  receiving.workedBytes = workedBytes;
  return receiving.heardAt - receiving.workedAt < config.stallMs;
}

export function onIncomingResult(
  state: SnapshotsState,
  out: SnapshotsOut,
  result: TempFileResult,
): void {
  if (result.kind === 'none') return;
  const { receiving, incoming } = state;
  assert(receiving !== null, 'internal', 'incoming file without a transfer');
  switch (result.kind) {
    case 'written':
      if (receiving.hasDroppedChunk) answer(out, receiving, 'wanted', receiving.acceptedBytes);
      else answer(out, receiving, 'held', incoming.tempFile!.writtenBytes);
      receiving.hasDroppedChunk = false;
      break;
    case 'durable':
      receiving.phase = 'landed';
      findFile(state, receiving.identity.index)!.valueFiles = receiving.valueFiles;
      out.received = { meta: result.header.meta, from: receiving.from };
      break;
    case 'abandoned': {
      const isDamaged = result.failure.code === 'SNAPSHOT_DAMAGED';
      answer(out, receiving, isDamaged ? 'damaged' : 'refused', 0);
      state.receiving = null;
      break;
    }
  }
}

/** Handles the caller's decision on the received snapshot. */
export function endIncoming(
  state: SnapshotsState,
  out: SnapshotsOut,
  index: LogIndex,
  decision: 'installed' | 'skipped' | 'rejected',
): void {
  const { receiving } = state;
  const isExpected = receiving?.phase === 'landed' && receiving.identity.index === index;
  assert(isExpected, 'internal', 'installed or rejected a snapshot that was not received');
  const file = findFile(state, index);
  assert(file !== null, 'durable-quorum', 'a received snapshot is gone');
  state.receiving = null;
  if (decision === 'installed') {
    assert(file.status === 'received', 'state-machine-safety', 'installed from a bad file');
    file.status = 'whole';
  } else if (file.isReplacement) file.status = 'found';
  else dropFile(state, out, file);
  if (decision === 'rejected') answer(out, receiving, 'refused', 0);
  else answer(out, receiving, 'installed', receiving.identity.fileBytes);
}

/** Drops an incoming snapshot and its temporary file when the sender times out. */
export function expireIncoming(state: SnapshotsState, now: Millis): void {
  if (now < incomingDeadline(state)) return;
  if (abandonTempFile(state.incoming)) state.receiving = null;
}

export function incomingDeadline({ receiving, incoming, config }: SnapshotsState): Millis {
  if (receiving === null || receiving.phase === 'landed') return NEVER;
  // The whole file has arrived, so the sender cannot time out.
  if (incoming.tempFile === null || incoming.tempFile.isComplete) return NEVER;
  return (receiving.heardAt + config.incomingIdleMs) as Millis;
}

function answer(
  out: SnapshotsOut,
  about: Arrival | IncomingSnapshot,
  verdict: Verdict,
  offset: number,
): void {
  const { identity, round } = 'chunk' in about ? about.chunk : about;
  const parts = encodeAnswer({
    index: identity.index,
    fileCrc: identity.fileCrc,
    offset,
    round,
    verdict,
  });
  out.messages.push({ to: about.from, type: MESSAGE_TYPE.ANSWER, parts });
}
