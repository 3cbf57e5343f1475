/** How a node makes V8 and malloc give up memory, without a long pause (ADR 0085). */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { measureMemory } from 'node:vm';
import type { Addon } from '../native/addon.ts';

/** An ordinary node's heap is below half of this. Marking it takes about a fifth of a second. */
const SMALL_HEAP_BYTES_MAX = 64 * 2 ** 20;
export const GROWTH_FLAG = '--heap-growing-percent=';
const LARGE_HEAP_GROWTH_PERCENT = 50;

export interface Collector {
  residentBytes(): number;
  /** How long the event loop has worked. By its CPU time, a starved node would look idle. */
  busyMs(): number;
  /** Lets a large heap grow less between collections than a small one. Call it often. */
  limitGrowth(): void;
  /** Runs a full collection beside the program, and calls `done` after it. */
  collect(done: () => void): void;
  /** Returns malloc's free pages to the kernel, where that is possible. */
  trim(): void;
}

/** `flags` are those that V8 runs with. */
export function openCollector(addon: Addon | null, flags = process.execArgv): Collector {
  let trim = addon?.trimHeap;
  return {
    residentBytes: () => process.memoryUsage.rss(),
    busyMs: () => performance.eventLoopUtilization().active,
    limitGrowth: growthLimiter(flags),
    collect,
    trim: () => {
      trim ??= foreignTrim();
      trim();
    },
  };
}

/** The objects that only a full collection frees. */
const oldHeapBytes = (): number =>
  getHeapSpaceStatistics()
    .filter((space) => !space.space_name.startsWith('new_'))
    .reduce((sum, space) => sum + space.space_used_size, 0);

/**
 * bin/kv lets the heap grow to four times its live objects. After the largest request, that would be
 * gigabytes of garbage. A program that embeds a node has no such flag, and keeps V8's own policy.
 */
function growthLimiter(flags: readonly string[]): () => void {
  const given = flags.findLast((flag) => flag.startsWith(GROWTH_FLAG));
  let wasLarge = false;
  return () => {
    if (given === undefined) return;
    const isLarge = oldHeapBytes() > 2 * SMALL_HEAP_BYTES_MAX;
    if (isLarge === wasLarge) return;
    wasLarge = isLarge;
    setFlagsFromString(isLarge ? `${GROWTH_FLAG}${LARGE_HEAP_GROWTH_PERCENT}` : given);
  };
}

/**
 * A measurement makes V8 mark the heap in small steps, whereas `gc()` marks it in one pause. An eager one
 * starts at once, but it first finishes a running collection in one pause. So a large heap gets the
 * default one, which starts within 20 s.
 */
function collect(done: () => void): void {
  const execution = oldHeapBytes() <= SMALL_HEAP_BYTES_MAX ? 'eager' : 'default';
  withoutWarnings(() => measureMemory({ execution })).then(done, done);
}

interface Ffi {
  dlopen(path: string, signatures: object): { functions: { malloc_trim(pad: bigint): number } };
}

/** Without the native helper, Node can call glibc itself. */
function foreignTrim(): () => void {
  try {
    const ffi = withoutWarnings(() => process.getBuiltinModule('node:ffi')) as unknown as Ffi;
    const libc = ffi.dlopen('libc.so.6', { malloc_trim: { arguments: ['u64'], return: 'i32' } });
    const trim = () => void libc.functions.malloc_trim(0n);
    trim();
    return trim;
  } catch {
    // This Node was built without the module, or the C library is another one.
    return () => {};
  }
}

/** Node calls these functions experimental, in a line that is not in the log's format. */
function withoutWarnings<Result>(call: () => Result): Result {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return call();
  } finally {
    process.emitWarning = emitWarning;
  }
}
