/**
 * Simulates the native key lookup, with the same results. Its memory addresses are made up.
 *
 * Only every other node has one, so each cluster mixes replicas with and without it.
 */

import { assert } from '../../src/base/assert.ts';
import { crc32c } from '../../src/base/crc32c.ts';
import { type HashSeed, Wyhash } from '../../src/base/hash.ts';
import {
  type FoundKeys,
  type KeyLookup,
  type LookupTable,
  NO_SLOT,
} from '../../src/base/key-lookup.ts';
import { UNIT_BYTES } from '../../src/core/engine/table/blocks.ts';
import { recordKeyAt, recordKeyBytes } from '../../src/core/engine/table/record.ts';
import { shardOf } from '../../src/core/engine/table/shard.ts';

const BYTES_APART = 2 ** 31;

export class SimulatedKeyLookup implements KeyLookup {
  #hash = new Wyhash(0, 0);
  #seed: HashSeed | null = null;
  #places = 0;

  find: KeyLookup['find'] = (bytes, count, from, to, seed, table, found) => {
    if (seed !== this.#seed)
      this.#hash = new Wyhash(seed.seedHigh, seed.seedLow, seed.hasOwnSecrets);
    this.#seed = seed;
    for (let row = 0; row < count; row++) {
      this.#hash.hash(bytes, from[row]!, to[row]!);
      found.high[row] = this.#hash.high;
      found.low[row] = this.#hash.low;
      this.#check(table.slotPlaces[shardOf(this.#hash.high)]!);
      findInMap(table, bytes.subarray(from[row], to[row]), found, row);
    }
  };

  checksum: KeyLookup['checksum'] = (bytes, count, from, to, crcs) => {
    for (let row = 0; row < count; row++) crcs[row] = crc32c(bytes, from[row]!, to[row]!);
  };

  placeOf: KeyLookup['placeOf'] = () => ++this.#places * BYTES_APART;

  #check(place: number): void {
    const isKnown = place >= BYTES_APART && place < (this.#places + 1) * BYTES_APART;
    assert(isKnown, 'internal', 'the key lookup never issued this address');
  }
}

/** Same as Shard.home. */
function homeIn({ capacities }: LookupTable, high: number): number {
  return Math.floor((((high << 6) >>> 0) * capacities[shardOf(high)]!) / 2 ** 32);
}

/** Looks up a key and fills in row `row` of `found`, which already holds its hash. */
export function findInMap(
  table: LookupTable,
  key: Uint8Array,
  found: FoundKeys,
  row: number,
): void {
  const high = found.high[row]!;
  const slots = table.slots[shardOf(high)]!;
  let at = 2 * homeIn(table, high);
  while (at < slots.length && slots[at + 1] !== 0 && slots[at]! < high) at += 2;
  const isAtHash = (): boolean => at < slots.length && slots[at + 1] !== 0 && slots[at] === high;
  found.slot[row] = isAtHash() ? NO_SLOT : at >>> 1;
  found.address[row] = 0;
  for (; isAtHash(); at += 2) {
    if (!isKeyOf(table, slots[at + 1]!, key)) continue;
    found.slot[row] = at >>> 1;
    found.address[row] = slots[at + 1]!;
    return;
  }
}

function isKeyOf(table: LookupTable, address: number, key: Uint8Array): boolean {
  const region = table.regions[address >>> table.unitShift]!;
  const at = (address & (2 ** table.unitShift - 1)) * UNIT_BYTES;
  if (recordKeyBytes(region, at) !== key.length) return false;
  const keyAt = recordKeyAt(region, at);
  return key.every((byte, offset) => region[keyAt + offset] === byte);
}
