/** A clock that moves only when a test advances it. */
import { setImmediate as settle } from 'node:timers/promises';
import type { Clock } from '../clock.ts';

export class ManualClock implements Clock {
  readonly #timers = new Set<{ readonly at: number; readonly ring: () => void }>();
  #now = 0;

  readonly now = (): number => this.#now;

  readonly after = (delayMs: number, ring: () => void): (() => void) => {
    const timer = { at: this.#now + delayMs, ring };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  };

  /** Rings each timer at its own time, and lets pending promises settle after each. */
  async pass(ms: number): Promise<void> {
    const end = this.#now + ms;
    for (;;) {
      const [next] = [...this.#timers].sort((left, right) => left.at - right.at);
      if (next === undefined || next.at > end) break;
      this.#timers.delete(next);
      this.#now = next.at;
      next.ring();
      await settle();
    }
    this.#now = end;
  }
}
