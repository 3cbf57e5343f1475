/**
 * memory-bound: a snapshot frees the log that it covers.
 *
 * 1. Once the snapshot's mark is durable, the group releases the WAL below it. Otherwise the WAL
 *    grows to its limit and stays full.
 * 2. Below a new snapshot the log keeps only the trailing entries for slow followers, the entries
 *    since the previous snapshot, or a bounded amount for a member that receives an older snapshot.
 *    ../steps/snapshots.ts checks that a member needs them.
 */

import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { bytesBetween } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

/** Runs periodically, after a turn. */
export function checkWalReleased({ config, groups, phase, wal, walEvents }: NodeState): void {
  if (phase !== 'serving' || walEvents.length > 0) return;
  for (const { id, raft, unsynced } of groups) {
    const { marks } = unsynced;
    if (marks.length > 0 || raft.snapshotIndex === 0) continue;
    const releasedIndex = wal!.ledger.groups.get(id)?.releasedIndex ?? 0;
    if (releasedIndex >= raft.snapshotIndex) continue;
    const message = `node ${config.id} keeps the log of group ${id} after ${releasedIndex}`;
    violate('memory-bound', `${message}, but has a snapshot at ${raft.snapshotIndex}`);
  }
}

/** A multiple of the entry count that triggers a snapshot. */
const KEPT_ENTRIES = 2;

interface Seen {
  snapshotIndex: number;
  contentBytes: number;
}

export class LogRetentionCheck {
  readonly #seen = new WeakMap<RaftState, Seen>();

  afterTurn({ config, groups }: NodeState): void {
    for (const group of groups) {
      const { raft, store } = group;
      const { snapshotIndex } = raft;
      const contentBytes = logicalBytes(store);
      const seen = this.#seen.get(raft);
      if (seen === undefined) {
        this.#seen.set(raft, { snapshotIndex, contentBytes });
        continue;
      }
      if (snapshotIndex !== seen.snapshotIndex) checkRetention(config, group, seen);
      seen.snapshotIndex = snapshotIndex;
      seen.contentBytes = contentBytes;
    }
  }
}

/** Runs after a new snapshot. The limit may depend on the content size before or after the turn. */
function checkRetention(config: NodeState['config'], { raft, store }: Group, before: Seen): void {
  const { snapshotIndex, log } = raft;
  const entries = snapshotIndex - log.baseIndex;
  if (entries <= raft.config.trailingEntries || log.baseIndex >= before.snapshotIndex) return;
  const contentBytes = Math.max(before.contentBytes, logicalBytes(store));
  const bytesMax = Math.max(config.logDiskBytesMax, contentBytes);
  const scale = Math.max(1, contentBytes / config.entryScaleBytes);
  const isShort = entries <= KEPT_ENTRIES * config.snapshotLogEntries * scale;
  if (isShort && bytesBetween(log, log.baseIndex, snapshotIndex) <= bytesMax) return;
  violate('memory-bound', `the log begins at ${log.baseIndex}, its snapshot at ${snapshotIndex}`);
}
