/** The number of keys in each database of a cluster. */
import type { ApexClient } from '../../clients/js/apex_kv.mjs';
import { DATABASES } from '../core/types.ts';

/** The counts are not of one moment. */
export const countKeys = (client: ApexClient, length = DATABASES): Promise<number[]> =>
  Promise.all(Array.from({ length }, (_, db) => client.count({ db })));
