/** A cursor on the list of one term in a PACKED index (blocks.ts). The overlay's documents follow the stored ones. */

import { copyBytes } from '../../../../base/copy.ts';
import { WORK } from '../../../budget/budget.ts';
import {
  FIRST_UNSTORED,
  NO_DOCUMENT,
  type Occurrences,
  type Postings,
} from '../definitions/reader.ts';
import { BlockReader, countIn, LONE, TAIL, TRAILER_BYTES } from './blocks.ts';
import { documentIn, frequencyIn, occurrencesIn, u32 } from './cells.ts';
import type { CellList } from './lists.ts';
import type { Overlay } from './overlay.ts';

export class PackedList implements Postings {
  readonly size: number;
  readonly #overlay: Overlay;
  readonly #start: string;
  /** Null: the overlay has no cells. */
  readonly #added: CellList | null;
  readonly #storedCount: number;
  /** It reads a copy of the current block, so the list keeps no place in the tree. */
  readonly #block: BlockReader;
  /** The current block has all the list's documents from `#from` to `#bound`. */
  #from = 0;
  #bound = -1;
  #document = -1;

  constructor(overlay: Overlay, term: string, added: CellList | null) {
    this.#overlay = overlay;
    this.#start = overlay.head + term;
    this.#added = added;
    this.#block = new BlockReader(term);
    const tail = overlay.tree.get(this.#start + TAIL);
    this.#storedCount = tail === null ? 0 : countIn(tail);
    this.size = this.#storedCount + (added?.size ?? 0);
  }

  next(): number {
    const document = this.#document;
    if (document === NO_DOCUMENT) return document;
    this.#document = document >= FIRST_UNSTORED ? this.#added!.next() : this.#scan(document + 1);
    return this.#document;
  }

  seek(document: number): number {
    if (document === this.#document) return document;
    const block = this.#block;
    if (document < this.#from || document > this.#bound) {
      block.open(block.source, 0, 0);
      this.#from = document;
      this.#bound = document - 1;
    } else if (document <= block.document) block.open(block.source, 0, block.end);
    this.#document = this.#scan(document);
    return this.#document;
  }

  occurrences(): Occurrences[] {
    if (this.#document >= FIRST_UNSTORED) return this.#added!.occurrences();
    const positions = this.#block.positions();
    this.#overlay.spend(4 * WORK.STEP * positions.bytes);
    return occurrencesIn(positions);
  }

  frequency(weights: readonly number[]): number {
    if (this.#document >= FIRST_UNSTORED) return this.#added!.frequency(weights);
    const block = this.#block;
    if (block.source[block.positionsAt]! >= LONE) return weights[0]!;
    return frequencyIn(block.positions(), weights);
  }

  /** The first visible document from this one on. The block's reader stands before it. */
  #scan(least: number): number {
    const block = this.#block;
    const { hidden } = this.#overlay;
    for (;;) {
      while (block.next()) {
        const { document } = block;
        if (document >= least && (hidden.size === 0 || !hidden.has(document))) return document;
      }
      if (this.#bound >= FIRST_UNSTORED - 1 || this.#storedCount === 0) break;
      this.#load(this.#bound + 1);
    }
    return this.#added?.seek(Math.max(least, FIRST_UNSTORED)) ?? NO_DOCUMENT;
  }

  #load(from: number): void {
    const { tree } = this.#overlay;
    tree.moveFrom(this.#start + u32(from));
    const isTail = tree.key.bytes === this.#start.length + TAIL.length;
    const { source, at } = tree.value;
    const bytes = tree.value.bytes - (isTail ? TRAILER_BYTES : 0);
    const kept = this.#block.source;
    const copy = kept.length >= bytes ? kept : new Uint8Array(bytes + (bytes >>> 2));
    copyBytes(copy, 0, source, at, bytes);
    this.#block.open(copy, 0, bytes);
    this.#from = from;
    this.#bound = isTail ? FIRST_UNSTORED - 1 : documentIn(tree.key);
    this.#overlay.spend(WORK.STEP * bytes);
  }
}
