/**
 * The sender's side of a transfer: sends the newest snapshot to members that lag behind it.
 *
 *   file:  |  acked  |  in flight   |  not sent  |
 *          0    ackedBytes      sentBytes    fileBytes
 *
 * 1. Only the receiver knows what it has. `held` advances ackedBytes. `wanted` moves the transfer
 *    to any offset, including 0 if the receiver lost everything.
 * 2. A rewind starts a new round. `held` from an older round still counts. `wanted` does not,
 *    because it would rewind again for the same loss.
 * 3. Without an answer, the sender resends the window after `resendMs` and abandons the transfer
 *    after `answerTimeoutMs`. With answers but no progress, it abandons it after `stallMs`. A
 *    receiver with the whole file has unlimited time to verify and load it, and stops answering if
 *    it gets stuck. An abandoned transfer frees its slot and goes to the back of the queue. Each
 *    resend doubles the delay for the rest of the transfer, up to half of `answerTimeoutMs`. A slow
 *    link loses nothing, and resent chunks only delay the answer.
 * 4. The sender verifies the file as it reads. It never sends a damaged file again.
 * 5. A transfer keeps its file even if a newer one is saved.
 * 6. A file with stubs is never sent. Its transfer waits for the export as long as the member is up.
 *
 * Raft decides whether a member still needs the snapshot, and asks again at every heartbeat.
 */
import { assert } from '../../base/assert.ts';
import { equalBytes } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import type { DiskCompletion } from '../disk.ts';
import { sameMember } from '../members.ts';
import type { Member } from '../types.ts';
import type { EventOf } from './event.ts';
import type { FileHeader } from './file-format.ts';
import { identityOf } from './files.ts';
import { type Answer, encodeChunk, MESSAGE_TYPE } from './message.ts';
import type { SnapshotsOut } from './out.ts';
import { fullFileOf, newestInstalled, type SnapshotsState, submit } from './state.ts';
import type { FullFile, Pending, SnapshotFile, Transfer } from './work.ts';

/** The `startAt` of a transfer that waits only for a free slot. */
const NOW = 0 as Millis;

/** The header of what the transfer sends. Null: it waits for a slot or for an export. */
export const headerOf = ({ file }: Transfer): FileHeader | null =>
  file && (fullFileOf(file)?.header ?? null);

export function askToSend(
  state: SnapshotsState,
  out: SnapshotsOut,
  { to, term, isHeard = true }: EventOf<'send'>,
  now: Millis,
): void {
  const newest = newestInstalled(state);
  if (newest?.status === 'damaged') out.damaged = newest.index;
  const known = state.transfers.find((transfer) => sameMember(transfer.to, to));
  if (known !== undefined) {
    known.term = term;
    known.isWanted = true;
    known.isHeard = isHeard;
    if (isHeard && known.file !== null && fullFileOf(known.file) === null)
      beginFile(state, known, now);
    return;
  }
  if (newest?.status !== 'whole') return;
  state.transfers.push({
    to,
    term,
    isWanted: true,
    isHeard,
    startAt: NOW,
    file: null,
    round: 0,
    ackedBytes: 0,
    sentBytes: 0,
    unsent: null,
    verifiedBytes: 0,
    crc: 0,
    isReading: false,
    heardAt: NEVER,
    progressAt: NEVER,
    resendMs: state.config.resendMs,
    resendAt: NEVER,
  });
}

export function cancelSends(state: SnapshotsState): void {
  state.transfers.length = 0;
}

/** Starts transfers while slots are free, and keeps the windows of running ones full. */
export function advanceTransfers(state: SnapshotsState, out: SnapshotsOut, now: Millis): void {
  for (const transfer of [...state.transfers]) {
    const { file } = transfer;
    // Another file has replaced this one, so the transfer starts over.
    if (file !== null && !state.files.includes(file)) transfer.file = null;
    if (transfer.file === null) startIfDue(state, transfer, now);
    const full = transfer.file && fullFileOf(transfer.file);
    if (full !== null) readAhead(state, out, transfer, full);
  }
}

/** Starts a waiting transfer if it is due and a slot is free. */
function startIfDue(state: SnapshotsState, transfer: Transfer, now: Millis): void {
  if (now < transfer.startAt) return;
  transfer.startAt = NOW;
  if (!transfer.isWanted) {
    state.transfers.splice(state.transfers.indexOf(transfer), 1);
    return;
  }
  const busy = state.transfers.filter(({ file }) => file !== null).length;
  if (busy < state.config.sendsMax) start(state, transfer, now);
}

