/** Unions, intersections and differences of sorted sets. A plain set counts with the score 1. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { Sorter } from '../../commands/cells/sorter.ts';
import { ALL_CELLS_COSTLY, readAtLeast } from '../../commands/cells/words.ts';
import { type Cells, type Span, TYPE } from '../../commands/collection.ts';
import { emitsStored } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { commands, EXPANDS, GROWS, type KeyWords, READS, type Run } from '../../commands/row.ts';
import { SET, ZSET } from '../../commands/value-types.ts';
import { beginMembers, readingWork, readScore, scoreIn, writeMember } from './scores.ts';
import { fillSortedSet } from './sorted-set.ts';

type Operation = 'union' | 'inter' | 'diff';
/** The end of the command's name. */
type Outcome = '' | 'store' | 'card';

const AGGREGATES = ['SUM', 'MIN', 'MAX', 'COUNT'] as const;
type Aggregate = (typeof AGGREGATES)[number];

interface Input {
  readonly cells: Cells;
  weight: number;
}

interface Request {
  readonly inputs: Input[];
  aggregate: Aggregate;
  hasScores: boolean;
  /** The value of the option LIMIT, or 0 for no limit. */
  limit: number;
}

function* readRequest(
  args: Arguments,
  keys: KeySpace,
  operation: Operation,
  outcome: Outcome,
): Job<Request | string> {
  let word = outcome === 'store' ? 2 : 1;
  const count = args.integer(word++);
  if (count === null) return NOT_AN_INTEGER_TEXT;
  if (count < 1) return `ERR at least 1 input key is needed for 'z${operation}${outcome}' command`;
  if (count > args.count - word) return SYNTAX_ERROR_TEXT;
  const request: Request = { inputs: [], aggregate: 'SUM', hasScores: false, limit: 0 };
  for (; request.inputs.length < count; word++) {
    const input = keys.sourceCollection(
      args,
      word,
      keys.typeOf(args, word) === TYPE.SET ? SET : ZSET,
    );
    if (input === null) return WRONG_TYPE_TEXT;
    request.inputs.push({ cells: input.cells, weight: 1 });
    if (keys.isDue) yield;
  }
  const combinesScores = operation !== 'diff' && outcome !== 'card';
  for (; word < args.count; word++) {
    const left = args.count - word - 1;
    if (combinesScores && left >= count && args.is(word, 'WEIGHTS')) {
      for (const input of request.inputs) {
        input.weight = readScore(args, ++word);
        if (Number.isNaN(input.weight)) return 'ERR weight value is not a float';
        keys.spend(readingWork(args.bytes[word]!));
        if (keys.isDue) yield;
      }
    } else if (combinesScores && args.is(word, 'AGGREGATE')) {
      const aggregate = args.oneOf(++word, AGGREGATES);
      if (aggregate === null || (aggregate === 'COUNT' && keys.level < SINCE.redis8))
        return SYNTAX_ERROR_TEXT;
      request.aggregate = aggregate;
    } else if (outcome === '' && args.is(word, 'WITHSCORES')) request.hasScores = true;
    else if (outcome === 'card' && left > 0 && args.is(word, 'LIMIT')) {
      const limit = readAtLeast(args, ++word, 0);
      if (limit === null) return "ERR LIMIT can't be negative";
      request.limit = limit;
    } else return SYNTAX_ERROR_TEXT;
  }
  return request;
}

/** The weighted score of the current cell. It is NaN for infinity times zero. */
const weighted = ({ cells, weight }: Input, aggregate: Aggregate): number =>
  weight * (aggregate === 'COUNT' || cells.value.bytes === 0 ? 1 : scoreIn(cells.value));

const orZero = (score: number): number => (Number.isNaN(score) ? 0 : score);

function aggregated(aggregate: Aggregate, total: number, score: number): number {
  if (aggregate === 'SUM' || aggregate === 'COUNT') return orZero(total + score);
  return (aggregate === 'MIN' ? score < total : score > total) ? score : total;
}

/** A sum depends on its order. Redis takes the smallest input first. */
const bySize = (inputs: readonly Input[]): Input[] =>
  inputs.toSorted((left, right) => left.cells.count - right.cells.count);

/** Passes each member that all inputs have to `take`, which returns whether it wants more. */
function* intersect(
  { inputs, aggregate }: Request,
  keys: KeySpace,
  take: (member: Span, score: number) => boolean,
): Job {
  const [first, ...others] = bySize(inputs);
  const { cells } = first!;
  for (const other of others) other.cells.beginFinding();
  members: for (let has = cells.seek(0); has; has = cells.next()) {
    if (keys.isDue) yield;
    let score = orZero(weighted(first!, aggregate));
    for (const other of others) {
      if (other.cells !== cells && !other.cells.findKeyOf(cells)) continue members;
      score = aggregated(aggregate, score, weighted(other, aggregate));
      keys.charge(8 * WORK.STEP);
      if (keys.isDue) yield;
    }
    if (!take(cells.key, score)) return;
  }
}

