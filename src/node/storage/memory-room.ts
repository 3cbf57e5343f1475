/**
 * Watches what the stores keep in memory, and acts before the kernel does.
 *
 *   values leave ──── short ──── full ──── overfull
 *
 * 1. Short: a cache evicts, and nodes begin to recognise the writes of a queue's workers.
 * 2. Full: the leader refuses growth (MEMORY_FULL). It exempts those workers, and a cache that can
 *    still evict. Every member applies every entry, so one full member is enough.
 * 3. Overfull: the stores have grown by a further margin. The exemptions end, except for the records of
 *    jobs that are already taken, and blocking pops wait.
 * 4. A node tells all members its level, so a new leader knows it at once. A report expires within seconds.
 * 5. If the machine or the container runs out of memory first, the node is full a little above what it
 *    has at that moment. That size then stays, because freed memory does not return to the kernel at once.
 * 6. Large values can arrive faster than they leave. While enough of them can still leave, the stores may
 *    also use the memory of one request before the node is short or full.
 * 7. If the disk takes no more values, the node reports no level, so that it stops no writes. It goes on until
 *    its stores have used that memory too. It is then *blocked*: it applies and accepts no entry, and falls behind.
 */

import { type Millis, millis } from '../../base/units.ts';
import { SINCE } from '../../core/capabilities.ts';
import { UNIT_BYTES } from '../../core/engine/table/blocks.ts';
import { hotBytes, pinnedBytes } from '../../core/engine/totals.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { searchOf } from '../../core/features/search/public.ts';
import { allMembers, includesMember } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { encodeMemory, type MemoryReport, REPAIR_TYPE } from '../../core/repair/codec.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { findGroup, otherMembers } from '../common.ts';
import type { NodeConfig } from '../config.ts';
import type { Group } from '../group.ts';
import { memoryUseOf } from './memory-use.ts';
import type { LogSpaceView, StorageView } from './view.ts';

export const MEMORY = { AMPLE: 0, SHORT: 1, FULL: 2, OVERFULL: 3 } as const;

/** Values leave memory above this share of the size at which the node is full. */
export const BUDGET_SHARE = 3 / 4;
const MARGIN_SHARE = 16;
/** Stores this small do not explain a machine's lack of memory, so it does not make them full. */
const SMALL_BYTES = 32 * 2 ** 20;
const REPORT_MS = 500;
const REPORT_VALID_MS = 2000;

interface HeardReport extends MemoryReport {
  readonly member: Member;
  readonly until: Millis;
}

/**
 * How the moving of values to disk stands. values/step.ts sets it.
 *
 *   off        The data is far below the budget, and no store has a value file.
 *   ready      Values can leave memory, and do so while the stores are above their budget.
 *   far-over   The stores are far above it, so an entry pauses after each command.
 *   behind     They are far above it, and values are leaving. Entries and loads of snapshots wait for that.
 *   exhausted  The stores are above their budget, and none has more values that can leave.
 *   disk-full  The disk takes no more values, and the stores go on growing (rule 7).
 *   blocked    They have used up their memory too. Entries and loads wait until the disk has room.
 */
export type Spill = 'off' | 'ready' | 'far-over' | 'behind' | 'exhausted' | 'disk-full' | 'blocked';

export const isDiskFull = ({ spill }: MemoryRoom): boolean =>
  spill === 'disk-full' || spill === 'blocked';

export const mustWaitForSpill = ({ spill }: MemoryRoom): boolean =>
  spill === 'behind' || spill === 'blocked';

