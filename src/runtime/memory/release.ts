/**
 * Returns memory to the kernel after the store has shrunk.
 *
 * The store drops empty regions by itself, but only the garbage collector unmaps them, and an idle
 * process never collects. So when the store stays well below its peak for ten seconds:
 *
 * 1. The free runs of the remaining regions are discarded, one region a step (native helper only).
 * 2. The garbage collector runs once. It frees dropped regions and old log entries.
 * 3. malloc returns its free pages (native helper only).
 *
 * Steps run between turns and change nothing that a machine reads.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Slab } from '../../core/store/table/slab.ts';
import type { Clock } from '../clock.ts';
import type { Addon } from '../native/addon.ts';

const MIB = 2 ** 20;
const STEP_MS = 250;
const SETTLE_STEPS = 40;
const FREED_BYTES_MIN = 32 * MIB;
const HUGE_PAGE_BYTES = 2 * MIB;
/** A forced collection of a larger heap could pause a leader for a whole election timeout. */
const COLLECTED_HEAP_BYTES_MAX = 128 * MIB;

export interface ReleaseOptions {
  readonly slabs: () => readonly Slab[];
  readonly addon: Addon | null;
  readonly clock: Clock;
}

/** Watches the slabs until the returned function is called. */
export function releaseFreedMemory(options: ReleaseOptions): () => void {
  const steps = watchSlabs(options);
  const step = (): void => {
    steps.next();
    cancel = options.clock.after(STEP_MS, step);
  };
  let cancel = options.clock.after(STEP_MS, step);
  return () => cancel();
}

function* watchSlabs(options: ReleaseOptions): Generator<void, never> {
  let peakBytes = 0;
  let lowSteps = 0;
  for (;;) {
    const heldBytes = options.slabs().reduce((sum, slab) => sum + slab.heldBytes, 0);
    peakBytes = Math.max(peakBytes, heldBytes);
    const isLow = peakBytes - heldBytes >= Math.max(FREED_BYTES_MIN, peakBytes / 4);
    lowSteps = isLow ? lowSteps + 1 : 0;
    if (lowSteps === SETTLE_STEPS) {
      peakBytes = heldBytes;
      lowSteps = 0;
      yield* release(options);
    }
    yield;
  }
}

function* release({ slabs, addon }: ReleaseOptions): Generator<void, void> {
  for (const { blocks } of slabs()) {
    for (let region = 1; addon !== null && region < blocks.regions.length; region++) {
      // No turn may run between finding a free run and discarding it.
      for (const run of blocks.freeRuns(region, HUGE_PAGE_BYTES)) addon.discardPages(run);
      if (blocks.regions[region]!.length > 0) yield;
    }
  }
  if (getHeapStatistics().used_heap_size <= COLLECTED_HEAP_BYTES_MAX) collectGarbage();
  // V8 frees buffers on another thread.
  for (let step = 0; step < 4; step++) yield;
  addon?.trimHeap();
}

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
}
