/**
 * Trims the pages that were written below feature level 6, a few in each entry (ADR 0032). Pages are
 * in the digest, so this is replicated work.
 *
 * The pass visits table PAGES in the order of its hashes, which no change to a tree disturbs. That
 * table does not tell pages from blobs. So a blob that has a page's size and looks like one loses
 * zeros at its end too, and a cursor adds them when it reads the blob.
 */
import { getU32, putU32 } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { PAGES } from '../../types.ts';
import { tableOf } from '../databases.ts';
import type { StoreState } from '../state.ts';
import { TableIterator } from '../table/iterator.ts';
import { PageHash } from '../table/key-hash.ts';
import { IS_TRIMMED_AT, META_ID, PAGE_BYTES, trimmedBytesOf } from './page.ts';
import type { Pages } from './page-table.ts';

export const VISITED_PER_ENTRY = 256;
/** The meta page has the hash at which the pass goes on. */
const NEXT_HASH_AT = 12;

export function hasOldPages({ pages }: StoreState): boolean {
  if (pages.count === 0) return false;
  const meta = pages.meta();
  return pages.slab.bytesAt(meta)[pages.pageAt(meta) + IS_TRIMMED_AT] === 0 && pages.areTrimmed;
}

/** Opens the next old pages, so that `Pages.seal` trims them. No freed record may be left. */
export function* openOldPages(state: StoreState): Job {
  const { pages, budget } = state;
  for (const id of takeNextIds(state)) {
    const address = pages.addressOf(id);
    if (id !== META_ID && canBeTrimmed(pages, address)) pages.touch(address);
    budget.spent += WORK.KEY + PAGE_BYTES;
    if (budget.isSpent) yield;
  }
  pages.commit();
}

function takeNextIds(state: StoreState): number[] {
  const { pages } = state;
  const bytes = pages.slab.bytesAt(pages.meta());
  const meta = pages.change(pages.meta());
  const walk = new TableIterator(tableOf(state, PAGES));
  const ids: number[] = [];
  walk.seek(getU32(bytes, meta + NEXT_HASH_AT), 0);
  for (; walk.address !== 0 && ids.length < VISITED_PER_ENTRY; walk.next()) {
    ids.push(pages.idAt(walk.address));
  }
  const isDone = walk.address === 0;
  putU32(bytes, meta + NEXT_HASH_AT, isDone ? 0 : PageHash.highOf(pages.idAt(walk.address)));
  bytes[meta + IS_TRIMMED_AT] = Number(isDone);
  pages.commit();
  return ids;
}

function canBeTrimmed(pages: Pages, address: number): boolean {
  if (pages.sizeAt(address) !== PAGE_BYTES) return false;
  const bytes = pages.slab.bytesAt(address);
  const page = pages.pageAt(address);
  const size = trimmedBytesOf(bytes, page);
  for (let at = page + size; at < page + PAGE_BYTES; at++) if (bytes[at] !== 0) return false;
  return size < PAGE_BYTES;
}
