/**
 * Caches the hex strings of 16-byte ids. The ids of peers recur in every frame.
 *
 * The cache is bounded and direct-mapped: an id evicts the one in its slot. It affects only speed.
 */
import { toHex } from './bytes.ts';
import { equalRanges } from './copy.ts';

export const ID_BYTES = 16;
/** Two ids in one slot evict each other with every frame, so few must share one. */
const SLOTS = 256;

export class IdTexts {
  readonly #bytes = new Uint8Array(SLOTS * ID_BYTES);
  readonly #texts: string[] = new Array<string>(SLOTS).fill('0'.repeat(ID_BYTES * 2));

  /** The text of bytes [at, at + 16). */
  textOf(bytes: Uint8Array, at: number): string {
    // Ids are random: any of their bits will do.
    const slot = (bytes[at]! ^ bytes[at + ID_BYTES - 1]!) % SLOTS;
    if (!equalRanges(this.#bytes, slot * ID_BYTES, bytes, at, ID_BYTES)) {
      this.#bytes.set(bytes.subarray(at, at + ID_BYTES), slot * ID_BYTES);
      this.#texts[slot] = toHex(bytes.subarray(at, at + ID_BYTES));
    }
    return this.#texts[slot]!;
  }
}
