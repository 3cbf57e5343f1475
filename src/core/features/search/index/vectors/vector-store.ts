/** The packed vectors of all indexes of a store, and the searches in them (ADR 0121). */

import type { Job } from '../../../../budget/job.ts';
import type { KeySpace } from '../../../../commands/key-space.ts';
import { identify } from '../../../../engine/cold/damage.ts';
import { DamagedValue } from '../../../../engine/cold/values.ts';
import type { StoreState } from '../../../../engine/state.ts';
import type { Attribute, Definition } from '../../definitions/definition.ts';
import { NO_DOCUMENT } from '../../definitions/reader.ts';
import type { Measured, VectorQuery } from '../../vectors/nearest.ts';
import { headOf } from '../cells.ts';
import type { IndexReader } from '../index-reader.ts';
import type { IndexUpdate } from '../update.ts';
import type { Allocate } from './column.ts';
import { IndexVectors, LOAD_WORK } from './index-vectors.ts';
import { Scan } from './scan.ts';
import { type Builds, StoredDocuments } from './stored-documents.ts';

export const hasVectors = ({ attributes }: Definition): boolean =>
  attributes.some(({ vector }) => vector !== null);

export class VectorStore {
  /** By the head of the index. */
  readonly #indexes = new Map<string, IndexVectors>();
  readonly #stored: StoredDocuments;
  readonly #builds: Builds;
  readonly #state: StoreState;
  readonly #allocate: Allocate;

  constructor(state: StoreState, builds: Builds) {
    this.#stored = new StoredDocuments(state, builds);
    this.#builds = builds;
    this.#state = state;
    this.#allocate = state.config.allocate;
  }

  get definitions(): Iterable<Definition> {
    return [...this.#indexes.values()].map(({ definition }) => definition);
  }

  get heldBytes(): number {
    return [...this.#indexes.values()].reduce((sum, { heldBytes }) => sum + heldBytes, 0);
  }

  /** The index must be in the store's catalog. If no snapshot has brought it, all its documents were put. */
  of(definition: Definition): IndexVectors {
    if (!this.#indexes.has(headOf(definition)))
      this.#indexes.set(headOf(definition), this.#newCopy(definition, true));
    return this.#indexes.get(headOf(definition))!;
  }

  #newCopy(definition: Definition, isComplete: boolean): IndexVectors {
    return new IndexVectors(definition, this.#stored, this.#allocate, isComplete);
  }

  /** These are the store's indexes now. FT.ALTER may have given some of them more attributes. */
  followDefinitions(definitions: readonly Definition[]): void {
    for (const definition of definitions) {
      const copy = this.#indexes.get(headOf(definition));
      if (copy !== undefined) copy.definition = definition;
    }
  }

  /** The update has become final. */
  follow({ dropped, changes, catalog, successor }: IndexUpdate): void {
    for (const definition of dropped) this.#indexes.delete(headOf(definition));
    for (const { definition, document, vectors } of changes) {
      // During a pass, a change may have a definition that lacks the newest attributes.
      const head = headOf(definition);
      const whole = () => catalog.indexes.find((it) => headOf(it) === head) ?? successor!;
      (this.#indexes.get(head) ?? this.of(whole())).put(document, vectors);
    }
  }

  /** A snapshot with these indexes has replaced the state. */
  reset(definitions: readonly Definition[]): void {
    this.#indexes.clear();
    for (const definition of definitions.filter(hasVectors)) {
      this.#indexes.set(headOf(definition), this.#newCopy(definition, false));
    }
  }

  /** One slice of background work. It loads about so many small documents, outside the turn's budget. */
  doBackground(definitions: readonly Definition[], documents: number): void {
    const definition = definitions.find(
      (each) => this.#indexes.get(headOf(each))?.isComplete === false,
    );
    if (definition === undefined) return;
    const vectors = this.of(definition);
    const { budget } = this.#state;
    const end = budget.spent + LOAD_WORK * documents;
    budget.exempt(() => {
      try {
        while (!vectors.isComplete && budget.spent < end) vectors.loadNext();
      } catch (error) {
        // A later slice loads that document, once it is repaired.
        if (!(error instanceof DamagedValue)) throw error;
        identify(this.#state, error);
      }
    });
  }

  /** Measures the stored candidates. Without candidates, the result may include hidden documents. */
  *measure(
    keys: KeySpace,
    index: IndexReader,
    attribute: Attribute,
    { vector, candidates }: VectorQuery,
  ): Job<Measured[]> {
    const { isLoneRead } = keys;
    const { definition } = index;
    // A write may have created the index, and may yet be undone.
    const vectors = isLoneRead
      ? this.of(definition)
      : (this.#indexes.get(headOf(definition)) ?? this.#newCopy(definition, true));
    const target = { index, attribute, vectors, query: new Uint8Array(vector) };
    const scan = new Scan(keys, target, this.#builds);
    if (isLoneRead && candidates === null) return yield* scan.all();
    // Other requests go by the index's documents. Their work is then the same on every replica,
    // and they load no document whose key they have changed.
    return [yield* scan.of(candidates ?? (yield* allDocuments(keys, index)))];
  }
}

function* allDocuments(keys: KeySpace, index: IndexReader): Job<number[]> {
  const documents: number[] = [];
  const all = index.all();
  for (let document = all.next(); document !== NO_DOCUMENT; document = all.next()) {
    documents.push(document);
    if (keys.isDue) yield;
  }
  return documents;
}
