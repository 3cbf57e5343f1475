/** Random decisions for tests. */

import { assert } from '../assert.ts';
import { nextBelow, type Prng } from '../prng.ts';

/** True with probability numerator / denominator exactly. */
export function nextChance(prng: Prng, numerator: number, denominator: number): boolean {
  assert(numerator >= 0 && numerator <= denominator, 'internal', 'not a probability');
  return nextBelow(prng, denominator) < numerator;
}
