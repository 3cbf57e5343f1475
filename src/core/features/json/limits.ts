/** The bounds of JSON commands. All are replicated behaviour. */
import { type Meter, WORK_PER_BYTE } from '../../budget/meter.ts';
import { SINCE } from '../../capabilities.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';

/** The size of a document's compact text at the highest settings. `JsonMeter` has the limit in force. */
export const DOCUMENT_BYTES_MAX = 256 * 1024 * 1024;
/** How many arrays and objects may enclose each other. Redis has the same limit. */
export const DEPTH_MAX = 128;
export const NUMBER_BYTES_MAX = 1024;
export const PATH_BYTES_MAX = 16 * 1024;
/** How deeply the filters and parentheses of a path, or the groups of a pattern, may be nested. */
export const NESTING_MAX = 32;
/** How many values a path may match after each of its steps. */
export const MATCHES_MAX = 1_000_000;
/** At how many places one command may change a document. */
export const EDITS_MAX = 100_000;
/** The size of a regular expression, after its counted repetitions have been written out. */
export const PATTERN_STATES_MAX = 4096;

export const tooLarge = (bytesMax: number): string =>
  `ERR the JSON document would be larger than ${bytesMax} bytes`;
export const TOO_DEEP = `ERR the JSON document would be nested deeper than ${DEPTH_MAX} levels`;

/**
 * The meter of a JSON command, which also knows how long a document may become.
 *
 * Once the command has met a text above 8 MiB, its work counts for the request's limit at the lower rate of a
 * long value. So a document at its limit can still be parsed, changed and stored.
 */
export class JsonMeter implements Meter {
  bytesMax: number;
  #isLong = false;
  readonly #keys: KeySpace;

  constructor(keys: KeySpace) {
    this.#keys = keys;
    this.bytesMax = keys.valueBytesMax;
  }

  /** The command works on a text of this size. One that was stored under a higher limit can still be changed. */
  noteText(bytes: number): void {
    if (this.#keys.level < SINCE.largeValues) return;
    this.#isLong ||= bytes > VALUE_BYTES_MAX;
    this.bytesMax = Math.max(this.bytesMax, bytes);
  }

  spend(work: number): void {
    this.#keys.spend(work);
    this.hold(Math.ceil(work / WORK_PER_BYTE));
  }

  /** Counts bytes for the request's limit. */
  hold(bytes: number): void {
    this.#keys.charge(this.#isLong ? this.#keys.workOfLongValue(bytes) + 1 : bytes);
  }

  get isDue(): boolean {
    return this.#keys.isDue;
  }
}

/** Outside a command, a document may have the size that the highest settings allow. */
export const bytesMaxOf = (meter: Meter): number =>
  meter instanceof JsonMeter ? meter.bytesMax : DOCUMENT_BYTES_MAX;
