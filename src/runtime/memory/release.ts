/**
 * Returns garbage and free memory to the kernel (ADR 0085).
 *
 * An idle process may never collect, and malloc keeps the pages that a collection has freed. A node's
 * *spare* memory is what is resident, but holds neither its data nor its other buffers.
 *
 * 1. An idle node releases if it has more spare memory than after its last release. If it has been busy
 *    since then, it compares with its start instead.
 * 2. A busy node releases only if its stores stay well below their peak.
 * 3. A release collects, and returns malloc's free pages. With the native helper, it also discards the
 *    free runs of the stores' regions, one region a step.
 * 4. A node that stays idle repeats the release once, for the pages that V8 has pooled.
 *
 * Steps run between turns and change nothing that a machine reads. No step keeps a slab for the next
 * one, because the node may drop its group meanwhile.
 */
import type { Slab } from '../../core/engine/table/slab.ts';
import type { Clock } from '../clock.ts';
import type { Addon } from '../native/addon.ts';
import type { Collector } from './collector.ts';

const MIB = 2 ** 20;
const NEVER = Number.POSITIVE_INFINITY;
const STEP_MS = 250;
/** A node is idle if it has worked for less than this share of a period. */
const IDLE_WORK_SHARE = 0.1;
const PERIOD_STEPS = 8;
/** A store has shrunk if it is far below its peak after this many periods in a row. */
const SETTLE_PERIODS = 5;
/** V8 pools the heap's freed pages for 8 s, and may keep them until its next collection after that. */
const POOL_PERIODS = 4;
const FREED_BYTES_MIN = 32 * MIB;
/** V8 frees buffers on another thread, after the collection. */
const SWEEP_STEPS = 4;
const HUGE_PAGE_BYTES = 2 * MIB;

export interface ReleaseOptions {
  readonly slabs: () => readonly Slab[];
  /** The bytes that the node knows to be in use, including its data. */
  readonly bufferBytes: () => number;
  readonly collector: Collector;
  readonly addon: Addon | null;
  readonly clock: Clock;
}

/** Each `yield` waits for the next step. */
type Steps = Generator<void, void>;

/** Watches the memory until the returned function is called. */
export function releaseFreedMemory(options: ReleaseOptions): () => void {
  const steps = releaseWhenDue(options);
  const step = (): void => {
    options.collector.limitGrowth();
    steps.next();
    cancel = options.clock.after(STEP_MS, step);
  };
  let cancel = options.clock.after(STEP_MS, step);
  return () => cancel();
}

const heldBytesOf = ({ slabs }: ReleaseOptions): number =>
  slabs().reduce((sum, slab) => sum + slab.heldBytes, 0);

function* releaseWhenDue(options: ReleaseOptions): Steps {
  const { collector, clock, bufferBytes } = options;
  const firstSpareBytes = collector.residentBytes() - bufferBytes();
  let spareBytesMin = firstSpareBytes;
  let peakBytes = heldBytesOf(options);
  let lowPeriods = 0;
  let periodsToRepeat = NEVER;
  for (;;) {
    const [beganAt, busyMs] = [clock.now(), collector.busyMs()];
    for (let step = 0; step < PERIOD_STEPS; step++) {
      yield;
      peakBytes = Math.max(peakBytes, heldBytesOf(options));
    }
    const isIdle = collector.busyMs() - busyMs < IDLE_WORK_SHARE * (clock.now() - beganAt);
    const usedBytes = bufferBytes();
    const spareBytes = collector.residentBytes() - usedBytes;
    spareBytesMin = isIdle ? Math.min(spareBytesMin, spareBytes) : firstSpareBytes;
    const hasGained = isIdle && spareBytes - spareBytesMin >= FREED_BYTES_MIN;
    const heldBytes = heldBytesOf(options);
    const isLow = peakBytes - heldBytes >= Math.max(FREED_BYTES_MIN, peakBytes / 4);
    lowPeriods = isLow ? lowPeriods + 1 : 0;
    periodsToRepeat = isIdle ? periodsToRepeat - 1 : NEVER;
    const isDue = hasGained || lowPeriods === SETTLE_PERIODS;
    if (!isDue && periodsToRepeat > 0) continue;
    periodsToRepeat = isDue ? POOL_PERIODS : NEVER;
    peakBytes = heldBytes;
    lowPeriods = 0;
    yield* release(options);
    // Buffers that were dropped during the release may have survived it.
    if (isIdle) spareBytesMin = collector.residentBytes() - Math.max(usedBytes, bufferBytes());
  }
}

function* release(options: ReleaseOptions): Steps {
  const { collector, addon, slabs } = options;
  let isCollected = false;
  collector.collect(() => {
    isCollected = true;
  });
  while (!isCollected) yield;
  for (let step = 0; step < SWEEP_STEPS; step++) yield;
  collector.trim();
  if (addon === null) return;
  yield;
  const regionCounts = slabs().map(({ blocks }) => blocks.regions.length);
  for (const [slab, regions] of regionCounts.entries()) {
    for (let region = 1; region < regions; region++) {
      if (discardFreeRuns(options, { slab, region })) yield;
    }
  }
}

/** Returns whether there were any. No turn may run between finding a free run and discarding it. */
function discardFreeRuns(
  { slabs, addon }: ReleaseOptions,
  { slab, region }: { slab: number; region: number },
): boolean {
  const blocks = slabs()[slab]?.blocks;
  if (blocks === undefined || region >= blocks.regions.length) return false;
  const runs = blocks.freeRuns(region, HUGE_PAGE_BYTES);
  for (const run of runs) addon?.discardPages(run);
  return runs.length > 0;
}
