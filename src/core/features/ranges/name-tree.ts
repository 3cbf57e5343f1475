/**
 * One tree holds the names of all indexed keys. A cell's key is the id of its index, and then the
 * name without the index's prefix.
 */

import { compareBytes } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { type Ranks, type Span, spanOf } from '../../commands/collection.ts';
import { newPart, type Part, type Workspace } from '../../engine/collections/cursor.ts';
import { namesRoot, setNamesRoot } from '../../engine/collections/garbage.ts';
import { cutRange } from '../../engine/collections/reshape.ts';
import { StoredTree } from '../../engine/collections/stored-tree.ts';
import { STORED_KEY_BYTES_MAX } from '../../types.ts';
import { type Declared, INDEX_PREFIX_BYTES_MAX, startsWith } from './declared.ts';
import type { Bounds } from './ordered-keys.ts';

/** A bound may be one byte longer than a key. */
const BUFFER_BYTES = STORED_KEY_BYTES_MAX + INDEX_PREFIX_BYTES_MAX;

function newBuffer(): Part {
  const part = newPart();
  part.source = new Uint8Array(BUFFER_BYTES);
  return part;
}

export class NameTree extends StoredTree {
  readonly #sought = newBuffer();
  readonly #name = newBuffer();

  constructor(space: Workspace) {
    super(space, namesRoot(space.pages));
  }

  has(index: Declared, name: Span): boolean {
    return this.locate(this.#cellKey(index, name));
  }

  /** The name must be new. */
  add(index: Declared, name: Span): void {
    if (this.root === 0) {
      this.create();
      setNamesRoot(this.space.pages, this.root);
    }
    this.insert(this.#cellKey(index, name));
  }

  remove(index: Declared, name: Span): void {
    if (this.has(index, name)) this.cut();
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
}
