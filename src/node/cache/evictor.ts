/**
 * A leader keeps its group within `maxmemory` and the quota (ADR 0068). It evicts a little more than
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
 *    exhausted (core/features/eviction/eviction.ts).
 * 5. etcd's history evicts nothing, and its unused reserve lowers the quota (core/features/etcd/share.ts).
 * 6. The leader also keeps the keys that may be evicted within their own size, and evicts before the
 *    memory is full (size.ts). Neither makes the cache exhausted.
 */

import { takeFirst } from '../../base/lists.ts';
import { isClosed } from '../../core/engine/fence.ts';
import { countedBytes } from '../../core/engine/quota/margins.ts';
import { logicalBytesOf } from '../../core/engine/table/table.ts';
import { clientKeys, logicalBytes } from '../../core/engine/totals.ts';
import { ENTRY_KIND } from '../../core/entry.ts';
import { etcdShareOf } from '../../core/features/etcd/public.ts';
import { ceilingUnder, evictionOf, VictimList } from '../../core/features/eviction/public.ts';
import { searchOf } from '../../core/features/search/public.ts';
import { writeOrigins } from '../../core/forward/origins.ts';
import { lastIndex } from '../../core/raft/log.ts';
import type { Group } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { hasSpaceFor } from '../storage/disk-space.ts';
import { pauseBuilds } from '../storage/room.ts';
import { cacheLimitBytes, pressedBytes } from './size.ts';
import { type Cache, Evictor, type InFlight } from './state.ts';
import type { CacheView } from './view.ts';

const EXTRA_SHARE = 128;
const EXTRA_BYTES_MAX = 256 * 1024;
/** The sweep picks one victim among this many keys. A smaller sample is faster and less accurate. */
const SAMPLE = { CAREFUL: 8, BUSY: 3, HASTY: 2 } as const;
/** A leader is busy if it must evict this fast. */
const BUSY_BYTES_PER_MS = 8 * 1024;
/** Eviction is urgent once the cache has this multiple of its size. */
const URGENT_SIZE = 9 / 8;
const VISIT_WORK = 32;
/** An entry ends after this many bytes of victims. */
const LIST_BYTES_MAX = 2 * 1024 * 1024;
/** Between writes, the leader chooses no more victims while this many are in flight. */
const CHOSEN_MAX = 32 * 1024;
/** After a round without a victim, the leader backs off for 1 ms per this many keys in the store. */
const KEYS_PER_BACK_OFF_MS = 500;

const NONE: readonly number[] = [];

/** Returns how many more keys this turn may visit. */
export const visitsLeft = ({ config, cache }: CacheView): number =>
  config.turnWorkMax / VISIT_WORK - cache.visitedKeys;

/** Evicts to make space for `entry`. Call it just before `entry` is proposed, if the store evicts. */
export function evictAhead(node: CacheView, group: Group, entry: Uint8Array): void {
  const evictor = evictorOf(node, group);
  if (evictor === null) return;
  const { bytes, written } = foresee(node, group, evictor, entry);
  makeRoom(node, group, evictor, { bytes, entryBytes: entry.length });
  addInFlight(evictor, { index: lastIndex(group.raft.log) + 1, bytes, victims: NONE, written });
}

/**
 * Estimates what the entry adds. A forecast looks up every key, so it is skipped while counting all
 * keys as new can do little harm.
 */
function foresee({ summary }: CacheView, group: Group, evictor: Evictor, entry: Uint8Array) {
  const bytes = summary.growthOf(entry, false);
  const ceiling = ceilingUnder(etcdShareOf(group.store).unreservedQuotaBytes);
  const harmless = Math.max((ceiling - logicalBytes(group.store)) / 2, ceiling / EXTRA_SHARE);
  if (evictor.addedBytes + bytes <= harmless) return { bytes, written: NONE };
  return evictor.forecast.read(summary, entry);
}

