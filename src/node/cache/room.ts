/**
 * A leader keeps its group within `maxmemory` and the quota (ADR 0093). It evicts a little more than
 * the excess, so that few writes need an eviction.
 *
 * 1. Apply lets a group exceed its share of `maxmemory`, the *target*. So only applied writes count
 *    against that, and only real growth evicts.
 * 2. Apply refuses writes beyond the quota, so there the victims must precede the writes in the log.
 *    What entries in flight may add (forecast.ts) counts against the *ceiling*. That is below the quota
 *    by a reserve, for growth that the leader cannot foresee. The target is at most the ceiling.
 * 3. A turn visits a bounded number of keys. If the quota is at stake, it visits as many again, and
 *    chooses with less care. A leader that must evict very fast takes less care too.
 * 4. If the group exceeds its share and a whole round finds no victim, the log says that the cache is
 *    exhausted (core/store/cache/eviction.ts).
 * 5. etcd's history evicts nothing, and its unused reserve lowers the quota (core/store/etcd/share.ts).
 */
import { takeFirst } from '../../base/lists.ts';
import { ENTRY_KIND } from '../../core/entry.ts';
import { writeOrigins } from '../../core/forward/origins.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { isEvictionHeld } from '../../core/store/cache/evict.ts';
import { ceilingUnder } from '../../core/store/cache/eviction.ts';
import { VictimList } from '../../core/store/cache/victims.ts';
import { countedBytes, unreservedQuotaBytes } from '../../core/store/etcd/share.ts';
import { clientKeys, logicalBytes } from '../../core/store/state.ts';
import { logicalBytesOf } from '../../core/store/table/table.ts';
import type { Group } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { NodeState } from '../state.ts';
import { hasDiskSpace } from '../storage/disk-space.ts';
import { hasLogSpace, hasQueueSpace } from '../storage/log-limits.ts';
import { type InFlight, Room } from './state.ts';

const EXTRA_SHARE = 128;
const EXTRA_BYTES_MAX = 256 * 1024;
/** The sweep picks one victim among this many keys. A smaller sample is faster and less accurate. */
const SAMPLE = { CAREFUL: 8, BUSY: 3, HASTY: 2 } as const;
/** A leader is busy if it must evict this fast. */
const BUSY_BYTES_PER_MS = 8 * 1024;
const VISIT_WORK = 32;
/** An entry ends after this many bytes of victims. */
const LIST_BYTES_MAX = 2 * 1024 * 1024;
/** Between writes, the leader chooses no more victims while this many are in flight. */
const CHOSEN_MAX = 32 * 1024;
/** After a round without a victim, the leader backs off for 1 ms per this many keys in the store. */
const KEYS_PER_REST_MS = 500;

const NONE: readonly number[] = [];

/** Returns how many more keys this turn may visit. */
export const visitsLeft = ({ config, cache }: NodeState): number =>
  config.turnWorkMax / VISIT_WORK - cache.visitedKeys;

/** Evicts to make space for `entry`. Call it just before `entry` is proposed, if the store evicts. */
export function evictAhead(node: NodeState, group: Group, entry: Uint8Array): void {
  const room = roomOf(group);
  if (room === null) return;
  const { bytes, written } = foresee(node, group, room, entry);
  makeRoom(node, group, room, { bytes, entryBytes: entry.length });
  addInFlight(room, { index: lastIndex(group.raft.log) + 1, bytes, victims: NONE, written });
}

/**
 * Estimates what the entry adds. A forecast looks up every key, so it is skipped while counting all
 * keys as new can do little harm.
 */
function foresee({ summary }: NodeState, group: Group, room: Room, entry: Uint8Array) {
  const bytes = summary.growthOf(entry, false);
  const ceiling = ceilingUnder(unreservedQuotaBytes(group.store));
  const harmless = Math.max((ceiling - logicalBytes(group.store)) / 2, ceiling / EXTRA_SHARE);
  if (room.addedBytes + bytes <= harmless) return { bytes, written: NONE };
  return room.forecast.read(summary, entry);
}

/** Evicts what exceeds the target. Call it after apply. Returns when to call it again. */
export function evictExcess(node: NodeState, group: Group): number {
  const room = roomOf(group);
  if (room === null || room.sweep.chosen.size > CHOSEN_MAX) return Number.POSITIVE_INFINITY;
  makeRoom(node, group, room, { bytes: 0, entryBytes: 0 });
  const isUnfinished = visitsLeft(node) <= 0 && room.rest === null;
  return isUnfinished ? node.now + 1 : Number.POSITIVE_INFINITY;
}

/** Returns the leader's state of eviction, brought up to date, or null if this node may not evict now. */
function roomOf(group: Group): Room | null {
  const { store, raft } = group;
  const { leading } = raft;
  if (leading === null || store.eviction === null) group.room = null;
  if (leading === null || store.eviction === null || leading.transfer !== null) return null;
  if (group.room?.leading !== leading) {
    group.room = new Room(leading, store);
  }
  const { room } = group;
  const { inFlight } = room;
  // Raft may have refused the entry that was proposed last.
  if ((inFlight.at(-1)?.index ?? 0) > lastIndex(raft.log)) forget(room, inFlight.pop()!);
  while (inFlight.length > 0 && inFlight[0]!.index <= store.appliedIndex) {
    forget(room, takeFirst(inFlight));
  }
  if (room.last !== null && room.last.index <= store.appliedIndex) room.last = null;
  return room;
}

function addInFlight(room: Room, entry: InFlight): void {
  room.inFlight.push(entry);
  if (entry.bytes > 0) room.addedBytes += entry.bytes;
  else room.freedBytes -= entry.bytes;
}

