/**
 * The operation EVICT and the limit of writes, following docs/internals/formats/entry.md.
 *
 * A replica that evicts a key outside the scope differs from this store. Apply trusts the leader to
 * spare the keys of leases, so this file checks the leader's choice. `cache-size` only tells a leader when
 * to evict, so a replica that refuses a write for it differs too.
 */
import { SINCE } from '../../../src/core/capabilities.ts';
import { type Settings, STATUS } from '../../../src/core/types.ts';
import { violate } from '../online/violate.ts';
import { type Answer, answer } from './answer.ts';
import { bytesOf } from './commands.ts';
import {
  CATALOG,
  DATABASES,
  type KeySpace,
  NEVER,
  nextDeadlineOf,
  type Place,
  quotaOfStored,
  type StoredKey,
} from './key-space.ts';
import { Lease } from './lease.ts';
import type { ReferenceStore } from './store.ts';

const RECORD = 'exhausted';

interface Group {
  readonly group: number;
  readonly keys: KeySpace;
  readonly settings: Pick<Settings, 'quotaBytes' | 'groupCount' | 'named' | 'featureLevel'>;
}

const hasKeys = ({ group, settings }: Group): boolean => settings.groupCount === 1 || group > 0;

export const isEvicting = (it: Group): boolean =>
  hasKeys(it) && it.settings.named.maxmemoryPolicy !== 'noeviction';

export const isExhausted = ({ keys }: Group): boolean => keys.databases[CATALOG]!.has(RECORD);

export function limitOf(it: Group & Pick<ReferenceStore, 'isRestoring' | 'refusesWrites'>): number {
  const isLifted = it.isRestoring || it.refusesWrites || (isEvicting(it) && !isExhausted(it));
  return isLifted ? it.settings.quotaBytes : shareOf(it);
}

/** The group's part of `maxmemory`, or else its quota. */
export function shareOf(it: Group): number {
  const { quotaBytes, groupCount, named } = it.settings;
  if (named.maxmemory === 0 || !hasKeys(it)) return quotaBytes;
  const isHome = it.group === 1 && named.spreadPrefixes !== '';
  const hasAll = isHome && it.settings.featureLevel >= SINCE.homeMaxmemory;
  return Math.min(
    quotaBytes,
    Math.ceil(named.maxmemory / (hasAll ? 1 : Math.max(1, groupCount - 1))),
  );
}

type Victim = Place & { readonly revision: number };

/** Null: the value is malformed. */
export function victimsIn(value: string): { victims: Victim[]; isLast: boolean } | null {
  const view = new DataView(bytesOf(value).buffer);
  if (value.length < 8 || view.getUint32(4, true) > 1) return null;
  const victims: Victim[] = [];
  for (let at = 8; at < value.length;) {
    if (at + 12 > value.length) return null;
    const end = at + 12 + (view.getUint32(at, true) % 2 ** 24);
    const database = view.getUint8(at + 3);
    const revision = Number(view.getBigUint64(at + 4, true));
    if (end > value.length || database >= DATABASES || revision >= 2 ** 53) return null;
    victims.push({ database, revision, key: value.slice(at + 12, end) });
    at = end;
  }
  return victims.length > 256 ? null : { victims, isLast: view.getUint32(4, true) === 1 };
}

function mayGo({ keys, settings, time }: ReferenceStore, victim: Victim): boolean {
  const stored = keys.databases[victim.database]!.get(victim.key);
  if (stored?.revision !== victim.revision || nextDeadlineOf(stored) < time) return false;
  return isInScope(settings, victim, stored);
}

export function isInScope(
  settings: Settings,
  { database, key }: Place,
  stored: StoredKey,
): boolean {
  const { maxmemoryPolicy, maxmemoryPrefixes, maxmemoryDatabases } = settings.named;
  if (stored.value instanceof Lease) return false;
  if (maxmemoryPolicy.startsWith('volatile') && stored.deadline === NEVER) return false;
  if (maxmemoryDatabases.length > 0 && !maxmemoryDatabases.includes(database)) return false;
  // The workloads use prefixes in ASCII.
  const matches = (prefix: string): boolean =>
    key.startsWith(
      settings.featureLevel >= SINCE.starInPrefixes && prefix.endsWith('*')
        ? prefix.slice(0, -1)
        : prefix,
    );
  return maxmemoryPrefixes.length === 0 || maxmemoryPrefixes.some(matches);
}

const isLeased = ({ keys }: ReferenceStore, { database, key, revision }: Victim): boolean =>
  [...keys.collections].some(
    ([{ value }, place]) =>
      place.database === database && value instanceof Lease && value.attached.get(key) === revision,
  );

/**
 * What `cache-size` counts at least, if the scope is this prefix. A leader may still spare the keys of a
 * lease that has ended, which the workload gives the value `leased`.
 */
export function cacheBytesOf({ keys, settings, time }: ReferenceStore, prefix: string): number {
  let bytes = 0;
  for (const database of keys.databases.slice(0, DATABASES)) {
    for (const [key, stored] of database) {
      const { value } = stored;
      const mayStay = value instanceof Lease || value === 'leased' || nextDeadlineOf(stored) < time;
      if (key.startsWith(prefix) && !mayStay)
        bytes += quotaOfStored(key, stored, settings.featureLevel);
    }
  }
  return bytes;
}

export function evict(store: ReferenceStore, value: string): Answer {
  const decoded = victimsIn(value);
  if (decoded === null) return answer(STATUS.MALFORMED);
  if (!isEvicting(store) || store.isRestoring || store.refusesWrites) return answer(STATUS.OK);
  const { evictedKeys } = store;
  for (const victim of decoded.victims) {
    if (!mayGo(store, victim)) continue;
    if (isLeased(store, victim))
      violate('state-machine-safety', `leased key ${victim.key} was evicted`);
    store.onEvicting(victim);
    store.keys.set(victim.database, victim.key, null);
    store.evictedKeys++;
  }
  if (store.evictedKeys > evictedKeys) store.revision++;
  if (decoded.isLast !== isExhausted(store)) {
    const record = { value: '', revision: store.revision + 1, deadline: NEVER };
    store.keys.set(CATALOG, RECORD, decoded.isLast ? record : null);
    store.revision++;
  }
  return answer(STATUS.OK);
}
