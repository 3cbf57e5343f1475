/** The turn's step for the cache. state.ts has the overview. */

import { clientKeys, logicalBytes } from '../../core/engine/totals.ts';
import { evictionOf, renewUses } from '../../core/features/eviction/public.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { dropEvictor, evictExcess, visitsLeft } from './evictor.ts';
import { shareReads } from './shared-reads.ts';
import { sharedBytes } from './size.ts';
import type { CacheView, HotKeysView } from './view.ts';

/** The interval between two visits of all groups: BUSY while keys are being read, and IDLE otherwise. */
const VISIT_MS = { BUSY: 25, IDLE: 200 } as const;
/** The shortest interval between two surveys of leased keys. It grows by 1 ms for each 100 keys. */
const SURVEY_MS_MIN = 10_000;
const KEYS_PER_SURVEY_MS = 100;
/** A census takes only this part of a turn's visits, which is larger while eviction waits for it. */
const CENSUS_SHARE = { CALM: 32, AWAITED: 4 } as const;

/** The groups that are not metered hold at most this share of what the memory allows a cache. */
const UNMETERED_SHARE = 1 / 8;

/** Collects reads, and advances eviction, surveys and the census. Call it after apply. */
export function serveCache(node: CacheView): void {
  const { cache, now } = node;
  cache.dueAt = Number.POSITIVE_INFINITY;
  if (node.phase !== 'serving') return;
  takeDirectReads(node);
  const isVisit = now >= cache.visitAt;
  if (isVisit) visitGroups(node);
  if (cache.isOn) cache.dueAt = cache.visitAt;
  for (const group of isVisit ? node.groups : node.awake) {
    const dueAt = serveGroup(node, group);
    if (dueAt < cache.dueAt) cache.dueAt = dueAt;
  }
  // A group with unfinished work may fall asleep.
  if (cache.isOn) cache.visitAt = cache.dueAt;
  cache.visitedKeys = 0;
}

/** Counts the keys that direct reads have found as used. The reader serves only a cluster with one group. */
export function takeDirectReads(node: HotKeysView): void {
  const { cache } = node;
  const reader = node.ports.reader ?? null;
  const uses = findGroup(node, CATALOG_GROUP)?.store.hooks.uses ?? null;
  if (cache.isReaderNoting !== (uses !== null)) reader?.noteFoundKeys(uses !== null);
  cache.isReaderNoting = uses !== null;
  if (uses === null || reader === null) return;
  const found = reader.takeFoundKeys() ?? [];
  for (let at = 0; at < found.length; at += 2) uses.read(found[at + 1]!, found[at]!);
}

function visitGroups(node: CacheView): void {
  const { cache, groups, now } = node;
  if (cache.hot !== null && now >= cache.hot.until) {
    cache.hot = null;
    for (const { store } of groups) renewUses(store, null);
    takeDirectReads(node);
  }
  let isBusy = false;
  for (const group of groups) {
    const eviction = evictionOf(group.store);
    if (eviction === null) dropEvictor(cache, group);
    if (eviction === null || eviction.unsharedReads.length === 0) continue;
    shareReads(node, group, eviction.unsharedReads);
    isBusy = true;
  }
  if (now >= cache.surveyAt) beginSurveys(node);
  cache.visitAt = now + (isBusy ? VISIT_MS.BUSY : VISIT_MS.IDLE);
  cache.isOn = cache.hot !== null || groups.some(({ store }) => store.hooks.uses !== null);
}

function beginSurveys({ cache, groups, now }: CacheView): void {
  let keys = 0;
  for (const { store } of groups) {
    const leased = evictionOf(store)?.leased ?? null;
    if (leased === null || leased.isEmpty || leased.isSurveying) continue;
    leased.beginSurvey();
    keys += clientKeys(store);
  }
  cache.surveyAt = now + SURVEY_MS_MIN + keys / KEYS_PER_SURVEY_MS;
}

/** Metering costs each write a little, so a cache that only the memory limits does without it while far from that. */
function needsMeter(node: CacheView, { store }: Group): boolean {
  const settings = store.settings!;
  if (settings.named.cacheSize > 0) return true;
  return (
    logicalBytes(store) * node.groups.length > UNMETERED_SHARE * sharedBytes(node, settings, 1)
  );
}

/** Does one group's background work, and returns when the group has more to do. */
function serveGroup(node: CacheView, group: Group): number {
  const { paused } = group.store;
  const eviction = evictionOf(group.store);
  if (eviction === null) return Number.POSITIVE_INFINITY;
  const { counts, leased, census } = eviction;
  counts.setClock(Math.floor(node.now / 1000));
  if (leased.isSurveying && paused === null && visitsLeft(node) > 0) {
    node.cache.visitedKeys += leased.continueSurvey(visitsLeft(node) / 4);
  }
  if (paused === null && (census.isMetering || needsMeter(node, group))) census.meter();
  const dueAt = evictExcess(node, group);
  if (paused === null && visitsLeft(node) > 0) {
    const share = census.isAwaited ? CENSUS_SHARE.AWAITED : CENSUS_SHARE.CALM;
    node.cache.visitedKeys += census.advance(node.now, visitsLeft(node) / share);
  }
  return leased.isSurveying || census.isRunning ? node.now + 1 : dueAt;
}
