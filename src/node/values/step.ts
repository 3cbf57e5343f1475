/**
 * Keeps the stores within their budget of memory, by moving old values into files (ADR 0129).
 *
 *   spill.ts     values leave, in batches          garbage.ts   files are emptied, removed and scrubbed
 *   exports.ts   full snapshots for others         repair.ts    damaged values come from supply.ts of a member
 *   admission.ts refuses writes that need those    damage.ts    the last resorts if none has them
 *   tasks.ts     runs the disk work of those       prefetch.ts  requests wait for the reads of fetcher.ts
 *
 * Each node decides alone, and no result depends on it. While the data fits and no file exists, a
 * periodic comparison is all that runs. It moves records, so it follows the turn's last result.
 */

import type { GroupId } from '../../base/units.ts';
import type { DiskCompletion } from '../../core/disk.ts';
import { ALLOCATED_BYTES_MAX } from '../../core/engine/table/blocks.ts';
import { memoryBytesOf } from '../../core/engine/table/footprint.ts';
import { hotBytes } from '../../core/engine/totals.ts';
import { findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { stepStore } from '../requests/store-jobs.ts';
import { snapshotsCompleted } from '../snapshots/snapshots.ts';
import { lentBytesOf, mustWaitForSpill, type Spill } from '../storage/memory-room.ts';
import { guardWrites } from './admission.ts';
import { checkMarkedFiles } from './damage.ts';
import { serveExports } from './exports.ts';
import { reviewFiles } from './garbage.ts';
import { repairValues } from './repair.ts';
import { hasRoomForValues, mayGather, sealBatch, spillSome } from './spill.ts';
import type { Replica } from './state.ts';
import { mayResume, replicaOf, resumeTasks } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** Entries and loads wait once the stores are this many batches above their budget. */
const BEHIND_BATCHES = 8;
/** The files are reviewed once in so many periodic slices. */
const REVIEW_SLICES = 10;
/** Hash slots and expiry heaps take less than three times the memory of their records. */
const MEMORY_PER_HELD_MAX = 4;

/** The memory above which values leave. It also keeps a store well below the most that it can address. */
const budgetOf = ({ space }: ValuesView): number =>
  Math.min(space.memory.budgetBytes, (ALLOCATED_BYTES_MAX * 3) / 4);

export function moveValues(node: ValuesView): void {
  const { values, now, config, phase } = node;
  if (phase !== 'serving' && phase !== 'loading') return;
  const isSlice = now >= values.sliceAt;
  if (isSlice) values.sliceAt = now + config.reclaimMs;
  const { memory } = node.space;
  const isInEntry = memory.spill !== 'off' && node.pausedJob !== null;
  if (!isSlice && !isInEntry && !values.isUrgent && values.tasks.length === 0) return;
  if (values.tasks.length > 0) resumeTasks(node, isSlice);
  values.isUrgent = false;
  const hasWork =
    values.tasks.length + values.heldLoads.length + values.waits.size + values.prefetchedBytes > 0;
  if (!hasWork && !isInUse(node)) memory.spill = 'off';
  else if (node.failure === null) {
    const replicas = [
      ...node.groups.map(({ store, files }) => replicaOf(node, store, files)),
      ...node.loading.map(({ storeState, files }) => replicaOf(node, storeState, files)),
    ];
    memory.spill = keepBudget(node, replicas);
    const mustLeave = memory.spill === 'far-over' || mustWaitForSpill(memory);
    for (const { store } of replicas) store.slab.cold.mustLeave = mustLeave;
    if (phase === 'serving') for (const group of node.groups) tendDamage(node, group);
    // A review that finds an entry paused stays due, or long entries would keep dead files for ever.
    if (now >= values.reviewAt && node.pausedJob === null) review(node);
  }
  values.isUrgent ||= values.tasks.some((task) => task.waitsFor === 'next-turn' && mayResume(task));
  if (values.heldLoads.length === 0 || mustWaitForSpill(memory)) return;
  values.isUrgent = true;
  for (const { group, completion } of values.heldLoads.splice(0)) {
    snapshotsCompleted(node, group, completion);
  }
}

/** False while the data is far below the budget, and no store has a value file. */
function isInUse(node: ValuesView): boolean {
  let heldBytes = 0;
  for (const { store } of node.groups) {
    if (store.slab.cold.files.size > 0) return true;
    heldBytes += store.slab.heldBytes;
  }
  for (const { storeState } of node.loading) heldBytes += storeState.slab.heldBytes;
  return node.ports.values != null && MEMORY_PER_HELD_MAX * heldBytes > budgetOf(node);
}

/** Moves values out of one store if the node is above its budget, and returns the state after that. */
function keepBudget(node: ValuesView, replicas: readonly Replica[]): Spill {
  const { values, config } = node;
  const { memory } = node.space;
  const usedBytes = replicas.reduce((sum, { store }) => sum + memoryBytesOf(store), 0);
  const overBytes = usedBytes - budgetOf(node);
  const farBytes = Math.min(BEHIND_BATCHES * config.valueBatchBytes, budgetOf(node) / 4);
  const isFarOver = overBytes > farBytes;
  for (const replica of replicas) {
    if (replica.isExhausted) noteNewValues(replica, usedBytes > memory.fullBytes ? farBytes : null);
  }
  const canLeave = node.ports.values != null && hasRoomForValues(node);
  const excessBytes = overBytes - values.leavingBytes;
  const [source] = replicas.filter((replica) => mayGather(node, replica)).sort(inOrderOfSpilling);
  if (excessBytes > 0 && canLeave && source !== undefined) {
    values.isUrgent = spillSome(node, source, excessBytes);
  }
  for (const replica of replicas) {
    const { store } = replica;
    const { cold } = store.slab;
    // A batch stays open only while the scan for old values or the emptying of a file is about to add to it.
    if (!(replica === source && values.isUrgent) && !replica.isSweeping) sealBatch(node, replica);
    if (overBytes <= 0) replica.isExhausted = false;
    if (cold.wanted.length === 0 || store.paused !== null) continue;
    if (isFarOver) cold.takeWanted();
    else stepStore(node, store, { kind: 'restore-wanted' });
  }
  if (node.ports.values == null) return 'exhausted';
  if (!canLeave) {
    return usedBytes > memory.fullBytes + lentBytesOf(node) ? 'blocked' : 'disk-full';
  }
  if (replicas.every(({ isExhausted }) => isExhausted)) return 'exhausted';
  if (!isFarOver) return 'ready';
  return values.batches > 0 || values.isUrgent ? 'behind' : 'far-over';
}

/** Nothing limits how many large values arrive. So an exhausted store is scanned again once it has `bytesMax` of new ones. */
function noteNewValues(replica: Replica, bytesMax: number | null): void {
  const bytes = hotBytes(replica.store);
  replica.restingBytes = Math.min(replica.restingBytes, bytes);
  if (bytesMax === null || bytes <= replica.restingBytes + bytesMax) return;
  replica.isExhausted = false;
  replica.lapAt = 0;
}

/** The largest store spills first. Exhausted ones come last and take turns, or a large store of small keys would stop the others from spilling. */
const inOrderOfSpilling = (left: Replica, right: Replica): number =>
  Number(left.isExhausted) - Number(right.isExhausted) ||
  (left.isExhausted
    ? left.lapAt - right.lapAt
    : right.store.slab.heldBytes - left.store.slab.heldBytes);

function tendDamage(node: ValuesView, group: Group): void {
  const { cold } = group.store.slab;
  const replica = replicaOf(node, group.store, group.files);
  guardWrites(node, group);
  if (cold.damaged.size > 0) repairValues(node, group, replica);
  if (cold.isChecking && !cold.isClosing) checkMarkedFiles(node, group, replica);
}

function review(node: ValuesView): void {
  node.values.reviewAt = node.now + REVIEW_SLICES * node.config.reclaimMs;
  for (const group of node.groups) {
    const { cold } = group.store.slab;
    if (cold.files.size === 0 || cold.isClosing) continue;
    const replica = replicaOf(node, group.store, group.files);
    serveExports(node, group, replica);
    reviewFiles(node, group, replica);
  }
}

/** Passes a completion on to the snapshots, but holds back a load while values must leave memory first. */
export function paceLoad(node: ValuesView, group: number, completion: DiskCompletion): void {
  const { values, loading } = node;
  if (mustWaitForSpill(node.space.memory)) {
    const booting = loading.find(({ recovered }) => recovered.group === group);
    const files = (booting ?? findGroup(node, group as GroupId))?.files;
    if (files?.pending.get(completion.ticket)?.kind === 'load') {
      values.heldLoads.push({ group, completion });
      return;
    }
  }
  snapshotsCompleted(node, group, completion);
}

/** When the work on values needs its next turn, even if the node is idle. */
export function valuesDeadline({ values, now }: ValuesView): number {
  return values.isUrgent ? now : Math.max(values.sliceAt, values.reviewAt);
}
