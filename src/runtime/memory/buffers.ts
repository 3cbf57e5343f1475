/**
 * Makes the buffers of large requests cheap to free and to allocate again (ADR 0085). That changes V8
 * and malloc for the whole process, so a program that embeds a node does not get it.
 *
 * V8 marks its whole heap whenever buffers have grown by 64 MiB, although nearly all of them are young
 * and dead. A scavenge before that frees them for a small part of the cost.
 *
 * Buffers that have waited for the disk are old, and V8 lets hundreds of megabytes of them pile up. So a
 * node near its memory limit collects those too, and returns malloc's free pages.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Addon } from '../native/addon.ts';
import type { Collector } from './collector.ts';
import { tightBytesOf } from './rule.ts';

/** V8 counts freed buffers late, so twice this must stay well below its own threshold. */
export const SCAVENGE_BYTES = 20 * 2 ** 20;
/** A reading takes tens of microseconds, so readings become rarer while buffers hardly grow. */
const CHECK_MS = { MIN: 4, MAX: 32 } as const;
const SLOW_GROWTH_BYTES = SCAVENGE_BYTES / 16;

/** Collecting a larger heap in one pause could cause an election. */
const HEAP_BYTES_MAX = 128 * 2 ** 20;

export interface BufferHeap {
  /** The bytes of all buffers, including dead ones. */
  bytes(): number;
  scavenge(): void;
  /** Whether the process has no room for garbage, and its heap is small enough for `collect`. */
  isTight(): boolean;
  /** Collects the whole heap in one pause. */
  collect(): void;
  trim(): void;
}

export class BufferScavenger {
  /** The time from which `check` is due. */
  checkAt = 0;
  readonly #heap: BufferHeap;
  /** The fewest bytes of buffers since the last scavenge. */
  #lowBytes = Number.POSITIVE_INFINITY;
  /** The same since the last full collection. */
  #floorBytes = Number.POSITIVE_INFINITY;
  /** V8 frees buffers on another thread, so the pages return at the check after a collection. */
  #mustTrim = false;
  #lastBytes = 0;
  #waitMs: number = CHECK_MS.MIN;

  constructor(heap: BufferHeap) {
    this.#heap = heap;
  }

  /** Call it between turns, when few buffers are in use. */
  check(now: number): void {
    const bytes = this.#heap.bytes();
    const isCalm = Math.abs(bytes - this.#lastBytes) < SLOW_GROWTH_BYTES;
    this.#waitMs = isCalm ? Math.min(2 * this.#waitMs, CHECK_MS.MAX) : CHECK_MS.MIN;
    this.checkAt = now + this.#waitMs;
    this.#lastBytes = bytes;
    this.#lowBytes = Math.min(this.#lowBytes, bytes);
    this.#floorBytes = Math.min(this.#floorBytes, bytes);
    if (this.#mustTrim) this.#heap.trim();
    this.#mustTrim = false;
    if (bytes - this.#floorBytes >= SCAVENGE_BYTES && this.#heap.isTight()) {
      this.#heap.collect();
      this.#floorBytes = bytes;
      this.#mustTrim = true;
    } else if (bytes - this.#lowBytes >= SCAVENGE_BYTES) this.#heap.scavenge();
    else return;
    this.#lowBytes = bytes;
  }
}

export function openBufferHeap(
  addon: Addon | null,
  collector: Collector,
  limitBytes: number,
): BufferHeap {
  addon?.keepFreedHeap();
  let exposed: NodeJS.GCFunction | null = null;
  const run = (type: 'minor' | 'major'): void => {
    exposed ??= exposedCollector();
    exposed({ type });
  };
  return {
    bytes: () => getHeapStatistics().external_memory,
    scavenge: () => run('minor'),
    isTight: () =>
      collector.residentBytes() > tightBytesOf(limitBytes) &&
      getHeapStatistics().used_heap_size < HEAP_BYTES_MAX,
    collect: () => run('major'),
    trim: collector.trim,
  };
}

/** Only a context that is created while the flag is set has the function. */
function exposedCollector(): NodeJS.GCFunction {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  setFlagsFromString('--no-expose-gc');
  return collect;
}
