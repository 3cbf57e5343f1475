/**
 * Lets a scan visit only the keys with its prefix, if an index has them and that costs less than the
 * whole table. They still come in hash order, so a cursor is valid with and without the index.
 */

import { compareBytes } from '../../../base/bytes.ts';
import { Heap } from '../../../base/heap.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { spanOf } from '../../commands/collection.ts';
import type { Hashed, Records } from '../../engine/table/iterator.ts';
import { recordKeyAt, recordKeyBytes } from '../../engine/table/record.ts';
import type { Slab } from '../../engine/table/slab.ts';
import type { Draft } from '../../engine/transactions/draft.ts';
import { compareHashes } from '../../engine/transactions/key-walk.ts';
import { SCAN_KEYS_MAX } from '../../transaction.ts';
import { KEY_BYTES_MAX } from '../../types.ts';
import { COMPLETE, indexFor } from './declared.ts';
import { indexesOf } from './key-indexes.ts';
import { boundsOf } from './ordered-keys.ts';

interface Found extends Hashed {
  readonly address: number;
}

function nameAt(slab: Slab, { address }: Found): Uint8Array {
  const bytes = slab.bytesAt(address);
  const at = recordKeyAt(bytes, slab.offsetAt(address));
  return bytes.subarray(at, at + recordKeyBytes(bytes, slab.offsetAt(address)));
}

/** The records from a hash on. Null: walk the table. It yields when the budget is spent. */
export function* recordsWith(
  draft: Draft,
  prefix: Uint8Array,
  from: Hashed,
  pageKeys: number,
): Job<Records | null> {
  const { table, budget } = draft;
  const indexes = indexesOf(draft.store);
  const index = indexFor(indexes.declared, draft.database, spanOf(prefix));
  const isPrefix = prefix.length > 0 && prefix.length <= KEY_BYTES_MAX;
  if (!isPrefix || draft.isChanged || index?.built !== COMPLETE) return null;
  const { tree } = indexes;
  const ranks = tree.ranksOf(index, boundsOf(prefix));
  const count = ranks.to - ranks.from;
  // Each page reads all of them again.
  if (count > SCAN_KEYS_MAX || count * Math.ceil(count / pageKeys) > table.keys) return null;
  const heap = new Heap<Found>(
    (a, b) => compareHashes(a, b) || compareBytes(nameAt(table.slab, a), nameAt(table.slab, b)),
  );
  for (let n = 0; n < count; n++) {
    if (n === 0) tree.seek(ranks.from);
    else tree.next();
    const { source, at, bytes } = tree.nameIn(index);
    table.locate(source, at, at + bytes);
    const { hashHigh, hashLow, address } = table;
    if (compareHashes(table, from) >= 0) heap.push({ hashHigh, hashLow, address });
    budget.spent += WORK.KEY + bytes;
    if (budget.isSpent) yield;
  }
  return {
    address: heap.pop()?.address ?? 0,
    next() {
      this.address = heap.pop()?.address ?? 0;
    },
  };
}
