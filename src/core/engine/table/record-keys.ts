/** Reads the key of the record at an address of the slab. */
import { recordKeyAt, recordKeyBytes } from './record.ts';
import type { Slab } from './slab.ts';

/** Whether the record's key is bytes [from, to). */
export function hasKey(
  slab: Slab,
  address: number,
  bytes: Uint8Array,
  from: number,
  to: number,
): boolean {
  const region = slab.bytesAt(address);
  const at = slab.offsetAt(address);
  if (recordKeyBytes(region, at) !== to - from) return false;
  let keyAt = recordKeyAt(region, at);
  let source = from;
  // Compare four bytes per iteration. A key that gets this far almost always matches.
  for (; source + 4 <= to; source += 4, keyAt += 4) {
    const difference =
      (region[keyAt]! ^ bytes[source]!) |
      (region[keyAt + 1]! ^ bytes[source + 1]!) |
      (region[keyAt + 2]! ^ bytes[source + 2]!) |
      (region[keyAt + 3]! ^ bytes[source + 3]!);
    if (difference !== 0) return false;
  }
  for (; source < to; source++) if (region[keyAt++] !== bytes[source]) return false;
  return true;
}

export function keyOf(slab: Slab, address: number): Uint8Array {
  const bytes = slab.bytesAt(address);
  const at = slab.offsetAt(address);
  const keyAt = recordKeyAt(bytes, at);
  return bytes.subarray(keyAt, keyAt + recordKeyBytes(bytes, at));
}
