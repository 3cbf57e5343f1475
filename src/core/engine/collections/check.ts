/** The invariants of all trees, for `checkWholeStore`. */

import { assert } from '../../../base/assert.ts';
import { getU16, getU32 } from '../../../base/bytes.ts';
import { CATALOG, DATABASES, PAGES } from '../../types.ts';
import type { StoreState } from '../state.ts';
import { recordsOf } from '../stored-records.ts';
import { TableIterator } from '../table/iterator.ts';
import type { Table } from '../table/table.ts';
import { addOwned, derivedRoot, namesRoot, ROOTS_AT, stackIn } from './garbage.ts';
import {
  CHILD,
  cellHeadOf,
  childBytesOf,
  getU48,
  IS_TRIMMED_AT,
  META_ID,
  PAGE,
  PAGE_BYTES,
  quotaOfCell,
  trimmedBytesOf,
} from './page.ts';
import type { Pages } from './page-table.ts';
import { rootsOfTyped } from './typed-value.ts';

/** Every record of table PAGES belongs to exactly one key, an index or the side space, or is garbage. */
export function checkTrees({ pages, tables, hooks }: StoreState): void {
  if (pages.isUnused) return;
  const bytes = pages.slab.bytesAt(pages.meta());
  const meta = pages.pageAt(pages.meta());
  const left = stackIn(bytes, meta);
  for (let database = 0; database < DATABASES; database++) {
    const first = getU32(bytes, meta + ROOTS_AT + 4 * database);
    const roots = rootsIn(tables.find((table) => table.database === database));
    checkRoots(pages, first, roots);
    if (first !== 0) left.push(first);
  }
  for (const names of [namesRoot(pages), derivedRoot(pages), hooks.sideSpace?.root ?? 0]) {
    if (names === 0) continue;
    checkRoots(pages, names, new Set([names]));
    left.push(names);
  }
  left.push(...rootsIn(tables.find(({ database }) => database === CATALOG)));
  const seen = [META_ID];
  while (left.length > 0) {
    const id = left.pop()!;
    assert(pages.addressOf(id) !== 0, 'internal', 'a page refers to a missing one');
    seen.push(id);
    addOwned(pages, id, left, seen);
  }
  const table = tables.find(({ database }) => database === PAGES)!;
  const walk = new TableIterator(table);
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    const isCurrent = pages.addressOf(pages.idAt(walk.address)) === walk.address;
    assert(isCurrent, 'internal', 'a page is remembered at an old address');
  }
  assert(new Set(seen).size === seen.length, 'internal', 'a page has two owners');
  assert(seen.length === table.keys, 'memory-bound', 'a page has no owner');
}

function rootsIn(table: Table | undefined): Set<number> {
  const roots = new Set<number>();
  if (table === undefined) return roots;
  for (const record of recordsOf(table)) {
    if (!record.isTyped) continue;
    for (const root of rootsOfTyped(record.bytes, record.valueAt)) roots.add(root);
  }
  return roots;
}

function checkRoots(pages: Pages, first: number, roots: Set<number>): void {
  for (let id = first, previous = 0; id !== 0;) {
    assert(roots.delete(id), 'memory-bound', 'a tree has no key');
    const address = pages.addressOf(id);
    const bytes = pages.slab.bytesAt(address);
    const page = pages.pageAt(address);
    assert(getU32(bytes, page + PAGE.PREVIOUS) === previous, 'internal', 'roots badly linked');
    checkPage(pages, id, bytes[page + PAGE.LEVEL]!);
    previous = id;
    id = getU32(bytes, page + PAGE.NEXT);
  }
  assert(roots.size === 0, 'internal', 'a tree is not in the list of its database');
}

/** Returns the subtree's cells and their flat bytes. */
function checkPage(pages: Pages, id: number, level: number): [number, number] {
  const address = pages.addressOf(id);
  const bytes = pages.slab.bytesAt(address);
  const page = pages.pageAt(address);
  const order = bytes[page + PAGE.ORDER]!;
  assert(bytes[page + PAGE.LEVEL] === level, 'internal', 'a page at the wrong level');
  let [at, count, quota] = [page + PAGE.BODY, 0, 0];
  for (let cells = getU16(bytes, page + PAGE.CELLS); cells > 0; cells--) {
    const [below, belowQuota] =
      level === 0
        ? [1, quotaOfCell(bytes, at, cellHeadOf(order))]
        : checkPage(pages, getU32(bytes, at), level - 1);
    const isCounted =
      level === 0 ||
      (getU32(bytes, at + CHILD.COUNT) === below && getU48(bytes, at + CHILD.BYTES) === belowQuota);
    assert(isCounted, 'internal', 'a subtree is miscounted');
    count += below;
    quota += belowQuota;
    at += level === 0 ? getU16(bytes, at) : childBytesOf(order);
  }
  assert(count > 0, 'internal', 'an empty page');
  assert(
    at === page + PAGE.BODY + getU16(bytes, page + PAGE.USED),
    'internal',
    'a page is misread',
  );
  const size = pages.sizeAt(address);
  const mayBeWhole =
    pages.slab.bytesAt(pages.meta())[pages.pageAt(pages.meta()) + IS_TRIMMED_AT] === 0;
  const isTrimmed = pages.areTrimmed && size === trimmedBytesOf(bytes, page);
  assert(
    isTrimmed || (mayBeWhole && size === PAGE_BYTES),
    'memory-bound',
    'a page has the wrong size',
  );
  const isClean = bytes.subarray(at, page + size).every((byte) => byte === 0);
  assert(isClean, 'internal', 'a page keeps removed data');
  return [count, quota];
}
