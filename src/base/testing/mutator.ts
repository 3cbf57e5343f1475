/** Seeded choices and damage, for fuzz runs. */
import { concatBytes } from '../bytes.ts';
import { newPrng, nextBelow, type Prng } from '../prng.ts';

export class Mutator {
  readonly #prng: Prng;

  constructor(seed: number) {
    this.#prng = newPrng([seed]);
  }

  below(bound: number): number {
    return nextBelow(this.#prng, bound);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }

  /** A copy with up to three changes: a bit, a byte, or a run that is lost or repeated. */
  mutate(original: Uint8Array): Uint8Array {
    let bytes: Uint8Array = original.slice();
    for (let left = 1 + this.below(3); left > 0 && bytes.length > 0; left--) {
      const at = this.below(bytes.length);
      const kind = this.below(6);
      if (kind < 2) bytes[at]! ^= 1 << this.below(8);
      else if (kind < 5) bytes[at] = this.pick([0, 1, 0x7f, 0x80, 0xff, this.below(256)]);
      else bytes = concatBytes([bytes.subarray(0, at), bytes.subarray(this.below(bytes.length))]);
    }
    return bytes;
  }
}
