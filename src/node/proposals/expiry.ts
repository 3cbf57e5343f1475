/**
 * Proposes empty entries that remove expired keys. Only an entry advances log time, and each removes
 * a bounded number of keys.
 *
 * 1. An idle leader proposes as many as the expired keys need, a few at a time.
 * 2. Expired keys count towards the quota until they are removed. So near the quota, writes are
 *    preceded by enough entries to free what they may add.
 * 3. Only an entry frees the pages of deleted collections or etcd's history, trims old pages, or builds
 *    an index. An idle leader proposes one at a time until that is done, or a few for an index of names.
 *    A step of a search index takes longer, and a client's write would wait behind all of them.
 *    That build waits while a member is short of memory.
 * 4. The time after a leader's last entry does not count against leases (lease-clock.ts). So a leader
 *    with leases writes an entry each second. A new one does so sooner, whenever the age of its term
 *    has doubled. Then about half of even a short term counts, and a lease without a holder ends.
 */

import { hasPagesToTidy } from '../../core/engine/collections/garbage.ts';
import {
  countExpired,
  earliestDeadline,
  expiringKeys,
  hasLeaseClock,
} from '../../core/engine/databases.ts';
import { LEASE_STEP_MS_MAX } from '../../core/engine/lease-clock.ts';
import { countedBytes } from '../../core/engine/quota/margins.ts';
import type { Table } from '../../core/engine/table/table.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND } from '../../core/entry.ts';
import { etcdOf, hasHistoryWork } from '../../core/features/etcd/public.ts';
import { indexesOf } from '../../core/features/ranges/public.ts';
import { hasSearchWork } from '../../core/features/search/public.ts';
import { writeOrigins } from '../../core/forward/origins.ts';
import { bytesBetween, lastIndex } from '../../core/raft/log.ts';
import { KEY_OVERHEAD_BYTES } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { pauseOf, stampOf } from '../replication/log-clock.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { hasSpaceFor } from '../storage/disk-space.ts';
import { MEMORY, memoryLevelOf } from '../storage/memory-room.ts';
import { roomOf } from '../storage/room.ts';
import type { LogSpaceView } from '../storage/view.ts';
import type { ProposalsView, ProposingView } from './view.ts';

const IDLE_ENTRIES_MAX = 32;
const BUILD_ENTRIES = 4;
/** Enough for the largest entry of writes, at the default of 256 keys for each. */
const ROOM_ENTRIES_MAX = 4096;
/** The smallest command has 16 bytes, and its key counts 64 more. */
const GROWTH_PER_BYTE_MAX = 5;
const LEASE_TICK_MS_MIN = 20;
const LEASE_TICK_MS_MAX = LEASE_STEP_MS_MAX / 2;

export function tickExpiry(node: ProposalsView, group: Group): void {
  if (!mayExpire(group)) return;
  if (isPageWorkDue(node, group)) {
    proposeEmpty(node, group, indexesOf(group.store).isBuilding ? BUILD_ENTRIES : 1);
    if (!mayExpire(group)) return;
  }
  const due = entryDueAt(node, group);
  if (!Number.isFinite(due) || due >= stampOf(node, group)) return;
  const { config } = group.store;
  const most = IDLE_ENTRIES_MAX * config.expiredPerEntryMax;
  const entries = Math.ceil(
    countExpired(group.store, stampOf(node, group), most) / config.expiredPerEntryMax,
  );
  proposeEmpty(node, group, 1);
  if (hasSpaceFor(node, entries * ENTRY_HEADER_BYTES)) proposeEmpty(node, group, entries - 1);
}

/**
 * Near the quota, proposes entries that remove expired keys (rule 2). Call it just before `entry`
 * is proposed.
 */
export function makeRoom(node: ProposingView, group: Group, entry: Uint8Array): void {
  const { store, raft } = group;
  const { settings } = store;
  const perEntry = store.config.expiredPerEntryMax;
  if (expiringKeys(store) <= perEntry || settings === null) return;
  const stamp = stampOf(node, group);
  if (countExpired(store, stamp, perEntry + 1) <= perEntry) return;
  const growth = node.summary.growthOf(entry);
  const inFlight =
    GROWTH_PER_BYTE_MAX * bytesBetween(raft.log, store.appliedIndex, lastIndex(raft.log));
  const usedBytes = countedBytes(store, store.limitBytes);
  if (usedBytes + inFlight + growth <= store.limitBytes) return;
  // Entries in flight take the first of the expired keys, and `entry` takes the last.
  const taken = perEntry * (lastIndex(raft.log) - store.appliedIndex + 1);
  const excess = Math.max(0, usedBytes - store.limitBytes);
  const wanted = Math.min(
    (growth + excess) / KEY_OVERHEAD_BYTES - perEntry,
    ROOM_ENTRIES_MAX * perEntry,
  );
  if (wanted <= 0) return;
  const entries = Math.ceil((countExpired(store, stamp, taken + wanted) - taken) / perEntry);
  if (hasSpaceFor(node, entries * ENTRY_HEADER_BYTES + entry.length))
    proposeEmpty(node, group, entries);
}

