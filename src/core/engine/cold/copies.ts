/**
 * The places of the values that have returned to memory and are unchanged since, by the address of the record.
 * Such a record is a copy of its stored item, so it can leave memory again without a write (spill.ts).
 *
 * The table forgets a record before it changes or frees it. A copy keeps no file from being removed.
 * This is a hash table with linear probing, outside the heap, because it can have millions of rows.
 */
import { assert } from '../../../base/assert.ts';
import { fileOfStub, type RecordView } from '../table/record.ts';
import { markedOffsetOf, type Place, storedBytesOf } from './file-format.ts';

/** The fields of a value file that copies need. values.ts explains them. */
interface File {
  readonly number: number;
  readonly liveBytes: number;
  readonly takesCopies: boolean;
  copiedBytes: number;
}

const ROW = { ADDRESS: 0, FILE: 1, OFFSET: 2, STORED_BYTES: 3, CRC: 4, WORDS: 5 } as const;
const ROWS_MIN = 16;
const LONGER_THAN_ANY = 2 ** 30 - 1;

export class Copies {
  /** No copy has a shorter value, so the change of a shorter record needs no lookup. */
  bytesMin = LONGER_THAN_ANY;
  #count = 0;
  #rows = new Uint32Array(0);
  readonly #files: ReadonlyMap<number, File>;

  constructor(files: ReadonlyMap<number, File>) {
    this.#files = files;
  }

  get memoryBytes(): number {
    return this.#rows.byteLength;
  }

  /** The record at `address` is about to replace this stub. */
  add(address: number, stub: RecordView): void {
    const [file, bytes] = [fileOfStub(stub), storedBytesOf(stub)];
    if (4 * this.#count * ROW.WORDS >= 3 * this.#rows.length) this.#grow();
    this.#rows.set(
      [address, file, markedOffsetOf(stub), bytes, stub.valueCrc],
      this.#find(address),
    );
    this.#count++;
    this.#files.get(file)!.copiedBytes += bytes;
    this.bytesMin = Math.min(this.bytesMin, stub.valueBytes);
  }

  /** The place that a stub of the record may name again, with its marks. Null: the value must be written. */
  placeOf(address: number, { valueCrc }: RecordView): Place | null {
    const [rows, at] = [this.#rows, this.#rowOf(address)];
    if (at < 0) return null;
    assert(rows[at + ROW.CRC] === valueCrc, 'internal', 'a changed record has kept its place');
    const file = this.#files.get(rows[at + ROW.FILE]!);
    // The removal of a file without stubs may have begun.
    if (file === undefined || file.liveBytes === 0 || !file.takesCopies) return null;
    return { file: file.number, offset: rows[at + ROW.OFFSET]! };
  }

  forget(address: number): void {
    const [rows, at] = [this.#rows, this.#rowOf(address)];
    if (at < 0) return;
    const file = this.#files.get(rows[at + ROW.FILE]!);
    if (file !== undefined) file.copiedBytes -= rows[at + ROW.STORED_BYTES]!;
    this.#remove(at);
    if (--this.#count > 0) return;
    this.#rows = new Uint32Array(0);
    this.bytesMin = LONGER_THAN_ANY;
  }

  moved(from: number, to: number): void {
    const [rows, at] = [this.#rows, this.#rowOf(from)];
    if (at < 0) return;
    const row = rows.slice(at, at + ROW.WORDS).fill(to, ROW.ADDRESS, ROW.ADDRESS + 1);
    this.#remove(at);
    rows.set(row, this.#find(to));
  }

  /** The offset of the address's row, or -1. */
  #rowOf(address: number): number {
    const at = this.#count === 0 ? -1 : this.#find(address);
    return at >= 0 && this.#rows[at] === address ? at : -1;
  }

  /** The offset of the address's row, or of the empty row that it would get. */
  #find(address: number): number {
    const rows = this.#rows;
    const hash = Math.imul(address, 0x9e37_79b1) >>> 0;
    let at = Math.floor((hash / 2 ** 32) * (rows.length / ROW.WORDS)) * ROW.WORDS;
    while (rows[at] !== 0 && rows[at] !== address) at = (at + ROW.WORDS) % rows.length;
    return at;
  }

  /** Empties the row, and inserts the following ones again, so that no probe ends early. */
  #remove(at: number): void {
    const rows = this.#rows;
    rows[at] = 0;
    for (let next = (at + ROW.WORDS) % rows.length; rows[next] !== 0;) {
      const target = this.#find(rows[next]!);
      rows.copyWithin(target, next, next + ROW.WORDS);
      if (target !== next) rows[next] = 0;
      next = (next + ROW.WORDS) % rows.length;
    }
  }

  #grow(): void {
    const old = this.#rows;
    const rows = new Uint32Array(Math.max(ROWS_MIN * ROW.WORDS, 2 * old.length));
    this.#rows = rows;
    for (let at = 0; at < old.length; at += ROW.WORDS) {
      const target = old[at] === 0 ? -1 : this.#find(old[at]!);
      for (let word = 0; target >= 0 && word < ROW.WORDS; word++)
        rows[target + word] = old[at + word]!;
    }
  }
}
