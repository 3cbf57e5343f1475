/**
 * Bounds the work that a start repeats (ADR 0021). The log holds requests and not their effects, so
 * a few bytes can stand for seconds of work: a script, SORT with STORE, or a range in etcd's Txn.
 *
 * 1. Work is what the store counts for the turn's budget (core/budget/budget.ts), so it covers every command
 *    at every feature level. A replay counts it again, so a crash loses none of it.
 * 2. Each byte of an entry pays for some work, because bytes make a snapshot due too (log-limits.ts).
 *    Only the rest counts here. So ordinary writes do not make a snapshot due by their work.
 * 3. A snapshot is due when that rest is several times the snapshot's own work. So snapshots take a
 *    bounded share of a node's time, however large the store is.
 */

import { WORK } from '../../core/budget/budget.ts';
import type { ReadBatch } from '../../core/engine/state.ts';
import { liveKeys, storedBytes } from '../../core/engine/totals.ts';
import type { ResultLane } from '../../core/results.ts';
import type { CommonView } from '../common.ts';
import type { Group } from '../group.ts';

/** A byte of a cheap entry pays for this much earlier work, such as the removal of expired keys. */
const REPAID_WORK_PER_BYTE = 32;
/** An ordinary read does at most about this much work for each byte of its request and its reply. */
const WORK_PER_READ_BYTE = 256;
const WORK_PER_REPLY_BYTE = 8;
/** A snapshot copies each byte, hashes it, writes it, and reads it back. */
const SNAPSHOT_WORK_PER_BYTE = 4;
/** The multiple of rule 3. */
const WORK_PER_SNAPSHOT_WORK = 4;
/** Groups share `snapshotLogWork`. Smaller shares would not outweigh the syncs of a snapshot. */
const SHARES_MAX = 8;

/** Counts an entry that has been applied. `unpaid` is negative for a cheap entry. */
export function addWork({ saving }: Group, { length }: Uint8Array, unpaid: number): void {
  const added = Math.max(unpaid, -REPAID_WORK_PER_BYTE * length);
  saving.unpaidWork = Math.max(0, saving.unpaidWork + added);
}

/** The unpaid work that makes the group's next snapshot due. */
export function dueWork({ config, groups }: CommonView, { store }: Group): number {
  const snapshotWork = WORK.KEY * liveKeys(store) + SNAPSHOT_WORK_PER_BYTE * storedBytes(store);
  const leastWork = config.snapshotLogWork / Math.min(groups.length, SHARES_MAX);
  return Math.max(leastWork, WORK_PER_SNAPSHOT_WORK * snapshotWork);
}

/**
 * Estimates the work of the reads that ran between an entry's commands, which no start repeats.
 * Their results begin at row `first`.
 */
export function readWork(batch: ReadBatch, lane: ResultLane, first: number): number {
  let replyBytes = 0;
  for (let row = first; row < lane.count; row++) replyBytes += lane.valueBytes[row]!;
  return WORK_PER_READ_BYTE * batch.used + WORK_PER_REPLY_BYTE * replyBytes;
}