function forget(room: Room, { bytes, victims, written }: InFlight): void {
  if (bytes > 0) room.addedBytes -= bytes;
  else room.freedBytes += bytes;
  room.forecast.forget(written);
  for (const id of victims) room.sweep.chosen.delete(id);
}

/** The entry that is about to be proposed: what it may add, and its own size. */
interface Coming {
  readonly bytes: number;
  readonly entryBytes: number;
}

function makeRoom(node: NodeState, group: Group, room: Room, coming: Coming): void {
  const { store } = group;
  const eviction = store.eviction!;
  const quotaBytes = unreservedQuotaBytes(store);
  const ceiling = ceilingUnder(quotaBytes);
  const target = Math.min(eviction.shareBytes, ceiling);
  const storedBytes = countedBytes(store, target);
  const keptBytes = storedBytes - room.freedBytes;
  const expected = keptBytes + room.addedBytes + coming.bytes;
  const wasExhausted = room.last?.isExhausted ?? eviction.isExhausted;
  // While the cache is exhausted, apply refuses writes beyond the target too.
  const excess = Math.max(keptBytes - target, expected - (wasExhausted ? target : ceiling));
  room.isOver &&= storedBytes > target;
  if (excess <= 0 && !wasExhausted) return;
  if (!eviction.leased.isKnown || !hasSpaceFor(node, coming.entryBytes)) return;
  // The catalog must not be read in the middle of an entry. Apply checks this too.
  if (store.paused === null && isEvictionHeld(store)) return;

  // Only a round that begins after the group has exceeded its target shows that it is exhausted.
  const isOver = storedBytes > target;
  if (isOver && !room.isOver) endRest(room);
  room.isOver = isOver;
  const victims = new Victims();
  if (excess > 0 && !isResting(node, group, room)) {
    const extra = Math.min(target / EXTRA_SHARE, EXTRA_BYTES_MAX);
    const needs = { wanted: excess + extra, urgent: expected - quotaBytes };
    choose(node, group, { room, victims }, needs);
  }
  const hasNone = room.sweep.chosen.size === 0 && excess > 0;
  const isExhausted = hasNone && (wasExhausted || (isOver && room.rest?.isFinal === true));
  if (victims.ids.length === 0 && isExhausted === wasExhausted) return;
  propose(node, group, { room, victims }, { isExhausted, entryBytes: coming.entryBytes });
}

class Victims {
  readonly list = new VictimList();
  readonly ids: number[] = [];
  bytes = 0;
}

interface Choice {
  readonly room: Room;
  readonly victims: Victims;
}

function isResting({ now }: NodeState, { store }: Group, room: Room): boolean {
  const { rest } = room;
  if (rest === null) return false;
  const isSame = rest.isFinal
    ? rest.revision === store.revision
    : rest.index === store.appliedIndex;
  if (rest.settings === store.settings && (now < rest.until || isSame)) return true;
  endRest(room);
  return false;
}

function endRest(room: Room): void {
  room.rest = null;
  room.sweep.beginRound();
}

function choose(
  node: NodeState,
  { store }: Group,
  { room, victims }: Choice,
  { wanted, urgent }: { readonly wanted: number; readonly urgent: number },
): void {
  const eviction = store.eviction!;
  const { sweep } = room;
  const isBusy = wanted >= BUSY_BYTES_PER_MS * (node.now - room.choseAt + 1);
  const sample = isBusy ? SAMPLE.BUSY : SAMPLE.CAREFUL;
  room.choseAt = node.now;
  while (victims.bytes < wanted && victims.list.used < LIST_BYTES_MAX && !sweep.isBarren) {
    const left = visitsLeft(node);
    if (left <= 0 && (victims.bytes >= urgent || -2 * left > node.cache.visitedKeys)) return;
    node.cache.visitedKeys += sweep.next(eviction, left > 0 ? sample : SAMPLE.HASTY);
    for (let at = 0; at < sweep.count && victims.bytes < wanted; at++) {
      const record = sweep.recordOf(at);
      victims.list.add(sweep.databases[at]!, record);
      const id = sweep.ids[at]!;
      victims.ids.push(id);
      sweep.chosen.add(id);
      if (room.forecast.isWritten(id)) continue;
      victims.bytes += logicalBytesOf(record, store.settings!.featureLevel);
    }
  }
  if (!sweep.isBarren) return;
  const isFinal = sweep.chosen.size === 0;
  const until = node.now + (isFinal ? Math.floor(clientKeys(store) / KEYS_PER_REST_MS) : 0);
  const { revision, appliedIndex: index } = store;
  room.rest = { isFinal, until, revision, index, settings: store.settings! };
}

function propose(
  node: NodeState,
  group: Group,
  { room, victims }: Choice,
  { isExhausted, entryBytes }: { readonly isExhausted: boolean; readonly entryBytes: number },
): void {
  const bytes = victims.list.entry(room.sweep.cacheKeys, isExhausted);
  writeOrigins(bytes, []);
  const count = victims.list.commands;
  const entryKind = ENTRY_KIND.COMMANDS;
  const outcome = hasSpaceFor(node, bytes.length + entryBytes)
    ? stepRaft(node, group, { kind: 'propose', entryKind, count, bytes, wall: node.wall })
    : null;
  if (outcome?.kind === 'accepted') {
    const { index } = outcome;
    addInFlight(room, { index, bytes: 0 - victims.bytes, victims: victims.ids, written: NONE });
    room.last = { index, isExhausted };
  } else for (const id of victims.ids) room.sweep.chosen.delete(id);
}

const hasSpaceFor = (node: NodeState, bytes: number): boolean =>
  hasQueueSpace(node, bytes) && hasLogSpace(node, bytes) && hasDiskSpace(node, bytes);