function start(state: SnapshotsState, transfer: Transfer, now: Millis): void {
  const file = newestInstalled(state);
  // An older file is no substitute, because the log starts after the newest.
  if (file?.status !== 'whole') return;
  transfer.file = file;
  beginFile(state, transfer, now);
}

/** The transfers of a file start over when its export comes or goes. */
export function restartTransfers(state: SnapshotsState, file: SnapshotFile, now: Millis): void {
  for (const transfer of state.transfers)
    if (transfer.file === file) beginFile(state, transfer, now);
}

function beginFile(state: SnapshotsState, transfer: Transfer, now: Millis): void {
  transfer.verifiedBytes = 0;
  transfer.crc = 0;
  transfer.heardAt = now;
  transfer.progressAt = now;
  transfer.resendMs = state.config.resendMs;
  rewind(state, transfer, 0, now);
}

/** Resumes at `offset` in a new round. */
function rewind(state: SnapshotsState, transfer: Transfer, offset: number, now: Millis): void {
  transfer.round = state.nextRound++;
  transfer.ackedBytes = offset;
  transfer.sentBytes = offset;
  transfer.unsent = null;
  transfer.resendAt = (now + transfer.resendMs) as Millis;
}

/** Sends what fits the window, and reads the next piece when all of the last is sent. */
function readAhead(
  state: SnapshotsState,
  out: SnapshotsOut,
  transfer: Transfer,
  file: FullFile,
): void {
  const { chunkBytesMax, windowBytesMax } = state.config;
  while (transfer.unsent !== null) {
    const { unsent, sentBytes, ackedBytes } = transfer;
    const data = unsent.subarray(0, chunkBytesMax);
    // Wait until the whole chunk fits the window, to avoid sending tiny chunks.
    if (sentBytes + data.length - ackedBytes > windowBytesMax) return;
    transfer.unsent = data.length < unsent.length ? unsent.subarray(data.length) : null;
    transfer.sentBytes += data.length;
    sendChunk(out, transfer, sentBytes, data);
  }
  if (transfer.isReading || transfer.sentBytes === file.header.fileBytes) return;
  transfer.isReading = true;
  const piece = file.pieceAt(transfer.sentBytes, chunkBytesMax);
  const pending = { kind: 'send', transfer, round: transfer.round, piece } as const;
  submit(state, out, { kind: 'read', ...piece.source, fresh: false }, pending);
}

/** Takes a piece whose read has completed. */
export function chunkRead(
  state: SnapshotsState,
  out: SnapshotsOut,
  { transfer, round, piece }: Extract<Pending, { readonly kind: 'send' }>,
  completion: DiskCompletion,
  now: Millis,
): void {
  const { file } = transfer;
  transfer.isReading = false;
  if (transfer.round !== round || file === null || !state.transfers.includes(transfer)) return;
  const bytes = piece.make(completion.bytes);
  if (bytes !== null && isValid(transfer, headerOf(transfer)!, bytes)) transfer.unsent = bytes;
  else markDamaged(state, out, file, now);
}

/** Verifies the bytes at sentBytes as far as possible. The CRC is checked at the last chunk. */
function isValid(transfer: Transfer, header: FileHeader, bytes: Uint8Array): boolean {
  if (transfer.verifiedBytes !== transfer.sentBytes) return true;
  const at = transfer.verifiedBytes;
  const headEnd = Math.min(bytes.length, Math.max(0, header.bytes.length - at));
  const head = header.bytes.subarray(at, at + headEnd);
  if (!equalBytes(bytes.subarray(0, headEnd), head)) return false;
  transfer.crc = crc32c(bytes, headEnd, bytes.length, transfer.crc);
  transfer.verifiedBytes += bytes.length;
  return transfer.verifiedBytes < header.fileBytes || transfer.crc === header.contentCrc;
}

/** Marks the file as damaged and abandons its transfers. */
export function markDamaged(
  state: SnapshotsState,
  out: SnapshotsOut,
  file: SnapshotFile,
  now: Millis,
): void {
  file.status = 'damaged';
  out.damaged = file.index;
  const concerned = state.transfers.filter((transfer) => transfer.file === file);
  for (const transfer of concerned) abandonTransfer(state, out, transfer, now);
}

