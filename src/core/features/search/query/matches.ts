/** From an index's name and the text of a query to the documents that match and that the caller may read. */

import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { NOT_ALL_KEYS } from '../definitions/changes.ts';
import { findDefinition, noSuchIndex, openIndex } from '../definitions/open.ts';
import type { IndexReader } from '../index/index-reader.ts';
import { searchSpaceOf } from '../index/search-indexes.ts';
import { Evaluator } from './evaluator.ts';
import { DROPPED, type Hits, rescored, scoresIn } from './hits.ts';
import { NAME_BYTES_MAX, QUERY_BYTES_MAX } from './limits.ts';
import { LOOKUP_STEPS, SearchMeter } from './meter.ts';
import type { QueryOptions } from './options.ts';
import { parseQuery } from './parser.ts';
import type { Plan } from './plan.ts';
import { Planner } from './planner.ts';
import { isTfIdf, Scorer } from './scores.ts';
import type { Query } from './syntax.ts';

/** The work of parsing one byte of a query. */
const QUERY_BYTE_WORK = 32;

/** A query that is checked against its index, and ready to run. */
export class Search {
  readonly index: IndexReader;
  readonly meter: SearchMeter;
  /** The names under which results have a distance. */
  readonly distanceNames: readonly string[];
  readonly #options: QueryOptions;
  readonly #planner: Planner;
  readonly #query: Query;
  readonly #seesAll: boolean;
  #plan: Plan | null = null;
  #evaluator: Evaluator | null = null;

  constructor(keys: KeySpace, index: IndexReader, query: Query, options: QueryOptions) {
    this.index = index;
    this.meter = new SearchMeter(keys);
    this.#options = options;
    this.#query = query;
    this.#planner = new Planner(index, options, this.meter);
    this.distanceNames = this.#planner.distanceNames;
    this.#seesAll = index.definition.prefixes.every((prefix) => keys.mayReadPrefix(prefix));
    // A profile counts documents that the caller may not read too.
    if (options.profile !== null && !this.#seesAll) refuse(NOT_ALL_KEYS);
  }

  /** After `prepare`. */
  get plan(): Plan {
    return this.#plan!;
  }

  /** The name of KNN's distance, or null. */
  get nearestName(): string | null {
    return this.#query.nearest?.distanceName ?? null;
  }

  /** Every document of the index matches, with the same score. */
  get isEverything(): boolean {
    const isAll = this.#plan!.kind === 'all' && this.#query.nearest === null;
    return isAll && this.#seesAll && !this.index.listsExpired && !isTfIdf(this.#options.scorer);
  }

  *prepare(): Job {
    this.#plan = yield* this.#planner.plan(this.#query.filter);
    const { nearest } = this.#query;
    if (nearest !== null) this.#planner.noteVectorClause(nearest);
  }

  /** The matches among `candidates`, or among all documents. Without `wantsScores` each has the score 0. */
  *run(wantsScores: boolean, candidates: Hits | null = null): Job<Hits> {
    const { index, meter } = this;
    const { scorer: name, tanhFactor, profile } = this.#options;
    const scorer = wantsScores ? new Scorer(name, index, meter, this.#seesAll) : null;
    this.#evaluator = new Evaluator(index, meter, scorer, profile);
    const job = this.#readableMatches(this.#evaluator, candidates);
    const isMeasured = profile !== null && this.#query.nearest !== null;
    const hits = yield* isMeasured ? profile.measured([['Type', 'VECTOR']], meter, job) : job;
    return scorer === null ? hits : yield* scorer.finished(hits, tanhFactor);
  }

  /** After `run`: the matches of KNN, by distance and then by key. Null: the query has no KNN. */
  get nearestFirst(): Int32Array | null {
    return this.#query.nearest === null ? null : this.#evaluator!.nearestFirst;
  }

  /** Null: the document has not matched the vector clause with this name. */
  distanceOf(name: string, document: number): number | null {
    return this.#evaluator?.distances.get(name)?.get(document) ?? null;
  }

  *#liveMatches(evaluator: Evaluator, candidates: Hits | null): Job<Hits> {
    const { index, meter } = this;
    const hits = yield* evaluator.matches(this.#plan!, candidates);
    if (!index.listsExpired) return hits;
    return yield* rescored(meter, hits, LOOKUP_STEPS, (document, score) =>
      index.hasExpired(document) ? DROPPED : score,
    );
  }

  *#readableMatches(evaluator: Evaluator, candidates: Hits | null): Job<Hits> {
    const { index, meter } = this;
    const plan = this.#plan!;
    const { nearest } = this.#query;
    if (nearest === null) {
      const hits = yield* this.#liveMatches(evaluator, candidates);
      if (this.#seesAll) return hits;
      return yield* rescored(meter, hits, LOOKUP_STEPS, (document, score) =>
        meter.keys.mayRead(index.keyOf(document)) ? score : DROPPED,
      );
    }
    const attribute = this.#planner.vectorAttribute(nearest);
    const bounds = { count: nearest.count, radius: Number.POSITIVE_INFINITY };
    // The search for vectors checks rights itself, so that forbidden keys take no place among the nearest.
    if (plan.kind === 'all' && !index.listsExpired) {
      return yield* evaluator.matches(
        plan,
        yield* evaluator.nearest(attribute, nearest, null, bounds),
      );
    }
    const filtered = yield* this.#liveMatches(evaluator, candidates);
    const chosen = yield* evaluator.nearest(attribute, nearest, filtered, bounds);
    return yield* rescored(meter, chosen, 1, scoresIn(filtered));
  }
}

/** Returns the text of the query in a word, and counts the work of parsing it. It may refuse. */
export function queryAt(args: Arguments, word: number, keys: KeySpace): string {
  if (args.bytes[word]! > QUERY_BYTES_MAX)
    refuse(`ERR A query has at most ${QUERY_BYTES_MAX} bytes`);
  keys.spend(QUERY_BYTE_WORK * args.bytes[word]!);
  return args.text(word);
}

/** Word 1 names the index. It may refuse. */
export function* prepareSearch(
  args: Arguments,
  keys: KeySpace,
  options: QueryOptions,
  queryWord = 2,
): Job<Search> {
  const definition = args.bytes[1]! > NAME_BYTES_MAX ? null : findDefinition(keys, args.text(1));
  if (definition === null) refuse(noSuchIndex(keys, `No such index ${args.quoted(1)}`));
  options.synonyms = searchSpaceOf(keys).catalog.synonyms.get(definition.name) ?? null;
  const query = parseQuery(queryAt(args, queryWord, keys), options, definition);
  const index = yield* openIndex(keys, definition, args);
  if (typeof index === 'string') refuse(index);
  const search = new Search(keys, index, query, options);
  yield* search.prepare();
  return search;
}
