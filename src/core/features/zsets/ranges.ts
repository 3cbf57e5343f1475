/** The commands that read, count, copy or remove an interval of a sorted set. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import {
  ALL_CELLS_COSTLY,
  costly,
  eachCell,
  fillerOf,
  RANGE_OF_CELLS,
  rankRange,
  writeCells,
} from '../../commands/cells/words.ts';
import { type CellParts, PART, type Ranks } from '../../commands/collection.ts';
import { emits, emitsStored } from '../../commands/events.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  commands,
  EXPANDS,
  FREES,
  GROWS,
  ONE_KEY,
  type Portion,
  portion,
  READS,
  type Run,
  SHALLOW,
  STREAMED,
  type Traits,
  TWO_KEYS,
} from '../../commands/row.ts';
import { ZSET } from '../../commands/value-types.ts';
import { type By, readInterval } from './intervals.ts';
import { beginMembers, SCORE_BYTES, scoreIn, writeMember } from './scores.ts';
import { appendMember, memberOf, orderedOf, removeRanks } from './sorted-set.ts';

/** What a command's name decides. Null: its options do. */
interface Form {
  /** The word of the sorted set that it reads. 2: word 1 gets the result. */
  readonly source: 1 | 2;
  readonly fixed: { readonly by: By; readonly isReversed: boolean } | null;
}

interface Options {
  by: By;
  isReversed: boolean;
  hasScores: boolean;
  offset: number;
  /** The count of the option LIMIT. A negative one means no limit. */
  limit: number;
}

function readOptions(args: Arguments, { source, fixed }: Form): Options | string {
  const options: Options = {
    by: fixed?.by ?? 'RANK',
    isReversed: fixed?.isReversed ?? false,
    hasScores: false,
    offset: 0,
    limit: -1,
  };
  for (let word = source + 3; word < args.count; word++) {
    const mayChoose = fixed === null && options.by === 'RANK';
    if (source === 1 && args.is(word, 'WITHSCORES')) options.hasScores = true;
    else if (args.is(word, 'LIMIT') && word + 2 < args.count) {
      const offset = args.integer(++word);
      const limit = args.integer(++word);
      if (offset === null || limit === null) return NOT_AN_INTEGER_TEXT;
      options.offset = offset;
      options.limit = limit;
    } else if (fixed === null && !options.isReversed && args.is(word, 'REV')) {
      options.isReversed = true;
    } else if (mayChoose && args.is(word, 'BYSCORE')) options.by = 'BYSCORE';
    else if (mayChoose && args.is(word, 'BYLEX')) options.by = 'BYLEX';
    else return SYNTAX_ERROR_TEXT;
  }
  if (options.by === 'RANK' && options.limit !== -1) {
    return `${SYNTAX_ERROR_TEXT}, LIMIT is only supported in combination with either BYSCORE or BYLEX`;
  }
  if (options.by !== 'BYLEX' || !options.hasScores) return options;
  return `${SYNTAX_ERROR_TEXT}, WITHSCORES not supported in combination with BYLEX`;
}

/** The cells to visit. An offset skips cells without visiting them. */
function limited({ from, to }: Ranks, { by, isReversed, offset, limit }: Options) {
  const skipped = by === 'RANK' ? 0 : offset;
  const left = skipped < 0 ? 0 : Math.max(0, to - from - skipped);
  const count = limit < 0 ? left : Math.min(limit, left);
  return { rank: isReversed ? to - 1 - skipped : from + skipped, count, isDown: isReversed };
}

const MEMBERS: CellParts = { parts: PART.KEY, skippedBytes: SCORE_BYTES };

const range = (form: Form): Run =>
  function* (args, keys, out): Job {
    const options = readOptions(args, form);
    if (typeof options === 'string') return out.error(options);
    const interval = readInterval(args, form.source + 1, options.by, options.isReversed);
    if (typeof interval === 'string') return out.error(interval);
    const zset = keys.collection(args, form.source, ZSET);
    if (zset === null) return out.error(WRONG_TYPE_TEXT);
    const ordered = orderedOf(zset);
    const part = limited(interval(ordered, keys), options);
    if (form.source === 1) {
      beginMembers(out, part.count, options.hasScores);
      if (!options.hasScores) return yield* writeCells(ordered, keys, out, part, MEMBERS);
      return yield* eachCell(ordered, keys, part, () =>
        writeMember(out, memberOf(ordered), scoreIn(ordered.key), keys),
      );
    }
    const result = keys.fresh(ZSET);
    const rank = part.isDown ? part.rank - part.count + 1 : part.rank;
    const filler = fillerOf(orderedOf(result), keys);
    yield* eachCell(ordered, keys, { rank, count: part.count }, () => {
      appendMember(result, filler, memberOf(ordered), scoreIn(ordered.key));
    });
    filler.end();
    keys.assign(args, 1, result);
    out.integer(part.count);
  };

