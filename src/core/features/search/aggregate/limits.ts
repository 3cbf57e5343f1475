/** The limits of one FT.AGGREGATE (docs/reference/limits.md), and what counts its work and memory. */
import { WORK } from '../../../budget/budget.ts';
import type { Meter, RequestMeter } from '../../../budget/meter.ts';
import { refuse } from '../../../budget/refusal.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { noteHeld } from '../moments/sliced-read.ts';
import { SEARCH_STEPS_MAX, shown as shortened } from '../query/limits.ts';

export const WORDS_MAX = 8192;
/** LOAD, GROUPBY, REDUCE, APPLY, FILTER, SORTBY and LIMIT each count as a step. */
export const STEPS_MAX = 256;
/** The limit on the properties that all steps name, outside expressions. */
export const NAMES_MAX = 1024;
export const NAME_BYTES_MAX = 1024;
/** The limit on all expressions together. */
export const EXPRESSION_BYTES_MAX = 128 * 1024;
export const EXPRESSION_DEPTH_MAX = 64;
export const GROUPS_MAX = 250_000;
export const SAMPLE_SIZE_MAX = 1000;
/** The limit on what SORTBY, GROUPBY and the reducers keep in memory. */
export const HELD_BYTES_MAX = 64 * 1024 * 1024;
/** Nothing pauses inside an expression, and a row keeps what APPLY computes, so this limits the work on the texts and lists of a row. */
export const ROW_WORK_MAX = 32 * 1024 * 1024;
/** The limit on the work of all steps on all rows. It is a little below the request's, so a lone aggregation gets this error. */
export const TOTAL_WORK_MAX = SEARCH_STEPS_MAX * WORK.CELL;

/** A word of the request, as an error repeats it. */
export const shown = (text: string): string => `\`${shortened(text)}\``;

export class AggregateMeter implements Meter {
  readonly keys: RequestMeter & Pick<KeySpace, 'sample'>;
  /** Whether integers of 64 bits keep all their digits. For an index of level 7 they are doubles. */
  isExact = false;
  #heldBytes = 0;
  #rowWork = 0;
  #totalWork = 0;

  constructor(keys: AggregateMeter['keys']) {
    this.keys = keys;
  }

  /** Counts work for the turn's budget, the request's limit and the aggregation's own. */
  spend(units: number): void {
    this.keys.spend(units);
    const charged = Math.floor(this.#totalWork / WORK.CELL);
    this.#totalWork += units;
    this.keys.charge(Math.floor(this.#totalWork / WORK.CELL) - charged);
    if (this.#totalWork > TOTAL_WORK_MAX) {
      refuse(
        'ERR the steps do too much work on all rows together. Narrow the query, or use fewer steps',
      );
    }
  }

  get isDue(): boolean {
    return this.keys.isDue;
  }

  /** Call it between two rows. True: the job must yield. */
  endRow(): boolean {
    this.#rowWork = 0;
    this.spend(2 * WORK.CELL);
    return this.keys.isDue;
  }

  /** Counts work on the texts of one row, before it is done. */
  work(units: number): void {
    this.spend(units);
    this.#rowWork += units;
    if (this.#rowWork > ROW_WORK_MAX) {
      refuse('ERR the steps do too much work on the texts of one row. Load shorter fields');
    }
  }

  /** Counts memory that a step keeps. A negative number gives it back. */
  hold(bytes: number): void {
    this.#heldBytes += bytes;
    noteHeld(this.keys as KeySpace, bytes);
    if (this.#heldBytes > HELD_BYTES_MAX) {
      refuse(
        'ERR the aggregation needs over 64 MiB for its groups and sorted rows. ' +
          'Narrow the query, or give SORTBY a MAX',
      );
    }
  }
}
