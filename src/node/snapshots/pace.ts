/**
 * Decides how much of a snapshot one turn encodes. Requests wait while it does, and the log's
 * flushes share the disk with its bytes.
 *
 * 1. While clients are served, a snapshot advances in small slices, one in 4 ms.
 * 2. It also keeps pace with the log, so that it ends before the log throttles writers. That share
 *    grows with what the turn itself wrote.
 * 3. A few bytes of log can change a whole page of a collection. So it also takes the pre-images that
 *    wait.
 * 4. It runs at full speed if no client would notice, or if something waits for it: a member, a
 *    short disk, or writers. It also does once costly entries have made the next one half due.
 * 5. A slice stays in memory until it is written, so its size has a limit whatever is owed.
 * 6. Groups that write at once share that limit, and the limit for pre-images.
 */

import { storedBytes } from '../../core/engine/totals.ts';
import { requestCount } from '../common.ts';
import type { Group } from '../group.ts';
import { loggedBytes, unthrottledBytes } from '../storage/log-limits.ts';
import { dueWork } from '../storage/replay-work.ts';
import type { SnapshotsView } from './view.ts';

/** A small slice is this fraction of `snapshotSliceBytes`. */
const SMALL_SLICES = 16;
const SLICE_BYTES_MAX = 32 * 1024 * 1024;
const SLICE_EVERY_MS = 4;
/** A node without requests and log writes for this long is idle. */
const IDLE_MS = 20;
/** Snapshot bytes for each byte of new entries, at least. Pre-images then do not pile up. */
const ENTRY_RATIO = 2;

export function beginPace(node: SnapshotsView, { saving }: Group, isUrgent: boolean): void {
  saving.pace = {
    isUrgent,
    logBytes: loggedBytes(node),
    entryBytes: saving.newBytes,
    requests: requestCount(node),
    slicedAt: node.now,
    dueAt: node.now,
    busyAt: node.now,
  };
}

/** The size of this turn's slice. 0: none. */
export function nextSliceBytes(node: SnapshotsView, group: Group): number {
  const { saving, store } = group;
  const { now, config } = node;
  const pace = saving.pace!;
  const grownBytes = loggedBytes(node) - pace.logBytes;
  // The reader's clients would notice too.
  node.connections.loans.count();
  if (grownBytes > 0 || requestCount(node) > pace.requests) pace.busyAt = now;
  const leftBytes = unthrottledBytes(node);
  const isOutrun = 2 * saving.unpaidWork >= dueWork(node, group);
  const isUrgent = pace.isUrgent || saving.isWanted || leftBytes === 0 || isOutrun;
  const entryBytes = saving.newBytes - pace.entryBytes;
  const waitingBytes = store.pages.isUnused ? 0 : (store.snapshot?.pendingBytes ?? 0);
  let bytes = config.snapshotSliceBytes + ENTRY_RATIO * grownBytes + waitingBytes;
  /** The share of the log's growth that this slice makes up for. */
  let share = 1;
  if (!isUrgent && now - pace.busyAt < IDLE_MS) {
    // The whole content, not its rest: the ratio rises as the log fills, and the snapshot is
    // written after two thirds of the space. The last third is for verifying and confirming it.
    // Other groups may have to follow.
    const ratio = node.groups.reduce((sum, it) => sum + storedBytes(it.store), 0) / leftBytes;
    const owedBytes = Math.max(
      Math.ceil(ratio * grownBytes),
      ENTRY_RATIO * entryBytes,
      waitingBytes,
    );
    const smallBytes = Math.ceil(config.snapshotSliceBytes / SMALL_SLICES);
    pace.dueAt = pace.slicedAt + SLICE_EVERY_MS;
    if (now < pace.dueAt && owedBytes < smallBytes) return 0;
    // What is owed beyond a small slice waits for the next, unless it would fill that too.
    if (owedBytes < 2 * smallBytes) {
      bytes = smallBytes;
      share = smallBytes / Math.max(smallBytes, owedBytes);
    } else bytes = Math.min(bytes, owedBytes);
  }
  pace.logBytes += Math.ceil(share * grownBytes);
  pace.entryBytes += Math.ceil(share * entryBytes);
  pace.requests = requestCount(node);
  pace.slicedAt = now;
  pace.dueAt = now;
  const writers = node.awake.reduce((sum, it) => sum + Number(it.store.snapshot !== null), 0);
  return Math.min(bytes * saving.sliceFactor, Math.floor(SLICE_BYTES_MAX / Math.max(1, writers)));
}

/**
 * Whether the group's pre-images do not fit beside those of the snapshots that began earlier. The
 * first snapshot never gives way, so groups cannot keep each other from finishing.
 */
export function mustGiveWay({ awake, config }: SnapshotsView, group: Group): boolean {
  const ownBytes = group.store.snapshot?.pendingBytes ?? 0;
  if (ownBytes === 0) return false;
  let earlierBytes = 0;
  for (const { id, saving, store } of awake) {
    const order = saving.logBytesAtStart - group.saving.logBytesAtStart || id - group.id;
    if (order < 0) earlierBytes += store.snapshot?.pendingBytes ?? 0;
  }
  return earlierBytes > 0 && earlierBytes + ownBytes > config.preimageBytesMax;
}
