/**
 * The meter of a JSON command, which also knows how long a document may become.
 *
 * Once the command has met a text above 8 MiB, its work counts for the request's limit at the lower rate of a
 * long value. So a document at its limit can still be parsed, changed and stored.
 */
import { type Meter, WORK_PER_BYTE } from '../../budget/meter.ts';
import { SINCE } from '../../capabilities.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import { DOCUMENT_BYTES_MAX } from './limits.ts';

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
