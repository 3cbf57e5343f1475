/** Cursors that merge a range of the tree with the same range of an overlay. */

import { placeOf } from '../../../../base/lists.ts';
import { WORK } from '../../../budget/budget.ts';
import { spanOfText } from '../../../commands/arguments.ts';
import type { Span } from '../../../commands/collection.ts';
import type { StoreState } from '../../../engine/state.ts';
import type { Exact } from '../definitions/numbers.ts';
import {
  FIRST_UNSTORED,
  NO_DOCUMENT,
  type NumberEntries,
  type Occurrences,
  type Postings,
} from '../definitions/reader.ts';
import {
  DocumentCell,
  documentIn,
  escaped,
  frequencyIn,
  KIND,
  numberIn,
  occurrencesIn,
  TEXT_END,
  textIn,
  u32,
  unescaped,
} from './cells.ts';
import { IndexTree } from './index-tree.ts';
import type { Overlay } from './overlay.ts';

/** No rank is next to it. */
const NOWHERE = -2;
/** Passing so many cells costs less than a search of the tree. */
const NEAR_CELLS = 12;

/** The keys from `low` on, and before `high`. */
export interface KeyRange {
  readonly low: string;
  readonly high: string;
  /** What precedes the document in each key, if that is not `low`. */
  readonly start?: string;
}

/** The cells of a range whose keys end with their document. `seek` needs a range of one term. */
export class CellList implements Postings, NumberEntries {
  readonly size: number;
  readonly #overlay: Overlay;
  readonly #tree: IndexTree;
  readonly #start: string;
  readonly #step: number;
  /** The stored cells are the ranks [from, to), and the overlay's are these places of its keys. */
  readonly #from: number;
  readonly #to: number;
  readonly #addedFrom: number;
  readonly #addedTo: number;
  /** The next of each that has not been returned, and the rank at which the tree's cursor stands. */
  #rank: number;
  #addedAt: number;
  #treeRank = NOWHERE;
  /** The key of the current cell, if that is the overlay's. */
  #added: string | null = null;
  #document = -1;
  /** The list has no document from this one up to the current one. */
  #gapFrom = 0;

  constructor(state: StoreState, overlay: Overlay, range: KeyRange, isDescending = false) {
    const { low, high } = range;
    this.#overlay = overlay;
    this.#tree = new IndexTree(state);
    this.#start = range.start ?? low;
    this.#step = isDescending ? -1 : 1;
    const { from, to } = this.#tree.ranksOf(low, high);
    if (from < to) this.#treeRank = from;
    this.#from = from;
    this.#to = to;
    this.#addedFrom = placeOf(overlay.keys, low);
    this.#addedTo = Math.max(this.#addedFrom, placeOf(overlay.keys, high));
    this.#rank = isDescending ? to - 1 : from;
    this.#addedAt = isDescending ? this.#addedTo - 1 : this.#addedFrom;
    this.size = to - from + this.#addedTo - this.#addedFrom;
  }

  get number(): Exact {
    return numberIn(this.#added === null ? this.#tree.key : spanOfText(this.#added));
  }

  next(): number {
    const { hidden } = this.#overlay;
    this.#gapFrom = this.#document + 1;
    do this.#document = this.#nextCell();
    while (hidden.size > 0 && hidden.has(this.#document));
    return this.#document;
  }

  seek(document: number): number {
    const distance = document - this.#document;
    if (distance > 0 && distance * this.size <= NEAR_CELLS * this.#overlay.storedCount) {
      for (let left = 2 * NEAR_CELLS; left > 0 && this.#document < document; left--) this.next();
    }
    if (document >= this.#gapFrom && document <= this.#document) return this.#document;
    const key = this.#start + u32(document);
    if (this.#from < this.#to) {
      this.#rank = this.#tree.rankOf(key);
      this.#treeRank = this.#rank < this.#to ? this.#rank : NOWHERE;
    }
    this.#addedAt = placeOf(this.#overlay.keys, key);
    this.#document = document - 1;
    return this.next();
  }

  occurrences(): Occurrences[] {
    const value = this.#value();
    this.#overlay.spend(4 * WORK.STEP * value.bytes);
    return occurrencesIn(value);
  }

  frequency(weights: readonly number[]): number {
    const value = this.#value();
    this.#overlay.spend(WORK.STEP * value.bytes);
    return frequencyIn(value, weights);
  }

  /** For the list of all documents: the cell of the current one. */
  content(): DocumentCell {
    return new DocumentCell(this.#value());
  }

  #value(): Span {
    const added = this.#added;
    if (added === null) return this.#tree.value;
    const text = this.#overlay.values.get(added) ?? '';
    this.#overlay.spend(text.length);
    return spanOfText(text);
  }

  #nextCell(): number {
    const hasStored = this.#moveTree();
    const hasAdded = this.#addedAt >= this.#addedFrom && this.#addedAt < this.#addedTo;
    const added = hasAdded ? this.#overlay.keys[this.#addedAt]! : null;
    if (added !== null && (!hasStored || this.#comesFirst(added))) {
      this.#added = added;
      this.#addedAt += this.#step;
      this.#tree.space.visit(1);
      return documentIn(spanOfText(added.slice(-4)));
    }
    this.#added = null;
    if (!hasStored) return NO_DOCUMENT;
    this.#rank += this.#step;
    return documentIn(this.#tree.key);
  }

  #comesFirst(added: string): boolean {
    const isLower = added < textIn(this.#tree.key);
    return this.#step > 0 ? isLower : !isLower;
  }

  /** Brings the tree's cursor to the next stored cell. False: there is none. */
  #moveTree(): boolean {
    const tree = this.#tree;
    const rank = this.#rank;
    if (rank < this.#from || rank >= this.#to) return false;
    if (rank === this.#treeRank + 1) tree.next();
    else if (rank === this.#treeRank - 1) tree.previous();
    else if (rank !== this.#treeRank) tree.seek(rank);
    this.#treeRank = rank;
    return true;
  }
}

/** The overlay's documents, and then the stored ones in the order of their keys. */
export function* documentsByKey(state: StoreState, overlay: Overlay): Generator<number, void> {
  const { head, vectors, hidden } = overlay;
  const tree = new IndexTree(state);
  const { from, to } = tree.ranksOf(head + KIND.NAME, head + KIND.FAILURE);
  for (let added = 0; added < vectors.length; added++) yield FIRST_UNSTORED + added;
  for (let rank = from; rank < to; rank++) {
    const document = documentIn(tree.value);
    if (rank + 1 < to) tree.next();
    if (!hidden.has(document)) yield document;
  }
}

/**
 * The different texts with this prefix among the terms of one kind, in the order of their bytes. Some
 * may have no documents unless `IndexReader.areSizesExact`.
 */
export function* termsFrom({ head, tree, keys }: Overlay, kind: string, prefix: string) {
  const start = head + kind;
  const first = start + escaped(prefix);
  for (let from = first; ;) {
    const stored = tree.rankOf(from) < tree.count ? textIn(tree.key) : null;
    const added = keys[placeOf(keys, from)] ?? null;
    const key = stored === null || (added !== null && added < stored) ? added : stored;
    if (key === null || !key.startsWith(first)) return;
    const term = key.slice(0, key.indexOf(TEXT_END, start.length));
    from = `${term}\x01`;
    yield unescaped(term.slice(start.length));
  }
}