function sendChunk(out: SnapshotsOut, transfer: Transfer, offset: number, data: Uint8Array): void {
  const identity = identityOf(headerOf(transfer)!);
  const { term, round, to } = transfer;
  const parts = encodeChunk({ leaderTerm: term, identity, offset, round, data });
  out.messages.push({ to, type: MESSAGE_TYPE.CHUNK, parts });
}

export function receiveAnswer(
  state: SnapshotsState,
  out: SnapshotsOut,
  { from, answer }: { readonly from: Member; readonly answer: Answer },
  now: Millis,
): void {
  const transfer = state.transfers.find(({ to }) => sameMember(to, from));
  const header = transfer === undefined ? null : headerOf(transfer);
  if (transfer === undefined || header === null) return;
  if (answer.index !== header.meta.index || answer.fileCrc !== header.fileCrc) return;
  if (answer.offset > header.fileBytes) return;
  if (answer.verdict === 'installed') {
    finish(state, out, transfer, true);
    return;
  }
  transfer.heardAt = now;
  transfer.resendAt = (now + transfer.resendMs) as Millis;
  if (answer.verdict === 'held') acceptThrough(state, transfer, answer.offset, now);
  else if (answer.round !== transfer.round) return;
  else if (answer.verdict === 'wanted') rewind(state, transfer, answer.offset, now);
  else abandonTransfer(state, out, transfer, now);
}

/** Acknowledges the bytes before `offset`. At the end of the file, every answer is progress. */
function acceptThrough(
  state: SnapshotsState,
  transfer: Transfer,
  offset: number,
  now: Millis,
): void {
  const isWhole = offset === headerOf(transfer)!.fileBytes;
  if (offset <= transfer.ackedBytes && !isWhole) return;
  transfer.progressAt = now;
  if (offset > transfer.sentBytes) rewind(state, transfer, offset, now);
  else transfer.ackedBytes = offset;
}

function finish(
  state: SnapshotsState,
  out: SnapshotsOut,
  transfer: Transfer,
  isInstalled: boolean,
): void {
  const place = state.transfers.indexOf(transfer);
  assert(place >= 0 && transfer.file !== null, 'internal', 'a transfer ended twice');
  state.transfers.splice(place, 1);
  out.sent.push({ to: transfer.to, index: transfer.file.index, isInstalled });
}

/** Raft will ask again at once, so the transfer waits `retryMs` at the back of the queue. */
function abandonTransfer(
  state: SnapshotsState,
  out: SnapshotsOut,
  transfer: Transfer,
  now: Millis,
): void {
  finish(state, out, transfer, false);
  transfer.file = null;
  transfer.unsent = null;
  transfer.isWanted = false;
  transfer.startAt = (now + state.config.retryMs) as Millis;
  state.transfers.push(transfer);
}

/** Resends unanswered chunks and abandons transfers that have timed out. */
export function watchTransfers(state: SnapshotsState, out: SnapshotsOut, now: Millis): void {
  for (const transfer of [...state.transfers]) {
    if (transfer.file === null) continue;
    if (now >= timeoutAt(state, transfer)) abandonTransfer(state, out, transfer, now);
    else if (now >= transfer.resendAt) resend(state, out, transfer, now);
  }
}

function resend(state: SnapshotsState, out: SnapshotsOut, transfer: Transfer, now: Millis): void {
  transfer.resendAt = (now + transfer.resendMs) as Millis;
  const fileBytes = headerOf(transfer)?.fileBytes;
  // Wait for a read in flight. Dropping it would starve a slow disk.
  if (transfer.isReading || fileBytes === undefined) return;
  transfer.resendMs = Math.min(transfer.resendMs * 2, state.config.answerTimeoutMs / 2);
  if (transfer.ackedBytes < fileBytes) rewind(state, transfer, transfer.ackedBytes, now);
  else sendChunk(out, transfer, fileBytes, new Uint8Array(0));
}

export function transferDeadline(state: SnapshotsState): Millis {
  return Math.min(NEVER, ...state.transfers.map((it) => nextDeadline(state, it))) as Millis;
}

function nextDeadline(state: SnapshotsState, transfer: Transfer): number {
  if (transfer.file !== null) return Math.min(transfer.resendAt, timeoutAt(state, transfer));
  return transfer.startAt === NOW ? NEVER : transfer.startAt;
}

function timeoutAt({ config }: SnapshotsState, { heardAt, progressAt }: Transfer): number {
  return Math.min(heardAt + config.answerTimeoutMs, progressAt + config.stallMs);
}
