/**
 * One tree holds the names of all indexed keys. A cell's key is the id of its index, and then the
 * name without the index's prefix. The first cell has an empty key, so the tree is never empty.
 *
 * It changes only where nothing can be undone. Its user commits the pages.
 */
import { compareBytes, getU16, getU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { EMPTY, ORDER, type Span, spanOf } from '../../commands/collections/collection.ts';
import {
  type Declared,
  INDEX_PREFIX_BYTES_MAX,
  startsWith,
} from '../../commands/ranges/declared.ts';
import type { Bounds } from '../../commands/ranges/ordered-keys.ts';
import { KEY_BYTES_MAX } from '../../types.ts';
import { Cursor, newPart, type Part, type Workspace } from '../collections/cursor.ts';
import { namesRoot, setNamesRoot } from '../collections/garbage.ts';
import { CHILD, getU48, PAGE, quotaOfCell } from '../collections/page.ts';
import { cutFromLeaf, cutRange, insertIntoLeaf, rebalance } from '../collections/reshape.ts';

/** The ranks [from, to). */
export interface Ranks {
  readonly from: number;
  readonly to: number;
}

/** A bound may be one byte longer than a key. */
const BUFFER_BYTES = KEY_BYTES_MAX + INDEX_PREFIX_BYTES_MAX;

function newBuffer(): Part {
  const part = newPart();
  part.source = new Uint8Array(BUFFER_BYTES);
  return part;
}

export class NameTree extends Cursor {
  readonly #sought = newBuffer();
  readonly #name = newBuffer();

  constructor(space: Workspace) {
    super(space, ORDER.BYTES);
    const { pages } = space;
    this.setRoot(namesRoot(pages));
    if (this.root === 0) return;
    const address = pages.addressOf(this.root);
    const bytes = pages.slab.bytesAt(address);
    const page = pages.pageAt(address);
    const isLeaf = bytes[page + PAGE.LEVEL] === 0;
    let at = page + PAGE.BODY;
    for (let left = getU16(bytes, page + PAGE.CELLS); left > 0; left--) {
      this.count += isLeaf ? 1 : getU32(bytes, at + CHILD.COUNT);
      this.bytes += isLeaf
        ? quotaOfCell(bytes, at, this.headBytes)
        : getU48(bytes, at + CHILD.BYTES);
      at += isLeaf ? getU16(bytes, at) : this.childBytes;
    }
  }

  has(index: Declared, name: Span): boolean {
    return this.locate(this.#cellKey(index, name));
  }

  /** The name must be new. */
  add(index: Declared, name: Span): void {
    if (this.root === 0) this.#create();
    this.has(index, name);
    insertIntoLeaf(this, this.#sought, EMPTY);
  }

  remove(index: Declared, name: Span): void {
    if (!this.has(index, name)) return;
    if (this.end - this.start > getU16(this.leaf, this.start)) {
      cutFromLeaf(this, 1);
      rebalance(this);
    } else {
      const { rank } = this;
      cutRange(this, rank, rank + 1);
    }
  }

  /** Its cost does not depend on the number of names. */
  clear(index: Declared): void {
    const { from, to } = this.ranksOf(index, { low: index.prefix, high: null });
    if (from < to) cutRange(this, from, to);
  }

  ranksOf(index: Declared, { low, high }: Bounds): Ranks {
    const isEmpty = this.root === 0 || (high !== null && compareBytes(low, high) >= 0);
    if (isEmpty) return { from: 0, to: 0 };
    return { from: this.#rankOf(index, low), to: this.#rankOf(index, high) };
  }

  /** The whole name in the current cell. It is valid until the next call. */
  nameIn({ prefix }: Declared): Span {
    const name = this.#name;
    const { source, at, bytes } = this.key;
    copyBytes(name.source, 0, prefix, 0, prefix.length);
    copyBytes(name.source, prefix.length, source, at + 1, bytes - 1);
    name.bytes = prefix.length + bytes - 1;
    return name;
  }

  /** A bound without the prefix is beyond all its keys. */
  #rankOf(index: Declared, bound: Uint8Array | null): number {
    const name = bound === null ? null : spanOf(bound);
    if (name !== null && startsWith(name, index.prefix)) this.has(index, name);
    else this.locate(spanOf(Uint8Array.of(index.id + 1)));
    return this.rank;
  }

  #cellKey({ id, prefix }: Declared, { source, at, bytes }: Span): Span {
    const key = this.#sought;
    key.source[0] = id;
    key.bytes = 1 + bytes - prefix.length;
    copyBytes(key.source, 1, source, at + prefix.length, bytes - prefix.length);
    return key;
  }

  #create(): void {
    const { pages } = this.space;
    const address = pages.createPage();
    pages.slab.bytesAt(address)[pages.pageAt(address) + PAGE.ORDER] = ORDER.BYTES;
    this.setRoot(pages.idAt(address));
    setNamesRoot(pages, this.root);
    this.locate(EMPTY);
    insertIntoLeaf(this, EMPTY, EMPTY);
  }
}
