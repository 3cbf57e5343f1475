/**
 * A node's memory by purpose, for metrics, the status and the dashboard.
 *
 * The node counts its own buffers, V8 reports the heap, and `other` is the rest of the resident memory.
 * A buffer counts before its pages are first written, so `other` is a lower bound.
 */

import { getHeapStatistics } from 'node:v8';
import { sumOf } from '../../base/lists.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { storeFootprint } from '../../core/engine/table/footprint.ts';
import { searchOf } from '../../core/features/search/public.ts';
import { logMemoryBytes } from '../../node/entries/unload.ts';
import type { MemoryFacts } from '../facts.ts';
import type { MemoryByPurpose } from './types.ts';

/** The stores of the node's replicas, and those that it loads at its start. */
export const storesOf = ({ groups, loading }: MemoryFacts): StoreState[] => [
  ...new Set([...groups.map(({ store }) => store), ...loading.map(({ storeState }) => storeState)]),
];

function dataBytes(store: StoreState): number {
  const { heldBytes, tableBytes, bookkeepingBytes } = storeFootprint(store);
  return heldBytes + tableBytes + bookkeepingBytes + searchOf(store).vectors.heldBytes;
}

function buffersOf(node: MemoryFacts) {
  const { groups, connections, watch, pubsub } = node;
  return {
    data: sumOf(storesOf(node), dataBytes),
    log: logMemoryBytes(node),
    history: watch.history.bytes,
    snapshots: sumOf(groups, ({ store }) => store.snapshot?.pendingBytes ?? 0),
    clients: connections.unsentBytes + connections.partialBytes + pubsub.fanOut.queuedBytes,
  };
}

/** The bytes that the node knowingly holds outside the heap. None of them is garbage. */
export const bufferBytes = (node: MemoryFacts): number =>
  sumOf(Object.values(buffersOf(node)), Number);

export function memoryByPurpose(node: MemoryFacts, residentBytes: number): MemoryByPurpose {
  const known = { ...buffersOf(node), heap: getHeapStatistics().total_physical_size };
  return { ...known, other: Math.max(0, residentBytes - sumOf(Object.values(known), Number)) };
}
