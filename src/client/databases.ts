/** The number of keys in each database of a cluster. */
import { type ApexClient, ApexError } from '../../clients/js/apex_kv.mjs';
import { DATABASES } from '../core/types.ts';

/** The counts are not of one moment. */
export const countKeys = (client: ApexClient, length = DATABASES): Promise<number[]> =>
  Promise.all(Array.from({ length }, (_, db) => client.count({ db })));

/** Whether the level is 4. It asks with a call, because an earlier version calls a request with a database malformed. */
export async function hasDatabases(client: ApexClient): Promise<boolean> {
  try {
    await client.call(['DBSIZE'], { db: 1 });
    return true;
  } catch (error) {
    if (error instanceof ApexError && error.code === 'FEATURE_LEVEL_TOO_LOW') return false;
    throw error;
  }
}
