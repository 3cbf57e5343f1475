/**
 * The vectors of one attribute, as rows without gaps, so that a search reads memory in order.
 *
 * 1. The last row fills the place of a removed one. So the order of rows differs between nodes, and no
 *    result may depend on it.
 * 2. Rows lie in chunks, so growing never copies more than one chunk of them.
 */

import { grownInt32 } from '../../../../engine/grown.ts';
import { rowBytes, type VectorSpace } from '../../vectors/elements.ts';

export const NO_ROW = -1;
/** One huge page. */
const CHUNK_BYTES = 2 * 1024 * 1024;
const ROWS_MIN = 4;

/** The memory port's function. */
export type Allocate = (bytes: number) => Uint8Array;

export class Column {
  readonly space: VectorSpace;
  readonly rowBytes: number;
  count = 0;
  /** The document of each row. */
  documents = new Int32Array(0);
  /** By row: the rows of a document form a doubly linked list. */
  #next = new Int32Array(0);
  #previous = new Int32Array(0);
  /** By document: its first row plus one. */
  #first = new Int32Array(0);
  /** Only the first chunk may have fewer than `#chunkRows`. */
  readonly #chunks: Uint8Array[] = [new Uint8Array(0)];
  readonly #chunkRows: number;
  readonly #allocate: Allocate;

  constructor(space: VectorSpace, allocate: Allocate) {
    this.#allocate = allocate;
    this.space = space;
    this.rowBytes = rowBytes(space);
    this.#chunkRows = Math.floor(CHUNK_BYTES / this.rowBytes);
  }

  get heldBytes(): number {
    const lists = 3 * this.documents.byteLength + this.#first.byteLength;
    return lists + this.#chunks[0]!.length + CHUNK_BYTES * (this.#chunks.length - 1);
  }

  firstRowOf(document: number): number {
    return document < this.#first.length ? this.#first[document]! - 1 : NO_ROW;
  }

  nextRow(row: number): number {
    return this.#next[row]!;
  }

  chunkOf(row: number): Uint8Array {
    return this.#chunks[Math.floor(row / this.#chunkRows)]!;
  }

  offsetOf(row: number): number {
    return (row % this.#chunkRows) * this.rowBytes;
  }

  /** The first row of this one's chunk. */
  chunkStart(row: number): number {
    return row - (row % this.#chunkRows);
  }

  bytesOf(row: number): Uint8Array {
    return this.chunkOf(row).subarray(this.offsetOf(row), this.offsetOf(row) + this.rowBytes);
  }

  /** Replaces the document's vectors by copies of these. */
  put(document: number, vectors: readonly Uint8Array[]): void {
    while (this.firstRowOf(document) !== NO_ROW) this.#removeFirst(document);
    for (const vector of vectors) this.#add(document, vector);
    const capacity = this.documents.length;
    if (capacity > ROWS_MIN && 2 * this.count <= capacity) this.#resize();
    // An empty chunk stays while the one before it is nearly full, so that a document that comes and goes allocates none.
    const needed = Math.ceil(this.count / this.#chunkRows + 1 / 8);
    if (this.#chunks.length > needed) this.#chunks.length = needed;
  }

  #add(document: number, vector: Uint8Array): void {
    if (this.count === this.documents.length) this.#resize();
    if (this.count === this.#chunks.length * this.#chunkRows) {
      this.#chunks.push(this.#allocate(CHUNK_BYTES));
    }
    if (document >= this.#first.length) this.#first = grownInt32(this.#first, 2 * document + 1);
    this.#write(this.count++, document, vector, NO_ROW, this.firstRowOf(document));
  }

  #removeFirst(document: number): void {
    const row = this.firstRowOf(document);
    const next = this.#next[row]!;
    this.#first[document] = next + 1;
    if (next !== NO_ROW) this.#previous[next] = NO_ROW;
    const last = --this.count;
    if (row === last) return;
    this.#write(
      row,
      this.documents[last]!,
      this.bytesOf(last),
      this.#previous[last]!,
      this.#next[last]!,
    );
  }

  /** The padding of a row is never written with anything but zeros. */
  #write(row: number, document: number, vector: Uint8Array, previous: number, next: number): void {
    this.chunkOf(row).set(vector, this.offsetOf(row));
    this.documents[row] = document;
    this.#previous[row] = previous;
    this.#next[row] = next;
    if (previous === NO_ROW) this.#first[document] = row + 1;
    else this.#next[previous] = row;
    if (next !== NO_ROW) this.#previous[next] = row;
  }

  /** Leaves room for a quarter more rows. The quota counts only the rows in use. */
  #resize(): void {
    const rows = this.count + Math.max(1, this.count >>> 2);
    const resized = (values: Int32Array) => grownInt32(values.subarray(0, this.count), rows);
    this.documents = resized(this.documents);
    this.#next = resized(this.#next);
    this.#previous = resized(this.#previous);
    const bytes = Math.min(rows, this.#chunkRows) * this.rowBytes;
    if (bytes === this.#chunks[0]!.length) return;
    const first = new Uint8Array(bytes);
    first.set(this.#chunks[0]!.subarray(0, bytes));
    this.#chunks[0] = first;
  }
}
