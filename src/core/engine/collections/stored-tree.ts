/**
 * A tree that belongs to no client's key. Its first cell has an empty key, so it is never empty.
 * Its user commits the pages, and makes a new cursor after a change was undone.
 */
import { getU16, getU32 } from '../../../base/bytes.ts';
import { EMPTY, ORDER, type Span } from '../../commands/collection.ts';
import { Cursor, type Workspace } from './cursor.ts';
import { CHILD, getU48, PAGE, quotaOfCell } from './page.ts';
import { cutFromLeaf, cutRange, insertIntoLeaf, rebalance } from './reshape.ts';

export class StoredTree extends Cursor {
  /** `root` is 0 if the tree does not exist yet. */
  constructor(space: Workspace, root: number) {
    super(space, ORDER.BYTES);
    const { pages } = space;
    this.setRoot(root);
    if (root === 0) return;
    const address = pages.addressOf(root);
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

  create(): void {
    const { pages } = this.space;
    const address = pages.createPage();
    pages.slab.bytesAt(address)[pages.pageAt(address) + PAGE.ORDER] = ORDER.BYTES;
    this.setRoot(pages.idAt(address));
    this.insert(EMPTY);
  }

  /** The key must be new. */
  insert(key: Span): void {
    this.locate(key);
    insertIntoLeaf(this, key, EMPTY);
  }

  /** Removes the cell at the cursor. */
  cut(): void {
    if (this.end - this.start > getU16(this.leaf, this.start)) {
      cutFromLeaf(this, 1);
      rebalance(this);
    } else {
      const { rank } = this;
      cutRange(this, rank, rank + 1);
    }
  }
}