/** Without a limit, an interval of scores or members may be the whole set. */
const portionOf = (form: Form): Portion =>
  portion((args, count) => {
    const options = readOptions(args, form);
    if (typeof options === 'string') return 0;
    if (options.by !== 'RANK') return options.limit < 0 ? count : Math.min(count, options.limit);
    const first = args.integer(form.source + 1) ?? 0;
    const { from, to } = rankRange(first, args.integer(form.source + 2) ?? 0, count);
    return to - from;
  });

const counting = (by: By, isRemoving: boolean): Run =>
  function* (args, keys, out): Job {
    const interval = readInterval(args, 2, by, false);
    if (typeof interval === 'string') return out.error(interval);
    const zset = keys.collection(args, 1, ZSET);
    if (zset === null) return out.error(WRONG_TYPE_TEXT);
    const { from, to } = interval(orderedOf(zset), keys);
    if (isRemoving) yield* removeRanks(zset, from, to, keys);
    out.integer(to - from);
  };

/** The last three columns of a row. */
const reading = (form: Form, summary: string, traits: Partial<Traits> = {}) =>
  [
    range(form),
    summary,
    { ...(form.source === 1 && STREAMED), ...traits, portion: portionOf(form) },
  ] as const;
const alias = (by: By, isReversed: boolean, options: string) =>
  reading({ source: 1, fixed: { by, isReversed } }, `The same as ZRANGE with ${options}`);

const LIMIT = '[LIMIT offset count]';
const CHOICES = `start stop [BYSCORE | BYLEX] [REV] ${LIMIT}`;

// biome-ignore format: a table
export const RANGE_COMMANDS = commands('sorted-set', SINCE.collections, [
  [`ZRANGE key ${CHOICES} [WITHSCORES]`, -4, READS, ONE_KEY,
    ...reading({ source: 1, fixed: null }, "Returns a range of a sorted set's members, by rank, score or name")],
  [`ZRANGESTORE destination source ${CHOICES}`, -5, GROWS | EXPANDS, TWO_KEYS,
    ...reading({ source: 2, fixed: null }, "Stores a range of a sorted set's members in a key", { events: emitsStored('z', 'zrangestore'), effect: 'stores-first' })],
  ['ZREVRANGE key start stop [WITHSCORES]', -4, READS, ONE_KEY, ...alias('RANK', true, 'REV')],
  [`ZRANGEBYSCORE key min max [WITHSCORES] ${LIMIT}`, -4, READS, ONE_KEY, ...alias('BYSCORE', false, 'BYSCORE')],
  [`ZREVRANGEBYSCORE key max min [WITHSCORES] ${LIMIT}`, -4, READS, ONE_KEY,
    ...alias('BYSCORE', true, 'BYSCORE and REV')],
  [`ZRANGEBYLEX key min max ${LIMIT}`, -4, READS, ONE_KEY, ...alias('BYLEX', false, 'BYLEX')],
  [`ZREVRANGEBYLEX key max min ${LIMIT}`, -4, READS, ONE_KEY, ...alias('BYLEX', true, 'BYLEX and REV')],
  ['ZCOUNT key min max', 4, READS | SHALLOW, ONE_KEY, counting('BYSCORE', false),
    "Counts a sorted set's members between two scores"],
  ['ZLEXCOUNT key min max', 4, READS | SHALLOW, ONE_KEY, counting('BYLEX', false),
    "Counts a sorted set's members in a lexicographical range"],
  ['ZREMRANGEBYRANK key start stop', 4, FREES, ONE_KEY, counting('RANK', true),
    "Removes a sorted set's members between two ranks",
    { events: emits('z', 'zremrangebyrank'), portion: costly(RANGE_OF_CELLS) }],
  ['ZREMRANGEBYSCORE key min max', 4, FREES, ONE_KEY, counting('BYSCORE', true),
    "Removes a sorted set's members between two scores", { events: emits('z', 'zremrangebyscore'), portion: ALL_CELLS_COSTLY }],
  ['ZREMRANGEBYLEX key min max', 4, FREES, ONE_KEY, counting('BYLEX', true),
    "Removes a sorted set's members in a lexicographical range", { events: emits('z', 'zremrangebylex'), portion: ALL_CELLS_COSTLY }],
]);
