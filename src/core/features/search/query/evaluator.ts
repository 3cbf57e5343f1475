/**
 * Finds the documents that match a plan.
 *
 * Each part of the plan gets the *candidates* that earlier parts have left, and returns those of them
 * that it matches, with its own share of their scores. A part reads its whole list only if that is
 * cheaper than testing each candidate. So an intersection costs about as much as its smallest part,
 * whatever the size of the index.
 */

import type { Job } from '../../../budget/job.ts';
import type { Attribute } from '../definitions/definition.ts';
import type { Exact } from '../definitions/numbers.ts';
import { NO_DOCUMENT, type Postings } from '../definitions/reader.ts';
import type { IndexReader } from '../index/index-reader.ts';
import { findNearest } from '../vectors/nearest.ts';
import { indexedValues } from './fields.ts';
import { DROPPED, Hits, rescored, scoresIn, sortedHits, sum, Union, united } from './hits.ts';
import { LOOKUP_STEPS, type SearchMeter } from './meter.ts';
import type { List, Plan, WordList } from './plan.ts';
import type { Profile } from './profile.ts';
import { hasProximity } from './proximity.ts';
import { type Scorer, WEIGHT_MAX } from './scores.ts';
import { spelledAmong } from './spelling.ts';
import type { VectorClause } from './syntax.ts';

/** Null stands for all documents. The candidates' scores mean nothing to the part that gets them. */
type Candidates = Hits | null;

type PlanOf<Kind extends Plan['kind']> = Plan & { readonly kind: Kind };

/** Reading a list asks the meter after so many entries. */
const ENTRY_BLOCK = 8;
/** The memory of an entry in a map of distances. */
const DISTANCE_BYTES = 64;

export class Evaluator {
  /** For each name that a vector clause has given, the distances of that clause's matches. */
  readonly distances = new Map<string, Map<number, number>>();
  /** The matches of the last vector clause, by distance and then by key. */
  nearestFirst: Int32Array | null = null;
  readonly #index: IndexReader;
  readonly #meter: SearchMeter;
  /** Null: no scores are needed. */
  readonly #scorer: Scorer | null;
  readonly #profile: Profile | null;

  constructor(
    index: IndexReader,
    meter: SearchMeter,
    scorer: Scorer | null,
    profile: Profile | null,
  ) {
    this.#profile = profile;
    this.#index = index;
    this.#meter = meter;
    this.#scorer = scorer;
  }

  matches(plan: Plan, candidates: Candidates): Job<Hits> {
    const job = this.#matches(plan, candidates);
    return this.#profile?.matched(plan, candidates, this.#meter, job) ?? job;
  }

