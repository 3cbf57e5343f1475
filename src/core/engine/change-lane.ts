/**
 * What apply has changed, in order: one row for each key that was written or removed, and one for each
 * database that was flushed. Rows of one revision are adjacent. Below feature level 4, expiry has no
 * revision of its own, and its rows have the previous one.
 *
 * The store fills the lane only if its outbox has one.
 */
import { copyBytes } from '../../base/copy.ts';

export const CHANGE = { SET: 1, DELETE: 2, EXPIRE: 3, FLUSH: 4 } as const;
/** Only keyspace notifications tell it from a DELETE, so clients need not know another kind. */
export const EVICTION = 5;

const KEY_BYTES_FIRST = 4096;
/** A larger buffer is freed by `clear`. */
const KEY_BYTES_KEPT = 1024 * 1024;

export interface ChangedKey {
  readonly key: Uint8Array;
  readonly keyAt: number;
  readonly keyBytes: number;
}

export class ChangeLane {
  count = 0;
  /** Each key of a flushed table gets a row too. That takes long, so only tools may ask for it. */
  listsFlushedKeys = false;
  readonly revision: number[] = [];
  readonly database: number[] = [];
  /** CHANGE. */
  readonly kind: number[] = [];
  /** The keys lie back to back. Row n has the bytes from offset n to offset n + 1. */
  readonly #offsets = [0];
  #keys = new Uint8Array(KEY_BYTES_FIRST);

  clear(): void {
    this.count = 0;
    if (this.#keys.length > KEY_BYTES_KEPT) this.#keys = new Uint8Array(KEY_BYTES_FIRST);
  }

  push(kind: number, revision: number, database: number, changed: ChangedKey): void {
    const row = this.count++;
    const at = this.#offsets[row]!;
    const end = at + changed.keyBytes;
    if (end > this.#keys.length) {
      const larger = new Uint8Array(2 * end);
      larger.set(this.#keys.subarray(0, at));
      this.#keys = larger;
    }
    copyBytes(this.#keys, at, changed.key, changed.keyAt, changed.keyBytes);
    this.#offsets[row + 1] = end;
    this.kind[row] = kind;
    this.revision[row] = revision;
    this.database[row] = database;
  }

  /** Valid until `clear`. It is empty for FLUSH. */
  key(row: number): Uint8Array {
    return this.#keys.subarray(this.#offsets[row]!, this.#offsets[row + 1]!);
  }
}
