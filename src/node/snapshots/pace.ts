/**
 * Decides how much of a snapshot one turn encodes. Requests wait while it does, and the log's
 * flushes share the disk with its bytes.
 *
 * 1. While clients are served, a snapshot advances in small slices, one per millisecond.
 * 2. It also keeps pace with the log, so that it ends before the log throttles writers. That share
 *    grows with what the turn itself wrote.
 * 3. It runs at full speed if no client would notice, or if something waits for it: a member, a
 *    short disk, or writers.
 */
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import { loggedBytes, unthrottledBytes } from '../storage/log-limits.ts';

/** A small slice is this fraction of `snapshotSliceBytes`. */
const SMALL_SLICES = 16;
/** A node without requests and log writes for this long is idle. */
const IDLE_MS = 20;
/** Snapshot bytes for each byte of log, at least. Pre-images then do not pile up. */
const LOG_RATIO_MIN = 2;

export function beginPace(node: NodeState, { saving }: Group, isUrgent: boolean): void {
  const { now } = node;
  const requests = requestsOf(node);
  saving.pace = { isUrgent, logBytes: loggedBytes(node), requests, slicedAt: now, busyAt: now };
}

/** The size of this turn's slice. 0: none. */
export function nextSliceBytes(node: NodeState, { saving, store }: Group): number {
  const { now, config } = node;
  const pace = saving.pace!;
  const grownBytes = loggedBytes(node) - pace.logBytes;
  if (grownBytes > 0 || requestsOf(node) > pace.requests) pace.busyAt = now;
  const leftBytes = unthrottledBytes(node);
  const isUrgent = pace.isUrgent || saving.isWanted || leftBytes === 0;
  let bytes = config.snapshotSliceBytes + LOG_RATIO_MIN * grownBytes;
  if (!isUrgent && now - pace.busyAt < IDLE_MS) {
    // The whole content, not its rest: the ratio rises as the log fills, and the snapshot is
    // written after two thirds of the space. The last third is for verifying and confirming it.
    const ratio = Math.max(LOG_RATIO_MIN, store.table.logicalBytes / leftBytes);
    const owedBytes = Math.ceil(ratio * grownBytes);
    const smallBytes = Math.ceil(config.snapshotSliceBytes / SMALL_SLICES);
    if (now === pace.slicedAt && owedBytes < smallBytes) return 0;
    bytes = Math.min(bytes, Math.max(smallBytes, owedBytes));
  }
  pace.logBytes += grownBytes;
  pace.requests = requestsOf(node);
  pace.slicedAt = now;
  return bytes * saving.sliceFactor;
}

const requestsOf = ({ counters }: NodeState): number => counters.gets + counters.puts;
