/**
 * The first half of recovery: list the segments, read them in order, replay the valid flushes.
 *
 *   list ─▶ read a segment ─▶ replay it ─▶ bad flush: does the next segment continue? ─▶ …
 *                                       └▶ no: read the rest again, then classify it
 *
 * 1. Reads are bounded and continue after a short read. A read error stops the node, because an
 *    unreadable flush is not a torn one. All reads bypass the page cache: a failed sync leaves
 *    pages there that count as clean but never reach the disk.
 * 2. The end of the log also looks like a bad flush. Recovery rereads everything from there until
 *    two reads agree, then classifies it (classify.ts). A misdirected read must neither truncate
 *    the log nor mark it damaged.
 * 3. A flush of a later version is neither torn nor damaged. The node stops and changes nothing.
 * 4. Files below the `firstLive` of any flush header are dead, whatever a crash left in them. If a
 *    bad flush is in a dead file, replay restarts without the dead files.
 * 5. Two segments are in memory at a time, and all those that follow a bad flush.
 */
import { assert } from '../../../base/assert.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { failure } from '../../../base/errors.ts';
import type { DiskCompletion, DiskFile, DiskOperation } from '../../disk.ts';
import { BLOCK_BYTES, readFlushVersion, segmentSalt, WAL_VERSION } from '../flush.ts';
import { newLedger, newSegment, type Segment } from '../ledger.ts';
import type { WalOut, WalState } from '../state.ts';
import { fail, isFreeFile, NEXT_SEGMENT_FILE, sequenceOf } from '../state.ts';
import { classifyTail } from './classify.ts';
import { planEnd, runPlan } from './finish.ts';
import type { LoadedSegment, Recovery } from './replay.ts';
import { newRecovery, replayNext, submitRecovery } from './replay.ts';

/** Recovery fails if no two consecutive reads agree within this many. */
const READINGS_MAX = 16;

export function openLog(state: WalState, out: WalOut): void {
  assert(state.phase === 'closed', 'internal', 'log opened twice');
  state.phase = 'recovering';
  state.recovery = newRecovery(state, [], []);
  submitRecovery(state, out, { kind: 'list' });
}

/** Handles a completed disk operation of recovery. */
export function onRecovery(
  state: WalState,
  operation: DiskOperation,
  completion: DiskCompletion,
  out: WalOut,
): void {
  const isGone = operation.kind === 'remove' && completion.code === 'ENOENT';
  if (completion.code !== 'OK' && !isGone) {
    fail(state, out, `${completion.code} in ${operation.kind} while recovering the log`);
    return;
  }
  const recovery = state.recovery;
  assert(recovery !== null, 'internal', 'no recovery in progress');
  if (operation.kind === 'list') onListed(state, completion.files, out);
  else if (operation.kind === 'read') onRead(state, recovery, completion.bytes, out);
  else runPlan(state, recovery, out);
}

function onListed(state: WalState, listed: readonly DiskFile[], out: WalOut): void {
  const files: Segment[] = [];
  const deadFiles: string[] = [];
  for (const { name, bytes } of listed) {
    const sequence = sequenceOf(name);
    if (sequence > 0) files.push(newSegment(sequence, name, bytes));
    else if (name === NEXT_SEGMENT_FILE || isFreeFile(name)) deadFiles.push(name);
  }
  files.sort((left, right) => left.sequence - right.sequence);
  state.nextSequence = (files.at(-1)?.sequence ?? 0) + 1;
  startReplay(state, newRecovery(state, files, deadFiles), out);
}

function startReplay(state: WalState, recovery: Recovery, out: WalOut): void {
  state.recovery = recovery;
  state.ledger = newLedger(state.ledger.keepsEntry);
  if (recovery.files.length === 0) planEnd(state, recovery, out);
  else loadNext(state, recovery, out);
}

function loadNext(state: WalState, recovery: Recovery, out: WalOut): void {
  const segment = recovery.files[recovery.nextFile++]!;
  const salt = segmentSalt(state.config.storeId, segment.sequence);
  const used = recovery.buffers.pop();
  const bytes = used?.length === segment.bytes ? used : new Uint8Array(segment.bytes);
  const target = { segment, salt, bytes };
  recovery.loaded.push(target);
  readFrom(state, recovery, { target, at: 0 }, out);
}

