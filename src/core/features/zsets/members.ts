/** The commands of sorted sets that name members. */
import { formatDouble } from '../../../base/double.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { randomCells } from '../../commands/cells/random.ts';
import { SCAN_SYNTAX, SCANNED_CELLS, scanCells } from '../../commands/cells/scan.ts';
import { COUNTED_CELLS, onKey } from '../../commands/cells/words.ts';
import type { Cells, Collection, Span } from '../../commands/collection.ts';
import { type Events, emits, keyEvent } from '../../commands/events.ts';
import { failureText } from '../../commands/failures.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  BLIND,
  commands,
  FREES,
  GROWS,
  ONE_KEY,
  READS,
  type Run,
  SHALLOW,
} from '../../commands/row.ts';
import { ZSET } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { readingWork, readScore, scoreIn, writeScore, writingWork } from './scores.ts';
import { addMember, changeScore, memberOf, orderedKey, orderedOf } from './sorted-set.ts';

const OPTION_WORDS = ['NX', 'XX', 'GT', 'LT', 'CH', 'INCR'] as const;
const [NX, XX, GT, LT, CH, INCR] = [1, 2, 4, 8, 16, 32] as const;
/** Some bits of the options, for `setScore`. */
export const ADDING = { NX, XX, CH } as const;
const NOT_A_FLOAT = failureText('NOT_A_FLOAT');
const NAN_SCORE = 'ERR resulting score is not a number (NaN)';

/** The bit of the option in this word, or 0. Options start with letters, and few scores do. */
function optionIn(args: Arguments, word: number): number {
  if (word === args.count || args.source[args.at[word]!]! < 0x41) return 0;
  const index = OPTION_WORDS.findIndex((option) => args.is(word, option));
  return index < 0 ? 0 : 1 << index;
}

function faultOf(options: number, words: number): string | null {
  if (words === 0 || words % 2 === 1) return SYNTAX_ERROR_TEXT;
  if ((options & NX) !== 0 && (options & XX) !== 0) {
    return 'ERR XX and NX options at the same time are not compatible';
  }
  const exclusive = options & (NX | GT | LT);
  if ((exclusive & (exclusive - 1)) !== 0) {
    return 'ERR GT, LT, and/or NX options at the same time are not compatible';
  }
  const isTooLong = (options & INCR) !== 0 && words > 2;
  return isTooLong ? 'ERR INCR option supports a single increment-element pair' : null;
}

const allows = (options: number, old: number, score: number): boolean =>
  (options & NX) === 0 &&
  ((options & GT) === 0 || score > old) &&
  ((options & LT) === 0 || score < old);

/** Returns whether the reply counts the member. */
export function setScore(zset: Collection, member: Span, score: number, options: number): boolean {
  if ((options & XX) === 0) {
    if (addMember(zset, member, score)) return true;
  } else if (!zset.cells.find(member)) return false;
  const old = scoreIn(zset.cells.value);
  if (score === old || !allows(options, old, score)) return false;
  changeScore(zset, member, old, score);
  return (options & CH) !== 0;
}

/** The new score. Null: an option forbids it. NaN changes nothing. */
function increase(zset: Collection, member: Span, amount: number, options: number): number | null {
  if ((options & XX) === 0) {
    if (addMember(zset, member, amount)) return amount;
  } else if (!zset.cells.find(member)) return null;
  const old = scoreIn(zset.cells.value);
  const score = old + amount;
  if (Number.isNaN(score) && (options & NX) === 0) return score;
  if (!allows(options, old, score)) return null;
  if (score !== old) changeScore(zset, member, old, score);
  return score;
}

/** The scores from word `first` on are all checked before the first change. */
function* addMany(
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
  first: number,
  options: number,
): Job {
  const scores = new Float64Array((args.count - first) / 2);
  for (let n = 0; n < scores.length; n++) {
    keys.spend(readingWork(args.bytes[first + 2 * n]!));
    scores[n] = readScore(args, first + 2 * n);
    if (Number.isNaN(scores[n])) return out.error(NOT_A_FLOAT);
    if (keys.isDue) yield;
  }
  const zset = keys.collection(args, 1, ZSET);
  if (zset === null) return out.error(WRONG_TYPE_TEXT);
  let counted = 0;
  for (let n = 0; n < scores.length; n++) {
    if (setScore(zset, args.span(first + 2 * n + 1), scores[n]!, options)) counted++;
    if (keys.isDue) yield;
  }
  out.integer(counted);
}

const add =
  (implied: number): Run =>
  (args, keys, out) => {
    let options = implied;
    let first = 2;
    for (let bit = optionIn(args, first); bit !== 0; bit = optionIn(args, ++first)) options |= bit;
    const fault = faultOf(options, args.count - first);
    if (fault !== null) return out.error(fault);
    if (args.count > first + 2) return addMany(args, keys, out, first, options);
    keys.spend(readingWork(args.bytes[first]!));
    const given = readScore(args, first);
    if (Number.isNaN(given)) return out.error(NOT_A_FLOAT);
    const zset = keys.collection(args, 1, ZSET);
    if (zset === null) return out.error(WRONG_TYPE_TEXT);
    const member = args.span(first + 1);
    if ((options & INCR) === 0) return out.integer(Number(setScore(zset, member, given, options)));
    const score = increase(zset, member, given, options);
    if (score === null) return out.null();
    return Number.isNaN(score) ? out.error(NAN_SCORE) : writeScore(out, score, keys);
  };

