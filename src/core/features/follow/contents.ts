/** What a group holds, in both APIs, as the commands of a restore or a move see it. */

import type { Job } from '../../budget/job.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { StoreState } from '../../engine/state.ts';
import { SHARDS } from '../../engine/table/shard.ts';
import { draftOf, storeOf } from '../../engine/transactions/call.ts';
import { countUnexpired } from '../../engine/transactions/key-walk.ts';
import { CATALOG_GROUP, DATABASES } from '../../types.ts';
import { etcdShareOf } from '../etcd/public.ts';
import type { MovedApi } from './phases.ts';

const databasesWithKeys = ({ tables }: StoreState): number[] =>
  tables.filter(({ database, keys }) => database < DATABASES && keys > 0).map((it) => it.database);

/** Expired keys count until they are removed. */
export function isEmptyIn(keys: KeySpace, api: MovedApi = 'all'): boolean {
  const state = storeOf(keys);
  const hasRedisKeys = api !== 'etcd' && databasesWithKeys(state).length > 0;
  return !hasRedisKeys && (api === 'redis' || etcdShareOf(state).keys === 0);
}

/** Counts the stored keys of all databases that have not expired, and etcd's. */
export function* countKeys(keys: KeySpace): Job<number> {
  const draft = draftOf(keys);
  let count = etcdShareOf(draft.store).keys;
  for (const database of databasesWithKeys(draft.store)) {
    draft.database = database;
    for (let shard = 0; shard < SHARDS; shard++) {
      if (draft.budget.isSpent) yield;
      count += countUnexpired(draft, shard);
    }
  }
  return count;
}

/** Why the command cannot change etcd's keys, or null. That commits all pages, so the draft could not be undone. */
export function etcdRefusal(keys: KeySpace): string | null {
  if (keys.group.id !== CATALOG_GROUP) return "etcd's keys are in group 0";
  return draftOf(keys).isChanged ? 'it cannot follow a write in its transaction' : null;
}
