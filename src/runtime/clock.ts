/** The clock of the runtime's timers. Tests inject their own. */
export interface Clock {
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Calls back once, after `delayMs`. Returns a cancel function. Keeps no process alive. */
  readonly after: (delayMs: number, ring: () => void) => () => void;
}

export const SYSTEM_CLOCK: Clock = {
  now: () => performance.now(),
  after: (delayMs, ring) => {
    const timer = setTimeout(ring, delayMs);
    timer.unref();
    return () => clearTimeout(timer);
  },
};