export class MemoryRoom {
  level: number = MEMORY.AMPLE;
  /** The highest level among this node and the reports. */
  worstLevel: number = MEMORY.AMPLE;
  /** The memory of the stores at the last poll. */
  usedBytes = 0;
  /** The size at which the node is full. It is below the configured one only if the machine ran out of memory first. */
  fullBytes: number;
  /** Values leave memory while the stores have more than this, as `memoryUseOf` counts them. */
  budgetBytes: number;
  /** The size at which the node is overfull. A hash table grows in steps, so the margin starts after the step. */
  overfullBytes = 0;
  spill: Spill = 'off';
  /** The pinned bytes of all stores with which the node would be full, and the margin at that size. */
  capacityBytes: number;
  marginBytes = 0;
  reportAt = millis(0);
  /** The valid reports of other members, by their node ids. */
  readonly reports = new Map<number, HeardReport>();

  constructor(config: NodeConfig) {
    this.fullBytes = config.fullMemoryBytes;
    this.capacityBytes = config.fullMemoryBytes;
    this.budgetBytes = config.storeMemoryBytesMax;
  }
}

/** Measures the stores, sets the node's level of memory, and reports it. Call it at intervals. */
export function watchMemory(node: StorageView): void {
  const { config, now } = node;
  const { memory } = node.space;
  if (node.phase !== 'serving') return;
  let [besideBytes, freeBytes] = [0, 0];
  for (const { store } of node.groups) {
    besideBytes += searchOf(store).vectors.heldBytes + (evictionOf(store)?.counts.bytes ?? 0);
    freeBytes += store.slab.freeUnits * UNIT_BYTES;
  }
  // Deletes leave free slots, which new keys take long before compaction has returned them.
  const reusedBytes = Math.min(freeBytes, memory.fullBytes / MARGIN_SHARE);
  memory.usedBytes = memoryUseOf(node).memoryBytes + besideBytes - reusedBytes;
  const marginBytes = followMachine(node);
  const leavingBytes =
    node.ports.values == null ? 0 : sumOfTables(node, hotBytes, SINCE.valueFiles);
  // The addition lets small writes fill the node, so that it raises its alarm.
  const spareBytes = memory.fullBytes + marginBytes / 4 - (memory.usedBytes - leavingBytes);
  memory.capacityBytes = sumOfTables(node, pinnedBytes) + spareBytes;
  memory.marginBytes = marginBytes;
  const budgetBytes = Math.floor(memory.fullBytes * BUDGET_SHARE) - besideBytes;
  memory.budgetBytes = Math.max(0, Math.min(config.storeMemoryBytesMax, budgetBytes));
  const before = memory.level;
  if (before < MEMORY.FULL) memory.overfullBytes = memory.usedBytes + marginBytes;
  const canShrink = ['ready', 'far-over', 'behind'].includes(memory.spill);
  const lentBytes = canShrink ? Math.max(config.requestMemoryBytes, leavingBytes) : 0;
  memory.level = isDiskFull(memory) ? MEMORY.AMPLE : levelOf(memory, marginBytes, lentBytes);
  memory.worstLevel = memory.level;
  for (const [id, { until, level }] of memory.reports) {
    if (now >= until) memory.reports.delete(id);
    else memory.worstLevel = Math.max(memory.worstLevel, level);
  }
  if (memory.level !== before || now >= memory.reportAt) report(node, before);
}

/** Sums a figure over the stores from this feature level on, and over the states that they are loading. */
function sumOfTables({ groups }: LogSpaceView, bytesOf: typeof pinnedBytes, levelMin = 0): number {
  let bytes = 0;
  for (const { store } of groups) {
    const { settings, loading } = store;
    if ((settings?.featureLevel ?? 0) >= levelMin) bytes += bytesOf(store);
    if (loading !== null && (loading.head?.settings.featureLevel ?? 0) >= levelMin)
      bytes += bytesOf(loading);
  }
  return bytes;
}

/** How many more bytes the stores may pin. It follows their growth since the last poll. */
export const spareMemoryBytes = (node: LogSpaceView): number =>
  node.space.memory.capacityBytes - sumOfTables(node, pinnedBytes);

