/**
 * Finds the documents whose vectors are nearest to a query's, or lie within a radius of it. The result
 * is exact: every candidate is measured (ADR 0121).
 *
 * 1. A document with several vectors is as near as the nearest of them.
 * 2. Documents are ordered by distance, and then by key. A distance of NaN comes last, and is in no radius.
 * 3. Documents that are hidden, or that the user may not read, take no place among the nearest.
 */

import { Heap } from '../../../../base/heap.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { storeOf } from '../../../engine/transactions/call.ts';
import type { Attribute } from '../definitions/definition.ts';
import { FIRST_UNSTORED } from '../definitions/reader.ts';
import type { IndexReader } from '../index/index-reader.ts';
import { searchOf } from '../index/search-indexes.ts';
import { LOOKUP_STEPS, type SearchMeter } from '../query/meter.ts';
import { Distances, vectorWork } from './distances.ts';

export interface VectorQuery {
  /** A packed vector of the attribute's size. */
  readonly vector: Uint8Array;
  /** Visible documents, each once. Null: all. */
  readonly candidates: Int32Array | null;
  /** The most documents to find. It is infinite for a search by radius. */
  readonly count: number;
  readonly radius: number;
}

export interface Neighbour {
  readonly document: number;
  readonly key: string;
  readonly distance: number;
}

/** The first `count` documents and their distances, in any order. A document may come several times. */
export interface Measured {
  readonly documents: ArrayLike<number>;
  readonly distances: ArrayLike<number>;
  readonly count: number;
}

/** A pass over the distances can pause after so many. */
const BLOCK = 256;
const COMPARE_WORK = 2;
/** Putting one document into a heap, or taking it out. */
const HEAP_WORK = 2 * WORK.CELL;
/** The memory of a document in a band, and what it takes more once its key is known, beside that key. */
const ENTRY_BYTES = 64;
const NEIGHBOUR_BYTES = 96;

export function* findNearest(
  meter: SearchMeter,
  index: IndexReader,
  attribute: Attribute,
  query: VectorQuery,
): Job<Neighbour[]> {
  if (query.count === 0) return [];
  const { keys } = meter;
  const stored = yield* searchOf(storeOf(keys)).vectors.measure(keys, index, attribute, query);
  const unstored = yield* measureUnstored(keys, index, attribute, query);
  const selection = new Selection(meter, index, [...stored, unstored], query.count);
  // Few documents are usually left out, so the first round is usually the only one.
  let above = Number.NaN;
  for (let wanted = query.count; !selection.isFull; wanted *= 4) {
    const upTo = yield* selection.limitOf(wanted, { above, upTo: query.radius });
    yield* selection.take({ above, upTo });
    if (!(upTo < query.radius)) break;
    above = upTo;
  }
  if (!selection.isFull && Number.isFinite(query.count)) yield* selection.take(null);
  meter.hold(-selection.heldBytes);
  return selection.found;
}

function* measureUnstored(
  keys: KeySpace,
  { unstoredVectors }: IndexReader,
  { position, vector: space }: Attribute,
  { vector: query, candidates }: VectorQuery,
): Job<Measured> {
  const documents: number[] = [];
  const distances: number[] = [];
  if (unstoredVectors.length === 0) return { documents, distances, count: 0 };
  const measure = new Distances(space!, query);
  const unstored = candidates?.filter((document) => document >= FIRST_UNSTORED);
  for (const document of unstored ?? unstoredVectors.map((_, n) => FIRST_UNSTORED + n)) {
    for (const vector of unstoredVectors[document - FIRST_UNSTORED]![position] ?? []) {
      documents.push(document);
      distances.push(measure.to(vector));
      keys.charge(WORK.CELL + vectorWork(space!));
      if (keys.isDue) yield;
    }
  }
  return { documents, distances, count: documents.length };
}

/** The distances greater than `above` and at most `upTo`. Every number is greater than NaN here. */
interface Band {
  readonly above: number;
  readonly upTo: number;
}

