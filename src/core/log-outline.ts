/**
 * What stays in memory of consecutive entries that are only on disk: their terms, stamps and sizes.
 * An entry takes 16 bytes and no object. Rows count from 0. They lie in pages, so that no turn copies
 * the millions of them that a long catch-up keeps.
 */
import { type Term, ZERO_DOUBLE } from '../base/units.ts';

const COLUMNS = 2;
const PAGE_ROWS = 256;

export class LogOutline {
  count = 0;
  /** For each row, its stamp and the running total of entry bytes. */
  readonly #pages: Float64Array[] = [];
  /** The rows that were dropped from the first page. */
  #dropped = 0;
  #bytesBeforeFirst = ZERO_DOUBLE;
  /** The first row of each term, in order. */
  #terms: { readonly row: number; readonly term: Term }[] = [];

  get memoryBytes(): number {
    return this.#pages.length * PAGE_ROWS * COLUMNS * Float64Array.BYTES_PER_ELEMENT;
  }

  push(term: Term, stamp: number, bytes: number): void {
    const row = this.count++;
    const at = ((this.#dropped + row) % PAGE_ROWS) * COLUMNS;
    if (at === 0) this.#pages.push(new Float64Array(PAGE_ROWS * COLUMNS));
    const page = this.#pages[this.#pages.length - 1]!;
    page[at] = stamp;
    page[at + 1] = (at === 0 || row === 0 ? this.#bytesBefore(row) : page[at - 1]!) + bytes;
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
    return this.#cell(row, 0);
  }

  /** The bytes of the entries in the rows [from, to). */
  bytesIn(from: number, to: number): number {
    return this.#bytesBefore(to) - this.#bytesBefore(from);
  }

  keepFirst(count: number): void {
    this.count = count;
    this.#pages.length = Math.ceil((this.#dropped + count) / PAGE_ROWS);
    this.#terms = this.#terms.filter(({ row }) => row < count);
  }

  dropFirst(count: number): void {
    const first = count < this.count ? [{ row: count, term: this.termAt(count) }] : [];
    const terms = [...first, ...this.#terms.filter(({ row }) => row > count)];
    this.#terms = terms.map(({ row, term }) => ({ row: row - count, term }));
    this.#bytesBeforeFirst = this.#bytesBefore(count);
    this.#pages.splice(0, Math.floor((this.#dropped + count) / PAGE_ROWS));
    this.#dropped = (this.#dropped + count) % PAGE_ROWS;
    this.count -= count;
  }

  #bytesBefore(row: number): number {
    return row === 0 ? this.#bytesBeforeFirst : this.#cell(row - 1, 1);
  }

  #cell(row: number, column: number): number {
    const at = this.#dropped + row;
    return this.#pages[Math.floor(at / PAGE_ROWS)]![(at % PAGE_ROWS) * COLUMNS + column]!;
  }
}
