/**
 * Chooses the first results of a search: by SORTBY or else by score, then by KNN's distance, then by key.
 *
 * A document's number says nothing about that order, and finding its key or its sort value costs a
 * lookup. So if many documents match, the index is first read in the wanted order, which gives a short
 * list that holds the first results.
 */

import { Heap } from '../../../../base/heap.ts';
import type { Job } from '../../../budget/job.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { viewOf } from '../../../commands/collection.ts';
import type { Attribute } from '../definitions/definition.ts';
import type { Exact } from '../definitions/numbers.ts';
import { FIRST_UNSTORED, NO_DOCUMENT, type NumberRange } from '../definitions/reader.ts';
import { foldCase } from '../text/folding.ts';
import { DocumentFields, type Field, indexedValues } from './fields.ts';
import { Hits, rescored, scoresIn, sortedHits } from './hits.ts';
import type { Search } from './matches.ts';
import { LOOKUP_STEPS } from './meter.ts';

export interface Sorting {
  readonly field: Field;
  readonly isDescending: boolean;
}

/** Null is a missing value. It comes last in both directions. */
export type SortValue = Exact | string | null;

export interface Result {
  readonly document: number;
  readonly score: number;
  readonly sortValue: SortValue;
  readonly distance: number | null;
  /** Null until it is needed. */
  key: string | null;
}

/** The memory of a kept result, beside its key and its sort value. */
const RESULT_BYTES = 128;

const bytesOf = ({ key, sortValue }: Result): number =>
  RESULT_BYTES + (key?.length ?? 0) + (typeof sortValue === 'string' ? sortValue.length : 0);

/** A walk in the wanted order gives up when it has cost as much as looking up every match. */
const walkLimit = (hits: Hits | null): number =>
  hits === null ? Number.POSITIVE_INFINITY : (hits.count * LOOKUP_STEPS) / 2;

const EVERY_NUMBER: NumberRange = {
  min: Number.NEGATIVE_INFINITY,
  max: Number.POSITIVE_INFINITY,
  excludesMin: false,
  excludesMax: false,
};

const indexedAs = (type: Attribute['type'], { attribute }: Field): Attribute | null =>
  attribute?.type === type && !attribute.flags.has('NOINDEX') ? attribute : null;

/** A distance to a vector of zeros may be NaN. */
const orMissing = (number: number | null): number | null => (Number.isNaN(number) ? null : number);

function compareValues(one: SortValue, other: SortValue, isDescending: boolean): number {
  if (one === other) return 0;
  if (one === null || other === null) return one === null ? 1 : -1;
  const isText = typeof one === 'string';
  const isLess = isText === (typeof other === 'string') ? one < other : !isText;
  return isLess === isDescending ? 1 : -1;
}

function* sortValueOf(search: Search, sorting: Sorting, document: number): Job<SortValue> {
  const { field, isDescending } = sorting;
  if (field.kind === 'distance') return orMissing(search.distanceOf(field.name, document));
  const numeric = indexedAs('NUMERIC', field);
  if (numeric !== null) {
    const numbers = indexedValues(search, numeric, document) as Exact[];
    const pick = (one: Exact, other: Exact): Exact => (one < other === isDescending ? other : one);
    return numbers.length === 0 ? null : numbers.reduce(pick);
  }
  const flags = field.attribute?.flags;
  const tagged = flags?.has('UNF') ? null : indexedAs('TAG', field);
  const tags = tagged === null ? [] : indexedValues(search, tagged, document);
  if (tags.length === 1) return tags[0]!;
  const value = yield* new DocumentFields(search, document, 'peek').value(field);
  if (value.kind === 'number' && tagged === null) return value.number;
  if (!('text' in value)) return null;
  const text = latin1(viewOf(value.text));
  search.meter.count(text.length >>> 3);
  const isFolded = tagged
    ? !flags!.has('CASESENSITIVE')
    : flags?.has('SORTABLE') && !flags.has('UNF');
  return isFolded ? foldCase(text) : text;
}

/** The matches with the `count` first numbers, and those that tie with the last. Null: the walk has not found them. */
function* firstByNumber(search: Search, hits: Hits | null, sorting: Sorting, count: number) {
  const attribute = indexedAs('NUMERIC', sorting.field);
  if (attribute === null) return null;
  const entries = search.index.numbers(attribute, EVERY_NUMBER, sorting.isDescending);
  const found = new Hits();
  // A document with several numbers comes several times.
  const first = new Set<number>();
  let last: Exact = Number.NaN;
  let allowed = walkLimit(hits);
  for (let document = entries.next(); document !== NO_DOCUMENT; document = entries.next()) {
    if (first.size === count && entries.number !== last) break;
    if (allowed-- === 0) return null;
    if ((hits?.rowOf(document) ?? 0) >= 0) {
      found.add(document, 0);
      if (first.size < count) first.add(document);
      last = entries.number;
    }
    if (search.meter.isDueAfter(2)) yield;
  }
  return first.size < count ? null : found;
}

