/**
 * The addresses of recently used pages, by id. A walk down a tree finds them in one cache line,
 * where the table needs three. It affects only speed.
 */

const ROWS = 16 * 1024;
/** Undoes `PageHash.highOf`. */
const INVERSE = 0x0e8b_2f51;

export class PageAddresses {
  /** Pairs of id and address. */
  readonly #rows = new Uint32Array(2 * ROWS);

  /** 0: it is not known. */
  get(id: number): number {
    const at = 2 * (id & (ROWS - 1));
    return this.#rows[at] === id ? this.#rows[at + 1]! : 0;
  }

  set(id: number, address: number): void {
    const at = 2 * (id & (ROWS - 1));
    this.#rows[at] = id;
    this.#rows[at + 1] = address;
  }

  /** The record with this hash has moved, or is gone. */
  forget(high: number): void {
    this.set(Math.imul(high, INVERSE), 0);
  }
}