/** Whether the next entry would build an index, delete the keys of one, or sweep etcd's history. */
function hasEntryWork(node: LogSpaceView, group: Group): boolean {
  const { store } = group;
  const etcd = etcdOf(store);
  if (etcd !== null && hasHistoryWork(etcd)) return true;
  return (
    indexesOf(store).isBuilding || hasSearchWork(store, memoryLevelOf(node, group) >= MEMORY.SHORT)
  );
}

/** Rule 3. It waits for a snapshot that lags, which needs the pages' pre-images. */
function isPageWorkDue(node: LogSpaceView, group: Group): boolean {
  const { store } = group;
  if (!(store.hooks.endEntry !== null && hasEntryWork(node, group)) && !hasPagesToTidy(store))
    return false;
  const isLagging = 8 * (store.snapshot?.pendingBytes ?? 0) > store.config.preimageBytesMax;
  return !isLagging && hasSpaceFor(node, BUILD_ENTRIES * ENTRY_HEADER_BYTES);
}

/** The log time after which the next entry is due, for a key or by rule 4. Infinity: never. */
function entryDueAt(node: LogSpaceView, group: Group): number {
  const { store, raft } = group;
  const deadline = earliestDeadline(store);
  if (!Number.isFinite(deadline) || !hasLeaseClock(store)) return deadline;
  const isLeasing =
    store.tables.some(hasLeases) ||
    (store.hooks.sideSpace !== null && (etcdOf(store)?.leases ?? 0) > 0);
  if (!isLeasing || !hasSpaceFor(node, ENTRY_HEADER_BYTES)) return deadline;
  const ageAtLastEntry = node.now - raft.leading!.since - (stampOf(node, group) - store.logTime);
  const tickMs = Math.min(Math.max(ageAtLastEntry, LEASE_TICK_MS_MIN), LEASE_TICK_MS_MAX);
  return Math.min(deadline, store.logTime + tickMs);
}

const hasLeases = ({ expiringLeases }: Table): boolean => expiringLeases > 0;

/**
 * An entry in flight expires keys too, and a leader that cannot commit one must not add another.
 * During a leadership transfer Raft refuses proposals, so trying in each turn is pointless.
 */
function mayExpire({ raft: { leading, log }, store }: Group): boolean {
  return leading !== null && leading.transfer === null && store.appliedIndex === lastIndex(log);
}

function proposeEmpty(node: ProposingView, group: Group, entries: number): void {
  // Without a command, only its ceilings can keep an entry from building a search index (rule 3).
  const isShort = memoryLevelOf(node, group) >= MEMORY.SHORT && hasSearchWork(group.store);
  const ceilings = isShort ? roomOf(node, group).encoded : null;
  for (let entry = 0; entry < entries; entry++) {
    const bytes = new Uint8Array(ENTRY_HEADER_BYTES + (ceilings?.length ?? 0));
    if (ceilings !== null) writeOrigins(bytes, [], ceilings);
    const entryKind = ENTRY_KIND.COMMANDS;
    stepRaft(node, group, { kind: 'propose', entryKind, count: 0, bytes, wall: node.wall });
  }
}

/** Log time advances with the clock, so a span of log time converts directly to a delay. */
export function expiryDeadline(node: LogSpaceView, group: Group): number {
  if (!mayExpire(group)) return Number.POSITIVE_INFINITY;
  if (isPageWorkDue(node, group)) return node.now + 1;
  const due = entryDueAt(node, group);
  if (!Number.isFinite(due)) return Number.POSITIVE_INFINITY;
  const left = due - stampOf(node, group);
  const wait = left === 0 ? Math.min(pauseOf(node, group), node.config.heartbeatMs) : left;
  return node.now + Math.max(0, wait) + 1;
}
