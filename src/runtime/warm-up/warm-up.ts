/**
 * Makes V8 compile the code of requests before clients need it (ADR 0059).
 *
 * 1. It begins when the node is ready, and runs a fixed load once.
 * 2. It works in short slices. A slice begins only if the process has had nothing else to do since the
 *    last one, or for `QUIET_MS`.
 * 3. It ends early if clients have warmed the node up themselves, or if the machine has no CPU to spare.
 *    There a long step could silence the node for an election timeout. It does not begin without spare
 *    memory, because the kernel would kill the node after each start.
 * 4. An exception ends it, and not the node.
 * 5. A small scratch cluster stays in memory and never runs again. V8 frees a shape with its last
 *    object, and with it the code for that shape.
 */
import type { Clock } from '../clock.ts';
import type { Collector } from '../memory/collector.ts';
import type { Model } from './cluster.ts';
import { ScratchLoad } from './load.ts';

const READY_POLL_MS = 250;
export const SLICE_MS = 2;
const REST_MS = 1;
const QUIET_MS = 5;
/** After so many waits in a row with other work, the node is busy. It is then checked less often. */
const BUSY_WAITS_MAX = 4;
const BUSY_MS = 250;
/** The machine has no CPU to spare if the slices last this many times their CPU time, plus the margin. */
const SLOWDOWN_MAX = 3;
const SLOWDOWN_MARGIN_MS = 50;
/** V8 frees buffers on another thread, after the collection. */
const SWEEP_MS = 1000;
/** A fixed amount of work, after which V8 has optimized most functions of these requests. */
export const REPEATS = 150;
/** So many writes from clients have the same effect. */
export const WARM_WRITES = 20_000;

/** More than twice what the scratch cluster, its garbage and the compilers take. */
export const SPARE_BYTES_MIN = 128 * 2 ** 20;

export const OUTCOME_TEXTS = {
  complete: 'the warm-up is complete',
  'not-needed': 'the warm-up has ended early, because clients have warmed the node up',
  'short-of-cpu': 'the warm-up has ended early, because the machine has no CPU to spare',
  'short-of-memory': 'the warm-up is skipped, because the node has no memory to spare',
} as const;

export type Outcome = keyof typeof OUTCOME_TEXTS;

export interface WarmUpOptions {
  readonly model: Model;
  readonly clock: Clock;
  readonly collector: Pick<Collector, 'collect' | 'trim'>;
  /** The CPU time of this thread. */
  readonly cpuMs: () => number;
  /** How far the process is below its memory limit. */
  readonly spareBytes: () => number;
  readonly isReady: () => boolean;
  /** Changes whenever the process does other work. */
  readonly activity: () => number;
  /** The writes that the node has had from clients. */
  readonly writes: () => number;
  readonly ended: (outcome: Outcome) => void;
  readonly failed: (error: unknown) => void;
}

/** Each `yield` waits for so many milliseconds. */
type Waits = Generator<number, void>;

export class WarmUp {
  readonly #options: WarmUpOptions;
  readonly #repeats: number;
  #waits: Waits | null;
  #cancel: () => void;
  #load: ScratchLoad | null = null;

  constructor(options: WarmUpOptions, repeats = REPEATS) {
    this.#options = options;
    this.#repeats = repeats;
    this.#waits = this.#run();
    this.#cancel = options.clock.after(READY_POLL_MS, this.#resume);
  }

  get isOver(): boolean {
    return this.#waits === null;
  }

  stop(): void {
    this.#cancel();
    this.#waits = null;
  }

  readonly #resume = (): void => {
    try {
      const { done, value } = this.#waits!.next();
      if (done) this.stop();
      else this.#cancel = this.#options.clock.after(value, this.#resume);
    } catch (error) {
      this.stop();
      this.#load = null;
      this.#options.failed(error);
    }
  };

  *#run(): Waits {
    const { isReady, spareBytes, collector, writes, ended } = this.#options;
    while (!isReady()) yield READY_POLL_MS;
    if (spareBytes() < SPARE_BYTES_MIN) return ended('short-of-memory');
    const outcome = yield* this.#runSlices();
    if (outcome !== 'complete') this.#load = null;
    ended(outcome);
    if (writes() >= WARM_WRITES) return;
    let isCollected = false;
    collector.collect(() => {
      isCollected = true;
    });
    do yield SWEEP_MS;
    while (!isCollected);
    collector.trim();
  }

  *#runSlices(): Generator<number, Outcome> {
    const { clock, cpuMs } = this.#options;
    const steps = this.#steps();
    let marginMs = SLOWDOWN_MARGIN_MS;
    for (let waitMs = QUIET_MS; yield* this.#untilIdle(waitMs); waitMs = REST_MS) {
      const [beganAt, cpuMsBefore] = [clock.now(), cpuMs()];
      do {
        if (steps.next().done) return 'complete';
      } while (clock.now() < beganAt + SLICE_MS);
      marginMs += SLOWDOWN_MAX * (cpuMs() - cpuMsBefore) - (clock.now() - beganAt);
      if (marginMs < 0) return 'short-of-cpu';
    }
    return 'not-needed';
  }

  /**
   * The first cluster makes V8 expect any node's closures, and not those of one. The last one is small
   * and stays (rule 5).
   */
  *#steps(): Generator<void, void> {
    for (const repeats of [1, this.#repeats, 1]) {
      this.#load = new ScratchLoad(this.#options.model);
      yield* this.#load.run(repeats);
    }
  }

  /** Waits until a whole wait has passed without other work. False: the node needs no warm-up any more. */
  *#untilIdle(firstWaitMs: number): Generator<number, boolean> {
    const { activity, writes } = this.#options;
    for (let waitMs = firstWaitMs, busyWaits = 0; writes() < WARM_WRITES; busyWaits++) {
      const before = activity();
      yield waitMs;
      if (activity() === before) return true;
      waitMs = QUIET_MS;
      if (busyWaits >= BUSY_WAITS_MAX) yield BUSY_MS;
    }
    return false;
  }
}