function* unite({ inputs, aggregate }: Request, keys: KeySpace, result: Sorter): Job {
  for (const input of bySize(inputs)) {
    const { cells } = input;
    for (let has = cells.seek(0); has; has = cells.next()) {
      const score = orZero(weighted(input, aggregate));
      const row = result.addOnce(cells.key, score, cells.hashOf(cells.key));
      if (row !== null) result.scores[row] = aggregated(aggregate, result.scores[row]!, score);
      if (keys.isDue) yield;
    }
  }
}

function* subtract({ inputs: [first, ...rest] }: Request, keys: KeySpace, result: Sorter): Job {
  const { cells } = first!;
  const others = new Set(rest.map((input) => input.cells).filter(({ count }) => count > 0));
  for (const other of others) other.beginFinding();
  members: for (let has = !others.has(cells) && cells.seek(0); has; has = cells.next()) {
    if (keys.isDue) yield;
    for (const other of others) {
      if (other.findKeyOf(cells)) continue members;
      if (keys.isDue) yield;
    }
    result.add(cells.key, weighted(first!, 'SUM'));
  }
}

function expectedRows(operation: Operation, { inputs }: Request): number {
  if (operation !== 'union') return inputs[0]!.cells.count;
  return inputs.reduce((rows, { cells }) => rows + cells.count, 0);
}

const combine = (operation: Operation, outcome: '' | 'store'): Run =>
  function* (args, keys, out): Job {
    const request = yield* readRequest(args, keys, operation, outcome);
    if (typeof request === 'string') return out.error(request);
    const result = new Sorter(keys, expectedRows(operation, request));
    if (operation === 'union') yield* unite(request, keys, result);
    else if (operation === 'diff') yield* subtract(request, keys, result);
    else {
      yield* intersect(request, keys, (member, score) => {
        result.add(member, score);
        return true;
      });
    }
    yield* result.sort();
    if (outcome === 'store') {
      const stored = keys.fresh(ZSET);
      yield* fillSortedSet(stored, result, keys);
      keys.assign(args, 1, stored);
      return out.integer(result.count);
    }
    beginMembers(out, result.count, request.hasScores);
    for (let rank = 0; rank < result.count; rank++) {
      const row = result.order[rank]!;
      writeMember(out, result.memberOf(row), request.hasScores ? result.scores[row]! : null, keys);
      if (keys.isDue) yield;
    }
  };

const zintercard: Run = function* (args, keys, out): Job {
  const request = yield* readRequest(args, keys, 'inter', 'card');
  if (typeof request === 'string') return out.error(request);
  let count = 0;
  yield* intersect(request, keys, () => ++count !== request.limit);
  out.integer(count);
};

const INPUTS: KeyWords = [0, 0, 0, 1];
const TARGET_AND_INPUTS: KeyWords = [1, 1, 1, 2];
const STORES = GROWS | EXPANDS;
const KEYS = 'numkeys key [key ...]';
const WEIGHTED = `${KEYS} [WEIGHTS weight ...] [AGGREGATE <SUM | MIN | MAX | COUNT>]`;

// biome-ignore format: a table
export const ALGEBRA_COMMANDS = commands('sorted-set', SINCE.collections, [
  [`ZUNION ${WEIGHTED} [WITHSCORES]`, -3, READS, INPUTS, combine('union', ''),
    'Returns the members that any sorted set has', { portion: ALL_CELLS_COSTLY }],
  [`ZINTER ${WEIGHTED} [WITHSCORES]`, -3, READS, INPUTS, combine('inter', ''),
    'Returns the members that all sorted sets have', { portion: ALL_CELLS_COSTLY }],
  [`ZDIFF ${KEYS} [WITHSCORES]`, -3, READS, INPUTS, combine('diff', ''),
    'Returns the members that only the first sorted set has', { portion: ALL_CELLS_COSTLY }],
  [`ZUNIONSTORE destination ${WEIGHTED}`, -4, STORES, TARGET_AND_INPUTS, combine('union', 'store'),
    'Stores the union of sorted sets in a key', { events: emitsStored('z', 'zunionstore'), portion: ALL_CELLS_COSTLY, effect: 'stores-first' }],
  [`ZINTERSTORE destination ${WEIGHTED}`, -4, STORES, TARGET_AND_INPUTS, combine('inter', 'store'),
    'Stores the intersection of sorted sets in a key', { events: emitsStored('z', 'zinterstore'), portion: ALL_CELLS_COSTLY, effect: 'stores-first' }],
  [`ZDIFFSTORE destination ${KEYS}`, -4, STORES, TARGET_AND_INPUTS, combine('diff', 'store'),
    'Stores the difference of sorted sets in a key', { events: emitsStored('z', 'zdiffstore'), portion: ALL_CELLS_COSTLY, effect: 'stores-first' }],
  [`ZINTERCARD ${KEYS} [LIMIT limit]`, -3, READS, INPUTS, zintercard,
    'Counts the members that all sorted sets have', { portion: ALL_CELLS_COSTLY }],
]);
