/** Arguments and parts of rows that the commands of several collections share. */
import { I64_MIN } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { TX_WORK_BYTES_MAX } from '../../transaction.ts';
import type { Arguments } from '../arguments.ts';
import {
  type CellParts,
  type Cells,
  type Collection,
  type CollectionType,
  type Filler,
  PART,
  type Pieces,
  type Ranks,
  type Span,
  VISITS_MAX,
} from '../collection.ts';
import type { KeySpace } from '../key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../replies.ts';
import { type Portion, portion, type Run } from '../row.ts';
import type { RespWriter } from '../writer.ts';
import type { Fields } from './expiring-fields.ts';

export const NOT_POSITIVE = 'ERR value is out of range, must be positive';
const NOT_NEGATABLE =
  'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807';

/** A command whose first step is to get the collection in word 1. */
export const onKey =
  (
    type: CollectionType,
    run: (cells: Cells, args: Arguments, keys: KeySpace, out: RespWriter) => ReturnType<Run>,
  ): Run =>
  (args, keys, out) => {
    const collection = keys.collection(args, 1, type);
    return collection === null
      ? out.error(WRONG_TYPE_TEXT)
      : run(collection.cells, args, keys, out);
  };

/** Null: the word is no integer, or is below `least`. */
export function readAtLeast(args: Arguments, word: number, least: number): number | null {
  const value = args.integer(word);
  return value !== null && value >= least ? value : null;
}

/** An integer whose sign is a direction, or the text of an error. */
export function readSigned(args: Arguments, word: number): number | string {
  const value = args.integer(word);
  if (value === null) return NOT_AN_INTEGER_TEXT;
  return value === Number.MIN_SAFE_INTEGER && args.bigint(word) === I64_MIN ? NOT_NEGATABLE : value;
}

/** The ranks [from, to) from `first` through `last`. Negative ones count from the end. */
export function rankRange(first: number, last: number, count: number) {
  const from = Math.min(count, Math.max(0, first < 0 ? count + first : first));
  return { from, to: Math.max(from, Math.min(count, (last < 0 ? count + last : last) + 1)) };
}

/** `count` cells that exist, from `rank` up or down. */
export interface CellRange {
  readonly rank: number;
  readonly count: number;
  readonly isDown?: boolean;
}

/** Copies the bytes [from, to) of a long value into a bulk string that has begun, and pauses between its pieces. */
export function* copyPieces(
  pieces: Pieces,
  { from, to }: Ranks,
  keys: KeySpace,
  out: RespWriter,
): Job {
  for (let next = from; next < to;) {
    if (next > from && keys.isDue) yield;
    const { source, at, bytes } = pieces.read(Math.floor(next / pieces.pieceBytes));
    const skipped = next % pieces.pieceBytes;
    const length = Math.min(bytes - skipped, to - next);
    out.copy(source, at + skipped, length);
    next += length;
  }
}

/** Like `out.span`, for a value that has `pieces`. */
export function* writeLong({ pieces, bytes }: Span, keys: KeySpace, out: RespWriter): Job {
  out.beginPieces(bytes);
  yield* copyPieces(pieces!, { from: 0, to: bytes }, keys, out);
  out.endPieces();
}

/** Runs `write` at each cell, and the job that it may return. */
export function* eachCell(
  cells: Cells,
  keys: KeySpace,
  { rank, count, isDown }: CellRange,
  write: () => ReturnType<Run>,
): Job {
  for (let n = 0; n < count; n++) {
    if (n === 0) cells.seek(rank);
    else if (isDown === true) cells.previous();
    else cells.next();
    const job = write();
    if (job !== undefined) yield* job;
    if (keys.isDue) yield;
  }
}

export const KEYS: CellParts = { parts: PART.KEY, skippedBytes: 0 };
export const VALUES: CellParts = { parts: PART.VALUE, skippedBytes: 0 };
export const KEYS_AND_VALUES: CellParts = { parts: PART.KEY | PART.VALUE, skippedBytes: 0 };

/** Going through a leaf or a small sequence counts less work than this, with the bytes of its reply. */
export const LEAF_WORK_MAX = 128 * 1024;

/**
 * Writes these parts of each cell as bulk strings. It takes a leaf at a time unless the job could be due
 * inside that leaf, so it pauses at the same cells as `eachCell`.
 */
export function* writeCells(
  cells: Cells,
  keys: KeySpace,
  out: RespWriter,
  { rank, count, isDown }: CellRange,
  parts: CellParts,
): Job {
  const { key, value } = cells;
  const { skippedBytes } = parts;
  for (let n = 0; n < count;) {
    if (n++ === 0) cells.seek(rank);
    else if (isDown === true) cells.previous();
    else cells.next();
    if ((parts.parts & PART.KEY) !== 0)
      out.bulk(key.source, key.at + skippedBytes, key.bytes - skippedBytes);
    if ((parts.parts & PART.VALUE) !== 0) {
      if (value.pieces === undefined) out.span(value);
      else yield* writeLong(value, keys, out);
    }
    if (keys.isDue) yield;
    else if (n < count && isDown !== true && keys.slack > LEAF_WORK_MAX) {
      n += cells.writeFollowing(out, parts, count - n);
      if (keys.isDue) yield;
    }
  }
}

