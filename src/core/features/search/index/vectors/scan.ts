/**
 * Measures the distances from a query to the stored vectors of one attribute, in small steps.
 *
 * The store may change between two steps of a postponed read. So a scan remembers each distance with
 * the stamp of its row. When the command runs again, the scan starts over, and measures only the rows
 * that have changed. Its result is then that of a scan in one piece.
 */
import { type Budget, WORK } from '../../../../budget/budget.ts';
import { grownInt32 } from '../../../../engine/grown.ts';
import type { Attribute } from '../../definitions/definition.ts';
import { FIRST_UNSTORED } from '../../definitions/reader.ts';
import { Distances, vectorWork } from '../../vectors/distances.ts';
import type { Measured } from '../../vectors/nearest.ts';
import { type Column, NO_ROW } from './column.ts';
import { type IndexVectors, LOAD_WORK } from './index-vectors.ts';

/** One step passes at most so many rows whose distances it remembers. Each counts one unit of work. */
const PASSED_ROWS_MAX = 1024;
/** Looking at a candidate, and what a row costs more if it is measured alone. */
const CANDIDATE_WORK = 4 * WORK.STEP;
const LONE_ROW_WORK = 2 * WORK.CELL;

export interface ScanTarget {
  readonly attribute: Attribute;
  readonly vectors: IndexVectors;
  /** A packed vector that never changes. */
  readonly query: Uint8Array;
}

export class Scan {
  readonly target: ScanTarget;
  readonly column: Column;
  readonly #distances: Distances;
  readonly #rowWork: number;
  /** By row. They are empty while the scan remembers nothing. */
  #known = new Float64Array(0);
  #stamps = new Int32Array(0);
  #remembers = false;
  /** Null: all rows. */
  #candidates: ArrayLike<number> | null = null;
  /** The next row, or the place of the next candidate. */
  #next = 0;
  /** The candidates so far that have a vector, and the distance of each one's nearest. */
  #found: { documents: number[]; distances: number[] } = { documents: [], distances: [] };

  constructor(target: ScanTarget) {
    this.target = target;
    this.column = target.vectors.columnOf(target.attribute);
    this.#distances = new Distances(this.column.space, target.query);
    this.#rowWork = vectorWork(this.column.space);
  }

  /** Starts over. Unstored candidates are skipped. */
  begin(candidates: ArrayLike<number> | null): void {
    this.#candidates = candidates;
    this.#remembers ||= candidates === null;
    this.#next = 0;
    this.#found = { documents: [], distances: [] };
  }

  remember(): void {
    this.#remembers = true;
  }

  /** About the work of the scan if it remembers nothing. The index has so many documents. */
  estimate(documents: number): number {
    const { isComplete } = this.target.vectors;
    const rowsEach = Math.max(1, this.column.count / Math.max(1, documents));
    const count =
      this.#candidates?.length ?? (isComplete ? this.column.count / rowsEach : documents);
    return count * (rowsEach * this.#rowWork + (isComplete ? 0 : LOAD_WORK));
  }

  get isDone(): boolean {
    if (this.#candidates !== null) return this.#next >= this.#candidates.length;
    return this.target.vectors.isComplete && this.#next >= this.column.count;
  }

  /** It holds only if the store has not changed since `begin`, and until it changes. */
  get result(): Measured {
    if (this.#candidates !== null) return { ...this.#found, count: this.#found.documents.length };
    return { documents: this.column.documents, distances: this.#known, count: this.column.count };
  }

  /**
   * Returns the work of measuring. That of loading goes to the budget, or is not counted if `isExempt`,
   * because it differs between replicas.
   */
  step(budget: Budget, isExempt: boolean): number {
    const { vectors } = this.target;
    if (this.#candidates === null) {
      if (vectors.isComplete) return this.#measureRows(budget.limit - budget.spent);
      vectors.loadNext();
      return 0;
    }
    const document = this.#candidates[this.#next++]!;
    if (document >= FIRST_UNSTORED) return CANDIDATE_WORK;
    if (!vectors.has(document)) {
      if (isExempt) budget.exempt(() => vectors.load(document));
      else vectors.load(document);
    }
    return this.#measureDocument(document);
  }

  #makeRoom(): void {
    if (this.#stamps.length >= this.column.count) return;
    // Rows may be added while the scan goes on.
    const rows = this.column.count + (this.column.count >> 4);
    const known = new Float64Array(rows);
    known.set(this.#known);
    this.#known = known;
    this.#stamps = grownInt32(this.#stamps, rows);
  }

  /** Passes the rows that are known, or measures one batch of those that are not. */
  #measureRows(workLeft: number): number {
    this.#makeRoom();
    const { column } = this;
    const { stamps } = column;
    const own = this.#stamps;
    const from = this.#next;
    const isKnown = own[from] === stamps[from];
    const batchRows = Math.min(this.#distances.batchRows, workLeft / this.#rowWork);
    const end = isKnown
      ? Math.min(column.count, from + PASSED_ROWS_MAX)
      : Math.min(column.chunkEnd(from), from + batchRows);
    let to = from + 1;
    while (to < end && (own[to] === stamps[to]) === isKnown) to++;
    this.#next = to;
    if (isKnown) return to - from;
    const { results } = this.#distances;
    this.#distances.measure(column.chunkOf(from), column.offsetOf(from), to - from);
    for (let row = from; row < to; row++) {
      this.#known[row] = results[row - from]!;
      own[row] = stamps[row]!;
    }
    return (to - from) * this.#rowWork;
  }

  #measureDocument(document: number): number {
    const { column } = this;
    let work = CANDIDATE_WORK;
    let nearest = Number.NaN;
    if (this.#remembers) this.#makeRoom();
    for (let row = column.firstRowOf(document); row !== NO_ROW; row = column.nextRow(row)) {
      const isKnown = this.#remembers && this.#stamps[row] === column.stamps[row];
      if (!isKnown) this.#distances.measure(column.chunkOf(row), column.offsetOf(row), 1);
      const distance = isKnown ? this.#known[row]! : this.#distances.results[0]!;
      work += isKnown ? 1 : this.#rowWork + LONE_ROW_WORK;
      if (distance < nearest || Number.isNaN(nearest)) nearest = distance;
      if (!this.#remembers) continue;
      this.#known[row] = distance;
      this.#stamps[row] = column.stamps[row]!;
    }
    if (column.firstRowOf(document) === NO_ROW) return work;
    this.#found.documents.push(document);
    this.#found.distances.push(nearest);
    return work;
  }
}
