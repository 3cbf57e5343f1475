/**
 * Lays out a new bbolt database from the sizes of its entries, so that it can be written front to back.
 *
 *   meta, meta, an empty free list │ for each bucket: its leaves, then its branches │ the root bucket
 */
import { putU16, putU32, putU64 } from '../../../base/bytes.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import {
  BRANCH,
  BUCKET_BYTES,
  ELEMENT_BYTES,
  FORMAT_VERSION,
  IS_BUCKET,
  LEAF,
  MAGIC,
  META,
  META_PAGES,
  metaChecksum,
  PAGE,
  PAGE_KIND,
  wordsOf,
} from './format.ts';

export const PAGE_BYTES = 4096;
/** Leaves of one page would double the file for values of 2 KiB. bbolt splits a leaf when it changes. */
const LEAF_BYTES = 16 * PAGE_BYTES;
const CHILDREN_MAX = 100;
const FREE_LIST_PAGE = META_PAGES;

/** A bucket's entries, in the order of their keys. */
export interface Entries {
  readonly count: number;
  keyAt(index: number): Uint8Array;
  valueBytesAt(index: number): number;
  /** Returns an entry's value. The caller asks once for each entry, in order. */
  valueAt(index: number): Uint8Array;
}

export interface TreeNode {
  readonly page: number;
  readonly pages: number;
  readonly entries: Entries;
  /** The node and its descendants have the entries [`from`, `to`). */
  readonly from: number;
  readonly to: number;
  /** A leaf has no children. */
  readonly children: readonly TreeNode[];
}

export const entriesOf = (pairs: readonly (readonly [string, Uint8Array])[]): Entries => ({
  count: pairs.length,
  keyAt: (index) => latin1Bytes(pairs[index]![0]),
  valueBytesAt: (index) => pairs[index]![1].length,
  valueAt: (index) => pairs[index]![1],
});

export class BoltLayout {
  /** In the order of their pages. They follow `head()`. */
  readonly nodes: TreeNode[] = [];
  /** The length of the database. */
  pages = FREE_LIST_PAGE + 1;
  readonly #root: TreeNode;

  constructor(buckets: Readonly<Record<string, Entries>>) {
    const pairs = Object.keys(buckets)
      .sort()
      .map((name) => {
        const value = new Uint8Array(BUCKET_BYTES);
        putU64(value, 0, this.#addTree(buckets[name]!).page);
        return [name, value] as const;
      });
    this.#root = this.#addTree(entriesOf(pairs));
  }

  head(): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array((FREE_LIST_PAGE + 1) * PAGE_BYTES);
    for (let id = 0; id < META_PAGES; id++) {
      const page = bytes.subarray(id * PAGE_BYTES);
      beginPage(page, id, PAGE_KIND.META);
      putU32(page, META.MAGIC, MAGIC);
      putU32(page, META.VERSION, FORMAT_VERSION);
      putU32(page, META.PAGE_BYTES, PAGE_BYTES);
      putU64(page, META.ROOT, this.#root.page);
      putU64(page, META.FREE_LIST, FREE_LIST_PAGE);
      putU64(page, META.PAGES, this.pages);
      putU64(page, META.TRANSACTION, id);
      wordsOf(page).setBigUint64(META.CHECKSUM, metaChecksum(page), true);
    }
    beginPage(bytes.subarray(FREE_LIST_PAGE * PAGE_BYTES), FREE_LIST_PAGE, PAGE_KIND.FREE_LIST);
    return bytes;
  }

  /** Writes a node at the start of `bytes`, which must be zeros. */
  write({ page, pages, entries, from, to, children }: TreeNode, bytes: Uint8Array): void {
    const count = children.length || to - from;
    beginPage(bytes, page, children.length > 0 ? PAGE_KIND.BRANCH : PAGE_KIND.LEAF);
    putU16(bytes, PAGE.COUNT, count);
    putU32(bytes, PAGE.OVERFLOW, pages - 1);
    let at = PAGE.BYTES + count * ELEMENT_BYTES;
    for (let place = 0; place < count; place++) {
      const element = PAGE.BYTES + place * ELEMENT_BYTES;
      const child = children[place];
      const key = entries.keyAt(child?.from ?? from + place);
      const { OFFSET, KEY_BYTES } = child === undefined ? LEAF : BRANCH;
      putU32(bytes, element + OFFSET, at - element);
      putU32(bytes, element + KEY_BYTES, key.length);
      bytes.set(key, at);
      at += key.length;
      if (child !== undefined) putU64(bytes, element + BRANCH.CHILD, child.page);
      else {
        const value = entries.valueAt(from + place);
        putU32(bytes, element + LEAF.FLAGS, entries === this.#root.entries ? IS_BUCKET : 0);
        putU32(bytes, element + LEAF.VALUE_BYTES, value.length);
        bytes.set(value, at);
        at += value.length;
      }
    }
  }

  /** Returns its root. */
  #addTree(entries: Entries): TreeNode {
    let level = this.#addLeaves(entries);
    while (level.length > 1) level = this.#addBranches(level);
    return level[0]!;
  }

  #addLeaves(entries: Entries): TreeNode[] {
    const leaves: TreeNode[] = [];
    let [from, bytes] = [0, 0];
    for (let to = 0; to < entries.count; to++) {
      const added = ELEMENT_BYTES + entries.keyAt(to).length + entries.valueBytesAt(to);
      if (to > from && PAGE.BYTES + bytes + added > LEAF_BYTES) {
        leaves.push(this.#add({ entries, from, to, children: [] }, bytes));
        [from, bytes] = [to, 0];
      }
      bytes += added;
    }
    leaves.push(this.#add({ entries, from, to: entries.count, children: [] }, bytes));
    return leaves;
  }

  /** The branches get equal shares, because bbolt panics at a branch with a single child. */
  #addBranches(level: readonly TreeNode[]): TreeNode[] {
    const length = Math.ceil(level.length / CHILDREN_MAX);
    const startOf = (branch: number): number => Math.floor((branch * level.length) / length);
    return Array.from({ length }, (_, branch) => {
      const children = level.slice(startOf(branch), startOf(branch + 1));
      const { entries, from } = children[0]!;
      let bytes = 0;
      for (const child of children) bytes += ELEMENT_BYTES + entries.keyAt(child.from).length;
      return this.#add({ entries, from, to: children.at(-1)!.to, children }, bytes);
    });
  }

  #add(content: Omit<TreeNode, 'page' | 'pages'>, bytes: number): TreeNode {
    const node = {
      page: this.pages,
      pages: Math.ceil((PAGE.BYTES + bytes) / PAGE_BYTES),
      ...content,
    };
    this.pages += node.pages;
    this.nodes.push(node);
    return node;
  }
}

function beginPage(bytes: Uint8Array, id: number, kind: number): void {
  putU64(bytes, PAGE.ID, id);
  putU16(bytes, PAGE.KIND, kind);
}
