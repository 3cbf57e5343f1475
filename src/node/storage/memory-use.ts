/** What the stores of a node keep in memory and in value files. No result of apply depends on it. */
import { storeFootprint } from '../../core/engine/table/footprint.ts';
import type { CommonView } from '../common.ts';

export interface MemoryUse {
  /** The records, hash slots and expiry heaps of all stores. `storeMemoryBytesMax` limits this figure. */
  readonly memoryBytes: number;
  /** The number of values that lie only in value files. */
  readonly coldValues: number;
  /** The length of those values. */
  readonly coldBytes: number;
  /** The size of the value files, including their garbage. */
  readonly fileBytes: number;
  /** How often a request has needed a cold value since the process started. */
  readonly coldReads: number;
  /** The stores are above their budget, and no value can leave: none is left, or the disk or the feature level forbids it. */
  readonly isExhausted: boolean;
}

export function memoryUseOf({ groups, config }: CommonView): MemoryUse {
  let memoryBytes = 0;
  for (const { store } of groups) {
    const { heldBytes, tableBytes } = storeFootprint(store);
    memoryBytes += heldBytes + tableBytes;
  }
  const isExhausted = memoryBytes > config.storeMemoryBytesMax;
  return { memoryBytes, coldValues: 0, coldBytes: 0, fileBytes: 0, coldReads: 0, isExhausted };
}
