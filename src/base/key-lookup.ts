import type { HashSeed } from './hash.ts';

/**
 * The table as the native key lookup sees it: shard slots, regions, and their addresses from
 * `placeOf`. The layouts are those of core/engine/table/shard.ts and record.ts.
 */
export interface LookupTable {
  /** Per shard: its slots, the number of home slots, and the total number of slots. */
  readonly slots: readonly Uint32Array[];
  readonly slotPlaces: Float64Array;
  readonly capacities: Float64Array;
  readonly lengths: Float64Array;
  /** A record address has the region number in its high bits and a unit in the low `unitShift`. */
  readonly regions: readonly Uint8Array[];
  readonly regionPlaces: Float64Array;
  readonly unitShift: number;
}

/** A database's table. Its hash is wyhash64 with this seed. */
export interface ReadTable {
  readonly layout: LookupTable;
  readonly seed: HashSeed;
}

/** Lookup results, one row per key. The arrays may be longer than the number of keys. */
export interface FoundKeys {
  /** The halves of the key's hash. */
  readonly high: Uint32Array;
  readonly low: Uint32Array;
  /**
   * The key's slot in its shard, or the slot where it would be inserted. NO_SLOT: unknown, because
   * another key has the same upper hash half.
   */
  readonly slot: Uint32Array;
  /** The address of the key's record; 0 if the key is absent. */
  readonly address: Uint32Array;
}

export const NO_SLOT = 0xffff_ffff;

/**
 * Looks up a batch of keys ahead of their use, and checksums the values to be stored under them. It
 * affects only speed, never results.
 */
export interface KeyLookup {
  /**
   * Looks up the first `count` keys in `table`. Each key is a range [from, to) of `bytes`. The
   * table's hash is wyhash64 with the given seed.
   */
  find(
    bytes: Uint8Array,
    count: number,
    from: Uint32Array,
    to: Uint32Array,
    seed: HashSeed,
    table: LookupTable,
    found: FoundKeys,
  ): void;
  /** The CRC-32C of each of the first `count` ranges [from, to) of `bytes`. */
  checksum(
    bytes: Uint8Array,
    count: number,
    from: Uint32Array,
    to: Uint32Array,
    crcs: Uint32Array,
  ): void;
  /**
   * The address of `memory`, or 0 if it has none. For `find` only: no decision may depend on it.
   */
  placeOf(memory: Uint8Array | Uint32Array): number;
}
