/**
 * A cursor on the tree of all search indexes, with keys and values as strings (cells.ts).
 *
 * It remembers the tree's totals. So it is valid only until another cursor changes the tree, or a
 * request's changes are undone.
 */
import { concatBytes, getU16 } from '../../../../base/bytes.ts';
import {
  CELL_OVERHEAD_BYTES,
  type Ranks,
  type Span,
  spanOf,
  viewOf,
} from '../../../commands/collection.ts';
import { newPart, type Part } from '../../../engine/collections/cursor.ts';
import { derivedRoot, setDerivedRoot } from '../../../engine/collections/garbage.ts';
import { CHILD, getU48, PAGE, quotaOfCell } from '../../../engine/collections/page.ts';
import {
  cutFromLeaf,
  cutRange,
  insertIntoLeaf,
  replaceInLeaf,
} from '../../../engine/collections/reshape.ts';
import { storedSpace } from '../../../engine/collections/stored-space.ts';
import { StoredTree } from '../../../engine/collections/stored-tree.ts';
import type { StoreState } from '../../../engine/state.ts';
import type { Definition } from '../definitions/definition.ts';
import { headOf, KIND, type Totals, textIn, totalsIn } from './cells.ts';

const SHORT_BYTES = 1024;

/** The bytes of one string at a time. It holds nothing between calls. */
class Scratch {
  readonly #short = new Uint8Array(SHORT_BYTES);
  readonly #part: Part = newPart();

  spanOf(text: string): Span {
    const { length } = text;
    const part = length > SHORT_BYTES ? newPart() : this.#part;
    const source = length > SHORT_BYTES ? new Uint8Array(length) : this.#short;
    for (let at = 0; at < length; at++) source[at] = text.charCodeAt(at);
    part.source = source;
    part.bytes = length;
    return part;
  }
}

const KEY = new Scratch();
const VALUE = new Scratch();

function spells({ source, at, bytes }: Span, text: string): boolean {
  if (bytes !== text.length) return false;
  for (let n = 0; n < bytes; n++) if (source[at + n] !== text.charCodeAt(n)) return false;
  return true;
}

export class IndexTree extends StoredTree {
  constructor(state: StoreState) {
    super(storedSpace(state), derivedRoot(state.pages));
  }

  /** What the cells count towards the quota. The first cell belongs to no index. */
  get quotaBytes(): number {
    return this.root === 0 ? 0 : this.bytes - CELL_OVERHEAD_BYTES;
  }

  /** The cell's value, which is valid until the cursor moves. Null: there is no such cell. */
  get(key: string): Span | null {
    return this.root !== 0 && this.find(KEY.spanOf(key)) ? this.value : null;
  }

  has(key: string, value: string): boolean {
    const stored = this.get(key);
    return stored !== null && spells(stored, value);
  }

  totalsOf(definition: Definition): Totals {
    return totalsIn(definition, this.get(headOf(definition) + KIND.TOTALS));
  }

  /** What follows `start` in each key that begins with it. The cursor stands at that cell, and the caller may change the tree. */
  *keysAfter(start: string): Generator<string, void> {
    for (let from = start; this.rankOf(from) < this.count;) {
      const cell = textIn(this.key);
      if (!cell.startsWith(start)) return;
      yield cell.slice(start.length);
      from = `${cell}\x00`;
    }
  }

  /** The first keys that wait to become partial documents of this index. */
  waitingIn(definition: Definition, most: number): string[] {
    return [...this.keysAfter(headOf(definition) + KIND.WAITING).take(most)];
  }

  /** What one index counts towards the quota. */
  bytesOfIndex(definition: Definition): number {
    const head = headOf(definition);
    const { vectorBytes, correctionBytes } = this.totalsOf(definition);
    return this.bytesOf(head, head + KIND.END) + vectorBytes + correctionBytes;
  }

  /** Moves to the first cell from this key on, which must exist. */
  moveFrom(key: string): void {
    this.locate(KEY.spanOf(key));
    if (this.at < this.end) this.load();
    else this.seek(this.rank);
  }

  /** Moves to the first cell from this key on, if there is one. Returns its rank, or `count`. */
  rankOf(key: string): number {
    return this.root === 0 ? 0 : this.seekFrom(KEY.spanOf(key));
  }

  /** The cells from `low` on, and before `high`. */
  ranksOf(low: string, high: string): Ranks {
    if (low >= high) return { from: 0, to: 0 };
    const to = this.rankOf(high);
    return { from: this.rankOf(low), to };
  }

  /** What those cells count towards the quota. */
  bytesOf(low: string, high: string): number {
    return this.root === 0 ? 0 : this.#bytesBefore(high) - this.#bytesBefore(low);
  }

  /** Adds the cell or replaces its value. It changes no page if the cell is there already. */
  put(key: string, value: string): void {
    const sought = this.#prepare(key);
    this.space.budget.spent += value.length;
    if (this.locate(sought)) {
      this.load();
      if (spells(this.value, value)) return;
      this.cut();
      this.locate(sought);
    }
    insertIntoLeaf(this, sought, VALUE.spanOf(value));
  }

  /** Adds the cell or replaces its value, where it lies. */
  putSpan(key: string, value: Span): void {
    const sought = this.#prepare(key);
    if (this.locate(sought) && this.load()) this.replaceEnd(this.value.bytes, value);
    else insertIntoLeaf(this, sought, value);
  }

  /** Replaces so many of the last bytes of the current cell's value. The cursor is nowhere afterwards. */
  replaceEnd(bytes: number, end: Span): void {
    if (replaceInLeaf(this, bytes, end)) return;
    const { key, value } = this;
    const keyCopy = spanOf(viewOf(key).slice());
    const whole = concatBytes([viewOf(value).subarray(0, value.bytes - bytes), viewOf(end)]);
    cutFromLeaf(this, 1);
    insertIntoLeaf(this, keyCopy, spanOf(whole));
  }

  /** Creates the tree if it is missing, and returns the key's bytes. */
  #prepare(key: string): Span {
    if (this.root === 0) {
      this.create();
      setDerivedRoot(this.space.pages, this.root);
    }
    return KEY.spanOf(key);
  }

  delete(key: string): void {
    if (this.root !== 0 && this.locate(KEY.spanOf(key))) this.cut();
  }

  /** Its cost does not depend on the number of cells. Later entries free their pages. */
  deleteRange(low: string, high: string): void {
    const { from, to } = this.ranksOf(low, high);
    if (from < to) cutRange(this, from, to);
  }

  #bytesBefore(key: string): number {
    const { pages } = this.space;
    this.locate(KEY.spanOf(key));
    let sum = 0;
    for (let depth = 0; depth < this.depth; depth++) {
      const address = this.addresses[depth]!;
      const first = pages.pageAt(address) + PAGE.BODY + CHILD.BYTES;
      for (let slot = 0; slot < this.slots[depth]!; slot++) {
        sum += getU48(pages.slab.bytesAt(address), first + slot * this.childBytes);
      }
    }
    for (let at = this.start; at < this.at; at += getU16(this.leaf, at)) {
      sum += quotaOfCell(this.leaf, at, this.headBytes);
    }
    return sum;
  }
}
