/**
 * What stays in memory of consecutive entries that are only on disk: their terms, stamps and sizes.
 * An entry takes 16 bytes and no object. Rows count from 0.
 */
import type { Term } from '../base/units.ts';

const COLUMNS = 2;
const GROWTH = 1.25;
const ROWS_MIN = 64;

export class LogOutline {
  count = 0;
  /** For each row, its stamp and the running total of entry bytes. */
  #cells: Float64Array;
  #bytesBeforeFirst = 0;
  /** The first row of each term, in order. */
  #terms: { readonly row: number; readonly term: Term }[] = [];

  constructor(rows = 0) {
    this.#cells = new Float64Array(rows * COLUMNS);
  }

  get memoryBytes(): number {
    return this.#cells.byteLength;
  }

  push(term: Term, stamp: number, bytes: number): void {
    const row = this.count++;
    const at = row * COLUMNS;
    if (at === this.#cells.length) {
      const cells = new Float64Array(Math.ceil(row * GROWTH + ROWS_MIN) * COLUMNS);
      cells.set(this.#cells);
      this.#cells = cells;
    }
    this.#cells[at] = stamp;
    this.#cells[at + 1] = (row === 0 ? this.#bytesBeforeFirst : this.#cells[at - 1]!) + bytes;
    if (this.#terms.at(-1)?.term !== term) this.#terms.push({ row, term });
  }

  termAt(row: number): Term {
    let at = this.#terms.length - 1;
    while (this.#terms[at]!.row > row) at--;
    return this.#terms[at]!.term;
  }

  /** Whether the terms never decrease, starting from `term`. */
  follows(term: Term): boolean {
    return this.#terms.every((run, at) => run.term >= (this.#terms[at - 1]?.term ?? term));
  }

  stampAt(row: number): number {
    return this.#cells[row * COLUMNS]!;
  }

  /** The bytes of the entries in the rows [from, to). */
  bytesIn(from: number, to: number): number {
    return this.#bytesBefore(to) - this.#bytesBefore(from);
  }

  keepFirst(count: number): void {
    this.count = count;
    this.#terms = this.#terms.filter(({ row }) => row < count);
  }

  dropFirst(count: number): void {
    const first = count < this.count ? [{ row: count, term: this.termAt(count) }] : [];
    const terms = [...first, ...this.#terms.filter(({ row }) => row > count)];
    this.#terms = terms.map(({ row, term }) => ({ row: row - count, term }));
    this.#bytesBeforeFirst = this.#bytesBefore(count);
    this.#cells = this.#cells.slice(count * COLUMNS, this.count * COLUMNS);
    this.count -= count;
  }

  #bytesBefore(row: number): number {
    return row === 0 ? this.#bytesBeforeFirst : this.#cells[row * COLUMNS - 1]!;
  }
}
