/**
 * Decides how fast the log may grow while a snapshot is on its way to shorten it.
 *
 *   room when the snapshot began   ├──── written ────┼── credit ──┼── held back ──┤
 *
 * 1. Three quarters of the room are held back at first. They become credit in proportion to the
 *    snapshot's progress: the bytes that it has written, then those that it has verified.
 * 2. Once the credit is below an eighth of the room, the snapshot is behind. From then on the
 *    credit is spent over a quarter of a snapshot's duration. What is unspent covers the steps
 *    that show no progress: the sync, the confirmation, the mark and the freeing of segments.
 * 3. The credit is at least a sixteenth of the room that is left, so the rate falls but stays
 *    above zero.
 * 4. If writers have used two thirds of the room, the next snapshot begins at once
 *    (log-limits.ts). They then keep their rate, instead of alternating with full speed. What one
 *    snapshot of such a series admits stays in the log during the next, so each gets only a little
 *    over half of the log.
 * 5. Work that has not advanced for a request timeout is stuck, and limits nobody. The log then
 *    fills, and writers get OVERLOADED.
 */

import { millis } from '../../base/units.ts';
import { storedBytes } from '../../core/engine/totals.ts';
import { isSaving } from '../../core/snapshots/state.ts';
import type { CommonView } from '../common.ts';
import { canShorten, isAboutToBeLong, isFreeing } from './log-limits.ts';
import type { LogSpaceView } from './view.ts';

const HELD_SHARE = 3 / 4;
const BEHIND_SHARE = 1 / 8;
const LEAST_SHARE = 1 / 16;
const SHORT_SHARE = 1 / 3;
const SERIES_SHARE = 9 / 16;
const SPANS_PER_SNAPSHOT = 4;
/** Writing a snapshot takes about three times as long as verifying it. */
const WRITE_SHARE = 3 / 4;
/** This share of a full log is never credit. Writes in transit and copied records need it. */
const MARGIN_SHARE = 1 / 16;

/** The log may grow by `bytes` in the next `spanMs`. */
export interface Credit {
  bytes: number;
  spanMs: number;
}

export class LogCredit implements Credit {
  bytes = 0;
  spanMs = 0;
  /** The credit limits writers (rule 2). */
  isLimiting = false;
  isBehind = false;
  /** Writers have used two thirds of the room, so the next snapshot begins at once (rule 4). */
  isShort = false;
  roomBytes = 0;
  /** When the snapshot fell behind or the one before it ended, and how long that one took. */
  since = millis(0);
  lastDurationMs = 0;
  /** The sum of the groups' snapshot indexes. It changes when a snapshot ends. */
  savedIndexes = 0;
  /** The most bytes that the running snapshots have written and verified, in any attempt. */
  mostDoneBytes = 0;
  advancedAt = millis(0);
}

/** Call it once a turn, after the throttle has measured the log. */
export function updateLogCredit(
  node: LogSpaceView,
  { fullBytes, fillBytes }: { readonly fullBytes: number; readonly fillBytes: number },
): void {
  const { now, config, logCredit: credit } = node;
  const wholeBytes = Math.floor(fullBytes * (1 - MARGIN_SHARE));
  const leftBytes = Math.max(0, wholeBytes - fillBytes);
  const marginBytes = wholeBytes * MARGIN_SHARE;
  const hasRoomTaken = isSavingAny(node) && !isFreeing(node);
  if (!hasRoomTaken || leftBytes > credit.roomBytes) credit.roomBytes = leftBytes;
  const wasBehind = credit.isBehind;
  const isInSeries = wasBehind && credit.lastDurationMs > 0;
  const roomBytes = Math.min(credit.roomBytes, wholeBytes * (isInSeries ? SERIES_SHARE : 1));
  const usableBytes = leftBytes - (credit.roomBytes - roomBytes);
  const heldBytes = hasRoomTaken ? roomBytes * HELD_SHARE * (1 - progressOf(node)) : 0;
  credit.bytes = Math.ceil(Math.max(usableBytes - heldBytes, leftBytes * LEAST_SHARE));
  const isLow =
    credit.bytes < roomBytes * BEHIND_SHARE || leftBytes <= marginBytes + uncommittedBytes(node);
  credit.isBehind = (wasBehind || isLow) && (canShorten(node) || isAboutToBeLong(node));
  credit.isShort = credit.isBehind && usableBytes < roomBytes * SHORT_SHARE;
  credit.isLimiting = false;
  if (!credit.isBehind) return;
  noteProgress(node, credit, wasBehind);
  credit.isLimiting = now - credit.advancedAt < config.requestTimeoutMs;
  const durationMs = Math.max(now - credit.since, credit.lastDurationMs, config.heartbeatMs);
  credit.spanMs = Math.ceil(Math.min(durationMs, config.requestTimeoutMs) / SPANS_PER_SNAPSHOT);
}

function isSavingAny({ awake }: LogSpaceView): boolean {
  for (const { files, saving } of awake) if (isSaving(files) && saving.pinned === null) return true;
  return false;
}

/** Once these have their replies, their writers probably send as much again. */
export function uncommittedBytes({ awake }: CommonView): number {
  let bytes = 0;
  for (const { raft } of awake) bytes += raft.leading?.uncommittedBytes ?? 0;
  return bytes;
}

/** The progress of the slowest running snapshot, from 0 to 1. */
function progressOf({ awake }: LogSpaceView): number {
  let least = 1;
  for (const { files, store, saving } of awake) {
    const { tempFile } = files.own;
    if (tempFile === null || saving.pinned !== null) continue;
    const { writtenBytes, queuedBytes, scan } = tempFile;
    // Queued bytes count, because a file is written in pieces that are large for a small store.
    const bytes = writtenBytes + queuedBytes;
    const written = scan === null ? bytes / Math.max(bytes, storedBytes(store)) : 1;
    const verified = scan === null ? 0 : scan.readBytes / bytes;
    least = Math.min(least, written * WRITE_SHARE + verified * (1 - WRITE_SHARE));
  }
  return least;
}

function noteProgress({ groups, now }: LogSpaceView, credit: LogCredit, wasBehind: boolean): void {
  let savedIndexes = 0;
  let doneBytes = 0;
  for (const { raft, files } of groups) {
    const { tempFile } = files.own;
    savedIndexes += raft.snapshotIndex;
    if (tempFile !== null) doneBytes += tempFile.writtenBytes + (tempFile.scan?.readBytes ?? 0);
  }
  if (!wasBehind || savedIndexes !== credit.savedIndexes) {
    credit.lastDurationMs = wasBehind ? now - credit.since : 0;
    credit.since = now;
    credit.savedIndexes = savedIndexes;
  } else if (doneBytes <= credit.mostDoneBytes) return;
  credit.mostDoneBytes = doneBytes;
  credit.advancedAt = now;
}
