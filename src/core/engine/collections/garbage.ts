/**
 * Frees trees a few pages at a time. Pages are in the digest, so this is replicated work.
 *
 * 1. The meta page has a stack of pages to free. Freeing one pushes its children. A full stack
 *    moves into a page of its own, whose id is then the only one on it.
 * 2. The roots of each database form a list. So a flush pushes only the first root, and freeing a
 *    root pushes the next. The catalog is never flushed, so its roots are in no list.
 *
 *   meta page   2 u16 ids on the stack · 4 u32 next id · 8 u32 root of the indexed names
 *               12 u32 root of the derived data · 16 u32 first root of each database · 80 ids
 */
import { getU16, getU32, putU16, putU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import type { Job } from '../../budget/job.ts';
import { DATABASES } from '../../types.ts';
import type { StoreState } from '../state.ts';
import { compactSome } from '../table/reclaim.ts';
import { joinChildren } from './joins.ts';
import { hasOldPages, openOldPages } from './old-pages.ts';
import {
  addBlobs,
  cellHeadOf,
  childBytesOf,
  IS_TRIMMED_AT,
  PAGE,
  PAGE_BYTES,
  STACK_LEVEL,
} from './page.ts';
import type { Pages } from './page-table.ts';

/** Each entry frees this many records, plus two for each that it has added. */
export const FREED_PER_ENTRY = 1024;
const MOVES_PER_PAGE = 2;

const NAMES_ROOT_AT = 8;
const DERIVED_ROOT_AT = 12;
export const ROOTS_AT = PAGE.BODY;
const STACK_AT = ROOTS_AT + 4 * DATABASES;
const STACK_IDS_MAX = Math.floor((PAGE_BYTES - STACK_AT) / 4);

function readField(pages: Pages, address: number, offset: number): number {
  return getU32(pages.slab.bytesAt(address), pages.pageAt(address) + offset);
}

function writeField(pages: Pages, address: number, offset: number, id: number): void {
  const at = pages.pageAt(address) + offset;
  pages.changePart(address, at, 4);
  putU32(pages.slab.bytesAt(address), at, id);
}

/** The root of the tree of ordered names, which is in no list. 0: there is none yet. */
export const namesRoot = (pages: Pages): number =>
  pages.isUnused ? 0 : readField(pages, pages.meta(), NAMES_ROOT_AT);

export function setNamesRoot(pages: Pages, root: number): void {
  writeField(pages, pages.meta(), NAMES_ROOT_AT, root);
}

/** The same for the tree of derived data (../roles.ts). */
export const derivedRoot = (pages: Pages): number =>
  pages.isUnused ? 0 : readField(pages, pages.meta(), DERIVED_ROOT_AT);

export function setDerivedRoot(pages: Pages, root: number): void {
  writeField(pages, pages.meta(), DERIVED_ROOT_AT, root);
}

export function linkRoot(pages: Pages, root: number, database: number): void {
  if (database >= DATABASES) return;
  const meta = pages.meta();
  const first = readField(pages, meta, ROOTS_AT + 4 * database);
  if (first !== 0) writeField(pages, pages.addressOf(first), PAGE.PREVIOUS, root);
  writeField(pages, pages.addressOf(root), PAGE.NEXT, first);
  writeField(pages, meta, ROOTS_AT + 4 * database, root);
}

export function unlinkRoot(pages: Pages, root: number, database: number): void {
  if (database >= DATABASES) return;
  const address = pages.addressOf(root);
  const previous = readField(pages, address, PAGE.PREVIOUS);
  const next = readField(pages, address, PAGE.NEXT);
  if (previous === 0) writeField(pages, pages.meta(), ROOTS_AT + 4 * database, next);
  else writeField(pages, pages.addressOf(previous), PAGE.NEXT, next);
  if (next !== 0) writeField(pages, pages.addressOf(next), PAGE.PREVIOUS, previous);
  writeField(pages, address, PAGE.PREVIOUS, 0);
  writeField(pages, address, PAGE.NEXT, 0);
}

export function dropTree(pages: Pages, root: number, database: number): void {
  unlinkRoot(pages, root, database);
  dropSubtree(pages, root);
}

export function dropDatabase(pages: Pages, database: number): void {
  const first = pages.isUnused ? 0 : readField(pages, pages.meta(), ROOTS_AT + 4 * database);
  if (first === 0) return;
  writeField(pages, pages.meta(), ROOTS_AT + 4 * database, 0);
  dropSubtree(pages, first);
}

export function dropSubtree(pages: Pages, id: number): void {
  const meta = pages.meta();
  const bytes = pages.slab.bytesAt(meta);
  const at = pages.change(meta);
  let count = getU16(bytes, at + PAGE.CELLS);
  if (count === STACK_IDS_MAX) {
    const full = pages.createPage();
    // A full store must not take this page for a written collection.
    pages.requestPages--;
    const target = pages.slab.bytesAt(full);
    const to = pages.pageAt(full);
    target[to + PAGE.LEVEL] = STACK_LEVEL;
    putU16(target, to + PAGE.CELLS, count);
    copyBytes(target, to + STACK_AT, bytes, at + STACK_AT, 4 * count);
    putU32(bytes, at + STACK_AT, pages.idAt(full));
    count = 1;
  }
  putU32(bytes, at + STACK_AT + 4 * count, id);
  putU16(bytes, at + PAGE.CELLS, count + 1);
}

export function hasGarbage({ pages }: StoreState): boolean {
  if (pages.isUnused) return false;
  const meta = pages.meta();
  return getU16(pages.slab.bytesAt(meta), pages.pageAt(meta) + PAGE.CELLS) > 0;
}

/** Whether the next entry would free or trim pages. Every turn asks, so it finds the meta page once. */
export function hasPagesToTidy({ pages }: StoreState): boolean {
  if (pages.count === 0) return false;
  const meta = pages.meta();
  const bytes = pages.slab.bytesAt(meta);
  const at = pages.pageAt(meta);
  return (
    getU16(bytes, at + PAGE.CELLS) > 0 || (bytes[at + IS_TRIMMED_AT] === 0 && pages.areTrimmed)
  );
}

/** The ids on the stack in the page at `at`. */
export const stackIn = (bytes: Uint8Array, at: number): number[] =>
  Array.from({ length: getU16(bytes, at + PAGE.CELLS) }, (_, n) =>
    getU32(bytes, at + STACK_AT + 4 * n),
  );

/** Appends the ids of the pages and of the blobs that go when this page is freed. */
export function addOwned(pages: Pages, id: number, owned: number[], blobs: number[]): void {
  const address = pages.addressOf(id);
  const bytes = pages.slab.bytesAt(address);
  const at = pages.pageAt(address);
  const level = bytes[at + PAGE.LEVEL]!;
  const order = bytes[at + PAGE.ORDER]!;
  const next = getU32(bytes, at + PAGE.NEXT);
  if (next !== 0) owned.push(next);
  if (level === STACK_LEVEL) owned.push(...stackIn(bytes, at));
  const end = at + PAGE.BODY + getU16(bytes, at + PAGE.USED);
  for (let cell = at + PAGE.BODY; cell < end;) {
    if (level === 0) addBlobs(blobs, bytes, cell, cellHeadOf(order));
    else owned.push(getU32(bytes, cell));
    cell += level === 0 ? getU16(bytes, cell) : childBytesOf(order);
  }
}

/** Frees the page on top of the stack. Returns how many records that frees. */
function freeOne(pages: Pages): number {
  const meta = pages.meta();
  const bytes = pages.slab.bytesAt(meta);
  const at = pages.change(meta);
  const count = getU16(bytes, at + PAGE.CELLS) - 1;
  const id = getU32(bytes, at + STACK_AT + 4 * count);
  putU16(bytes, at + PAGE.CELLS, count);
  const { freedBlobs } = pages;
  const blobsBefore = freedBlobs.length;
  const owned: number[] = [];
  addOwned(pages, id, owned, freedBlobs);
  for (const child of owned) dropSubtree(pages, child);
  pages.freePage(id);
  return 1 + freedBlobs.length - blobsBefore;
}

/** No freed page may be left, because its children may have another parent by now. */
function* joinSparseLeaves(state: StoreState): Job {
  const { pages, budget, slab } = state;
  for (const id of pages.sparseParents) {
    joinChildren(pages, id);
    pages.commit();
    while (pages.removeFreed()) if (slab.isFragmented()) compactSome(state, MOVES_PER_PAGE);
    budget.spent += 4 * PAGE_BYTES;
    if (budget.isSpent) yield;
  }
  pages.sparseParents.clear();
}

/** What an entry does for the pages after its commands. It yields when the budget is spent. */
export function* endEntry(state: StoreState): Job {
  const { pages, budget } = state;
  const isUntidy = hasPagesToTidy(state);
  let left = isUntidy ? FREED_PER_ENTRY + 2 * pages.added : 0;
  while (left > 0 && hasGarbage(state)) {
    left -= freeOne(pages);
    budget.spent += PAGE_BYTES;
    if (budget.isSpent) yield;
  }
  pages.commit();
  while (pages.removeFreed()) if (budget.isSpent) yield;
  if (pages.sparseParents.size > 0) yield* joinSparseLeaves(state);
  if (isUntidy && hasOldPages(state)) yield* openOldPages(state);
  while (pages.seal()) {
    // One command can move many pages, and each leaves a free slot behind.
    if (state.slab.isFragmented()) compactSome(state, MOVES_PER_PAGE);
    if (budget.isSpent) yield;
  }
}
