/**
 * Fills a new sequence from cells that come in its order. These rules are replicated behaviour.
 *
 * 1. A cell that fits into the last leaf is written straight into it. The leaf's head and the totals
 *    above it follow once, when the leaf is full.
 * 2. Any other cell takes the ordinary way: one for a small sequence, one with a blob, and one that
 *    starts a page. So all leaves but the last are full (reshape.ts, rule 1).
 */
import { getU16, putU16, putU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { CELL_OVERHEAD_BYTES, type Filler, ORDER, type Span } from '../../commands/collection.ts';
import {
  BODY_BYTES,
  CELL_HEAD_BYTES,
  LEAF_CELLS_MAX,
  type LeafPlace,
  PAGE,
  PAGED_KEY_BYTES_MAX,
  PAGED_PARTS_BYTES_MAX,
  setFill,
} from './page.ts';

/** The ordinary ways to change the sequence. */
interface Ordinary {
  /** Adds a cell at the end. Returns whether the sequence is a tree, whose cursor is then at its end. */
  append(key: Span, value: Span, hash: number): boolean;
  /** Counts cells that were written into the last leaf, and their flat bytes. */
  count(cells: number, quota: number): void;
}

export class PageFiller implements Filler {
  /** The cells that the last leaf's head does not count yet. They end at the cursor. */
  #added = 0;
  /** How many cells the last leaf can still take. */
  #cellsLeft = 0;
  readonly #tree: LeafPlace;
  readonly #ordinary: Ordinary;

  /** All pages of `tree` must be new in this request. */
  constructor(tree: LeafPlace, ordinary: Ordinary) {
    this.#tree = tree;
    this.#ordinary = ordinary;
  }

  add(key: Span, value: Span, hash: number): void {
    const tree = this.#tree;
    const { leaf, at, headBytes } = tree;
    const partBytes = key.bytes + value.bytes;
    const size = headBytes + partBytes;
    const hasBlob = key.bytes > PAGED_KEY_BYTES_MAX || partBytes > PAGED_PARTS_BYTES_MAX;
    if (this.#cellsLeft === 0 || hasBlob || at + size > tree.start + BODY_BYTES) {
      this.#addOrdinarily(key, value, hash);
      return;
    }
    putU16(leaf, at, size);
    putU16(leaf, at + 2, key.bytes);
    if (tree.order === ORDER.HASH) putU32(leaf, at + CELL_HEAD_BYTES, hash);
    copyBytes(leaf, at + headBytes, key.source, key.at, key.bytes);
    copyBytes(leaf, at + headBytes + key.bytes, value.source, value.at, value.bytes);
    tree.at = at + size;
    this.#added++;
    this.#cellsLeft--;
  }

  end(): void {
    const tree = this.#tree;
    const added = this.#added;
    if (added > 0) {
      const { leaf, start, at } = tree;
      setFill(leaf, start - PAGE.BODY, LEAF_CELLS_MAX - this.#cellsLeft, at - start);
      const quota = at - tree.end + added * (CELL_OVERHEAD_BYTES - tree.headBytes);
      this.#ordinary.count(added, quota);
    }
    this.#added = 0;
    this.#cellsLeft = 0;
  }

  #addOrdinarily(key: Span, value: Span, hash: number): void {
    const tree = this.#tree;
    this.end();
    if (!this.#ordinary.append(key, value, hash)) return;
    this.#cellsLeft = LEAF_CELLS_MAX - getU16(tree.leaf, tree.start - PAGE.BODY + PAGE.CELLS);
  }
}
