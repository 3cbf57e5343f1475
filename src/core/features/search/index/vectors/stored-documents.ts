/** Reads the vectors of stored documents from their keys. It counts its work, and may run inside a request. */

import { assert } from '../../../../../base/assert.ts';
import type { StoreState } from '../../../../engine/state.ts';
import { Draft } from '../../../../engine/transactions/draft.ts';
import type { Definition } from '../../definitions/definition.ts';
import { NO_DOCUMENT, type Vectors } from '../../definitions/reader.ts';
import { analyze } from '../analysis.ts';
import {
  AFTER_DOCUMENTS,
  DocumentCell,
  documentIn,
  headOf,
  KIND,
  leftOutTerm,
  u32,
} from '../cells.ts';
import { IndexTree } from '../index-tree.ts';
import { findKey, sourceOf } from '../key-source.ts';
import type { Progress } from '../progress.ts';

/** How far each index is built. */
export interface Builds {
  progressOf(definition: Definition): Progress;
}

export class StoredDocuments {
  readonly #state: StoreState;
  readonly #builds: Builds;
  /** A draft of its own, so that the running request's keys, fuel and limits stay as they are. */
  #draft: Draft | null = null;

  constructor(state: StoreState, builds: Builds) {
    this.#builds = builds;
    this.#state = state;
  }

  /** The first document that is at least this one, or NO_DOCUMENT. */
  seek(definition: Definition, document: number): number {
    const tree = new IndexTree(this.#state);
    const start = headOf(definition) + KIND.DOCUMENT;
    const { from, to } = tree.ranksOf(start + u32(document), start + AFTER_DOCUMENTS);
    return from < to ? documentIn(tree.key) : NO_DOCUMENT;
  }

  /** Null: there is no such document. No running request may have changed its key. */
  vectorsOf(
    definition: Definition,
    document: number,
    wanted = definition.attributes,
  ): Vectors | null {
    const state = this.#state;
    const cell = new IndexTree(state).get(headOf(definition) + KIND.DOCUMENT + u32(document));
    if (cell === null) return null;
    const content = new DocumentCell(cell);
    if (content.vectorBytes === 0) return [];
    this.#draft ??= new Draft(state.budget);
    this.#draft.begin(state);
    // The index keeps the keys that have expired, until they are removed.
    this.#draft.logTime = 0;
    try {
      return this.#analyze(this.#draft, content, definition, wanted);
    } finally {
      // After a damaged value too, or the next document would find this key in the draft.
      this.#draft.endLookup();
    }
  }

  #analyze(
    draft: Draft,
    content: DocumentCell,
    definition: Definition,
    wanted: Definition['attributes'],
  ): Vectors {
    const [key, terms] = [content.key, content.terms(false)];
    const found = findKey(draft, key);
    const source = sourceOf(draft, found, definition, 'stored');
    const progress = this.#builds.progressOf(definition);
    // A step of the first pass that has paused has not yet moved its progress past this key.
    const count = (found.hashHigh >= progress.built && progress.ahead) || progress.passed;
    const attributes = wanted.filter(
      (it) => it.vector !== null && it.position < count && !terms.includes(leftOutTerm(it)),
    );
    const spend = (work: number): void => {
      this.#state.budget.spent += work;
    };
    const meter = { spend, isDue: false };
    const outcome = analyze({ ...definition, attributes }, source, meter).next().value;
    assert(
      typeof outcome === 'object' && outcome !== null,
      'internal',
      'a document has lost its vectors',
    );
    return outcome.vectors;
  }
}
