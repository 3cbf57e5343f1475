/**
 * What a store derives from the settings of memory: the limit of its writes, and whether it evicts.
 *
 * 1. Each data group gets an equal share of `maxmemory`.
 * 2. Without eviction, apply refuses writes beyond that share.
 * 3. With eviction, the leader keeps the group within its share, and apply refuses only beyond the quota.
 *    So a write need not fail because the leader has misjudged it, or is still catching up.
 * 4. A leader that finds nothing to evict says so in the log. Rule 2 then holds until it takes that back.
 */
import { SINCE } from '../../capabilities.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import { readCatalog } from '../../engine/catalog.ts';
import { bucketsMaxOf } from '../../engine/removals.ts';
import { clientKeys, type StoreState } from '../../engine/state.ts';
import type { NamedSettings } from '../../named-settings.ts';
import { maxMemoryShare } from '../../settings.ts';
import { CATALOG_GROUP, type Settings } from '../../types.ts';
import { Census } from './census.ts';
import { LeasedKeys } from './leased-keys.ts';
import { Scope } from './scope.ts';
import { UseCounts } from './use-counts.ts';
import { renewUses } from './uses.ts';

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

/** Puts the settings into force. Call it also when EXHAUSTED_RECORD may have been added or removed. */
export function setSettings(state: StoreState, settings: Settings): void {
  const { quotaBytes, groupCount, named } = settings;
  if (state.settings !== settings) state.eviction?.census.restart();
  state.settings = settings;
  for (const table of state.tables) table.setLevel(settings.featureLevel);
  const remembers = settings.featureLevel >= SINCE.watchedAbsence;
  state.removals.bucketsMax = remembers ? bucketsMaxOf(groupCount) : 0;
  const hasKeys = groupCount === 1 || state.config.group !== CATALOG_GROUP;
  const share = maxMemoryShare(settings);
  const shareBytes = hasKeys && share > 0 ? Math.min(share, quotaBytes) : quotaBytes;
  const isOn = hasKeys && named.maxmemoryPolicy !== 'noeviction';
  state.eviction = isOn ? renewed(state, named, shareBytes) : null;
  state.limitBytes = state.eviction?.isExhausted === false ? quotaBytes : shareBytes;
  state.etcdReserveBytes = groupCount === 1 ? Math.min(named.etcdReserve, quotaBytes) : 0;
  renewUses(state);
}

function renewed(state: StoreState, named: NamedSettings, shareBytes: number): Eviction {
  const before = state.eviction;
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
    census: before?.census ?? new Census(state),
  };
}
