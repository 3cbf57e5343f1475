/**
 * The table's layout for native key lookup: each shard's slots and each region, as an array and as
 * a native address.
 *
 * 1. Call `refresh` before each lookup, because a resized shard has a new array. Native code keeps
 *    no address between calls. This map keeps each array alive along with its address.
 * 2. A lookup result is valid until a slot of its shard shifts (`isUnshifted`).
 * 3. `findInMap` is the TypeScript equivalent of the native `find`, for one key.
 */
import {
  type FoundKeys,
  type KeyLookup,
  type LookupTable,
  NO_SLOT,
} from '../../../base/key-lookup.ts';
import { type Blocks, UNIT_BYTES } from './blocks.ts';
import { recordKeyAt, recordKeyBytes } from './record.ts';
import { SHARDS, type Shard, shardOf } from './shard.ts';

const TWO_32 = 0x1_0000_0000;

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
    for (let at = 0; at < SHARDS; at++) {
      const shard = this.#shards[at]!;
      this.#shifts[at] = shard.shifts;
      if (this.slots[at] === shard.slots) continue;
      this.slots[at] = shard.slots;
      this.slotPlaces[at] = keyLookup.placeOf(shard.slots);
      this.capacities[at] = shard.capacity;
      this.lengths[at] = shard.length;
    }
  }

  /** Whether no key of the shard has changed slots since `refresh`. */
  isUnshifted(shard: number): boolean {
    return this.#shards[shard]!.shifts === this.#shifts[shard];
  }
}

/** Same as Shard.home. */
function homeIn({ capacities }: LookupTable, high: number): number {
  return Math.floor((((high << 6) >>> 0) * capacities[shardOf(high)]!) / TWO_32);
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
