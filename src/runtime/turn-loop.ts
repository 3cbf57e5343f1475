/**
 * Drives a node on Node's event loop: one turn for all input of one pass.
 *
 * 1. Input goes to the driver at once and schedules a turn. The turn runs after the poll phase
 *    (`setImmediate`), when all ready sockets and completions have been handled.
 * 2. Clocks are read once per turn.
 * 3. One timer covers the driver's deadline. It is reset only when the deadline moves earlier. If
 *    it fires early, that costs a check, never a turn.
 * 4. An exception from the driver is our bug. It ends the loop before anything else runs.
 */
import type { Millis } from '../base/units.ts';
import type { NodeDriver, NodeEvent } from '../node/contract.ts';

/** A longer timeout overflows Node's timers. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

export interface TurnLoopOptions {
  readonly driver: NodeDriver;
  /** Called after each turn that did not throw. */
  readonly afterTurn: (now: number) => void;
  readonly died: (error: unknown) => void;
}

export class TurnLoop {
  readonly #options: TurnLoopOptions;
  #isPlanned = false;
  #isEnded = false;
  #timer: NodeJS.Timeout | null = null;
  #ringsAt = Number.POSITIVE_INFINITY;
  turns = 0;

  constructor(options: TurnLoopOptions) {
    this.#options = options;
  }

  /** Schedules the first turn: a driver may have work before any input. */
  start(): void {
    this.#plan();
  }

  accept(event: NodeEvent): void {
    if (this.#isEnded) return;
    this.#options.driver.input(event);
    this.#plan();
  }

  /** No turn runs after this. */
  end(): void {
    this.#isEnded = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #plan(): void {
    if (this.#isPlanned || this.#isEnded) return;
    this.#isPlanned = true;
    setImmediate(this.#run);
  }

  readonly #run = (): void => {
    this.#isPlanned = false;
    if (this.#isEnded) return;
    const { driver, afterTurn } = this.#options;
    const micros = Math.floor(performance.now() * 1000);
    const now = Math.floor(micros / 1000) as Millis;
    try {
      driver.turn(now, Date.now(), micros);
      this.turns++;
      afterTurn(now);
      this.#awaitDeadline(now);
    } catch (error) {
      this.#die(error);
    }
  };

  #awaitDeadline(now: number): void {
    const deadline = this.#options.driver.deadline();
    if (deadline <= now) this.#plan();
    else if (deadline < this.#ringsAt && !this.#isEnded) this.#setAlarm(deadline, now);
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
    if (this.#isEnded) return;
    try {
      this.#awaitDeadline(Math.floor(performance.now()));
    } catch (error) {
      this.#die(error);
    }
  }

  #die(error: unknown): void {
    this.end();
    this.#options.died(error);
  }
}
