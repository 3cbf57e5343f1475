/** Counts the work of one search, for the turn's budget, the request's limit and its own, and its memory. */
import { WORK } from '../../../budget/budget.ts';
import type { Meter } from '../../../budget/meter.ts';
import { refuse } from '../../../budget/refusal.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { noteHeld } from '../moments/sliced-read.ts';
import { SEARCH_BYTES_MAX, SEARCH_STEPS_MAX } from './limits.ts';

/** The steps of a search in the index's tree. */
export const LOOKUP_STEPS = 16;
/** The index's reader counts its own work. This is for what the search does with an entry. */
const STEP_WORK = WORK.CELL / 2;

export class SearchMeter implements Meter {
  readonly keys: KeySpace;
  #steps = 0;
  #heldBytes = 0;

  constructor(keys: KeySpace) {
    this.keys = keys;
  }

  get steps(): number {
    return this.#steps;
  }

  count(steps: number): void {
    this.#steps += steps;
    this.keys.charge(steps);
    this.keys.spend(steps * (STEP_WORK - 1));
    if (this.#steps > SEARCH_STEPS_MAX) {
      refuse(
        `ERR The search needs more than ${SEARCH_STEPS_MAX} steps. ` +
          'Use fewer conditions, or add one that few documents meet.',
      );
    }
  }

  /** Counts memory that the search keeps. A negative number gives it back. */
  hold(bytes: number): void {
    this.#heldBytes += bytes;
    noteHeld(this.keys, bytes);
    if (this.#heldBytes > SEARCH_BYTES_MAX) {
      refuse(
        `ERR The search needs more than ${SEARCH_BYTES_MAX / 2 ** 20} MiB of memory. ` +
          'Ask for fewer results, or nest fewer conditions that many documents meet.',
      );
    }
  }

  /** These two let the parser of JSON count its work here. */
  spend(work: number): void {
    this.count(Math.ceil(work / STEP_WORK));
  }

  get isDue(): boolean {
    return this.keys.isDue;
  }

  /** Counts the steps. True: the caller must yield. */
  isDueAfter(steps: number): boolean {
    this.count(steps);
    return this.keys.isDue;
  }
}
