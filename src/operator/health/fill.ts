/** How close this node's replicas are to refusing writes, and the warnings about that. */

import type { StoreState } from '../../core/engine/state.ts';
import { clientKeys } from '../../core/engine/totals.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { type Fill, fillOf } from '../../node/storage/fill.ts';
import { hasSeveralGroups, replicasWithKeys } from '../../runtime/catalog.ts';
import type { Replicas } from '../../runtime/node-facts.ts';
import { listText } from '../groups/texts.ts';
import { FILL_WARNING, fillText, type GroupFill } from './fill-texts.ts';

const ratioOf = ({ pinnedBytes, limitBytes }: Fill): number =>
  Math.round((10_000 * pinnedBytes) / limitBytes) / 10_000;

export const fillRatioOf = (store: StoreState): number =>
  store.settings === null ? 0 : ratioOf(fillOf(store));

/** Group 0 is always among them, because it has etcd's keys. */
export const fillsOf = ({ groups }: Replicas): GroupFill[] =>
  groups.flatMap(({ id: group, store }) => {
    if (store.settings === null) return [];
    const fill = fillOf(store);
    const limit = fill.limitBytes < store.settings.quotaBytes ? 'maxmemory' : 'quota';
    return { group, ...fill, ratio: ratioOf(fill), limit };
  });

/** They have no exact figures, so that the dashboard can merge those of several nodes. */
export function fillWarnings(node: Replicas): string[] {
  const warnings: string[] = [];
  const high = fillsOf(node).filter(({ ratio }) => ratio > FILL_WARNING);
  for (const [limit, fills] of Map.groupBy(high, (fill) => fill.limit)) {
    const ids = fills.map(({ group }) => group);
    const where = hasSeveralGroups(node) ? `${listText('group', ids)}: ` : '';
    const share = `${fillText(FILL_WARNING)} of ${limit === 'quota' ? 'the quota' : limit}`;
    warnings.push(
      `QUOTA_NEARLY_FULL: ${where}data that cannot be evicted takes more than ${share}, and writes fail at 100 %`,
    );
  }
  const emptyScope = emptyScopeText(node);
  return emptyScope === null ? warnings : [...warnings, `EVICTION_SCOPE_EMPTY: ${emptyScope}`];
}

const OUTSIDE_QUEUES = "is unlike those of a job queue. maxmemory-prefixes '*' lets all keys go";

/** Null: the node has no keys, eviction is off, or some key is in its scope. */
export function emptyScopeText(node: Replicas): string | null {
  const stores = replicasWithKeys(node).flatMap(({ store }) =>
    clientKeys(store) > 0 ? store : [],
  );
  if (stores.length === 0 || !stores.every((it) => evictionOf(it)?.census.hasFoundNone))
    return null;
  const { scope, named } = evictionOf(stores[0]!)!;
  // Health pages need no login, so this names the settings and not the prefixes.
  const needs = [
    ...(scope.hasPrefixes ? ['matches maxmemory-prefixes'] : []),
    ...(named.maxmemoryDatabases.length > 0 ? ['is in maxmemory-databases'] : []),
    ...(scope.isVolatile ? ['has a time to live'] : []),
    ...(scope.hasAllNames && !scope.isVolatile ? [OUTSIDE_QUEUES] : []),
  ];
  if (needs.length === 0) return null;
  return `nothing can be evicted, because no key ${needs.join(' and ')}`;
}