const isIn = (distance: number, { above, upTo }: Band): boolean =>
  distance <= upTo && !(distance <= above);

type Entry = Omit<Neighbour, 'key'>;

/** Takes documents band by band, so that it looks up only the keys of the nearest. */
class Selection {
  readonly found: Neighbour[] = [];
  heldBytes = 0;
  readonly #meter: SearchMeter;
  readonly #seen = new Set<number>();
  readonly #keys: KeySpace;
  readonly #index: IndexReader;
  readonly #parts: readonly Measured[];
  readonly #count: number;

  constructor(meter: SearchMeter, index: IndexReader, parts: readonly Measured[], count: number) {
    this.#meter = meter;
    this.#keys = meter.keys;
    this.#index = index;
    this.#parts = parts;
    this.#count = count;
  }

  get isFull(): boolean {
    return this.found.length >= this.#count;
  }

  /** The least limit under which the band has `wanted` distances, or else its own limit. */
  *limitOf(wanted: number, band: Band): Job<number> {
    if (wanted >= this.#parts.reduce((sum, { count }) => sum + count, 0)) return band.upTo;
    const nearest = new Heap<number>((left, right) => (left > right ? -1 : 1));
    let limit = band.upTo;
    yield* this.#inBlocks(({ distances }, from, to) => {
      for (let at = from; at < to; at++) {
        const distance = distances[at]!;
        if (!(distance < limit) || distance <= band.above) continue;
        nearest.push(distance);
        if (nearest.size > wanted) nearest.pop();
        if (nearest.size === wanted) limit = nearest.peek()!;
        this.#keys.spend(HEAP_WORK);
      }
    });
    return limit;
  }

  /** Adds the documents of a band in their order, until there are enough. Null: those at NaN. */
  *take(band: Band | null): Job {
    const entries = new Heap<Entry>((left, right) => (left.distance < right.distance ? -1 : 1));
    yield* this.#inBlocks(({ documents, distances }, from, to) => {
      for (let at = from; at < to; at++) {
        const distance = distances[at]!;
        if (band === null ? !Number.isNaN(distance) : !isIn(distance, band)) continue;
        entries.push({ document: documents[at]!, distance });
        this.#hold(ENTRY_BYTES);
        this.#keys.spend(HEAP_WORK);
      }
    });
    while (entries.size > 0 && !this.isFull) yield* this.#takeTied(entries);
  }

  /** Takes the entries with the least distance. */
  *#takeTied(entries: Heap<Entry>): Job {
    const keys = this.#keys;
    const tied = new Heap<Neighbour>((left, right) => (left.key < right.key ? -1 : 1));
    const { distance } = entries.peek()!;
    while (entries.size > 0 && !(entries.peek()!.distance > distance)) {
      const { document } = entries.pop()!;
      if (!this.#seen.has(document) && !this.#index.hidden.has(document)) {
        this.#seen.add(document);
        const key = this.#index.keyOf(document);
        this.#meter.count(LOOKUP_STEPS);
        this.#hold(NEIGHBOUR_BYTES + key.length);
        if (keys.mayRead(key)) tied.push({ document, key, distance });
      }
      keys.spend(HEAP_WORK);
      if (keys.isDue) yield;
    }
    while (tied.size > 0 && !this.isFull) {
      this.found.push(tied.pop()!);
      keys.spend(HEAP_WORK);
      if (keys.isDue) yield;
    }
  }

  #hold(bytes: number): void {
    this.heldBytes += bytes;
    this.#meter.hold(bytes);
  }

  *#inBlocks(visit: (part: Measured, from: number, to: number) => void): Job {
    for (const part of this.#parts) {
      for (let from = 0; from < part.count; from += BLOCK) {
        const to = Math.min(part.count, from + BLOCK);
        visit(part, from, to);
        this.#keys.spend(COMPARE_WORK * (to - from));
        if (this.#keys.isDue) yield;
      }
    }
  }
}
