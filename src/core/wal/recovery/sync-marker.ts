/**
 * Preserves the proof of damage until the log is repaired.
 *
 * Only a later header proves that a bad flush was synced, and that header may belong to a torn
 * flush. If recovery just truncated it, the next start would mistake the damage for a torn tail and
 * drop acknowledged writes. So a sync marker replaces the torn flush first:
 *
 *   │ damage │ torn   │      │        │   the torn flush's header confirms the sync
 *   │ damage │ torn   │      │ backup │   1. write a backup marker to the reserved last block
 *   │ damage │ marker │      │ backup │   2. write the marker where the log continues
 *   │ damage │ marker │      │        │   3. clear the tail as usual (finish.ts)
 *
 * A power loss can garble the block being written. The backup ensures that one confirming header
 * always survives. All writes go to allocated blocks, so they work on a full disk.
 */
import type { FlushHeader, Position } from '../flush.ts';
import { BLOCK_BYTES, comparePositions, readFlushHeader } from '../flush.ts';
import { encodeFlush } from '../payload.ts';
import type { WalState } from '../state.ts';
import { advancePastFlush, type LoadedSegment, type Recovery } from './replay.ts';

/** Ensures that a surviving header confirms every damaged flush as synced. */
export function planSyncMarker(state: WalState, recovery: Recovery): void {
  const lastDamage = recovery.damagedAt.at(-1);
  if (lastDamage === undefined) return;
  if (comparePositions(recovery.durableThrough, lastDamage) > 0) return;
  const target = recovery.loaded.find((loaded) => {
    const { bytes, segment } = loaded;
    const isAtOrAfterEnd = segment.sequence >= recovery.end.sequence;
    return isAtOrAfterEnd && offsetIn(loaded, recovery.end) + BLOCK_BYTES <= bytes.length;
  });
  if (target === undefined) return;
  planSyncs(recovery);
  const { bytes, segment } = target;
  const offset = offsetIn(target, recovery.end);
  const lastBlock = bytes.length - (bytes.length % BLOCK_BYTES) - BLOCK_BYTES;
  // A header there is the segment's last, so it already serves as the backup.
  const isConfirmed =
    readFlushHeader(bytes, lastBlock, recovery.storeIdBytes, segment.sequence) !== null;
  if (lastBlock > offset && !isConfirmed) planMarkerWrite(state, recovery, target, lastBlock);
  advancePastFlush(recovery, planMarkerWrite(state, recovery, target, offset));
}

/** The offset at which the log can continue in a segment. */
const offsetIn = ({ segment }: LoadedSegment, end: Position): number =>
  segment.sequence === end.sequence ? end.offset : 0;

/** Syncs the data before a marker confirms it. */
function planSyncs({ files, durableThrough, end, plan }: Recovery): void {
  for (const { sequence, file } of files) {
    if (sequence < durableThrough.sequence || sequence > end.sequence) continue;
    plan.push({ kind: 'sync', file });
  }
}

function planMarkerWrite(
  state: WalState,
  recovery: Recovery,
  { bytes, segment }: LoadedSegment,
  offset: number,
): FlushHeader {
  const header = {
    count: 0,
    position: { sequence: segment.sequence, offset },
    previousEnd: recovery.end,
    durableThrough: recovery.end,
    firstLive: recovery.firstLive,
    ordinal: recovery.ordinal,
    payloadBytes: 0,
    groupCount: recovery.groupCount,
  };
  const parts = encodeFlush(state.config.storeId, header, []);
  recovery.plan.push({ kind: 'write', file: segment.file, offset, parts, sync: true });
  let at = offset;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return readFlushHeader(bytes, offset, recovery.storeIdBytes, segment.sequence)!;
}
