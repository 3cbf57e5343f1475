/**
 * The entry point of a node's write-ahead log, which all its groups share.
 *
 *   flush.ts record.ts payload.ts   encoding (docs/internals/formats/wal.md)
 *   ledger.ts                       the index of live records
 *   queue.ts writer.ts              append → flush → durable
 *   flush-wait.ts                   when a small flush waits for the next append
 *   segments.ts copy-forward.ts     creating and freeing segments
 *   recycle.ts                      reusing their files
 *   reads.ts pins.ts                reading entries back, and keeping their files meanwhile
 *   recovery/                       reading, truncating and repairing the log at start
 *
 * The log does not decode commands, take snapshots or know other machines. It describes disk
 * operations as values (../disk.ts) with its own tickets.
 */

import { unreachable } from '../../base/assert.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import type { DiskCompletion } from '../disk.ts';
import { check } from './check.ts';
import { chooseCopies, fetchCopies, onFetched } from './copy-forward.ts';
import { onPinned, settlePins } from './pins.ts';
import { append, applyDurability, release } from './queue.ts';
import { onExtent, queueRead, type Read, type ReadResult, startReads } from './reads.ts';
import { onRecovery, openLog } from './recovery/read.ts';
import { finishRepair, repair } from './recovery/repair.ts';
import { onRecycled, recycleRetired } from './recycle.ts';
import { keepSpare, onPreallocationStep, retireSegments } from './segments.ts';
import type { WalConfig, WalEvent, WalOut, WalState } from './state.ts';
import { fail, hasFlush, initialState } from './state.ts';
import { onBarrier, onFlush, requestSyncMarker, startFlushes } from './writer.ts';

export const wal: Core<WalConfig, WalState, WalEvent, WalOut> = {
  init: initialState,
  step,
  deadline: (state) => {
    const markAt = state.isMarkWaiting ? NEVER : state.markAt;
    return Math.min(markAt, state.retryAt, state.flushWait.until) as Millis;
  },
  check,
};

function step(state: WalState, event: WalEvent, now: Millis, out: WalOut): void {
  dispatch(state, event, now, out);
  // A damaged log still supplies entries to its peers.
  if (state.phase === 'damaged') startReads(state, out, endRead);
  if (state.phase !== 'ready' && state.phase !== 'repairing') return;
  const hasOldSegments = state.segments.length > 1;
  if (hasOldSegments) retireSegments(state);
  if (state.arePinsStale) settlePins(state, out);
  if (now >= state.retryAt || state.retired.length > 0) state.retryAt = NEVER;
  if (hasOldSegments) chooseCopies(state);
  if (state.copies.length + state.waitingReads.length > 0) continueReads(state, out);
  startFlushes(state, now, out);
  if (state.copies.length > 0) continueReads(state, out);
  keepSpare(state, out);
  recycleRetired(state, out);
  if (state.phase === 'repairing') finishRepair(state, out);
}

function continueReads(state: WalState, out: WalOut): void {
  fetchCopies(state);
  startReads(state, out, endRead);
}

function endRead(state: WalState, { candidate }: Read, result: ReadResult, out: WalOut): void {
  if (candidate === null) out.reads.push(result);
  else onFetched(state, candidate, result, out);
}

function dispatch(state: WalState, event: WalEvent, now: Millis, out: WalOut): void {
  switch (event.kind) {
    case 'open':
      state.ledger.keepsEntry = event.keepsEntry ?? (() => true);
      openLog(state, out);
      return;
    case 'disk':
      onCompletion(state, event.completion, now, out);
      return;
    case 'append':
      append(state, event, out);
      return;
    case 'tick':
      return;
    case 'begin':
      if (!hasFlush(state)) requestSyncMarker(state, now);
      return;
    case 'durability':
      applyDurability(state, event.durability);
      return;
    case 'release':
      release(state, event);
      return;
    case 'read':
      queueRead(state, event.request, null);
      return;
    case 'retain':
      state.retainBytesMax = event.bytesMax;
      state.arePinsStale = true;
      return;
    case 'recycle':
      state.recycleBytesMax = event.bytesMax;
      return;
    case 'repair':
      repair(state, event.entries);
      return;
    default:
      unreachable(event);
      return;
  }
}

function onCompletion(state: WalState, completion: DiskCompletion, now: Millis, out: WalOut): void {
  const pending = state.pending.take(completion.ticket);
  if (pending === null || state.phase === 'failed') return;
  if (pending.kind !== 'flush') state.arePinsStale = true;
  switch (pending.kind) {
    case 'flush':
      onFlush(state, pending.flush, completion, out);
      return;
    case 'barrier':
      onBarrier(state, pending, completion, out);
      return;
    case 'preallocation':
      onPreallocationStep(state, completion, now, out);
      return;
    case 'removal':
      if (completion.code === 'EIO') fail(state, out, 'EIO while removing a dead segment');
      return;
    case 'read': {
      const result = onExtent(state, pending, completion);
      if (result !== null) endRead(state, pending.read, result, out);
      return;
    }
    case 'pinning':
      onPinned(state, pending.segment, completion, out);
      return;
    case 'recycling':
      onRecycled(state, pending, completion, out);
      return;
    case 'recovery':
      onRecovery(state, pending.operation, completion, out);
      return;
    default:
      unreachable(pending);
      return;
  }
}
