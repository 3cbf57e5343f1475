/**
 * Keeps the files of dead segments for as long as their entries are read or retained.
 *
 *   dead ─▶ pinned ─ rename ─▶ wal-….free ─ closed, and no read in flight ─▶ retired (recycle.ts)
 *
 * 1. A file with a read in flight is never renamed, reused or removed.
 * 2. Retained entries keep their files only while the footprint, with one more segment, is within
 *    the caller's limit. Beyond it the oldest segments are closed.
 * 3. A pinned segment is not part of the log. It does not count as used, so it never slows
 *    writers. It gets the name of a free file, which recovery removes without reading it.
 */
import type { DiskCompletion } from '../disk.ts';
import type { Segment } from './ledger.ts';
import type { WalOut, WalState } from './state.ts';
import { fail, footprintBytes, freeFileOf, isFreeFile, submit } from './state.ts';

/** Retires the dead segments that nothing pins any more. */
export function settlePins(state: WalState, out: WalOut): void {
  const { pinned, free, config } = state;
  state.arePinsStale = false;
  // Free files are reused before the log grows.
  let neededBytes = footprintBytes(state) + (1 - free.length) * config.segmentBytes;
  for (const segment of pinned) if (!isWanted(segment)) neededBytes -= segment.bytes;
  let keptCount = 0;
  for (const segment of pinned) {
    const isExcess = isWanted(segment) && neededBytes > state.retainBytesMax;
    if (isExcess) neededBytes -= segment.bytes;
    if (segment.access === 'open' && (isExcess || !isWanted(segment))) segment.access = 'closed';
    const isIdle = segment.readsInFlight === 0;
    if (isIdle && segment.access === 'closed') {
      state.retired.push({ file: segment.file, bytes: segment.bytes });
      continue;
    }
    if (isIdle && segment.access === 'open' && !isFreeFile(segment.file))
      rename(state, segment, out);
    pinned[keptCount++] = segment;
  }
  pinned.length = keptCount;
}

const isWanted = ({ access, retainedCount }: Segment): boolean =>
  access !== 'closed' && retainedCount > 0;

function rename(state: WalState, segment: Segment, out: WalOut): void {
  segment.access = 'renaming';
  const { file } = segment;
  submit(
    state,
    out,
    { kind: 'rename', source: file, target: freeFileOf(file) },
    { kind: 'pinning', segment },
  );
}

/** Handles the completion of a rename. On a full disk it can fail, and the segment is closed. */
export function onPinned(
  state: WalState,
  segment: Segment,
  { code }: DiskCompletion,
  out: WalOut,
): void {
  segment.access = code === 'OK' ? 'open' : 'closed';
  if (code === 'OK') segment.file = freeFileOf(segment.file);
  else if (code === 'EIO') fail(state, out, 'EIO while renaming a dead segment');
}
