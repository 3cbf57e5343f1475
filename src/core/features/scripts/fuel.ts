/**
 * How much fuel a script gets, and when it pauses. docs/internals/formats/apply.md has the
 * rules.
 *
 * 1. A script begins with one budget, and earns more for each stored key that it finds first.
 * 2. From level 5 on it may be *long*. It then pauses at the first command after each slice of fuel,
 *    and has a whole budget again after every command.
 * 3. Where it cannot pause, rule 2 adds nothing once its slice is over. So its turn still ends.
 * 4. From level 8 on, each stored key that a long script finds first also raises what it may use in all.
 *    So a script that walks the store goes further, and an endless loop over a few keys ends as early.
 * 5. From level 9 on, so does each stored element that a large removal takes, and without a limit.
 *
 * All of that depends on the script's own fuel, so every replica pauses it at the same places.
 */
import { FUEL_MAX } from '../../commands/script-engine.ts';

/** All scripts of a request together may use this many budgets, or the second number if they may be long. */
export const BUDGETS_PER_REQUEST = 8;
export const BUDGETS_PER_LONG_REQUEST = 64;
/** Rule 4: so many keys raise the request's limit by a budget, up to the second number of budgets. */
export const KEYS_PER_FURTHER_BUDGET = 1_000;
export const BUDGETS_PER_WALK = 256;
/** Rule 5. Removing a member from both trees of a large sorted set takes less. */
const FUEL_PER_REMOVED_CELL = 4_000;
/** So many keys earn one more budget. */
export const KEYS_PER_BUDGET = 2_000;
export const SLICES_PER_BUDGET = 16;
/** About 3 ms. */
const SLICE_MAX = 1 << 20;

/** Its numbers count from the script's start. They may exceed 32 bits, but what is unused does not. */
export class Fuel {
  mayBeLong = false;
  /** All that the script has received. The engine holds the part that is unused. */
  granted = 0;
  /** The part of it that rule 1 gives. */
  earned = 0;
  /** What the request has left for the script. */
  most = 0;
  /** A pause is due when it has used this much. */
  sliceEnd = 0;
  #budget = 0;
  #earnedMax = 0;
  #slice = 0;
  #mostMax = 0;

  /** `usedBefore`: by the request's earlier scripts. `mayWalk`: the feature level has rule 4. */
  begin(budget: number, usedBefore: number, mayBeLong: boolean, mayWalk: boolean): void {
    const budgets = mayBeLong ? BUDGETS_PER_LONG_REQUEST : BUDGETS_PER_REQUEST;
    this.mayBeLong = mayBeLong;
    this.most = Math.max(0, budgets * budget - usedBefore);
    this.#mostMax =
      mayBeLong && mayWalk ? Math.max(0, BUDGETS_PER_WALK * budget - usedBefore) : this.most;
    this.#budget = budget;
    this.#earnedMax = Math.min(this.most, BUDGETS_PER_REQUEST * budget, FUEL_MAX);
    this.#slice = mayBeLong ? Math.min(Math.floor(budget / SLICES_PER_BUDGET), SLICE_MAX) : 0;
    this.earned = Math.min(budget, this.#earnedMax);
    this.granted = this.earned;
    this.sliceEnd = this.#slice;
  }

  beginSlice(used: number): void {
    this.sliceEnd = used + this.#slice;
  }

  /** Rule 5. */
  noteRemoved(cells: number): void {
    const further = cells * FUEL_PER_REMOVED_CELL;
    this.most += further;
    this.#mostMax += further;
  }

  /** A command has ended, and has found `keys` stored keys. Returns the fuel that this adds. */
  grant(used: number, keys: number): number {
    const { granted } = this;
    const perKey = Math.floor(this.#budget / KEYS_PER_BUDGET);
    this.earned = Math.min(this.earned + keys * perKey, this.#earnedMax);
    const further = keys * Math.floor(this.#budget / KEYS_PER_FURTHER_BUDGET);
    this.most = Math.min(this.most + further, this.#mostMax);
    const refilled = used < this.sliceEnd ? Math.min(used + this.#budget, this.most) : 0;
    this.granted = Math.max(granted, this.earned, refilled);
    return this.granted - granted;
  }
}
