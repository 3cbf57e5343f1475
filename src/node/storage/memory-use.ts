/** What the stores of a node keep in memory and in value files. No result of apply depends on it. */
import { memoryBytesOf } from '../../core/engine/table/footprint.ts';
import { coldBytes } from '../../core/engine/totals.ts';
import type { LogSpaceView } from './view.ts';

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
  /** Those of the cold reads that were not prefetched, so that the node has waited for the file. */
  readonly blockingReads: number;
  /** The value files with a damaged value that is not repaired yet, and the values that are lost. */
  readonly damagedFiles: number;
  readonly lostValues: number;
  /** The stores are above their budget, and no value can leave: none is left, or the disk or the feature level forbids it. */
  readonly isExhausted: boolean;
}

const NOTHING = {
  memoryBytes: 0,
  coldValues: 0,
  coldBytes: 0,
  fileBytes: 0,
  coldReads: 0,
  blockingReads: 0,
  damagedFiles: 0,
  lostValues: 0,
};

export function memoryUseOf({ groups, space }: Pick<LogSpaceView, 'groups' | 'space'>): MemoryUse {
  const use = { ...NOTHING };
  for (const { store } of groups) {
    const { cold } = store.slab;
    use.memoryBytes += memoryBytesOf(store);
    use.coldValues += cold.stubs;
    use.coldBytes += coldBytes(store);
    for (const { bytes } of cold.files.values()) use.fileBytes += bytes;
    use.coldReads += cold.reads;
    use.blockingReads += cold.blockingReads;
    use.damagedFiles += cold.damagedFiles;
    use.lostValues += cold.lost;
  }
  const { spill, budgetBytes } = space.memory;
  const lacksDisk = spill === 'blocked' || (spill === 'disk-full' && use.memoryBytes > budgetBytes);
  return { ...use, isExhausted: spill === 'exhausted' || lacksDisk };
}
