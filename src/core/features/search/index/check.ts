/** The search indexes equal a scan of the keys, for `checkWholeStore`. */

import { assert } from '../../../../base/assert.ts';
import { equalBytes } from '../../../../base/bytes.ts';
import { complete } from '../../../budget/job.ts';
import { CELL_OVERHEAD_BYTES } from '../../../commands/collection.ts';
import { readCatalog } from '../../../engine/catalog.ts';
import type { StoreState } from '../../../engine/state.ts';
import { TableIterator } from '../../../engine/table/iterator.ts';
import { SEARCH_RECORD, writeSearchCatalog } from '../definitions/catalog.ts';
import { type Definition, FORMAT } from '../definitions/definition.ts';
import { isTooLarge } from './analysis.ts';
import {
  BlockReader,
  countIn,
  entryBytes,
  isListed,
  listBytes,
  packedPositions,
  TAIL,
  TRAILER_BYTES,
} from './blocks.ts';
import {
  DocumentCell,
  documentIn,
  documentValue,
  HEAD_BYTES,
  headOf,
  KIND,
  TEXT_END,
  textIn,
  u32,
} from './cells.ts';
import { IndexTree } from './index-tree.ts';
import { heldAs } from './progress.ts';
import { successorIn, withSuccessor } from './rebuild.ts';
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
  let bytes = tree.quotaBytes - search.successorBytes;
  const successor = successorIn(state, search.catalog);
  const successorBytes = successor === null ? 0 : tree.bytesOfIndex(successor);
  assert(successorBytes === search.successorBytes, 'internal', 'a rebuilt index is miscounted');
  for (const definition of withSuccessor(indexes, successor)) {
    const { progress, vectorBytes, correctionBytes } = tree.totalsOf(definition);
    const isSame = JSON.stringify(search.progressOf(definition)) === JSON.stringify(progress);
    assert(isSame, 'internal', 'stale progress');
    cells += checkIndex(state, definition);
    bytes += vectorBytes + correctionBytes;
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
  const isPacked = definition.format === FORMAT.PACKED;
  const blocks = isPacked ? readBlocks(tree, definition) : { entries: new Map(), cells: 0 };
  const waiting = tree.waitingIn(definition, Number.POSITIVE_INFINITY);
  let cells = blocks.cells + waiting.length + Number(tree.get(head + KIND.TOTALS) !== null);
  const walk = new TableIterator(table);
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    const name = coveredName(state, walk.address, definition);
    table.hashRecord(walk.address);
    const held = heldAs(definition, totals.progress, table.hashHigh);
    if (name === null || held === null) continue;
    const failure = tree.get(head + KIND.FAILURE + name);
    const isOut = failure !== null && isTooLarge(textIn(failure));
    if (isOut && waiting.includes(name) && tree.get(head + KIND.NAME + name) === null) {
      cells++;
      continue;
    }
    const { outcome } = complete(analyzeStored(state, held, name, searchOf(state)));
    const stored = tree.get(head + KIND.NAME + name);
    if (typeof outcome === 'string') {
      demand(stored === null && tree.has(head + KIND.FAILURE + name, outcome));
      cells++;
      continue;
    }
    demand(outcome !== null && stored !== null);
    const number = u32(documentIn(stored));
    // Whether a document is far from its limits was judged when its texts last changed.
    const size = isPacked
      ? new DocumentCell(tree.get(head + KIND.DOCUMENT + number)!).fingerprint.slice(-1)
      : '';
    const fingerprint = outcome.fingerprint.slice(0, -1) + size;
    demand(
      tree.has(head + KIND.DOCUMENT + number, documentValue(name, { ...outcome, fingerprint })),
    );
    demand(outcome.failure === null || tree.has(head + KIND.FAILURE + name, outcome.failure));
    cells += outcome.failure === null ? 2 : 3;
    for (const [term, value] of outcome.terms) {
      const isInBlock = isPacked && isListed(term);
      demand(
        isInBlock
          ? blocks.entries.get(term + number) === packedPositions(value)
          : tree.has(head + term + number, value),
      );
      if (isInBlock) blocks.entries.delete(term + number);
      else cells++;
    }
    totals.length -= outcome.length;
    totals.vectorBytes -= outcome.vectorBytes;
  }
  assert(blocks.entries.size === 0, 'internal', 'a list has a document that lacks its term');
  assert(totals.length === 0 && totals.vectorBytes === 0, 'internal', 'an index has wrong totals');
  return cells;
}

function demand(isTrue: boolean): asserts isTrue {
  assert(isTrue, 'internal', 'a search index differs from its key');
}

/** Checks the rules of blocks.ts. `entries` leads from a term and a document to the packed positions. */
function readBlocks(tree: IndexTree, definition: Definition) {
  const head = headOf(definition);
  const totals = tree.totalsOf(definition);
  const { from, to } = tree.ranksOf(head + KIND.TAG, head + KIND.END);
  const entries = new Map<string, string>();
  let [cells, count, bound, bytes] = [0, 0, -1, 0];
  for (let rank = from; rank < to && tree.seek(rank); rank++) {
    const key = textIn(tree.key).slice(HEAD_BYTES);
    if (!isListed(key)) continue;
    const termBytes =
      key[0] === KIND.MISSING ? 2 : key.indexOf(TEXT_END, key[0] === KIND.TAG ? 2 : 1) + 1;
    const [term, isTail] = [key.slice(0, termBytes), key.slice(termBytes) === TAIL];
    const { source, at, bytes: valueBytes } = tree.value;
    const block = new BlockReader(term);
    for (
      block.open(source, at, at + valueBytes - (isTail ? TRAILER_BYTES : 0));
      block.next();
      count++
    ) {
      const packed = textIn({ source, at: block.positionsAt, bytes: block.at - block.positionsAt });
      assert(block.document > bound, 'internal', 'a list is out of order');
      bound = block.document;
      entries.set(term + u32(bound), packed);
      bytes += entryBytes(packed.length);
    }
    const isWhole = isTail
      ? count > 0 && count === countIn(tree.value)
      : valueBytes > 0 && bound <= documentIn(tree.key);
    assert(isWhole, 'internal', 'a block of a list is wrong');
    bytes += (isTail ? listBytes(term) : 0) - (CELL_OVERHEAD_BYTES + tree.key.bytes + valueBytes);
    [count, bound] = isTail ? [0, -1] : [count, documentIn(tree.key)];
    cells++;
  }
  const isCounted = totals.entries === entries.size && totals.correctionBytes === bytes;
  assert(isCounted, 'internal', 'the lists of an index are miscounted');
  return { entries, cells };
}