/** Evicts what exceeds the target. Call it after apply. Returns when to call it again. */
export function evictExcess(node: CacheView, group: Group): number {
  const evictor = evictorOf(node, group);
  if (evictor === null || evictor.sweep.chosen.size > CHOSEN_MAX) return Number.POSITIVE_INFINITY;
  evictor.wasRefused = false;
  makeRoom(node, group, evictor, { bytes: 0, entryBytes: 0 });
  // After a refusal, only a commit or more disk space helps, and either brings a turn.
  const isUnfinished = visitsLeft(node) <= 0 && evictor.backOff === null && !evictor.wasRefused;
  return isUnfinished ? node.now + 1 : Number.POSITIVE_INFINITY;
}

/** Returns the leader's state of eviction, brought up to date, or null if this node may not evict now. */
function evictorOf({ cache }: CacheView, group: Group): Evictor | null {
  const { store, raft } = group;
  const { leading } = raft;
  const isEvicting = leading !== null && evictionOf(store) !== null;
  const known = cache.evictors.get(group);
  if (known !== undefined && (!isEvicting || known.leading !== leading)) dropEvictor(cache, group);
  if (!isEvicting || leading.transfer !== null) return null;
  const evictor = cache.evictors.get(group) ?? new Evictor(leading, store);
  cache.evictors.set(group, evictor);
  const { inFlight } = evictor;
  // Raft may have refused the entry that was proposed last.
  if ((inFlight.at(-1)?.index ?? 0) > lastIndex(raft.log)) forget(evictor, inFlight.pop()!);
  while (inFlight.length > 0 && inFlight[0]!.index <= store.appliedIndex) {
    forget(evictor, takeFirst(inFlight));
  }
  if (evictor.last !== null && evictor.last.index <= store.appliedIndex) evictor.last = null;
  return evictor;
}

export function dropEvictor(cache: Cache, group: Group): void {
  if (cache.evictors.delete(group)) group.hasNoVictim = false;
}

function addInFlight(evictor: Evictor, entry: InFlight): void {
  evictor.inFlight.push(entry);
  if (entry.bytes > 0) evictor.addedBytes += entry.bytes;
  else evictor.freedBytes -= entry.bytes;
}

function forget(evictor: Evictor, { bytes, victims, written }: InFlight): void {
  if (bytes > 0) evictor.addedBytes -= bytes;
  else evictor.freedBytes += bytes;
  evictor.forecast.forget(written);
  for (const id of victims) evictor.sweep.chosen.delete(id);
}

/** The entry that is about to be proposed: what it may add, and its own size. */
interface Coming {
  readonly bytes: number;
  readonly entryBytes: number;
}

function makeRoom(node: CacheView, group: Group, evictor: Evictor, coming: Coming): void {
  const { store } = group;
  const eviction = evictionOf(store)!;
  const quotaBytes = etcdShareOf(store).unreservedQuotaBytes;
  const ceiling = ceilingUnder(quotaBytes);
  const target = Math.min(eviction.shareBytes, ceiling);
  const storedBytes = countedBytes(store, target);
  const keptBytes = storedBytes - evictor.freedBytes;
  const expected = keptBytes + evictor.addedBytes + coming.bytes;
  const wasExhausted = evictor.last?.isExhausted ?? eviction.isExhausted;
  // While the cache is exhausted, apply refuses writes beyond the target too.
  const excess = Math.max(keptBytes - target, expected - (wasExhausted ? target : ceiling));
  evictor.isOver &&= storedBytes > target;
  const { census } = eviction;
  const size = census.isMetering
    ? cacheLimitBytes(node, store.settings!)
    : Number.POSITIVE_INFINITY;
  const cacheBytes = census.meteredBytes - evictor.freedBytes;
  const pressed = keptBytes - pressedBytes(node, group, evictor, storedBytes);
  const wanted = Math.max(excess, cacheBytes - size, pressed);
  if (wanted <= 0 && !wasExhausted) return;
  if (!eviction.leased.isKnown || !hasSpaceFor(node, coming.entryBytes)) return;
  // The catalog must not be read in the middle of an entry. Apply checks this too.
  if (store.paused === null && isClosed(store)) return;

  // Only a round that begins after the group has exceeded its target shows that it is exhausted.
  const isOver = storedBytes > target;
  if (isOver && !evictor.isOver) endBackOff(evictor);
  evictor.isOver = isOver;
  const victims = new Victims();
  if (wanted > 0 && !isBackingOff(node, group, evictor)) {
    const limit = Math.min(target, size, pressed > 0 ? storedBytes : target);
    const extra = Math.min(limit / EXTRA_SHARE, EXTRA_BYTES_MAX);
    const urgent = Math.max(expected - quotaBytes, cacheBytes - URGENT_SIZE * size, pressed);
    choose(node, group, { evictor, victims }, { wanted: wanted + extra, urgent });
  }
  const hasNone = evictor.sweep.chosen.size === 0 && excess > 0;
  const isExhausted = hasNone && (wasExhausted || (isOver && evictor.backOff?.isFinal === true));
  if (victims.ids.length === 0 && isExhausted === wasExhausted) return;
  propose(node, group, { evictor, victims }, { isExhausted, entryBytes: coming.entryBytes });
}

