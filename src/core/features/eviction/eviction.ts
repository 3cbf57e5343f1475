/**
 * What a store derives from the settings of memory: the limit of its writes, and whether it evicts.
 *
 * 1. Each data group gets an equal share of `maxmemory`, but the home group may hold all of it.
 * 2. Without eviction, apply refuses writes beyond that share.
 * 3. With eviction, the leader keeps the group within its share, and apply refuses only beyond the quota.
 *    So a write need not fail because the leader has misjudged it, or is still catching up.
 * 4. A leader that finds nothing to evict says so in the log. Rule 2 then holds until it takes that back.
 */

import { latin1Bytes } from '../../commands/arguments.ts';
import { readCatalog } from '../../engine/catalog.ts';
import { featureState, renewHooks } from '../../engine/hooks.ts';
import type { StoreState } from '../../engine/state.ts';
import { clientKeys } from '../../engine/totals.ts';
import type { NamedSettings } from '../../named-settings.ts';
import { maxMemoryShare } from '../../settings.ts';
import { CATALOG_GROUP, type Settings } from '../../types.ts';
import { Census } from './census.ts';
import { LeasedKeys } from './leased-keys.ts';
import { Scope } from './scope.ts';
import { UseCounts } from './use-counts.ts';
import { KeyUses } from './uses.ts';

/** The catalog has this record while the leader finds nothing to evict (rule 4). */
export const EXHAUSTED_RECORD = latin1Bytes('exhausted');

const RESERVE_SHARE = 16;
const RESERVE_BYTES_MAX = 64 * 1024 * 1024;

/**
 * A leader that evicts keeps its group below this size, which leaves a reserve for growth that it
 * cannot foresee.
 */
export const ceilingUnder = (quotaBytes: number): number =>
  quotaBytes - Math.min(quotaBytes / RESERVE_SHARE, RESERVE_BYTES_MAX);

export interface Eviction {
  readonly named: NamedSettings;
  readonly scope: Scope;
  /** The group's share of `maxmemory`, or its quota if that is lower or `maxmemory` is 0 (rule 1). */
  readonly shareBytes: number;
  isExhausted: boolean;
  /** This field and those below are local to the replica, and are not replicated. */
  readonly counts: UseCounts;
  /** The ids of keys that were read here, until the other replicas are told. */
  readonly unsharedReads: number[];
  readonly leased: LeasedKeys;
  readonly census: Census;
}

/** A store's state as a cache. */
export interface Cache {
  /** Null: the policy evicts nothing. */
  eviction: Eviction | null;
  /** Null: nobody needs to know which keys are used. */
  uses: KeyUses | null;
  /** Keys that this replica has removed to make room. */
  evictedKeys: number;
}

export const cacheOf = featureState((): Cache => ({ eviction: null, uses: null, evictedKeys: 0 }));

export const evictionOf = (state: StoreState): Eviction | null => cacheOf(state).eviction;

/** Follows the settings. Call it also when EXHAUSTED_RECORD may have been added or removed. */
export function renewEviction(state: StoreState, before = state.settings): void {
  const cache = cacheOf(state);
  const settings = state.settings!;
  const { quotaBytes, groupCount, named } = settings;
  if (before !== settings) cache.eviction?.census.restart();
  if (before !== null && meteringOf(before) !== meteringOf(settings))
    cache.eviction?.census.stopMetering();
  const hasKeys = groupCount === 1 || state.config.group !== CATALOG_GROUP;
  const share = maxMemoryShare(settings, state.config.group);
  const shareBytes = hasKeys && share > 0 ? Math.min(share, quotaBytes) : quotaBytes;
  const isOn = hasKeys && named.maxmemoryPolicy !== 'noeviction';
  cache.eviction = isOn ? renewed(state, named, shareBytes) : null;
  state.limitBytes = cache.eviction?.isExhausted === false ? quotaBytes : shareBytes;
  state.targetBytes = shareBytes;
  renewUses(state);
}

/** The settings that decide whether a census meters, and which keys. */
const meteringOf = ({ named }: Settings): string =>
  JSON.stringify([
    named.cacheSize > 0,
    named.maxmemory > 0,
    named.maxmemoryPolicy,
    named.maxmemoryPrefixes,
    named.maxmemoryDatabases,
  ]);

/** Call it when the store's eviction has changed, or to change `hot`. */
export function renewUses(state: StoreState, hot = cacheOf(state).uses?.hot ?? null): void {
  const cache = cacheOf(state);
  const { eviction } = cache;
  cache.uses = eviction === null && hot === null ? null : new KeyUses(eviction, hot);
  renewHooks(state);
}

function renewed(state: StoreState, named: NamedSettings, shareBytes: number): Eviction {
  const before = evictionOf(state);
  const scope = new Scope(state.settings!);
  const counts = before?.counts ?? new UseCounts(() => clientKeys(state));
  counts.isByFrequency = named.maxmemoryPolicy.endsWith('lfu');
  if (scope.hasAllNames && !scope.isVolatile) counts.cacheKeys = clientKeys(state);
  counts.fit();
  return {
    named,
    scope,
    shareBytes,
    isExhausted: readCatalog(state, EXHAUSTED_RECORD) !== null,
    counts,
    unsharedReads: before?.unsharedReads ?? [],
    leased: before?.leased ?? new LeasedKeys(state),
    census: before?.census ?? new Census(state, cacheOf(state)),
  };
}