/** What the stores may borrow of the memory for one request (rule 7, and rule 5 of room.ts). */
export const lentBytesOf = ({ config, space }: Pick<LogSpaceView, 'config' | 'space'>): number =>
  Math.min(config.requestMemoryBytes, space.memory.fullBytes);

/** Sets `fullBytes` by rule 5, and returns the margin that belongs to it. */
function followMachine({ config, ports, space: { memory } }: StorageView): number {
  const { fullMemoryBytes, requestMemoryBytes } = config;
  const wasLowered = memory.fullBytes < fullMemoryBytes;
  const mayMatter = wasLowered || memory.usedBytes > Math.min(SMALL_BYTES, fullMemoryBytes / 4);
  const spareBytes = (mayMatter ? ports.spareMemory?.() : null) ?? requestMemoryBytes;
  // The nodes of a machine share what is left of it, so their margins are small then.
  const smallMarginBytes = Math.min(memory.usedBytes, requestMemoryBytes) / MARGIN_SHARE;
  if (spareBytes >= requestMemoryBytes) memory.fullBytes = fullMemoryBytes;
  else if (!wasLowered && spareBytes < (requestMemoryBytes * 3) / 4)
    memory.fullBytes = Math.min(fullMemoryBytes, memory.usedBytes + 2 * smallMarginBytes);
  const share = memory.fullBytes < fullMemoryBytes ? 1 : MARGIN_SHARE / 2;
  return Math.min(memory.fullBytes, share * requestMemoryBytes) / MARGIN_SHARE;
}

function levelOf(memory: MemoryRoom, marginBytes: number, lentBytes: number): number {
  const { usedBytes, overfullBytes } = memory;
  const fullBytes = memory.fullBytes + lentBytes;
  if (usedBytes > fullBytes) return usedBytes > overfullBytes ? MEMORY.OVERFULL : MEMORY.FULL;
  return usedBytes > fullBytes - 2 * marginBytes ? MEMORY.SHORT : MEMORY.AMPLE;
}

/** A node also reports while the cluster allows requests that are too large for it (proposals/request-memory.ts). */
function report(node: StorageView, levelBefore: number): void {
  const { memory } = node.space;
  const { requestMemoryBytes } = node.config;
  const settings = findGroup(node, CATALOG_GROUP)?.store.settings ?? null;
  memory.reportAt = millis(node.now + REPORT_MS);
  const isTooSmall = settings !== null && requestMemoryBytes < settings.named.requestMemoryBytes;
  if (Math.max(memory.level, levelBefore) === MEMORY.AMPLE && !isTooSmall) return;
  const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.MEMORY, group: 0 };
  const body = encodeMemory({ level: memory.level, requestMemoryBytes });
  for (const member of otherMembers(node)) node.peers!.send(member, head, [body]);
}

export function noteMemoryReport(node: LogSpaceView, member: Member, heard: MemoryReport): void {
  const { memory } = node.space;
  if (!includesMember(otherMembers(node), member)) return;
  memory.reports.set(member.id, { ...heard, member, until: millis(node.now + REPORT_VALID_MS) });
  memory.worstLevel = Math.max(memory.worstLevel, heard.level);
}

/** The highest level among the members of the group. */
export function memoryLevelOf({ space: { memory } }: LogSpaceView, group: Group): number {
  let { level } = memory;
  if (memory.worstLevel === level) return level;
  const members = allMembers(currentConfiguration(group.raft));
  for (const heard of memory.reports.values()) {
    if (heard.level > level && includesMember(members, heard.member)) level = heard.level;
  }
  return level;
}

export const mayEvict = ({ store, hasNoVictim }: Group): boolean =>
  evictionOf(store)?.isExhausted === false && !hasNoVictim;

/** Whether the group must not grow (rules 2 and 3). */
export const lacksMemory = (node: LogSpaceView, group: Group): boolean =>
  memoryLevelOf(node, group) >= (mayEvict(group) ? MEMORY.OVERFULL : MEMORY.FULL);
