/** The commands that look for an element of a list by its value. */
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import {
  LEAF_WORK_MAX,
  readAtLeast,
  readSigned,
  refusesVisits,
} from '../../commands/cells/words.ts';
import { type Cells, equalSpans, type Span, type ValueSearch } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { LIST } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';

function searchOf({ count }: Cells, value: Span, isDown: boolean, left = count): ValueSearch {
  return {
    value,
    isDown,
    rank: isDown ? count - 1 : 0,
    left,
    prefetchedTo: left,
    crcs: [],
    pieceCrcs: [],
  };
}

/** Calls `onMatch` at each element that has the value, until that returns false. It may remove the element. */
function* eachMatch(
  cells: Cells,
  search: ValueSearch,
  keys: KeySpace,
  onMatch: () => boolean,
): Job {
  while (search.left > 0) {
    if (cells.seekCandidate(search)) {
      const { count } = cells;
      if (isAt(cells, search.value, keys) && !onMatch()) return;
      search.left--;
      search.rank += search.isDown ? -1 : 1 - (count - cells.count);
    }
    if (keys.isDue) yield;
  }
}

/** Most elements differ in their first bytes, and only longer ones cost more than their visit. */
const VISITED_BYTES_MAX = 256;

function isAt({ value }: Cells, element: Span, keys: KeySpace): boolean {
  const { bytes } = element;
  if (value.bytes !== bytes) return false;
  if (keys.level >= SINCE.leanRemovals) keys.spend(bytes >>> 2);
  else if (bytes > VISITED_BYTES_MAX) keys.charge(bytes >>> 2);
  return equalSpans(value, element);
}

/**
 * Passes following elements that differ, unless the job could be due among them. Returns their number.
 * The loops that call it load every long element. They are those of the levels below 9, whose work must not change.
 */
const skipOthers = (cells: Cells, element: Span, keys: KeySpace, most = cells.count): number =>
  element.bytes <= VISITED_BYTES_MAX && keys.slack > LEAF_WORK_MAX
    ? cells.skipOthers(element, most)
    : 0;

/** Returns the rank of the first element with this value, or -1. */
function* firstRankOf(cells: Cells, value: Span, keys: KeySpace): Job<number> {
  if (keys.level >= SINCE.leanRemovals) {
    const search = searchOf(cells, value, false);
    yield* eachMatch(cells, search, keys, () => false);
    return search.left > 0 ? search.rank : -1;
  }
  for (let has = cells.seek(0), rank = 0; has; has = cells.next(), rank++) {
    if (isAt(cells, value, keys)) return rank;
    if (keys.isDue) yield;
    rank += skipOthers(cells, value, keys);
  }
  return -1;
}

export function* linsert(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const place = args.oneOf(2, ['BEFORE', 'AFTER']);
  if (place === null) return out.error(SYNTAX_ERROR_TEXT);
  const cells = keys.collection(args, 1, LIST)?.cells;
  if (cells === undefined) return out.error(WRONG_TYPE_TEXT);
  const rank = yield* firstRankOf(cells, args.span(3), keys);
  if (rank < 0) return out.integer(cells.count === 0 ? 0 : -1);
  cells.insert(place === 'BEFORE' ? rank : rank + 1, args.span(4));
  out.integer(cells.count);
}

export function* lrem(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const wanted = args.integer(2);
  if (wanted === null) return out.error(NOT_AN_INTEGER_TEXT);
  const cells = keys.collection(args, 1, LIST)?.cells;
  if (cells === undefined) return out.error(WRONG_TYPE_TEXT);
  if (wanted === 0 && refusesVisits(keys, cells.count)) return;
  const element = args.span(3);
  const isDown = wanted < 0;
  let removed = 0;
  const remove = (): boolean => {
    cells.remove();
    return ++removed !== Math.abs(wanted);
  };
  if (keys.level >= SINCE.leanRemovals) {
    yield* eachMatch(cells, searchOf(cells, element, isDown), keys, remove);
    return out.integer(removed);
  }
  let rank = isDown ? cells.count - 1 : 0;
  for (let has = cells.seek(rank); has;) {
    if (isAt(cells, element, keys)) {
      if (!remove()) break;
      has = cells.seek(isDown ? --rank : rank);
    } else {
      rank += isDown ? -1 : 1 + skipOthers(cells, element, keys);
      has = isDown ? cells.previous() : cells.next();
    }
    if (keys.isDue) yield;
  }
  out.integer(removed);
}

const ZERO_RANK =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
  'or use negative to start from the end of the list';

/** The options of LPOS, or the text of an error. A count of -1 was not given. */
function readOptions(args: Arguments): { RANK: number; COUNT: number; MAXLEN: number } | string {
  const options = { RANK: 1, COUNT: -1, MAXLEN: 0 };
  for (let word = 3; word < args.count; word += 2) {
    const option = args.oneOf(word, ['RANK', 'COUNT', 'MAXLEN']);
    if (option === null || word + 1 === args.count) return SYNTAX_ERROR_TEXT;
    const value = option === 'RANK' ? readSigned(args, word + 1) : readAtLeast(args, word + 1, 0);
    if (typeof value !== 'number') return value ?? `ERR ${option} can't be negative`;
    if (option === 'RANK' && value === 0) return ZERO_RANK;
    options[option] = value;
  }
  return options;
}

export function* lpos(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const options = readOptions(args);
  if (typeof options === 'string') return out.error(options);
  const cells = keys.collection(args, 1, LIST)?.cells;
  if (cells === undefined) return out.error(WRONG_TYPE_TEXT);
  const element = args.span(2);
  const isDown = options.RANK < 0;
  const visits = Math.min(options.MAXLEN || cells.count, cells.count);
  const most = options.COUNT === 0 ? visits : Math.abs(options.COUNT);
  const { mark } = out;
  let skipped = Math.abs(options.RANK) - 1;
  let found = 0;
  if (keys.level >= SINCE.leanRemovals) {
    const search = searchOf(cells, element, isDown, visits);
    yield* eachMatch(cells, search, keys, () => {
      if (skipped-- > 0) return true;
      out.integer(search.rank);
      return ++found < most;
    });
  } else {
    cells.seek(isDown ? cells.count - 1 : 0);
    for (let n = 0; n < visits && found < most; n++) {
      if (isAt(cells, element, keys) && skipped-- <= 0) {
        out.integer(isDown ? cells.count - 1 - n : n);
        found++;
      } else if (!isDown) n += skipOthers(cells, element, keys, visits - 1 - n);
      if (isDown) cells.previous();
      else cells.next();
      if (keys.isDue) yield;
    }
  }
  if (options.COUNT >= 0) out.insertHeader(mark, 'array', found);
  else if (found === 0) out.null();
}
