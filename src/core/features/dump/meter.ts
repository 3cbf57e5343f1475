import type { KeySpace } from '../../commands/key-space.ts';
import type { Meter } from '../../rdb/format.ts';

/** So many units of work count as a byte of the request's limit, which then ends it within seconds. */
const WORK_PER_BYTE = 16;

class RequestMeter implements Meter {
  readonly #keys: KeySpace;

  constructor(keys: KeySpace) {
    this.#keys = keys;
  }

  spend(work: number): void {
    this.#keys.spend(work);
    this.#keys.charge(Math.ceil(work / WORK_PER_BYTE));
  }

  get isDue(): boolean {
    return this.#keys.isDue;
  }
}

/** Decoding may take long and store nothing, so it counts towards the request's limit too. */
export const meterOf = (keys: KeySpace): Meter => new RequestMeter(keys);
