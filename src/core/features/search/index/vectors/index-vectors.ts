/**
 * This node's packed copy of the vectors of one index (ADR 0121).
 *
 * The copy is derived from the keys, and is in no snapshot and no state hash. It follows every change
 * of a stored document. After a snapshot was loaded it starts empty, and fills in slices: in the
 * background, and as searches need it. No result depends on how far that has come.
 */
import { WORK } from '../../../../budget/budget.ts';
import type { Attribute, Definition } from '../../definitions/definition.ts';
import { NO_DOCUMENT, type Vectors } from '../../definitions/reader.ts';
import { type Allocate, Column, NO_ROW } from './column.ts';
import type { StoredDocuments } from './stored-documents.ts';

/** About the least that loading a document costs. */
export const LOAD_WORK = 8 * WORK.KEY;

export class IndexVectors {
  /** By the position of the attribute. */
  readonly #columns = new Map<number, Column>();
  definition: Definition;
  readonly #stored: StoredDocuments;
  readonly #allocate: Allocate;
  /** The copy has all documents below this one, and perhaps others. */
  #loadedBelow: number;

  constructor(
    definition: Definition,
    stored: StoredDocuments,
    allocate: Allocate,
    isComplete: boolean,
  ) {
    this.definition = definition;
    this.#allocate = allocate;
    this.#stored = stored;
    this.#loadedBelow = isComplete ? NO_DOCUMENT : 0;
  }

  get isComplete(): boolean {
    return this.#loadedBelow === NO_DOCUMENT;
  }

  get heldBytes(): number {
    return [...this.#columns.values()].reduce((sum, { heldBytes }) => sum + heldBytes, 0);
  }

  columnOf({ position, vector }: Attribute): Column {
    // The request that has added this attribute may yet be undone.
    if (position >= this.definition.attributes.length) return new Column(vector!, this.#allocate);
    if (!this.#columns.has(position))
      this.#columns.set(position, new Column(vector!, this.#allocate));
    return this.#columns.get(position)!;
  }

  /** Null: the document is gone. */
  put(document: number, vectors: Vectors | null): void {
    for (const attribute of this.definition.attributes) {
      if (attribute.vector === null) continue;
      this.columnOf(attribute).put(document, vectors?.[attribute.position] ?? []);
    }
  }

  /** False: the copy may lack the document. A document is always put with all its attributes. */
  has(document: number): boolean {
    if (document < this.#loadedBelow) return true;
    for (const column of this.#columns.values()) {
      if (column.firstRowOf(document) !== NO_ROW) return true;
    }
    return false;
  }

  /** No running request may have changed the document's key, because pages change in place. */
  load(document: number): void {
    this.put(document, this.#stored.vectorsOf(this.definition, document));
  }

  /** One step towards being complete. No running request may have changed any key. */
  loadNext(): void {
    const document = this.#stored.seek(this.definition, this.#loadedBelow);
    if (document !== NO_DOCUMENT && !this.has(document)) this.load(document);
    this.#loadedBelow = Math.min(NO_DOCUMENT, document + 1);
  }
}
