/**
 * Drives a node on Node's event loop: one turn for all input of one pass.
 *
 * 1. Input goes to the driver at once and schedules a turn. The turn runs after the poll phase
 *    (`setImmediate`), when all ready sockets and completions have been handled. A completion that
 *    the driver lets wait schedules none.
 * 2. Clocks are read once per turn.
 * 3. One timer covers the driver's deadline. It is reset only when the deadline moves earlier. If
 *    it fires early, that costs a check, never a turn.
 * 4. The helper wakes the loop once for all of its sockets or completions. Their turn runs at once,
 *    which saves the immediates. A turn whose deadline has come first lets all input of the pass in.
 * 5. An exception from the driver is our bug. It ends the loop before anything else runs.
 */
// The global of that name is a getter, which optimized code calls for every reading.
import { performance } from 'node:perf_hooks';
import type { Millis } from '../base/units.ts';
import type { NodeDriver, NodeEvent } from '../node/contract.ts';

/** A longer timeout overflows Node's timers. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** Brackets the input of one wake-up (rule 4). */
export interface WakeUps {
  beginWakeUp(): void;
  /** True: no input waits for a turn any more. */
  endWakeUp(): boolean;
}

/** Collects what a turn sends, and hands it over in one call. */
export interface Output {
  hold(): void;
  flush(): void;
}

export interface TurnLoopOptions {
  readonly driver: NodeDriver;
  readonly output?: Output | undefined;
  /** Called after each turn that did not throw. */
  readonly afterTurn: (now: number) => void;
  readonly died: (error: unknown) => void;
}

export class TurnLoop implements WakeUps {
  #options!: TurnLoopOptions;
  #isPlanned = false;
  #isEnded = false;
  #isInWakeUp = false;
  #hasInput = false;
  #timer: NodeJS.Timeout | null = null;
  #ringsAt = Number.POSITIVE_INFINITY;
  turns = 0;

  /** Call it before any input. The ports need the loop first, and the driver needs the ports. */
  drive(options: TurnLoopOptions): this {
    this.#options = options;
    return this;
  }

  /** Schedules the first turn: a driver may have work before any input. */
  start(): void {
    this.#plan();
  }

  accept(event: NodeEvent): void {
    if (this.#isEnded) return;
    const { driver } = this.#options;
    driver.input(event);
    if (event.kind === 'disk' && driver.canWait?.(event.completion) === true) return;
    this.#hasInput = true;
    if (!this.#isInWakeUp) this.#plan();
  }

  beginWakeUp(): void {
    this.#isInWakeUp = true;
  }

  endWakeUp(): boolean {
    this.#isInWakeUp = false;
    if (this.#hasInput && !this.#isPlanned) this.#run(this.#ringsAt);
    return !this.#isPlanned;
  }

  /** No turn runs after this. */
  end(): void {
    this.#isEnded = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #plan(): void {
    if (this.#isPlanned || this.#isEnded) return;
    this.#isPlanned = true;
    setImmediate(this.#runPlanned);
  }

  readonly #runPlanned = (): void => {
    this.#isPlanned = false;
    this.#run(Number.POSITIVE_INFINITY);
  };

  /** From `lateAt` on, it only schedules the turn. */
  #run(lateAt: number): void {
    if (this.#isEnded) return;
    const { driver, output, afterTurn } = this.#options;
    const micros = Math.floor(performance.now() * 1000);
    const now = Math.floor(micros / 1000) as Millis;
    if (now >= lateAt) {
      this.#plan();
      return;
    }
    this.#hasInput = false;
    output?.hold();
    try {
      driver.turn(now, Date.now(), micros);
      this.turns++;
      afterTurn(now);
    } catch (error) {
      this.#die(error);
    }
    // Clients and peers wait for this, and not for the deadline.
    output?.flush();
    this.#awaitDeadline(now);
  }

  #awaitDeadline(now: number): void {
    if (this.#isEnded) return;
    try {
      const deadline = this.#options.driver.deadline();
      if (deadline <= now) this.#plan();
      else if (deadline < this.#ringsAt) this.#setAlarm(deadline, now);
    } catch (error) {
      this.#die(error);
    }
  }

  #setAlarm(deadline: Millis, now: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    const delayMs = Math.min(Math.max(deadline - now, 1), TIMEOUT_MS_MAX);
    this.#ringsAt = now + delayMs;
    this.#timer = setTimeout(() => this.#ring(), delayMs);
  }

  /** Something may have moved the deadline since the alarm was set. */
  #ring(): void {
    this.#timer = null;
    this.#ringsAt = Number.POSITIVE_INFINITY;
    this.#awaitDeadline(Math.floor(performance.now()));
  }

  #die(error: unknown): void {
    this.end();
    this.#options.died(error);
  }
}