function readFrom(
  state: WalState,
  recovery: Recovery,
  reading: { readonly target: LoadedSegment; at: number },
  out: WalOut,
): void {
  const { segment, bytes } = reading.target;
  if (reading.at === bytes.length) {
    recovery.reading = null;
    onLoaded(state, recovery, out);
    return;
  }
  recovery.reading = reading;
  submitRecovery(state, out, {
    kind: 'read',
    file: segment.file,
    offset: reading.at,
    length: Math.min(state.config.readBytesMax, bytes.length - reading.at),
    fresh: true,
  });
}

function onRead(state: WalState, recovery: Recovery, found: Uint8Array, out: WalOut): void {
  const { reading } = recovery;
  assert(reading !== null, 'internal', 'no read in progress');
  const { bytes } = reading.target;
  assert(found.length <= bytes.length - reading.at, 'internal', 'read more than asked for');
  bytes.set(found, reading.at);
  // The file is shorter than listed. Treat the missing bytes as zeros.
  if (found.length === 0) bytes.fill(0, reading.at);
  reading.at = found.length === 0 ? bytes.length : reading.at + found.length;
  readFrom(state, recovery, reading, out);
}

/** Continues once a segment, or its part after `end`, is in memory. */
function onLoaded(state: WalState, recovery: Recovery, out: WalOut): void {
  const { reread } = recovery;
  const isNextUnread = recovery.nextFile < recovery.files.length;
  if (reread !== null && isNextUnread) {
    loadNext(state, recovery, out);
    return;
  }
  const crc = reread === null ? 0 : crcAfterEnd(recovery);
  while (replayNext(state, recovery)) {
    // Each iteration replays one flush and advances `end`.
  }
  if (reread !== null) {
    if (crc === reread.crc) concludeReplay(state, recovery, out);
    else rereadTail(state, recovery, out);
  } else if (isNextUnread && recovery.loaded.length === 1) {
    loadNext(state, recovery, out);
  } else {
    rereadTail(state, recovery, out);
  }
}

/** Reads everything after `end` again (rule 2). */
function rereadTail(state: WalState, recovery: Recovery, out: WalOut): void {
  const readings = (recovery.reread?.readings ?? 0) + 1;
  if (readings > READINGS_MAX) {
    fail(state, out, 'the disk returns different bytes on every read of the log');
    return;
  }
  recovery.reread = { crc: crcAfterEnd(recovery), readings };
  const head = recovery.loaded[0]!;
  recovery.nextFile -= recovery.loaded.length - 1;
  for (const { bytes } of recovery.loaded.splice(1).reverse()) recovery.buffers.push(bytes);
  readFrom(state, recovery, { target: head, at: recovery.end.offset }, out);
}

/** The CRC of all loaded bytes that are not replayed yet. */
function crcAfterEnd({ loaded, end }: Recovery): number {
  let crc = 0;
  for (const [index, { bytes }] of loaded.entries()) {
    crc = crc32c(bytes, index === 0 ? end.offset : 0, bytes.length, crc);
  }
  return crc;
}

/** Whether the log continues in a format that this version does not know (rule 3). */
function isTooNew({ loaded, end, storeIdBytes }: Recovery): boolean {
  return loaded.some(({ bytes, segment }, index) => {
    for (let at = index === 0 ? end.offset : 0; at < bytes.length; at += BLOCK_BYTES) {
      if (readFlushVersion(bytes, at, storeIdBytes, segment.sequence) > WAL_VERSION) return true;
    }
    return false;
  });
}

function concludeReplay(state: WalState, recovery: Recovery, out: WalOut): void {
  if (isTooNew(recovery)) {
    fail(state, out, failure('DATA_DIR_TOO_NEW', 'the log continues in a newer format'));
    return;
  }
  const liveFrom = classifyTail(state, recovery);
  if (liveFrom === 0) {
    planEnd(state, recovery, out);
    return;
  }
  const live = recovery.files.filter((file) => file.sequence >= liveFrom);
  for (const file of recovery.files) {
    if (file.sequence < liveFrom) recovery.deadFiles.push(file.file);
  }
  const fresh = live.map((file) => newSegment(file.sequence, file.file, file.bytes));
  startReplay(state, newRecovery(state, fresh, recovery.deadFiles), out);
}
