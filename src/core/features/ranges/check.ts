import { assert } from '../../../base/assert.ts';
import { storedSpace } from '../../engine/collections/stored-space.ts';
import type { StoreState } from '../../engine/state.ts';
import { TableIterator } from '../../engine/table/iterator.ts';
import { HEAD_ONLY, newRecordView, readRecord } from '../../engine/table/record.ts';
import { startsWith } from './declared.ts';
import { indexesOf } from './key-indexes.ts';
import { NameTree } from './name-tree.ts';

/** The tree has exactly the names that rule 1 of key-indexes.ts asks for. */
export function checkIndexes(state: StoreState): void {
  if (!indexesOf(state).isUsed && state.pages.isUnused) return;
  const tree = new NameTree(storedSpace(state));
  const record = newRecordView();
  let cells = Number(tree.root !== 0);
  for (const index of indexesOf(state).declared) {
    const table = state.tables.find(({ database }) => database === index.database);
    if (table === undefined) continue;
    const walk = new TableIterator(table);
    for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
      readRecord(
        table.slab.bytesAt(walk.address),
        table.slab.offsetAt(walk.address),
        record,
        HEAD_ONLY,
      );
      const name = { source: record.bytes, at: record.keyAt, bytes: record.keyBytes };
      table.hashRecord(walk.address);
      if (table.hashHigh >= index.built || !startsWith(name, index.prefix)) continue;
      assert(tree.has(index, name), 'internal', 'an index lacks a key');
      cells++;
    }
  }
  assert(cells === tree.count, 'internal', 'an index has a key that its table lacks');
}
