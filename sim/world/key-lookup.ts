/**
 * Simulates the native key lookup, with the same results. Its memory addresses are made up.
 *
 * Only every other node has one, so each cluster mixes replicas with and without it.
 */
import { assert } from '../../src/base/assert.ts';
import { crc32c } from '../../src/base/crc32c.ts';
import { Wyhash } from '../../src/base/hash.ts';
import type { KeyLookup } from '../../src/base/key-lookup.ts';
import { shardOf } from '../../src/core/store/table/shard.ts';
import { findInMap } from '../../src/core/store/table/table-map.ts';

const BYTES_APART = 2 ** 31;

export class SimulatedKeyLookup implements KeyLookup {
  #hash = new Wyhash(0, 0);
  #places = 0;

  find: KeyLookup['find'] = (bytes, count, from, to, seedHigh, seedLow, table, found) => {
    const isKnown = this.#hash.seedHigh === seedHigh && this.#hash.seedLow === seedLow;
    if (!isKnown) this.#hash = new Wyhash(seedHigh, seedLow);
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
