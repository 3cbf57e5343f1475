/**
 * The store's memory use, for metrics and benchmarks. Apply never depends on it.
 *
 * 1. A byte counts once it is touched. The operating system backs only the written pages of a
 *    reserved region. Freed blocks count as touched until their region is dropped.
 * 2. Hash tables and heaps count at full capacity. So does block metadata, which is allocated for a
 *    whole region at once.
 * 3. Sessions and snapshot buffers do not count, because they are not a cost per key.
 */

import type { StoreState } from '../state.ts';
import { liveKeys } from '../totals.ts';
import { UNIT_BYTES } from './blocks.ts';
import type { Table } from './table.ts';

/** A slot has 8 bytes, and a table is about two thirds full. */
export const LOADED_KEY_BYTES = 12;

export interface StoreFootprint {
  readonly keys: number;
  /** Σ(key + value). */
  readonly contentBytes: number;
  /** Region bytes that were ever written: records and free space. */
  readonly regionBytes: number;
  /** The part of `regionBytes` in allocated blocks. The rest is free for reuse. */
  readonly heldBytes: number;
  /** The part of `heldBytes` in records, rounded up to units. */
  readonly recordBytes: number;
  /** Hash slots and expiry heaps, including those of retired tables. */
  readonly tableBytes: number;
  /** Block metadata, including that of untouched blocks. */
  readonly bookkeepingBytes: number;
  /** The full size of all regions, plus their metadata. */
  readonly reservedBytes: number;
}

export function storeFootprint(state: StoreState): StoreFootprint {
  const { tables, slab, retired } = state;
  const { touchedBytes, reservedBytes } = slab.blocks;
  let tableBytes = 0;
  for (const table of tables) tableBytes += bytesOfTable(table);
  for (const old of retired) tableBytes += bytesOfTable(old.table);
  return {
    keys: liveKeys(state),
    contentBytes: tables.reduce((sum, { contentBytes }) => sum + contentBytes, 0),
    regionBytes: touchedBytes,
    heldBytes: slab.heldBytes,
    recordBytes: slab.usedUnits * UNIT_BYTES,
    tableBytes,
    bookkeepingBytes: slab.bookkeepingBytes,
    reservedBytes: reservedBytes + slab.bookkeepingBytes,
  };
}

/**
 * Bytes per key beyond key and value; 0 without keys. It counts all touched memory, so a store
 * whose values have shrunk shows its earlier peak.
 */
export function overheadPerKey(footprint: StoreFootprint): number {
  const { keys, contentBytes, regionBytes, tableBytes, bookkeepingBytes } = footprint;
  if (keys === 0) return 0;
  return (regionBytes + tableBytes + bookkeepingBytes - contentBytes) / keys;
}

/** What counts towards a node's budget of memory. A table that is being loaded counts the slots that it has used. */
export function memoryBytesOf({ slab, tables, retired, loading }: StoreState): number {
  let bytes = slab.heldBytes + (loading === null ? 0 : LOADED_KEY_BYTES * liveKeys(loading));
  bytes += slab.cold.copies.memoryBytes;
  for (const table of tables) bytes += bytesOfTable(table);
  for (const { table } of retired) bytes += bytesOfTable(table);
  return bytes;
}

function bytesOfTable({ shards }: Table): number {
  let bytes = 0;
  for (const { slots, expiry } of shards) bytes += slots.byteLength + expiry.bytes;
  return bytes;
}
