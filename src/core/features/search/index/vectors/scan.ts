/**
 * Measures the distances from a query to the stored vectors of one attribute, in small steps.
 *
 * In a search with a moment, the packed copy may change between two steps. The scan then leaves out the
 * rows of changed documents, and takes their vectors from the moment's keys.
 */
import { WORK } from '../../../../budget/budget.ts';
import type { Job } from '../../../../budget/job.ts';
import type { KeySpace } from '../../../../commands/key-space.ts';
import { storeOf } from '../../../../engine/transactions/call.ts';
import type { Attribute } from '../../definitions/definition.ts';
import { FIRST_UNSTORED } from '../../definitions/reader.ts';
import { Distances, vectorWork } from '../../vectors/distances.ts';
import type { Measured } from '../../vectors/nearest.ts';
import type { IndexReader } from '../index-reader.ts';
import { type Column, NO_ROW } from './column.ts';
import type { IndexVectors } from './index-vectors.ts';
import { type Builds, StoredDocuments } from './stored-documents.ts';

/** Looking at a candidate, and what a row costs more if it is measured alone. */
const CANDIDATE_WORK = 4 * WORK.STEP;
const LONE_ROW_WORK = 2 * WORK.CELL;
/** A lone read may measure so many times what the limit on a request's work allows. */
const LONE_READ_FACTOR = 1024;

export interface ScanTarget {
  readonly index: IndexReader;
  readonly attribute: Attribute;
  readonly vectors: IndexVectors;
  /** A packed vector that never changes. */
  readonly query: Uint8Array;
}

export class Scan {
  readonly #keys: KeySpace;
  readonly #target: ScanTarget;
  readonly #column: Column;
  readonly #distances: Distances;
  readonly #rowWork: number;
  readonly #stored: StoredDocuments;

  constructor(keys: KeySpace, target: ScanTarget, builds: Builds) {
    this.#keys = keys;
    this.#target = target;
    this.#column = target.vectors.columnOf(target.attribute);
    this.#distances = new Distances(this.#column.space, target.query);
    this.#rowWork = vectorWork(this.#column.space);
    this.#stored = new StoredDocuments(storeOf(keys), builds);
  }

  /** Only for a lone read. It goes from the last row to the first, because a row moves only downwards. */
  *all(): Job<Measured[]> {
    const { vectors, index } = this.#target;
    const column = this.#column;
    while (!vectors.isComplete) {
      vectors.loadNext();
      if (this.#keys.isDue) yield;
    }
    const documents = new Int32Array(column.count);
    const distances = new Float64Array(column.count);
    const rows = { documents, distances, count: 0 };
    for (let end = column.count; end > 0; end = Math.min(end, column.count)) {
      end = this.#measureBatch(end, rows);
      if (this.#keys.isDue) yield;
    }
    return [rows, yield* this.of([...index.changed])];
  }

  /** The distance of each candidate's nearest vector. Unstored candidates are skipped. */
  *of(candidates: Iterable<number>): Job<Measured> {
    const documents: number[] = [];
    const distances: number[] = [];
    for (const document of candidates) {
      this.#count(CANDIDATE_WORK);
      const nearest = document < FIRST_UNSTORED ? this.#measureDocument(document) : null;
      if (nearest !== null) {
        documents.push(document);
        distances.push(nearest);
      }
      if (this.#keys.isDue) yield;
    }
    return { documents, distances, count: documents.length };
  }

  #count(work: number): void {
    const charged = this.#keys.isLoneRead ? Math.ceil(work / LONE_READ_FACTOR) : work;
    this.#keys.charge(charged);
    this.#keys.spend(work - charged);
  }

  /** Adds some rows before `end` to `rows`, and returns the first of them. */
  #measureBatch(
    end: number,
    rows: { documents: Int32Array; distances: Float64Array; count: number },
  ) {
    const column = this.#column;
    const { changed } = this.#target.index;
    const { batchRows, results } = this.#distances;
    const { limit, spent } = storeOf(this.#keys).budget;
    const wanted = Math.max(1, Math.min(batchRows, Math.floor((limit - spent) / this.#rowWork)));
    const from = Math.max(column.chunkStart(end - 1), end - wanted);
    this.#distances.measure(column.chunkOf(from), column.offsetOf(from), end - from);
    for (let row = from; row < end; row++) {
      const document = column.documents[row]!;
      if (changed.size > 0 && changed.has(document)) continue;
      rows.documents[rows.count] = document;
      rows.distances[rows.count++] = results[row - from]!;
    }
    this.#count((end - from) * this.#rowWork);
    return from;
  }

  /** Null: the document has no vector. */
  #measureDocument(document: number): number | null {
    const { index, attribute, vectors } = this.#target;
    const column = this.#column;
    let nearest: number | null = null;
    if (index.changed.has(document)) {
      const stored = index.hidden.has(document)
        ? null
        : this.#stored.vectorsOf(index.definition, document, [attribute]);
      const old = stored?.[attribute.position] ?? [];
      for (const vector of old) nearest = this.#nearer(nearest, this.#distances.to(vector));
      return nearest;
    }
    if (!vectors.has(document)) {
      // A script does not pay for loading, because that differs between replicas.
      if (this.#keys.isInScript) storeOf(this.#keys).budget.exempt(() => vectors.load(document));
      else vectors.load(document);
    }
    for (let row = column.firstRowOf(document); row !== NO_ROW; row = column.nextRow(row)) {
      this.#distances.measure(column.chunkOf(row), column.offsetOf(row), 1);
      nearest = this.#nearer(nearest, this.#distances.results[0]!);
    }
    return nearest;
  }

  /** Counts the work of one distance. */
  #nearer(nearest: number | null, distance: number): number {
    this.#count(this.#rowWork + LONE_ROW_WORK);
    return nearest === null || distance < nearest || Number.isNaN(nearest) ? distance : nearest;
  }
}
