/** What a request has changed in the pages, so that it can be taken back. */
import { getU16 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import type { Slab } from '../table/slab.ts';
import { addToChild, cutCells, openCell } from './page.ts';
import { restoreStash } from './stash.ts';

const BYTES_KEPT = 64 * 1024;
const ROWS_KEPT = 1024;

/** A row has its kind, the record's address, an offset in its region, and two numbers. */
const ROW = 5;
const KIND = { BYTES: 0, TOTALS: 1, INSERTED: 2, CUT: 3, STASH: 4 } as const;

/** A move has the number of rows before it, the old and the new address, and both records' bytes. */
const MOVE = 5;

export class UndoLog {
  count = 0;
  readonly #slab: Slab;
  readonly #rows: number[] = [];
  /** Moves are no rows, because the work that a request counts depends on `count`. */
  readonly #moves: number[] = [];
  #movesEnd = 0;
  /** Buffers of BYTES_KEPT, so that growing copies nothing. No range spans two. */
  readonly #buffers = [new Uint8Array(BYTES_KEPT)];
  readonly #usedBefore: number[] = [];
  #used = 0;

  constructor(slab: Slab) {
    this.#slab = slab;
  }

  save(address: number, at: number, length: number): void {
    if (length === 0) return;
    this.#keep(address, at, length);
    this.#rows[this.#add(KIND.BYTES, address, at)] = length;
  }

  /** The inner cell at `at` gains these totals. */
  noteTotals(address: number, at: number, count: number, quota: number): void {
    const rest = this.#add(KIND.TOTALS, address, at);
    this.#rows[rest] = count;
    this.#rows[rest + 1] = quota;
  }

  /** The page will get a cell at `at`. */
  noteInsert(address: number, page: number, at: number, size: number): void {
    const rest = this.#add(KIND.INSERTED, address, at);
    this.#rows[rest] = size;
    this.#rows[rest + 1] = page;
  }

  /** The leaf will lose the cell at `at`. */
  noteCut(address: number, page: number, at: number): void {
    const size = getU16(this.#slab.bytesAt(address), at);
    this.#keep(address, at, size);
    const rest = this.#add(KIND.CUT, address, at);
    this.#rows[rest] = size;
    this.#rows[rest + 1] = page;
  }

  /** The leaf at `page` will keep the cells that it loses (stash.ts). One row stands for all of them. */
  noteStash(address: number, page: number, pageBytes: number): void {
    this.#rows[this.#add(KIND.STASH, address, page)] = pageBytes;
  }

  /** A page has moved into a larger record. It stays there when its changes are taken back. */
  noteMove(from: number, to: number, oldBytes: number, newBytes: number): void {
    const moves = this.#moves;
    moves[this.#movesEnd++] = this.count;
    moves[this.#movesEnd++] = from;
    moves[this.#movesEnd++] = to;
    moves[this.#movesEnd++] = oldBytes;
    moves[this.#movesEnd++] = newBytes;
  }

  /** Takes all changes back, the latest first. */
  undo(): void {
    /** The present address of each page that has left the address that it had at the current row. */
    const present = new Map<number, number>();
    for (let row = this.count - 1; row >= 0; row--) {
      while (this.#movesEnd > 0 && this.#moves[this.#movesEnd - MOVE]! > row)
        this.#undoMove(present);
      const address = this.#rows[ROW * row + 1]!;
      this.#undoRow(ROW * row, present.get(address) ?? address);
    }
    this.clear();
  }

  /** The earlier rows do not cover the bytes that the page has gained, which were zeros. */
  #undoMove(present: Map<number, number>): void {
    this.#movesEnd -= MOVE;
    const [, from, to, oldBytes, newBytes] = this.#moves.slice(
      this.#movesEnd,
      this.#movesEnd + MOVE,
    );
    const address = present.get(to!) ?? to!;
    const at = this.#slab.offsetAt(address);
    this.#slab.bytesAt(address).fill(0, at + oldBytes!, at + newBytes!);
    present.set(from!, address);
  }

  #undoRow(row: number, address: number): void {
    const rows = this.#rows;
    const kind = rows[row];
    const bytes = this.#slab.bytesAt(address);
    const shift = this.#slab.offsetAt(address) - this.#slab.offsetAt(rows[row + 1]!);
    const at = rows[row + 2]! + shift;
    const first = rows[row + 3]!;
    if (kind === KIND.TOTALS) addToChild(bytes, at, -first, -rows[row + 4]!);
    else if (kind === KIND.INSERTED) cutCells(bytes, rows[row + 4]! + shift, at, at + first, 1);
    else if (kind === KIND.STASH) restoreStash(bytes, at, first);
    else {
      if (kind === KIND.CUT) openCell(bytes, rows[row + 4]! + shift, at, first);
      this.#restore(bytes, at, first);
    }
  }

  clear(): void {
    if (this.count > ROWS_KEPT) this.#rows.length = 0;
    if (this.#moves.length > MOVE * ROWS_KEPT) this.#moves.length = 0;
    this.#movesEnd = 0;
    if (this.#buffers.length > 1) {
      this.#buffers.length = 1;
      this.#usedBefore.length = 0;
    }
    this.count = 0;
    this.#used = 0;
  }

  /** Returns the index of the row's two numbers. */
  #add(kind: number, address: number, at: number): number {
    const rows = this.#rows;
    const row = ROW * this.count++;
    if (row === rows.length) rows.push(0, 0, 0, 0, 0);
    rows[row] = kind;
    rows[row + 1] = address;
    rows[row + 2] = at;
    return row + 3;
  }

  #keep(address: number, at: number, length: number): void {
    const buffers = this.#buffers;
    if (this.#used + length > BYTES_KEPT) {
      buffers.push(new Uint8Array(BYTES_KEPT));
      this.#usedBefore.push(this.#used);
      this.#used = 0;
    }
    copyBytes(buffers[buffers.length - 1]!, this.#used, this.#slab.bytesAt(address), at, length);
    this.#used += length;
  }

  #restore(bytes: Uint8Array, at: number, length: number): void {
    if (this.#used === 0) {
      this.#buffers.pop();
      this.#used = this.#usedBefore.pop()!;
    }
    this.#used -= length;
    copyBytes(bytes, at, this.#buffers.at(-1)!, this.#used, length);
  }
}
