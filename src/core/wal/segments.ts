/**
 * Preallocates the next segment and frees dead ones.
 *
 *   dead file or none ─ rename ─▶ wal-next.tmp ─ extend ─ sync ─ rename ─ sync directory ─▶ spare
 *
 * 1. A segment is renamed only after its size is synced, and used only after its name is synced. An
 *    earlier crash leaves a temporary file, which the next preallocation can reuse.
 * 2. A segment is freed only after a durable flush header declares it dead. Recovery then ignores
 *    its file, whether or not the rename or removal reached the disk.
 * 3. A recycled file keeps its bytes, and only its extension is zeroed. Its blocks are already
 *    allocated, so it needs no free disk space and its syncs do not wait for the journal. Its old
 *    flushes and records belong to another sequence, so they fail validation.
 * 4. If the disk has no space for a segment, the log waits and retries. `writableBytes` warns the
 *    caller in advance.
 */

import { assert } from '../../base/assert.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import type { DiskCompletion, DiskOperation } from '../disk.ts';
import { BLOCK_BYTES, flushBytes } from './flush.ts';
import { newSegment } from './ledger.ts';
import { takeDeadFile } from './recycle.ts';
import type { Preallocation, WalOut, WalState } from './state.ts';
import { fail, NEXT_SEGMENT_FILE, segmentFile, submit, tailOf } from './state.ts';

const RETRY_MS = 1000;

/** The lowest sequence that must be kept. */
export function firstLiveSequence(state: WalState): number {
  for (const segment of state.segments) {
    if (segment.liveCount > 0 || segment.flushesInFlight > 0) return segment.sequence;
  }
  return tailOf(state)?.sequence ?? 0;
}

/** Whether dead segments wait for a flush header to declare them dead. */
export const hasUndeclaredDead = (state: WalState): boolean =>
  state.segments.length > 0 && firstLiveSequence(state) > state.segments[0]!.sequence;

/** Whether the next flushes will free segments, because these are dead or being copied. */
export const isFreeingSegments = (state: WalState): boolean =>
  state.copies.length > 0 || state.copiesInFlight > 0 || hasUndeclaredDead(state);

/**
 * Free space in the tail. The last block is reserved for a sync marker, which can free segments.
 */
export function tailFreeBytes(state: WalState, isMarker: boolean): number {
  const tail = state.segments.at(-1);
  if (tail === undefined || tail.sequence <= state.damagedThrough) return 0;
  return tail.bytes - tail.usedBytes - (isMarker ? 0 : BLOCK_BYTES);
}

/**
 * Bytes that the log can still write even if the disk is full. The tail and the spare do not add
 * up, because a flush that does not fit the tail goes entirely into the spare.
 */
export function writableBytes(state: WalState): number {
  const spareBytes = state.spare === null ? 0 : state.spare.bytes - BLOCK_BYTES;
  // Each record may get a flush of its own, and each flush takes whole blocks.
  const waitingBytes = state.queuedBytes + (state.queue.length + 1) * BLOCK_BYTES;
  return Math.max(tailFreeBytes(state, false), spareBytes) - waitingBytes;
}

/** The size of a segment that fits a flush with this payload. */
function segmentBytesFor(state: WalState, payloadBytes: number): number {
  return Math.max(state.config.segmentBytes, flushBytes(payloadBytes) + BLOCK_BYTES);
}

/** Makes the spare the tail if it fits `payloadBytes`. Otherwise preallocates one that does. */
export function rollOver(state: WalState, payloadBytes: number, out: WalOut): boolean {
  const { spare } = state;
  const neededBytes = segmentBytesFor(state, payloadBytes);
  if (
    spare === null ||
    spare.bytes < Math.min(neededBytes, flushBytes(payloadBytes) + BLOCK_BYTES)
  ) {
    makeSegment(state, neededBytes, out);
    return false;
  }
  state.segments.push(spare);
  state.spare = null;
  return true;
}

/** Keeps a spare segment ready, if configured. */
export function keepSpare(state: WalState, out: WalOut): void {
  if (state.config.zeroedAheadMax === 0 || state.spare !== null) return;
  makeSegment(state, state.config.segmentBytes, out);
}

function makeSegment(state: WalState, bytes: number, out: WalOut): void {
  if (state.preallocation !== null || state.retryAt !== NEVER) return;
  const { spare } = state;
  state.spare = null;
  const source = spare?.file ?? takeDeadFile(state, bytes);
  // A kept file is being renamed. Its completion leads here again.
  if (source === null && state.free.length > 0) return;
  const sequence = spare?.sequence ?? state.nextSequence++;
  const step = source === null ? 'create' : 'rename-source';
  state.preallocation = { step, sequence, bytes, source };
  submit(state, out, preallocationOperation(state.preallocation), { kind: 'preallocation' });
}

function preallocationOperation(preallocation: Preallocation): DiskOperation {
  switch (preallocation.step) {
    case 'rename-source':
      return {
        kind: 'rename',
        source: preallocation.source ?? NEXT_SEGMENT_FILE,
        target: NEXT_SEGMENT_FILE,
      };
    case 'create':
      return { kind: 'create', file: NEXT_SEGMENT_FILE, bytes: preallocation.bytes };
    case 'sync':
      return { kind: 'sync', file: NEXT_SEGMENT_FILE };
    case 'rename':
      return {
        kind: 'rename',
        source: NEXT_SEGMENT_FILE,
        target: segmentFile(preallocation.sequence),
      };
    case 'sync-directory':
      return { kind: 'sync-directory' };
    case 'remove':
      return { kind: 'remove', file: NEXT_SEGMENT_FILE };
  }
}

const NEXT_STEP = {
  'rename-source': 'create',
  create: 'sync',
  sync: 'rename',
  rename: 'sync-directory',
} as const;

/** Handles a completed preallocation step and submits the next. */
export function onPreallocationStep(
  state: WalState,
  completion: DiskCompletion,
  now: Millis,
  out: WalOut,
): void {
  const { preallocation } = state;
  assert(preallocation !== null, 'internal', 'no preallocation in progress');
  const { step } = preallocation;
  if (step === 'remove') {
    state.preallocation = null;
    state.retryAt = (now + RETRY_MS) as Millis;
    state.nextSequence = Math.max(state.nextSequence, preallocation.sequence + 1);
    return;
  }
  const isFull = completion.code === 'ENOSPC' && step === 'create';
  if (completion.code !== 'OK' && !isFull) {
    fail(state, out, `${completion.code} in ${step} of a new segment`);
    return;
  }
  if (step === 'sync-directory') {
    finishPreallocation(state, preallocation);
    return;
  }
  preallocation.step = isFull ? 'remove' : NEXT_STEP[step];
  submit(state, out, preallocationOperation(preallocation), { kind: 'preallocation' });
}

function finishPreallocation(state: WalState, preallocation: Preallocation): void {
  state.spare = newSegment(
    preallocation.sequence,
    segmentFile(preallocation.sequence),
    preallocation.bytes,
  );
  state.preallocation = null;
}

/** Moves the segments that a durable header declares dead to `pinned` (pins.ts). */
export function retireSegments(state: WalState): void {
  while (state.segments.length > 1) {
    const oldest = state.segments[0]!;
    if (oldest.sequence >= state.claimedFirstLive) return;
    const isDead = oldest.liveCount === 0 && oldest.flushesInFlight === 0;
    assert(isDead, 'durable-quorum', 'retired a segment with live records');
    state.segments.shift();
    state.pinned.push(oldest);
    state.arePinsStale = true;
  }
}
