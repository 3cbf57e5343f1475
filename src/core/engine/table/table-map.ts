/**
 * The table's layout for native key lookup: each shard's slots and each region, as an array and as
 * a native address.
 *
 * 1. Call `refresh` before each lookup, because a resized shard has a new array. This map keeps each
 *    array alive along with its address. Only the reader keeps addresses, while its gate is open.
 * 2. A lookup result is valid until a slot of its shard shifts (`isUnshifted`).
 */
import type { KeyLookup, LookupTable } from '../../../base/key-lookup.ts';
import type { Blocks } from './blocks.ts';
import { SHARDS, type Shard } from './shard.ts';

export class TableMap implements LookupTable {
  readonly slots: Uint32Array[] = [];
  readonly slotPlaces = new Float64Array(SHARDS);
  readonly capacities = new Float64Array(SHARDS);
  readonly lengths = new Float64Array(SHARDS);
  readonly #shifts = new Float64Array(SHARDS);
  readonly #shards: readonly Shard[];
  readonly #blocks: Blocks;

  constructor(shards: readonly Shard[], blocks: Blocks) {
    this.#shards = shards;
    this.#blocks = blocks;
  }

  get regions(): readonly Uint8Array[] {
    return this.#blocks.regions;
  }

  get regionPlaces(): Float64Array {
    return this.#blocks.regionPlaces;
  }

  get unitShift(): number {
    return this.#blocks.unitShift;
  }

  refresh(keyLookup: KeyLookup): void {
    for (let at = 0; at < SHARDS; at++) this.#shifts[at] = this.#shards[at]!.shifts;
    this.refreshPlaces(keyLookup);
  }

  /** It leaves earlier lookup results as valid or invalid as they were. */
  refreshPlaces(keyLookup: KeyLookup | null): void {
    for (let at = 0; at < SHARDS; at++) {
      const shard = this.#shards[at]!;
      if (this.slots[at] === shard.slots) continue;
      this.slots[at] = shard.slots;
      this.slotPlaces[at] = keyLookup?.placeOf(shard.slots) ?? 0;
      this.capacities[at] = shard.capacity;
      this.lengths[at] = shard.length;
    }
  }

  /** Whether no key of the shard has changed slots since `refresh`. */
  isUnshifted(shard: number): boolean {
    return this.#shards[shard]!.shifts === this.#shifts[shard];
  }
}
