/**
 * Replaces this process's clocks and timers by ones that move only in `advance`. Immediates and
 * microtasks stay real, and so do the timers inside Node's own modules.
 */

/** The node has run for an hour, so its microseconds are no longer small integers. */
const START_MS = 3_600_000.125;
const WALL_OFFSET_MS = 1_800_000_000_000;

interface Timer {
  at: number;
  /** Null: it rings once. */
  readonly everyMs: number | null;
  readonly ring: () => void;
  unref(): Timer;
}

function unref(this: Timer): Timer {
  return this;
}

export class VirtualTime {
  /** How often the monotonic clock was read. Each turn reads it. */
  readings = 0;
  #now = START_MS;
  readonly #timers = new Set<Timer>();

  constructor() {
    const set = (ring: () => void, delayMs: number, everyMs: number | null): Timer => {
      const timer = { at: this.#now + delayMs, everyMs, ring, unref };
      this.#timers.add(timer);
      return timer;
    };
    const clear = (timer: Timer): void => void this.#timers.delete(timer);
    Object.assign(globalThis, {
      setTimeout: (ring: () => void, delayMs = 1) => set(ring, delayMs, null),
      setInterval: (ring: () => void, delayMs = 1) => set(ring, delayMs, delayMs),
      clearTimeout: clear,
      clearInterval: clear,
    });
    // A node that looks idle collects its garbage, at a moment that depends on the real clock.
    performance.eventLoopUtilization = () => ({
      idle: 0,
      active: performance.now(),
      utilization: 1,
    });
    performance.now = () => {
      this.readings++;
      return this.#now;
    };
    Date.now = () => WALL_OFFSET_MS + Math.floor(this.#now);
  }

  /** Rings the timers that become due, in the order in which they were set. */
  advance(ms: number): void {
    this.#now += ms;
    for (const timer of [...this.#timers]) {
      if (timer.at > this.#now || !this.#timers.has(timer)) continue;
      if (timer.everyMs === null) this.#timers.delete(timer);
      else timer.at = this.#now + timer.everyMs;
      timer.ring();
    }
  }
}
