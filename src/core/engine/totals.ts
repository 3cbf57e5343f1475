/** Sums over all tables of a store, or of a snapshot that is being loaded. */

import { DATABASES } from '../types.ts';
import { Sum } from './digest.ts';
import type { Removals } from './removals.ts';
import type { Sessions } from './sessions/sessions.ts';
import { UNPINNED_BYTES } from './table/pinned.ts';
import type { Table } from './table/table.ts';

export interface Tables {
  readonly tables: readonly Table[];
}

/** The number of keys in the databases, including expired ones that are not yet removed. */
export function clientKeys({ tables }: Tables): number {
  let keys = 0;
  for (const table of tables) if (table.database < DATABASES) keys += table.keys;
  return keys;
}

/** For each database: that number, and how many of the keys have a deadline. */
export function databaseCounts({ tables }: Tables): number[] {
  const counts = new Array<number>(2 * DATABASES).fill(0);
  for (const { database, keys, expiringKeys, lastingHashes } of tables) {
    if (database < DATABASES) counts.splice(2 * database, 2, keys, expiringKeys - lastingHashes);
  }
  return counts;
}

/** The keys of all tables. */
export function liveKeys({ tables }: Tables): number {
  let keys = 0;
  for (let at = 0; at < tables.length; at++) keys += tables[at]!.keys;
  return keys;
}

/** Σ(key + value + 64), and the derived data: what the quota bounds. */
export function logicalBytes({ tables }: Tables): number {
  let bytes = 0;
  for (let at = 0; at < tables.length; at++) bytes += tables[at]!.logicalBytes;
  return bytes;
}

/** The same for the records as they are in memory: about the size of a local snapshot. */
export function storedBytes({
  tables,
  removals,
}: Tables & { readonly removals: Removals }): number {
  let bytes = removals.bytes;
  for (const table of tables) bytes += table.logicalBytes + table.surplusBytes - table.coldBytes;
  return bytes;
}

/** About the memory that the records need after all values that can leave have left. All replicas agree on it. */
export function pinnedBytes({ tables }: Tables): number {
  let bytes = 0;
  for (const { logicalBytes, surplusBytes, movableBytes, keys } of tables) {
    bytes += logicalBytes + surplusBytes - movableBytes - UNPINNED_BYTES * keys;
  }
  return bytes;
}

/** The length of the values that can leave memory, and are still there. */
export function hotBytes({ tables }: Tables): number {
  let bytes = 0;
  for (const table of tables) bytes += Math.max(0, table.movableBytes - table.coldBytes);
  return bytes;
}

/** The length of the values that are in files. A full snapshot has them too. */
export function coldBytes({ tables }: Tables): number {
  let bytes = 0;
  for (const table of tables) bytes += table.coldBytes;
  return bytes;
}

/** Sets `sum` to the digest of all records. */
export function recordsDigest({ tables }: Tables, sum = new Sum()): Sum {
  sum.low = 0;
  sum.high = 0;
  for (const table of tables) table.addDigest(sum);
  return sum;
}

/** The digest of all records and sessions. It does not depend on insertion order. */
export function contentDigest(state: Tables & { readonly sessions: Sessions }): {
  readonly high: number;
  readonly low: number;
} {
  const records = recordsDigest(state);
  return {
    high: (records.high + state.sessions.digest.high) >>> 0,
    low: (records.low + state.sessions.digest.low) >>> 0,
  };
}
