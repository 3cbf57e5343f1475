/**
 * Tells how far the cluster's clock must move to keep up with the program around it.
 *
 * A running clock follows real time. A stopped one follows the test's fake timers, if it has any.
 */
import timers from 'node:timers';

export const CLOCK_MODES = ['running', 'stopped'] as const;
export type ClockMode = (typeof CLOCK_MODES)[number];

/** Taken while this module loads, because a test may replace them later. */
export const { setTimeout: realTimeout, clearTimeout: clearRealTimeout } = timers;
export const { setImmediate: realImmediate } = timers;

/** Where a stopped clock starts. It is in the past, so that dates of the real clock lie ahead. */
const FIXED_START_MS = Date.UTC(2025, 0, 1);

/** No library of fake timers replaces this source. */
export const realMs = (): number => Math.floor(process.uptime() * 1000);

/** Node marks its fake Date with `isMock`. Vitest, Jest and Sinon mark theirs with `isFake`. */
const fakeMs = (): number | null => ('isMock' in Date || 'isFake' in Date ? Date.now() : null);

export class HostClock {
  readonly mode: ClockMode;
  #last: number | null;

  constructor(mode: ClockMode) {
    this.mode = mode;
    this.#last = this.#read();
  }

  /** The date at which a new cluster starts. */
  get startMs(): number {
    return this.mode === 'running' ? Date.now() : (fakeMs() ?? FIXED_START_MS);
  }

  /** The time that has passed since the last call. */
  take(): number {
    const [last, now] = [this.#last, this.#read()];
    this.#last = now;
    return last === null || now === null ? 0 : Math.max(0, now - last);
  }

  #read(): number | null {
    return this.mode === 'running' ? realMs() : fakeMs();
  }
}
