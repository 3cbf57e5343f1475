import { type Meter, meterOf } from '../../budget/meter.ts';
import { SINCE } from '../../capabilities.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';

/** The meter for a payload of about this size. Above 8 MiB, its work counts at the lower rate of a long value. */
export function meterFor(bytes: number, keys: KeySpace): Meter {
  if (bytes <= VALUE_BYTES_MAX || keys.level < SINCE.largeValues) return meterOf(keys);
  return meterOf({
    spend: (work) => keys.spend(work),
    charge: (charged) => keys.charge(keys.workOfLongValue(charged) + 1),
    get isDue() {
      return keys.isDue;
    },
  });
}
