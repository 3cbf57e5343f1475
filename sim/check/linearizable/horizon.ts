/**
 * Computes how long each value matters to the search.
 *
 * A visible value's horizon is the last front at which an unplaced operation may distinguish it, or
 * a value derived from it, from other values. After that the value is anonymous. The search merges
 * states that differ only in anonymous values, and skips unknown operations that produce one.
 *
 * An unknown operation distinguishes values for as long as its own effect is useful. The horizons
 * are the least fixed point of these rules.
 */
import { ANY, OBSERVATION, type Table, WRITE } from './table.ts';

/** Limits the tracked values, per operation. Above the limit no value is anonymous. */
const TRACKED_MAX_FACTOR = 16;
const TRACKED_MAX_LEAST = 1024;

export class Horizons {
  /** The last front at which some operation can distinguish all values. */
  any = -1;
  /** The last front at which an operation depends on the state without needing one value. */
  presence = -1;
  /** For each unknown operation: the last front at which its effect is useful. */
  readonly ofUnknown: Int32Array;
  readonly #table: Table<unknown>;
  /** Horizons by visible value id. */
  readonly #tracked = new Map<number, number>();
  readonly #trackedMax: number;
  /** Calls that distinguish all values. Their source values need no tracking. */
  readonly #distinguishesAny = new Set<number>();

  constructor(table: Table<unknown>) {
    const { frontCount, size } = table;
    this.#table = table;
    this.#trackedMax = Math.max(TRACKED_MAX_LEAST, TRACKED_MAX_FACTOR * size);
    this.ofUnknown = new Int32Array(size - frontCount).fill(-1);
    table.distinguishes.forEach((tracked, index) => {
      if (tracked === 'any') this.#distinguishesAny.add(table.call[index]!);
    });
    // Go backwards, so that earlier operations find most horizons raised already.
    for (let index = frontCount - 1; index >= 0; index--) this.#track(index, index);
    for (let moved = true; moved;) {
      moved = false;
      for (let index = frontCount; index < size; index++) {
        const horizon = this.#usefulUntil(index);
        if (horizon <= this.ofUnknown[index - frontCount]!) continue;
        this.ofUnknown[index - frontCount] = horizon;
        this.#track(index, horizon);
        moved = true;
      }
    }
  }

  /** The horizon of the visible value with this id, ignoring `any`. */
  of(value: number): number {
    return this.#tracked.get(value) ?? -1;
  }

  /** Records that operation `index` distinguishes its values up to `horizon`. */
  #track(index: number, horizon: number): void {
    const { needs, distinguishes, kind, transitions } = this.#table;
    const tracked = distinguishes[index]!;
    if (needs[index] !== ANY) this.#raise(needs[index]!, horizon);
    else if (kind[index] !== WRITE) this.presence = Math.max(this.presence, horizon);
    if (tracked === 'any') this.any = Math.max(this.any, horizon);
    else for (const text of tracked) this.#raise(transitions.textId(text), horizon);
  }

  /** Raises the horizon of `value` and of every value that it can be derived from. */
  #raise(value: number, horizon: number): void {
    const { derivations } = this.#table;
    const open = [value];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      if (this.of(next) >= horizon) continue;
      this.#tracked.set(next, horizon);
      if (this.#tracked.size > this.#trackedMax) this.any = this.#table.frontCount;
      if (this.any >= this.#table.frontCount) return;
      for (const { call, sources } of derivations.of(next)) {
        if (!this.#distinguishesAny.has(call)) open.push(...sources);
      }
    }
  }

  #usefulUntil(index: number): number {
    const { kind, makes, call, derivations } = this.#table;
    if (kind[index] === OBSERVATION) return -1;
    let latest = Math.max(this.any, this.presence);
    const made = makes[index]!;
    if (made !== ANY) return Math.max(latest, this.of(made));
    for (const [value, horizon] of this.#tracked) {
      if (horizon <= latest) continue;
      if (derivations.of(value).some((derivation) => derivation.call === call[index]))
        latest = horizon;
    }
    return latest;
  }
}