/** Returns `cells.filler()`. Below its feature level, the result adds each cell by a search. */
export const fillerOf = (cells: Cells, keys: KeySpace): Filler =>
  keys.level >= SINCE.wholePages
    ? cells.filler()
    : { add: (key, value) => void cells.add(key, value), end() {} };

/** The same cells at a higher cost: the command sorts them, or finds, adds or removes another cell for each. */
export const costly = ({ cells }: Portion): Portion => portion(cells, 4 * WORK.KEY);
export const ALL_CELLS_COSTLY = costly(portion((_, count) => count));
/** The portion of a command that reads one cell. */
export const ONE_CELL = portion(() => 1);
/** The portion of a command that reads a cell for each word after its key. */
export const CELL_PER_WORD = portion((args) => args.count - 2);
/** Word 2, if there is one, is the number of cells. It may be negative, for repeats. */
export const COUNTED_CELLS = portion((args, count) => {
  const wanted = args.count > 2 ? (args.integer(2) ?? 0) : 1;
  return wanted < 0 ? -wanted : Math.min(wanted, count);
});
/** Words 2 and 3 are the first and the last rank. */
export const RANGE_OF_CELLS = portion((args, count) => {
  const { from, to } = rankRange(args.integer(2) ?? 0, args.integer(3) ?? 0, count);
  return to - from;
});
/** The word after COUNT is the number of cells. */
export const countOption = (usual: number) =>
  portion((args, count) => {
    const last = args.count - 1;
    let wanted = usual;
    for (let word = Math.max(2, last - 8); word < last; word++) {
      if (args.is(word, 'COUNT')) wanted = args.integer(word + 1) ?? 0;
    }
    return Math.min(Math.max(0, wanted), count);
  });

export interface MultiPop {
  /** The keys are the words [from, to). */
  readonly from: number;
  readonly to: number;
  /** The position of the word among `sides`. */
  readonly side: number;
  readonly count: number;
}

/** Reads `numkeys key [key ...] side [COUNT count]` from that word on, or returns an error's text. */
export function readMultiPop(
  args: Arguments,
  word: number,
  sides: readonly string[],
): MultiPop | string {
  const keys = readAtLeast(args, word, 1);
  if (keys === null) return 'ERR numkeys should be greater than 0';
  const to = word + 1 + keys;
  const side = sides.findIndex((name) => args.is(to, name));
  if (side < 0) return SYNTAX_ERROR_TEXT;
  const hasCount = to + 2 < args.count && args.is(to + 1, 'COUNT');
  const count = hasCount ? readAtLeast(args, to + 2, 1) : 1;
  if (count === null) return 'ERR count should be greater than 0';
  return args.count === to + (hasCount ? 3 : 1)
    ? { from: word + 1, to, side, count }
    : SYNTAX_ERROR_TEXT;
}

/** LMPOP or ZMPOP, whose `numkeys` is this word. `pop` writes what it takes from the first key that has any. */
export const multiPop = <Side extends string>(
  type: CollectionType,
  numkeys: number,
  sides: readonly Side[],
  pop: (from: Collection, side: Side, most: number, keys: KeySpace, out: RespWriter) => Job,
): Run =>
  function* (args, keys, out): Job {
    const options = readMultiPop(args, numkeys, sides);
    if (typeof options === 'string') return out.error(options);
    for (let word = options.from; word < options.to; word++) {
      if (keys.isDue) yield;
      const collection = keys.sourceCollection(args, word, type);
      if (collection === null) return out.error(WRONG_TYPE_TEXT);
      if (collection.cells.count === 0) continue;
      out.array(2);
      out.span(args.span(word));
      return yield* pop(collection, sides[options.side]!, options.count, keys, out);
    }
    out.nullArray();
  };

/** True: a removal would visit too many cells, so its request fails now, before there is much to undo. */
export const refusesVisits = (keys: KeySpace, cells: number): boolean =>
  cells > VISITS_MAX && keys.level >= SINCE.leanRemovals && !keys.charge(2 * TX_WORK_BYTES_MAX);

/** Removes the cells that the words from 2 on name, and replies with their number, as HDEL and SREM do. */
export function* removeKeys(cells: Fields, args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const before = cells.count;
  for (let word = 2; word < args.count; word++) {
    if (cells.findKey(args.span(word))) cells.remove();
    if (keys.isDue) yield;
  }
  out.integer(before - cells.count);
}

/** A node fetches at most so many cells ahead of a command. */
export const CELLS_AHEAD_MAX = 128;

/** For a row's `cellsAhead`: moves over the first of these cells, as far as they exist. */
export function passCells(cells: Cells, { rank, count, isDown }: CellRange): void {
  const most = Math.min(count, CELLS_AHEAD_MAX);
  for (let n = 0; n < most; n++) {
    if (!(n === 0 ? cells.seek(rank) : isDown ? cells.previous() : cells.next())) return;
  }
}