function* zrem(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const zset = keys.collection(args, 1, ZSET);
  if (zset === null) return out.error(WRONG_TYPE_TEXT);
  const { cells } = zset;
  const ordered = orderedOf(zset);
  const before = cells.count;
  for (let word = 2; word < args.count; word++) {
    if (word > 2 && keys.isDue) yield;
    const member = args.span(word);
    if (!cells.find(member)) continue;
    ordered.find(orderedKey(scoreIn(cells.value), member));
    ordered.remove();
    cells.remove();
  }
  out.integer(before - cells.count);
}

const zcard = onKey(ZSET, (cells, _, __, out) => out.integer(cells.count));

function writeScoreOf(cells: Cells, member: Span, keys: KeySpace, out: RespWriter): void {
  if (cells.find(member)) writeScore(out, scoreIn(cells.value), keys);
  else out.null();
}

const zscore = onKey(ZSET, (cells, args, keys, out) =>
  writeScoreOf(cells, args.span(2), keys, out),
);

const zmscore = onKey(ZSET, function* (cells, args, keys, out): Job {
  out.array(args.count - 2);
  for (let word = 2; word < args.count; word++) {
    writeScoreOf(cells, args.span(word), keys, out);
    if (keys.isDue) yield;
  }
});

const rank =
  (name: 'zrank' | 'zrevrank'): Run =>
  (args, keys, out) => {
    if (args.count > 4) return out.error(`ERR wrong number of arguments for '${name}' command`);
    const hasScore = args.count === 4;
    if (hasScore && !args.is(3, 'WITHSCORE')) return out.error(SYNTAX_ERROR_TEXT);
    const zset = keys.collection(args, 1, ZSET);
    if (zset === null) return out.error(WRONG_TYPE_TEXT);
    const { cells } = zset;
    if (!cells.find(args.span(2))) return hasScore ? out.nullArray() : out.null();
    const score = scoreIn(cells.value);
    const below = orderedOf(zset).seekFrom(orderedKey(score, args.span(2)));
    if (hasScore) out.array(2);
    out.integer(name === 'zrank' ? below : cells.count - 1 - below);
    if (hasScore) writeScore(out, score, keys);
  };

const zrandmember = randomCells(ZSET, {
  word: 'WITHSCORES',
  write: (out, cells, keys) => writeScore(out, scoreIn(cells.value), keys),
});

/** A scan's scores are strings in RESP3 too. */
function writeScanned(out: RespWriter, score: number, keys: KeySpace): void {
  keys.spend(writingWork(score));
  out.string(formatDouble(score));
}

/** As in Redis, a small one comes in the order of its scores. */
const zscan = scanCells(ZSET, (out, cells, keys) => writeScanned(out, scoreIn(cells.value), keys), {
  cellsOf: orderedOf,
  keyOf: memberOf,
  writeValue: (out, cells, keys) => writeScanned(out, scoreIn(cells.key), keys),
});

const addEvents: Events = (args) => {
  let word = 2;
  while (args.oneOf(word, ['NX', 'XX', 'GT', 'LT', 'CH']) !== null) word++;
  return [keyEvent('z', args.is(word, 'INCR') ? 'zincr' : 'zadd')];
};

// biome-ignore format: a table
export const MEMBER_COMMANDS = commands('sorted-set', SINCE.collections, [
  ['ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]', -4, GROWS | SHALLOW, ONE_KEY,
    add(0), 'Adds members to a sorted set, or changes their scores', { events: addEvents, pushedWords: 2 }],
  ['ZINCRBY key increment member', 4, GROWS | SHALLOW, ONE_KEY, add(INCR),
    'Adds to the score of a member of a sorted set', { events: emits('z', 'zincr') }],
  ['ZREM key member [member ...]', -3, FREES | SHALLOW | BLIND, ONE_KEY, zrem,
    'Removes members from a sorted set', { events: emits('z', 'zrem') }],
  ['ZCARD key', 2, READS | SHALLOW, ONE_KEY, zcard, 'Counts the members of a sorted set'],
  ['ZSCORE key member', 3, READS | SHALLOW, ONE_KEY, zscore, 'Returns the score of a member of a sorted set'],
  ['ZMSCORE key member [member ...]', -3, READS | SHALLOW, ONE_KEY, zmscore,
    'Returns the scores of several members of a sorted set'],
  ['ZRANK key member [WITHSCORE]', -3, READS | SHALLOW, ONE_KEY, rank('zrank'),
    "Returns a member's rank in a sorted set, counted from the lowest score"],
  ['ZREVRANK key member [WITHSCORE]', -3, READS | SHALLOW, ONE_KEY, rank('zrevrank'),
    "Returns a member's rank in a sorted set, counted from the highest score"],
  ['ZRANDMEMBER key [count [WITHSCORES]]', -2, READS, ONE_KEY, zrandmember,
    'Returns random members of a sorted set', { portion: COUNTED_CELLS }],
  [`ZSCAN ${SCAN_SYNTAX} [NOSCORES]`, -3, READS, ONE_KEY, zscan,
    "Returns a page of a sorted set's members and scores, and the next cursor", { portion: SCANNED_CELLS }],
]);
