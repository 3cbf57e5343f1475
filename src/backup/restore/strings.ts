/** Gathers strings without an expiry into an MSET for each group, which costs both sides far less than a SET for each. */
import type { Write } from '../../core/features/holding.ts';

/** An MSET is complete once it has this many words or bytes. A larger value needs a SET of its own. */
export const MSET_MAX = { words: 1000, bytes: 64 * 1024 };

interface Mset {
  readonly words: (string | Uint8Array)[];
  readonly database: number;
  bytes: number;
}

export class GatheredStrings {
  readonly #byGroup = new Map<number, Mset>();

  /** Returns the group's earlier strings if this one does not join them. It keeps the views of `key` and `value`. */
  add(group: number, database: number, key: Uint8Array, value: Uint8Array): Write | null {
    const before = this.#byGroup.get(group);
    const joins =
      before?.database === database &&
      before.words.length <= MSET_MAX.words &&
      before.bytes <= MSET_MAX.bytes;
    const mset = joins ? before : { words: ['MSET'], database, bytes: 0 };
    mset.words.push(key, value);
    mset.bytes += key.length + value.length;
    if (joins) return null;
    this.#byGroup.set(group, mset);
    return before === undefined ? null : [group, before.database, before.words];
  }

  /** Returns the strings that are left. */
  takeAll(): Write[] {
    const left = Array.from(this.#byGroup, ([group, it]): Write => [group, it.database, it.words]);
    this.#byGroup.clear();
    return left;
  }
}