/** The matches with the `count` first keys, and those that the request has written. Null: scores differ, or the walk is too long. */
function* firstByKey(search: Search, hits: Hits | null, count: number): Job<Hits | null> {
  const { index, meter } = search;
  if (search.nearestName !== null) return null;
  for (let row = 1; hits !== null && row < hits.count; row++) {
    if (hits.scoreAt(row) !== hits.scoreAt(0)) return null;
    if (row % 1024 === 0 && meter.isDueAfter(128)) yield;
  }
  const documents = index.byKey();
  const found = new Hits();
  for (let left = count, allowed = walkLimit(hits); left > 0; allowed--) {
    if (allowed === 0) return null;
    const { done, value: document } = documents.next();
    if (done === true) break;
    if ((hits?.rowOf(document) ?? 0) >= 0) {
      found.add(document, 0);
      if (document < FIRST_UNSTORED) left--;
    }
    if (meter.isDueAfter(2)) yield;
  }
  return found;
}

/** Matches among which the first `count` are. `hits` is null if all documents match. */
function* shortList(search: Search, hits: Hits | null, sorting: Sorting | null, count: number) {
  const { index, meter } = search;
  const total = hits?.count ?? index.documentCount;
  const expectedWalk = (count * index.documentCount) / total;
  if (total <= 2 * count || expectedWalk > walkLimit(hits) / 2) return null;
  const found = yield* sorting === null
    ? firstByKey(search, hits, count)
    : firstByNumber(search, hits, sorting, count);
  if (found === null) return null;
  const sorted = yield* sortedHits(meter, found);
  return hits === null ? sorted : yield* rescored(meter, sorted, 2, scoresIn(hits));
}

function* firstOf(search: Search, hits: Hits, sorting: Sorting | null, count: number) {
  const { index, meter, nearestName } = search;
  const keyOf = (result: Result): string => {
    if (result.key === null) {
      result.key = index.keyOf(result.document);
      meter.count(LOOKUP_STEPS + (result.key.length >>> 5));
      meter.hold(result.key.length);
    }
    return result.key;
  };
  const compare = (one: Result, other: Result): number => {
    meter.count(1 + (typeof one.sortValue === 'string' ? one.sortValue.length >>> 8 : 0));
    const order =
      sorting === null
        ? other.score - one.score
        : compareValues(one.sortValue, other.sortValue, sorting.isDescending);
    return (
      order ||
      compareValues(one.distance, other.distance, false) ||
      compareValues(keyOf(one), keyOf(other), false)
    );
  };
  // The last of the kept results is on top.
  const kept = new Heap<Result>((one, other) => compare(other, one));
  for (let row = 0; row < hits.count; row++) {
    if (meter.isDueAfter(1)) yield;
    const isFull = kept.size === count;
    if (isFull && sorting === null && hits.scoreAt(row) < kept.peek()!.score) continue;
    const document = hits.documents[row]!;
    const sortValue = sorting === null ? null : yield* sortValueOf(search, sorting, document);
    const distance =
      nearestName === null ? null : orMissing(search.distanceOf(nearestName, document));
    const result = { document, score: hits.scoreAt(row), sortValue, distance, key: null };
    meter.hold(bytesOf(result));
    const isKept = !isFull || compare(result, kept.peek()!) < 0;
    if (isFull) meter.hold(-bytesOf(isKept ? kept.pop()! : result));
    if (isKept) kept.push(result);
  }
  const results: Result[] = [];
  while (kept.size > 0) {
    results.push(kept.pop()!);
    if (meter.isDue) yield;
  }
  return results.reverse();
}

/** Runs the search. Returns the number of its matches, and the first `count` of them in their order. */
export function* rank(
  search: Search,
  sorting: Sorting | null,
  count: number,
  showsScores: boolean,
) {
  const wantsScores = count > 0 && (showsScores || sorting === null);
  const hits = search.isEverything ? null : yield* search.run(wantsScores);
  const total = hits?.count ?? search.index.documentCount;
  if (count === 0) return { total, results: [] };
  const listed = yield* shortList(search, hits, sorting, count);
  const ranked = hits === null ? yield* search.run(wantsScores, listed) : (listed ?? hits);
  return { total, results: yield* firstOf(search, ranked, sorting, count) };
}
