/**
 * FT.HYBRID. It runs a search for text and one for vectors on the same state of an index, combines the
 * first results of both, and passes them through the steps of an aggregation.
 */
import { Heap } from '../../../../base/heap.ts';
import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { AggregateMeter } from '../aggregate/limits.ts';
import { atOnce, Origin } from '../aggregate/origin.ts';
import { Pipeline } from '../aggregate/pipeline.ts';
import { writeRows } from '../aggregate/table.ts';
import { attributeNamed } from '../definitions/definition.ts';
import { fieldNamed } from '../query/fields.ts';
import { shown } from '../query/limits.ts';
import { prepareSearch, queryAt, Search } from '../query/matches.ts';
import { LOOKUP_STEPS } from '../query/meter.ts';
import type { QueryOptions } from '../query/options.ts';
import { parseQuery } from '../query/parser.ts';
import { rank } from '../query/ranking.ts';
import type { Clause, Query } from '../query/syntax.ts';
import { HybridRequest } from './request.ts';

/** The search for vectors sorts by this name, which no reply shows. */
const DISTANCE = '__hybrid_distance';
const NO_KNN = 'ERR A query in FT.HYBRID cannot have KNN. VSIM finds the nearest vectors.';
/** Roughly the memory of a combined result. */
const RESULT_BYTES = 192;

/** A score is null if that search has not found the document. */
interface Combined {
  readonly document: number;
  readonly key: string;
  text: number | null;
  vector: number | null;
  combined: number;
}

/** The word is the name of a parameter, or for older clients the vector itself. */
function vectorAt(args: Arguments, word: number, { parameters }: QueryOptions): Uint8Array {
  const name = /^\$(\w+)$/.exec(args.quoted(word))?.[1];
  if (name === undefined) return args.view(word);
  return parameters.get(name) ?? refuse(`No such parameter \`${shown(name)}\``);
}

function vectorQuery(
  args: Arguments,
  { index, meter }: Search,
  request: HybridRequest,
  options: QueryOptions,
): Query {
  const { filterWord, radius, count, window } = request;
  const { filter, nearest }: Query =
    filterWord === null
      ? { filter: { kind: 'all' }, nearest: null }
      : parseQuery(queryAt(args, filterWord, meter.keys), options, index.definition);
  if (nearest !== null) refuse(NO_KNN);
  const vector = vectorAt(args, request.vectorWord, options);
  const clause = { field: { name: request.field, offset: 0 }, vector, distanceName: DISTANCE };
  if (radius === null) return { filter, nearest: { ...clause, count: Math.min(count, window) } };
  const within: Clause = { kind: 'within', radius, ...clause };
  const parts = [filter, within];
  return { filter: filter.kind === 'all' ? within : { kind: 'and', parts }, nearest: null };
}

/** Returns the first results of both searches, by their combined scores and then by their keys. */
function* combine(text: Search, vectors: Search, request: HybridRequest): Job<Combined[]> {
  const { index, meter } = text;
  const { window, method, constant, alpha, beta } = request;
  const { metric } = attributeNamed(index.definition, request.field)!.vector!;
  const similarityOf = (distance: unknown): number =>
    typeof distance !== 'number' ? 0 : metric === 'L2' ? 1 / (1 + distance) : (2 - distance) / 2;
  // The vectors come first, because a long scan of them runs the command again.
  const sorting = { field: fieldNamed(vectors, DISTANCE), isDescending: false };
  const lists = [
    ['vector', beta, yield* rank(vectors, sorting, window, false)],
    ['text', alpha, yield* rank(text, null, window, true)],
  ] as const;
  const found = new Map<number, Combined>();
  for (const [side, weight, { results }] of lists) {
    for (const [at, { document, score, sortValue }] of results.entries()) {
      const key = index.keyOf(document);
      const it = found.get(document) ?? { document, key, text: null, vector: null, combined: 0 };
      const own = side === 'text' ? score : similarityOf(sortValue);
      it[side] = own;
      it.combined += method === 'RRF' ? 1 / (constant + at + 1) : weight && weight * own;
      found.set(document, it);
      meter.hold(RESULT_BYTES + key.length);
      if (meter.isDueAfter(LOOKUP_STEPS)) yield;
    }
  }
  const heap = new Heap<Combined>(
    (one, other) => other.combined - one.combined || (one.key < other.key ? -1 : 1),
  );
  for (const it of found.values()) {
    heap.push(it);
    if (meter.isDueAfter(LOOKUP_STEPS)) yield;
  }
  const sorted: Combined[] = [];
  while (heap.size > 0) {
    sorted.push(heap.pop()!);
    if (meter.isDueAfter(LOOKUP_STEPS)) yield;
  }
  return sorted;
}

/** A row shows the scores that have names. Unless LOAD names its fields, it also shows its key and its combined score. */
function originOf(
  text: Search,
  results: readonly Combined[],
  request: HybridRequest,
  meter: AggregateMeter,
) {
  const documents = Int32Array.from(results, ({ document }) => document);
  const origin = new Origin(text, documents, meter);
  const scoreOf = (side: keyof HybridRequest['names']) => atOnce((match) => results[match]![side]);
  const namesFields = request.steps.some((it) => it.kind === 'load' && it.fields !== null);
  if (!namesFields) origin.given.set('__key', origin.named('__key'));
  const isShown = !namesFields && request.names.combined === undefined;
  (isShown ? origin.given : origin.offered).set('__score', scoreOf('combined'));
  origin.offered.set('__combined_score', scoreOf('combined'));
  for (const side of ['text', 'vector', 'combined'] as const) {
    const name = request.names[side];
    if (name !== undefined) origin.given.set(name, scoreOf(side));
  }
  return origin;
}

export function* answerHybrid(
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
  options: QueryOptions,
): Job {
  const request = new HybridRequest(args, options);
  const text = yield* prepareSearch(args, keys, options, request.textWord);
  if (text.nearestName !== null) refuse(NO_KNN);
  const vectors = new Search(keys, text.index, vectorQuery(args, text, request, options), options);
  yield* vectors.prepare();
  const results = yield* combine(text, vectors, request);
  const meter = new AggregateMeter(keys);
  const origin = originOf(text, results, request, meter);
  const pipeline = new Pipeline(origin, request.steps, options, meter);
  out.map(4);
  const start = out.mark;
  const count = yield* writeRows({ out, origin, pipeline, meter, level: keys.level }, false);
  const end = out.mark;
  out.raw(`+total_results\r\n:${pipeline.total}\r\n+results\r\n`);
  out.array(count);
  out.moveBefore(start, end);
  out.raw('+warnings\r\n*0\r\n+execution_time\r\n');
  // The store has no clock, but clients need a number here.
  out.double('0');
}
