/** Fills a table's look-ahead (look-ahead.ts), natively or in TypeScript. */
import { Wyhash } from '../../../base/hash.ts';
import type { KeyLookup } from '../../../base/key-lookup.ts';
import { PageHash } from './key-hash.ts';
import { shardOf } from './shard.ts';
import type { Table } from './table.ts';

/** For fewer keys, a batch costs more than it saves. */
const KEYS_AHEAD_MIN = 3;

/**
 * Prefetches the keys in `table.ahead`, which point into `bytes`. With `isStoring`, native key lookup
 * also checksums their values.
 */
export function prefetchKeys(table: Table, bytes: Uint8Array, isStoring: boolean): void {
  const { ahead, hash } = table;
  const { keyLookup } = table.slab.blocks;
  ahead.isSkipped = ahead.count < KEYS_AHEAD_MIN;
  if (ahead.isSkipped) return;
  if (keyLookup === null || !(hash instanceof Wyhash)) {
    readAhead(table, bytes);
    return;
  }
  if (isStoring) {
    keyLookup.checksum(bytes, ahead.count, ahead.valueFrom, ahead.valueTo, ahead.valueCrc);
    ahead.hasCrcs = true;
  }
  findNatively(table, bytes, keyLookup, hash);
}

function findNatively({ ahead, map }: Table, bytes: Uint8Array, lookup: KeyLookup, hash: Wyhash) {
  map.refresh(lookup);
  lookup.find(bytes, ahead.count, ahead.from, ahead.to, hash, map, ahead);
  ahead.hasNativeResults = true;
}

function readAhead(table: Table, bytes: Uint8Array): void {
  const { ahead, hash, shards, slab } = table;
  const { count, from, to, high, low, address } = ahead;
  let touched = 0;
  for (let row = 0; row < count; row++) {
    hash.hash(bytes, from[row]!, to[row]!);
    high[row] = hash.high;
    low[row] = hash.low;
  }
  // These loads do not depend on each other, so their cache misses overlap.
  for (let row = 0; row < count; row++) {
    const shard = shards[shardOf(high[row]!)]!;
    touched ^= shard.slots[2 * shard.home(high[row]!)]!;
  }
  for (let row = 0; row < count; row++) address[row] = addressNear(table, high[row]!);
  for (let row = 0; row < count; row++) touched ^= slab.prefetch(address[row]!);
  ahead.touched = touched;
}

/** Touches the heads of the records with these ids in the table of pages, so that their cache misses overlap. It overwrites the ids. */
export function prefetchPages(table: Table, ids: Uint32Array, count: number): void {
  const { ahead, shards, slab } = table;
  let touched = 0;
  for (let row = 0; row < count; row++) {
    const high = PageHash.highOf(ids[row]!);
    const shard = shards[shardOf(high)]!;
    touched ^= shard.slots[2 * shard.home(high)]!;
  }
  for (let row = 0; row < count; row++) ids[row] = addressNear(table, PageHash.highOf(ids[row]!));
  for (let row = 0; row < count; row++)
    touched ^= slab.bytesAt(ids[row]!)[slab.offsetAt(ids[row]!)]!;
  ahead.touched = touched;
}

/** The address in the first probed slot whose upper hash half is at least `high`; 0: none. */
function addressNear({ shards }: Table, high: number): number {
  const shard = shards[shardOf(high)]!;
  const { slots } = shard;
  let at = 2 * shard.home(high);
  while (at < slots.length && slots[at + 1] !== 0 && slots[at]! < high) at += 2;
  return at < slots.length ? slots[at + 1]! : 0;
}
