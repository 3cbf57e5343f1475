/**
 * The memory port: regions from the native helper if available, else from Node.
 *
 * The helper maps regions from the kernel, asks for huge pages, and provides the native key lookup.
 * One test allocation detects a Node that forbids external buffers (V8's sandbox).
 */
import type { MemoryPort } from '../../ports/memory.ts';
import type { Addon } from '../native/addon.ts';

/** Null: there is no helper, or it was not wanted. */
export function openMemory(addon: Addon | null): MemoryPort {
  const isForeignAllowed = addon !== null && addon.allocateRegion(1) !== null;
  if (!isForeignAllowed) return { allocate: (bytes) => new Uint8Array(bytes), keyLookup: null };
  return {
    allocate: (bytes) => {
      const region = addon.allocateRegion(bytes);
      if (region === null) throw new RangeError(`there is no memory for ${bytes} bytes`);
      return new Uint8Array(region);
    },
    keyLookup: {
      find: (bytes, count, from, to, seed, table, found) =>
        addon.findKeys(
          bytes,
          count,
          from,
          to,
          seed.seedHigh,
          seed.seedLow,
          Number(seed.hasOwnSecrets),
          table.slotPlaces,
          table.capacities,
          table.lengths,
          table.regionPlaces,
          table.unitShift,
          found.high,
          found.low,
          found.slot,
          found.address,
        ),
      checksum: addon.checksum,
      placeOf: addon.placeOf,
    },
  };
}
