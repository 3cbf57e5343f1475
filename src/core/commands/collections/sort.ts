/**
 * SORT and SORT_RO. A pattern in BY or GET would name keys that neither routing nor rights can see.
 * So BY may only turn sorting off, and GET may only ask for the element itself.
 */
import { COMMANDS_LEVEL } from '../../settings.ts';
import type { Arguments } from '../arguments.ts';
import { emitsStored } from '../events.ts';
import type { KeySpace } from '../key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../replies.ts';
import { commands, EXPANDS, GROWS, type Keyword, ONE_KEY, READS, type Run } from '../row.ts';
import { readingWork, readLoosely } from '../zsets/scores.ts';
import { memberOf, orderedOf } from '../zsets/sorted-set.ts';
import { type Cells, type Job, type Span, TYPE } from './collection.ts';
import { Sorter } from './sorter.ts';
import { LIST, SET, ZSET } from './types.ts';
import { ALL_CELLS_COSTLY } from './words.ts';

const NO_PATTERNS = 'is not supported with a pattern. Read the other keys in a script.';
const NOT_NUMBERS = "ERR One or more scores can't be converted into double";
/** `strtod` reports a range error below it. */
const NORMAL_MIN = 2.2250738585072014e-308;
const STAR = 0x2a;
/** So many would not fit into any reply. */
const ELEMENTS_MAX = 2 ** 24;

interface Options {
  isSorting: boolean;
  isAlpha: boolean;
  isDown: boolean;
  offset: number;
  /** Negative: no limit. */
  limit: number;
  /** The number of `GET #`. */
  gets: number;
  /** The word of the destination, or 0. */
  target: number;
}

function readOptions(args: Arguments, mayStore: boolean): Options | string {
  const options = {
    isSorting: true,
    isAlpha: false,
    isDown: false,
    offset: 0,
    limit: -1,
    gets: 0,
    target: 0,
  };
  for (let word = 2; word < args.count; word++) {
    const left = args.count - word - 1;
    if (args.is(word, 'ASC') || args.is(word, 'DESC')) options.isDown = args.is(word, 'DESC');
    else if (args.is(word, 'ALPHA')) options.isAlpha = true;
    else if (left >= 2 && args.is(word, 'LIMIT')) {
      const offset = args.integer(++word);
      const limit = args.integer(++word);
      if (offset === null || limit === null) return NOT_AN_INTEGER_TEXT;
      options.offset = Math.max(0, offset);
      options.limit = limit;
    } else if (left > 0 && mayStore && args.is(word, 'STORE')) options.target = ++word;
    else if (left > 0 && args.is(word, 'BY')) {
      if (args.view(++word).includes(STAR)) return `ERR BY option of SORT ${NO_PATTERNS}`;
      options.isSorting = false;
    } else if (left > 0 && args.is(word, 'GET')) {
      if (!args.is(++word, '#')) return `ERR GET option of SORT ${NO_PATTERNS}`;
      options.gets++;
    } else return SYNTAX_ERROR_TEXT;
  }
  return options;
}

const STORE: Keyword = {
  word: 'STORE',
  from: 2,
  isList: false,
  find(args) {
    const options = readOptions(args, true);
    return typeof options === 'string' ? 0 : Math.max(0, options.target - 1);
  },
};

interface Elements {
  readonly isSet: boolean;
  readonly cells: Cells;
  current(): Span;
}

function elementsOf(args: Arguments, keys: KeySpace): Elements | null {
  const code = keys.typeOf(args, 1);
  const type = code === TYPE.SET ? SET : code === TYPE.ZSET ? ZSET : LIST;
  const collection = keys.collection(args, 1, type);
  if (collection === null) return null;
  const cells = type === ZSET ? orderedOf(collection) : collection.cells;
  const current = () => (type === ZSET ? memberOf(cells) : type === SET ? cells.key : cells.value);
  return { isSet: type === SET, cells, current };
}

/** Null: an element is no number. */
function* sorted({ cells, current }: Elements, isAlpha: boolean, keys: KeySpace) {
  const sorter = new Sorter(keys);
  for (let has = cells.seek(0); has; has = cells.next()) {
    const element = current();
    const score = isAlpha ? 0 : readLoosely(element, 'refuse');
    if (score !== 0 && !(Math.abs(score) >= NORMAL_MIN)) return null;
    if (!isAlpha) keys.spend(readingWork(element.bytes));
    sorter.add(element, score);
    if (keys.isDue) yield;
  }
  yield* sorter.sort();
  return sorter;
}

const sort = (mayStore: boolean): Run =>
  function* (args, keys, out): Job {
    const options = readOptions(args, mayStore);
    if (typeof options === 'string') return out.error(options);
    const elements = elementsOf(args, keys);
    if (elements === null) return out.error(WRONG_TYPE_TEXT);
    const { cells, isSet } = elements;
    const { isSorting, offset, limit, target } = options;
    // As in Redis, the order of a set reaches neither a key nor a script.
    const isForced = !isSorting && isSet && (target > 0 || keys.isInScript);
    const needsSorter = isSorting || isForced;
    const sorter = needsSorter ? yield* sorted(elements, options.isAlpha || isForced, keys) : null;
    if (needsSorter && sorter === null) return out.error(NOT_NUMBERS);
    const left = Math.max(0, cells.count - offset);
    const count = limit < 0 ? left : Math.min(limit, left);
    const repeats = Math.max(1, options.gets);
    const step = options.isDown && (needsSorter || !isSet) ? -1 : 1;
    const result = target > 0 ? keys.fresh(LIST) : null;
    if (result === null) out.array(Math.min(count * repeats, ELEMENTS_MAX));
    for (let n = 0, rank = step < 0 ? left - 1 : offset; n < count; n++, rank += step) {
      if (sorter === null) cells.seek(rank);
      const element = sorter?.memberOf(sorter.order[rank]!) ?? elements.current();
      for (let copies = repeats; copies > 0; copies--) {
        if (result === null) out.span(element);
        else result.cells.insert(result.cells.count, element);
        if (keys.isDue) yield;
      }
    }
    if (result === null) return;
    keys.assign(args, target, result);
    out.integer(result.cells.count);
  };

const OPTIONS = 'key [BY nosort] [LIMIT offset count] [ASC | DESC] [ALPHA]';

// biome-ignore format: a table
export const SORT_COMMANDS = commands('generic', COMMANDS_LEVEL, [
  [`SORT ${OPTIONS} [STORE destination]`, -2, GROWS | EXPANDS, [1, 1, 1, STORE], sort(true),
    'Returns or stores the elements of a list, set or sorted set in order',
    { events: emitsStored('l', 'sortstore'), cost: 'cells', portion: ALL_CELLS_COSTLY }],
  [`SORT_RO ${OPTIONS}`, -2, READS, ONE_KEY, sort(false),
    'The same as SORT without STORE, as a read', { cost: 'cells', portion: ALL_CELLS_COSTLY }],
]);
