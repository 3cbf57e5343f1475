import type { Meter } from '../../rdb/format.ts';
import type { KeySpace } from '../key-space.ts';

/** So many units of work count as a byte of the request's limit, which then ends it within seconds. */
const WORK_PER_BYTE = 16;

/** Decoding may take long and store nothing, so it counts towards the request's limit too. */
export const meterOf = (keys: KeySpace): Meter => ({
  spend(work) {
    keys.spend(work);
    keys.charge(Math.ceil(work / WORK_PER_BYTE));
  },
  get isDue() {
    return keys.isDue;
  },
});
