/** The packed vectors equal those of the stored documents, for `checkWholeStore`. */

import { assert } from '../../../../../base/assert.ts';
import { equalBytes } from '../../../../../base/bytes.ts';
import type { StoreState } from '../../../../engine/state.ts';
import type { Definition } from '../../definitions/definition.ts';
import { NO_DOCUMENT } from '../../definitions/reader.ts';
import { withSuccessor } from '../rebuild.ts';
import { searchOf } from '../search-indexes.ts';
import { type Column, NO_ROW } from './column.ts';
import { StoredDocuments } from './stored-documents.ts';
import { hasVectors } from './vector-store.ts';

/** No request may be running. */
export function checkVectors(state: StoreState): void {
  const { vectors, catalog, successor } = searchOf(state);
  const indexes = withSuccessor(catalog.indexes, successor);
  for (const definition of vectors.definitions) {
    const isKnown = indexes.includes(definition);
    assert(isKnown, 'internal', 'packed vectors have outlived their index');
  }
  for (const definition of indexes.filter(hasVectors)) checkIndex(state, definition);
}

function checkIndex(state: StoreState, definition: Definition): void {
  const stored = new StoredDocuments(state, searchOf(state));
  const copy = searchOf(state).vectors.of(definition);
  const attributes = definition.attributes.filter(({ vector }) => vector !== null);
  let rowsLeft = attributes.reduce((sum, attribute) => sum + copy.columnOf(attribute).count, 0);
  for (
    let at = stored.seek(definition, 0);
    at !== NO_DOCUMENT;
    at = stored.seek(definition, at + 1)
  ) {
    if (!copy.has(at)) continue;
    const vectors = stored.vectorsOf(definition, at)!;
    for (const attribute of attributes) {
      const expected = vectors[attribute.position] ?? [];
      assert(
        holds(copy.columnOf(attribute), at, expected),
        'internal',
        'a packed vector differs from its key',
      );
      rowsLeft -= expected.length;
    }
  }
  assert(rowsLeft === 0, 'internal', 'a packed vector belongs to no document');
}

/** A document's first row has its last vector. */
function holds(column: Column, document: number, vectors: readonly Uint8Array[]): boolean {
  let row = column.firstRowOf(document);
  for (const vector of [...vectors].reverse()) {
    if (row === NO_ROW || !equalBytes(column.bytesOf(row).subarray(0, vector.length), vector))
      return false;
    row = column.nextRow(row);
  }
  return row === NO_ROW;
}