class Victims {
  readonly list = new VictimList();
  readonly ids: number[] = [];
  bytes = 0;
}

interface Choice {
  readonly evictor: Evictor;
  readonly victims: Victims;
}

function isBackingOff({ now }: CacheView, { store }: Group, evictor: Evictor): boolean {
  const { backOff } = evictor;
  if (backOff === null) return false;
  const isSame = backOff.isFinal
    ? backOff.revision === store.revision
    : backOff.index === store.appliedIndex;
  if (backOff.settings === store.settings && (now < backOff.until || isSame)) return true;
  endBackOff(evictor);
  return false;
}

function endBackOff(evictor: Evictor): void {
  evictor.backOff = null;
  evictor.sweep.beginRound();
}

function choose(
  node: CacheView,
  group: Group,
  { evictor, victims }: Choice,
  { wanted, urgent }: { readonly wanted: number; readonly urgent: number },
): void {
  const { store } = group;
  const eviction = evictionOf(store)!;
  const { sweep } = evictor;
  const isBusy = wanted >= BUSY_BYTES_PER_MS * (node.now - evictor.choseAt + 1);
  const sample = isBusy ? SAMPLE.BUSY : SAMPLE.CAREFUL;
  // A document frees its part of the search indexes too. The mean over all collections stands for it.
  const indexedBytes = Math.floor(searchOf(store).bytes / Math.max(1, store.tables[0]!.typedKeys));
  evictor.choseAt = node.now;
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
      group.hasNoVictim = false;
      if (evictor.forecast.isWritten(id)) continue;
      victims.bytes += logicalBytesOf(record, store.settings!.featureLevel);
      if (record.isTyped && sweep.databases[at] === 0) victims.bytes += indexedBytes;
    }
  }
  if (!sweep.isBarren) return;
  const isFinal = sweep.chosen.size === 0;
  group.hasNoVictim = isFinal;
  const until = node.now + (isFinal ? Math.floor(clientKeys(store) / KEYS_PER_BACK_OFF_MS) : 0);
  const { revision, appliedIndex: index } = store;
  evictor.backOff = { isFinal, until, revision, index, settings: store.settings! };
}

function propose(
  node: CacheView,
  group: Group,
  { evictor, victims }: Choice,
  { isExhausted, entryBytes }: { readonly isExhausted: boolean; readonly entryBytes: number },
): void {
  const bytes = victims.list.entry(evictor.sweep.cacheKeys, isExhausted);
  writeOrigins(bytes, []);
  pauseBuilds(node, group, bytes);
  const count = victims.list.commands;
  const entryKind = ENTRY_KIND.COMMANDS;
  const outcome = hasSpaceFor(node, bytes.length + entryBytes)
    ? stepRaft(node, group, { kind: 'propose', entryKind, count, bytes, wall: node.wall })
    : null;
  evictor.wasRefused = outcome?.kind !== 'accepted';
  if (outcome?.kind === 'accepted') {
    const { index } = outcome;
    addInFlight(evictor, { index, bytes: 0 - victims.bytes, victims: victims.ids, written: NONE });
    evictor.last = { index, isExhausted };
  } else for (const id of victims.ids) evictor.sweep.chosen.delete(id);
}
