/** The search indexes equal a scan of the keys, for `checkWholeStore`. */

import { assert } from '../../../../base/assert.ts';
import { equalBytes } from '../../../../base/bytes.ts';
import { complete } from '../../../budget/job.ts';
import { readCatalog } from '../../../engine/catalog.ts';
import type { StoreState } from '../../../engine/state.ts';
import { TableIterator } from '../../../engine/table/iterator.ts';
import { SEARCH_RECORD, writeSearchCatalog } from '../definitions/catalog.ts';
import type { Definition } from '../definitions/definition.ts';
import type { Outcome } from './analysis.ts';
import { DocumentCell, documentIn, documentValue, headOf, KIND, u32 } from './cells.ts';
import { IndexTree } from './index-tree.ts';
import { searchOf } from './search-indexes.ts';
import { analyzeStored, coveredName } from './stored-keys.ts';
import { checkVectors } from './vectors/check.ts';

const NONE = new Uint8Array(0);

/** Checks rules 1 and 4 of search-indexes.ts. No request may be running. */
export function checkSearchIndexes(state: StoreState): void {
  const search = searchOf(state);
  const { indexes, dropping } = search.catalog;
  const record = readCatalog(state, SEARCH_RECORD)?.value ?? NONE;
  assert(equalBytes(record, writeSearchCatalog(search.catalog)), 'internal', 'stale definitions');
  assert(!search.isBehind, 'internal', 'a search index is behind its keys');
  if (state.vacated !== null) return;
  const tree = new IndexTree(state);
  let cells = Number(tree.root !== 0);
  let bytes = tree.quotaBytes;
  for (const definition of indexes) {
    const { built, vectorBytes } = tree.totalsOf(definition);
    assert(search.builtOf(definition) === built, 'internal', 'stale progress');
    cells += checkIndex(state, definition);
    bytes += vectorBytes;
  }
  for (const definition of dropping) cells += countNames(state, definition);
  assert(cells === tree.count, 'internal', 'a search index has cells that belong to no key');
  assert(bytes === search.bytes, 'internal', 'the bytes of search indexes are miscounted');
  checkVectors(state);
}

/** The keys that a dropped index has yet to delete. */
function countNames(state: StoreState, definition: Definition): number {
  const tree = new IndexTree(state);
  const walk = new TableIterator(state.tables[0]!);
  let names = 0;
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    const name = coveredName(state, walk.address, definition);
    if (name !== null && tree.get(headOf(definition) + KIND.NAME + name) !== null) names++;
  }
  return names;
}

/** Returns the cells that the keys account for. */
function checkIndex(state: StoreState, definition: Definition): number {
  const table = state.tables[0]!;
  const tree = new IndexTree(state);
  const head = headOf(definition);
  const totals = tree.totalsOf(definition);
  let cells = Number(tree.get(head + KIND.TOTALS) !== null);
  const walk = new TableIterator(table);
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    const name = coveredName(state, walk.address, definition);
    if (name === null) continue;
    table.hashRecord(walk.address);
    if (table.hashHigh >= totals.built) continue;
    const { outcome } = complete(analyzeStored(state, definition, name, searchOf(state)));
    assert(holds(tree, head, name, outcome), 'internal', 'a search index differs from its key');
    cells += Number(tree.get(head + KIND.FAILURE + name) !== null);
    const stored = tree.get(head + KIND.NAME + name);
    if (stored === null) continue;
    const number = u32(documentIn(stored));
    const document = new DocumentCell(tree.get(head + KIND.DOCUMENT + number)!);
    const terms = document.terms();
    const isListed = terms.every((term) => tree.get(head + term + number) !== null);
    assert(isListed && document.key === name, 'internal', 'a document is incomplete');
    cells += 2 + terms.length;
    totals.length -= document.length;
    totals.vectorBytes -= document.vectorBytes;
  }
  assert(totals.length === 0 && totals.vectorBytes === 0, 'internal', 'an index has wrong totals');
  return cells;
}

function holds(tree: IndexTree, head: string, name: string, outcome: Outcome): boolean {
  const stored = tree.get(head + KIND.NAME + name);
  if (typeof outcome === 'string')
    return stored === null && tree.has(head + KIND.FAILURE + name, outcome);
  if (outcome === null || stored === null) return false;
  const number = u32(documentIn(stored));
  const { terms } = outcome;
  return (
    tree.get(head + KIND.FAILURE + name) === null &&
    tree.has(head + KIND.DOCUMENT + number, documentValue(name, outcome, terms.keys())) &&
    [...terms].every(([term, value]) => tree.has(head + term + number, value))
  );
}
