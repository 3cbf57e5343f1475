/**
 * Keys that share a few shards of a table. Spread over all shards, the few keys of a run would fill
 * none.
 */
import { asciiBytes } from '../../../src/base/text.ts';
import { type HashSettings, tableHash } from '../../../src/core/engine/table/key-hash.ts';
import { SHARDS, shardOf } from '../../../src/core/engine/table/shard.ts';

/** Selects four shards. */
const SHARDS_APART = SHARDS / 4;

/** Returns `count` keys, which depend only on the table's hash. */
export function collidingKeys(settings: HashSettings, count: number): Uint8Array[] {
  const hash = tableHash(settings);
  const keys: Uint8Array[] = [];
  for (let at = 0; keys.length < count; at++) {
    const key = asciiBytes(`n${at}`);
    hash.hash(key, 0, key.length);
    if (shardOf(hash.high) % SHARDS_APART === 0) keys.push(key);
  }
  return keys;
}
