/** Counts the work of one search, for the turn's budget and for the search's own limit. */
import { WORK } from '../../../budget.ts';
import type { KeySpace } from '../../key-space.ts';
import { refuse, SEARCH_STEPS_MAX } from './limits.ts';

/** The steps of a search in the index's tree. */
export const LOOKUP_STEPS = 16;
/** The index's reader counts its own work. This is for what the search does with an entry. */
const STEP_WORK = WORK.CELL / 2;

export class Meter {
  readonly keys: KeySpace;
  #steps = 0;

  constructor(keys: KeySpace) {
    this.keys = keys;
  }

  count(steps: number): void {
    this.#steps += steps;
    this.keys.spend(steps * STEP_WORK);
    if (this.#steps > SEARCH_STEPS_MAX) {
      refuse(
        `ERR The search needs more than ${SEARCH_STEPS_MAX} steps. ` +
          'Use fewer conditions, or add one that few documents meet.',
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

/** Work that yields whenever it is due, and ends with a result. */
export type Task<Result> = Generator<void, Result, void>;