  *#matches(plan: Plan, candidates: Candidates): Job<Hits> {
    if (this.#meter.isDueAfter(1)) yield;
    if (plan.size === 0 || candidates?.count === 0) return new Hits();
    switch (plan.kind) {
      case 'all':
        return yield* this.#all(candidates, plan.weight);
      case 'and':
        return yield* this.#intersection(plan, candidates);
      case 'or':
        return yield* this.#union(plan.parts, (part) => this.matches(part, candidates));
      case 'not': {
        const excluded = scoresIn(yield* this.matches(plan.part, candidates));
        const scoreOf = (document: number) => (excluded(document) === DROPPED ? 0 : DROPPED);
        return yield* rescored(this.#meter, candidates ?? (yield* this.#all(null, 0)), 1, scoreOf);
      }
      case 'optional': {
        const some = yield* this.matches(plan.part, candidates);
        return yield* united(this.#meter, yield* this.#all(candidates, 0), some, sum);
      }
      case 'words':
        return yield* this.#union(plan.lists, (list) => this.#word(list, plan.weight, candidates));
      case 'spelled': {
        const hits = yield* this.matches(plan.part, candidates);
        return yield* spelledAmong(this.#index, this.#meter, plan.spelling, hits);
      }
      case 'lists': {
        const score = this.#scorer === null ? 0 : plan.weight;
        const read = (list: List) => this.#read(list.open(), candidates, () => score);
        return yield* this.#union(plan.lists, read, Math.max);
      }
      case 'numbers':
        return yield* this.#numbers(plan, candidates);
      case 'keys':
        return yield* this.#keys(plan.keys, candidates);
      case 'within': {
        const bounds = { count: Number.POSITIVE_INFINITY, radius: plan.radius };
        return yield* this.nearest(plan.attribute, plan.clause, candidates, bounds);
      }
    }
  }

  /** The candidates that are nearest to the clause's vector, without scores. It notes their distances. */
  *nearest(
    attribute: Attribute,
    { vector, distanceName }: VectorClause,
    candidates: Candidates,
    bounds: { readonly count: number; readonly radius: number },
  ): Job<Hits> {
    const meter = this.#meter;
    const index = this.#index;
    const documents = candidates?.documents.subarray(0, candidates.count) ?? null;
    const wanted = { vector, candidates: documents, ...bounds };
    const found = new Hits();
    const distances = new Map<number, number>();
    const neighbours = yield* findNearest(meter, index, attribute, wanted);
    if (distanceName !== null) meter.hold(DISTANCE_BYTES * neighbours.length);
    for (const { document, distance } of neighbours) {
      found.add(document, 0);
      if (distanceName !== null) distances.set(document, distance);
      if (meter.isDueAfter(LOOKUP_STEPS)) yield;
    }
    if (distanceName !== null) this.distances.set(distanceName, distances);
    this.nearestFirst = found.documents.slice(0, found.count);
    return yield* sortedHits(meter, found);
  }

  /** Runs a part of the plan while its caller keeps sets of so many bytes. */
  *#beside(bytes: number, part: Job<Hits>): Job<Hits> {
    this.#meter.hold(bytes);
    const hits = yield* part;
    this.#meter.hold(-bytes);
    return hits;
  }

  *#all(candidates: Candidates, weight: number): Job<Hits> {
    const scorer = weight === 0 ? null : this.#scorer;
    const scoreOf = (document: number): number => weight * (scorer?.wildcard(document) ?? 0);
    if (candidates !== null) return yield* rescored(this.#meter, candidates, 1, scoreOf);
    return yield* this.#read(this.#index.all(), null, scoreOf);
  }

  *#union<Part>(
    parts: readonly Part[],
    matchesOf: (part: Part) => Job<Hits>,
    combine = this.#scorer?.combine ?? sum,
  ): Job<Hits> {
    if (parts.length === 1) return yield* matchesOf(parts[0]!);
    const union = new Union(this.#meter, combine);
    for (const part of parts) yield* union.add(yield* this.#beside(union.bytes, matchesOf(part)));
    return yield* union.result();
  }

  *#intersection({ parts, proximity }: PlanOf<'and'>, candidates: Candidates): Job<Hits> {
    const meter = this.#meter;
    let hits: Hits | null = null;
    for (const part of [...parts].sort((one, other) => one.size - other.size)) {
      const next: Hits = yield* this.#beside(
        hits?.bytes ?? 0,
        this.matches(part, hits ?? candidates),
      );
      const earlier: ((document: number) => number) | null =
        hits !== null && this.#scorer !== null ? scoresIn(hits) : null;
      hits = earlier ? yield* rescored(meter, next, 1, (it, score) => earlier(it) + score) : next;
    }
    if (proximity === null) return hits!;
    const near = new Hits();
    for (let row = 0; row < hits!.count; row++) {
      const document = hits!.documents[row]!;
      if (yield* hasProximity(meter, parts, document, proximity)) {
        near.add(document, hits!.scoreAt(row));
      }
    }
    return near;
  }

  /** The candidates that are in the list. `scoreOf` is called while the list stands at the document. */
  *#read(list: Postings, candidates: Candidates, scoreOf: (document: number) => number): Job<Hits> {
    const meter = this.#meter;
    const hits = new Hits(Math.min(list.size, candidates?.count ?? list.size));
    const skips = candidates !== null && candidates.count * LOOKUP_STEPS < list.size;
    const steps = skips ? LOOKUP_STEPS : 1;
    let row = 0;
    let entries = 0;
    if (meter.isDueAfter(LOOKUP_STEPS)) yield;
    for (let document = list.seek(candidates?.documents[0] ?? 0); document !== NO_DOCUMENT;) {
      if (candidates !== null) row = candidates.rowFrom(document, row);
      if (
        candidates === null ||
        (row < candidates.count && candidates.documents[row] === document)
      ) {
        const score = scoreOf(document);
        if (score !== DROPPED) hits.add(document, score);
        row++;
      }
      if (row === candidates?.count) break;
      if (++entries % ENTRY_BLOCK === 0 && meter.isDueAfter(ENTRY_BLOCK * steps)) yield;
      document = skips ? list.seek(candidates.documents[row]!) : list.next();
    }
    meter.count((entries % ENTRY_BLOCK) * steps);
    return hits;
  }

  *#word({ open, fields }: WordList, weight: number, candidates: Candidates): Job<Hits> {
    const postings = open();
    const index = this.#index;
    const scorer = weight === 0 ? null : this.#scorer;
    if (scorer === null && fields === null) return yield* this.#read(postings, candidates, () => 0);
    const isCounted = index.areSizesExact || scorer === null;
    const count = isCounted ? postings.size : (yield* this.#read(postings, null, () => 0)).count;
    const rarity = scorer?.rarity(count) ?? 0;
    const { attributes } = index.definition;
    const weights = attributes.map((it) => (fields?.has(it.position) === false ? -1 : it.weight));
    this.#meter.count(weights.length >>> 2);
    return yield* this.#read(postings, candidates, (document) => {
      const frequency = postings.frequency(weights);
      if (frequency < 0) return DROPPED;
      return weight * rarity * (scorer?.presence(document, Math.min(frequency, WEIGHT_MAX)) ?? 0);
    });
  }

  *#numbers(plan: PlanOf<'numbers'>, candidates: Candidates): Job<Hits> {
    const { attribute, accepts } = plan;
    const meter = this.#meter;
    const index = this.#index;
    // Reading an entry and sorting it takes about three steps.
    if (candidates !== null && candidates.count * LOOKUP_STEPS < 3 * plan.size) {
      return yield* rescored(meter, candidates, 1, (document) => {
        const numbers = indexedValues({ index, meter }, attribute, document) as Exact[];
        return numbers.some(accepts) ? 0 : DROPPED;
      });
    }
    const found = new Hits();
    for (const range of plan.ranges) {
      const entries = index.numbers(attribute, range);
      for (let document = entries.next(); document !== NO_DOCUMENT; document = entries.next()) {
        const isCandidate = candidates === null || candidates.rowOf(document) >= 0;
        if (isCandidate && accepts(entries.number)) found.add(document, 0);
        if (meter.isDueAfter(2)) yield;
      }
    }
    return yield* sortedHits(meter, found);
  }

  *#keys(keys: readonly string[], candidates: Candidates): Job<Hits> {
    const found = new Hits();
    for (const key of keys) {
      const document = this.#index.documentOf(key);
      if (document !== null && (candidates?.rowOf(document) ?? 0) >= 0) found.add(document, 0);
      if (this.#meter.isDueAfter(LOOKUP_STEPS)) yield;
    }
    return yield* sortedHits(this.#meter, found);
  }
}
