/** SORT and SORT_RO. From feature level 5 on, BY and GET may have patterns (patterns.ts). */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { Sorter } from '../../commands/cells/sorter.ts';
import { ALL_CELLS_COSTLY } from '../../commands/cells/words.ts';
import { type Cells, EMPTY, type Span, TYPE } from '../../commands/collection.ts';
import { emitsStored } from '../../commands/events.ts';
import { failureText } from '../../commands/failures.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  COMMAND,
  commands,
  EXPANDS,
  GROWS,
  type KeyWords,
  ONE_KEY,
  READS,
  type Run,
} from '../../commands/row.ts';
import { LIST, SET, ZSET } from '../../commands/value-types.ts';
import { KEY_BYTES_MAX } from '../../types.ts';
import { memberOf, orderedOf, readingWork, readLoosely } from '../zsets/public.ts';
import { hasStar, Patterns, prefixOf, refusalOf } from './patterns.ts';

const PREFIXED_WORDS_MAX = 1024;
const SPREAD_KEY = 'ERR a pattern of SORT names a key that spread-prefixes places in another group';
const NOT_NUMBERS = "ERR One or more scores can't be converted into double";
/** Redis refuses smaller weights. Valkey takes them, so a group that follows must too. */
const NORMAL_MIN = 2.2250738585072014e-308;
/** More elements than this would not fit into any reply. */
const ELEMENTS_MAX = 2 ** 24;
/** Options are read in blocks, for the reason that LOOP_BLOCK_BYTES gives in base/copy.ts. */
const BLOCK_WORDS = 256;

interface Options {
  isSorting: boolean;
  isAlpha: boolean;
  isDown: boolean;
  offset: number;
  /** The count of the option LIMIT. A negative one means no limit. */
  limit: number;
  /** The word of BY's pattern, or 0. */
  by: number;
  /** The word of the destination, or 0. */
  target: number;
  /** The first option that level 4 refuses, and the first that names other keys. */
  firstNew: 'BY' | 'GET' | null;
  firstPattern: 'BY' | 'GET' | null;
  /** The error that has ended the reading. */
  fault: string | null;
}

/**
 * A node looks for a command's keys several times in one turn, and a command may repeat an option
 * 260,000 times. So each option must stay cheap, and the words of GET are only collected on request.
 */
function readOptions(args: Arguments, mayStore: boolean, gets?: number[]): Options {
  const options: Options = {
    isSorting: true,
    isAlpha: false,
    isDown: false,
    offset: 0,
    limit: -1,
    by: 0,
    target: 0,
    firstNew: null,
    firstPattern: null,
    fault: null,
  };
  for (let word = 2; word < args.count && options.fault === null;) {
    word = readBlock(args, word, options, mayStore, gets);
  }
  return options;
}

/** Reads the options that start within BLOCK_WORDS words of `from`. Returns the word after them. */
function readBlock(
  args: Arguments,
  from: number,
  options: Options,
  mayStore: boolean,
  gets?: number[],
): number {
  const end = Math.min(args.count, from + BLOCK_WORDS);
  let word = from;
  for (; word < end && options.fault === null; word++) {
    const left = args.count - word - 1;
    if (left > 0 && args.is(word, 'GET')) {
      word++;
      gets?.push(word);
      if (options.firstPattern !== null || args.is(word, '#')) continue;
      options.firstNew ??= 'GET';
      if (hasStar(args, word)) options.firstPattern = 'GET';
    } else if (args.is(word, 'ASC') || args.is(word, 'DESC'))
      options.isDown = args.is(word, 'DESC');
    else if (args.is(word, 'ALPHA')) options.isAlpha = true;
    else if (left >= 2 && args.is(word, 'LIMIT')) {
      const offset = args.integer(++word);
      const limit = args.integer(++word);
      if (offset === null || limit === null) options.fault = NOT_AN_INTEGER_TEXT;
      options.offset = Math.max(0, offset ?? 0);
      options.limit = limit ?? 0;
    } else if (left > 0 && mayStore && args.is(word, 'STORE')) options.target = ++word;
    else if (left > 0 && args.is(word, 'BY')) {
      if (hasStar(args, ++word)) {
        options.by = word;
        options.firstNew ??= 'BY';
        options.firstPattern ??= 'BY';
      } else options.isSorting = false;
    } else options.fault = SYNTAX_ERROR_TEXT;
  }
  return word;
}

const hasLongTarget = (args: Arguments, { target }: Options): boolean =>
  args.bytes[target]! > KEY_BYTES_MAX;

function faultOf(args: Arguments, options: Options, keys: KeySpace): string | null {
  const option = keys.level < SINCE.moreKeyCommands ? options.firstNew : options.firstPattern;
  const fault = (option === null ? null : refusalOf(option, keys)) ?? options.fault;
  const isTooLong = keys.level >= SINCE.keyLimitEverywhere && hasLongTarget(args, options);
  return fault ?? (isTooLong ? failureText('KEY_TOO_LARGE') : null);
}

/**
 * A version without level 5 finds no destination behind a pattern. A long key makes a logged request
 * invalid at any level, so such a destination stays hidden, and `faultOf` refuses it.
 */
const withTarget = (knowsPatterns: boolean): KeyWords => {
  const find = (args: Arguments): number => {
    const options = readOptions(args, true);
    const isHidden = options.firstNew !== null && (!knowsPatterns || hasLongTarget(args, options));
    return isHidden || options.fault !== null ? 0 : Math.max(0, options.target - 1);
  };
  return [1, 1, 1, { word: 'STORE', from: 2, isList: false, find }];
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

/** Gives the element with a rank. */
type Order = (rank: number) => Span;

/** Sorts by the elements, or by the numbers that a pattern gives for them. Null: one is no number. */
function* sorted(
  { cells, current }: Elements,
  isAlpha: boolean,
  keys: KeySpace,
  weightOf: (element: Span) => Span | null = (element) => element,
): Job<Order | null> {
  const sorter = new Sorter(keys, cells.count);
  const least = keys.isFollowing ? 0 : NORMAL_MIN;
  for (let has = cells.seek(0); has; has = cells.next()) {
    const element = current();
    const weight = weightOf(element) ?? EMPTY;
    const score = isAlpha ? 0 : readLoosely(weight, 'refuse');
    if (score !== 0 && !(Math.abs(score) >= least)) return null;
    if (!isAlpha) keys.spend(readingWork(weight.bytes));
    sorter.add(element, score);
    if (keys.isDue) yield;
  }
  yield* sorter.sort();
  return (rank) => sorter.memberOf(sorter.order[rank]!);
}

/** Sorts by the texts that a pattern gives. Missing ones come first. Equal ones keep their order, also with DESC. */
function* sortedByTexts(
  { cells, current }: Elements,
  isDown: boolean,
  keys: KeySpace,
  textOf: (element: Span) => Span | null,
): Job<Order> {
  const [elements, texts] = [new Sorter(keys, cells.count), new Sorter(keys, cells.count)];
  let has = cells.seek(isDown ? cells.count - 1 : 0);
  for (; has; has = isDown ? cells.previous() : cells.next()) {
    const text = textOf(current());
    texts.add(text ?? EMPTY, Number(text !== null));
    elements.add(current(), 0);
    if (keys.isDue) yield;
  }
  yield* texts.sort();
  return (rank) => elements.memberOf(texts.order[rank]!);
}

/** Null: a weight is no number. */
function* orderOf(elements: Elements, options: Options, patterns: Patterns, keys: KeySpace) {
  const { isSorting, isAlpha, isDown, by } = options;
  if (!isSorting || by === 0) return yield* sorted(elements, isAlpha || !isSorting, keys);
  const weightOf = (element: Span) => patterns.valueFor(by, element);
  if (isAlpha) return yield* sortedByTexts(elements, isDown, keys, weightOf);
  return yield* sorted(elements, false, keys, (element) => {
    const weight = weightOf(element);
    // The sorter keeps only the number, but a million long ones would take minutes to read.
    keys.charge(weight?.bytes ?? 0);
    return weight;
  });
}

function storedOrder({ cells, current }: Elements): Order {
  return (rank) => {
    cells.seek(rank);
    return current();
  };
}

/** The words that are patterns with a star. A BY that does not sort reads no keys. */
function patternWords(args: Arguments, { by, isSorting }: Options, gets: readonly number[]) {
  return [...(by > 0 && isSorting ? [by] : []), ...gets.filter((word) => hasStar(args, word))];
}

/** Routing calls this outside any budget. So a SORT of very many words counts as one that may read any key. */
function keyPrefixes(args: Arguments): Uint8Array[] {
  if (args.count > PREFIXED_WORDS_MAX) return [new Uint8Array(0)];
  const gets: number[] = [];
  const options = readOptions(args, true, gets);
  return patternWords(args, options, gets).map((word) => prefixOf(args, word));
}

/**
 * In the home group: whether a pattern names a spread key for some element. The reply cannot become
 * an error once it has begun, so this is checked first.
 */
function* namesSpreadKey(
  args: Arguments,
  words: readonly number[],
  { cells, current }: Elements,
  keys: KeySpace,
): Job<boolean> {
  const patterns = new Patterns(args, keys);
  for (const word of words) {
    keys.charge(WORK.KEY / 4 + args.bytes[word]!);
    if (keys.isDue) yield;
    if (keys.holdsPrefix(prefixOf(args, word))) continue;
    for (let has = cells.seek(0); has; has = cells.next()) {
      if (patterns.leavesGroup(word, current())) return true;
      if (keys.isDue) yield;
    }
  }
  return false;
}

const sort = (mayStore: boolean): Run =>
  function* (args, keys, out): Job {
    const gets: number[] = [];
    const options = readOptions(args, mayStore, gets);
    const fault = faultOf(args, options, keys);
    if (fault !== null) return out.error(fault);
    const elements = elementsOf(args, keys);
    if (elements === null) return out.error(WRONG_TYPE_TEXT);
    if (options.firstPattern !== null && !keys.isOnlyGroup) {
      const words = patternWords(args, options, gets);
      if (yield* namesSpreadKey(args, words, elements, keys)) return out.error(SPREAD_KEY);
    }
    const { cells, isSet } = elements;
    const { isSorting, offset, limit, target } = options;
    const patterns = new Patterns(args, keys);
    // As in Redis, the order of a set reaches neither a key nor a script.
    const isSorted = isSorting || (isSet && (target > 0 || keys.isInScript));
    const order = isSorted
      ? yield* orderOf(elements, options, patterns, keys)
      : storedOrder(elements);
    if (order === null) return out.error(NOT_NUMBERS);
    const left = Math.max(0, cells.count - offset);
    const count = limit < 0 ? left : Math.min(limit, left);
    const repeats = Math.max(1, gets.length);
    const step = options.isDown && (isSorted || !isSet) ? -1 : 1;
    const result = target > 0 ? keys.fresh(LIST) : null;
    if (result === null) out.array(Math.min(count * repeats, ELEMENTS_MAX));
    for (let n = 0, rank = step < 0 ? left - 1 : offset; n < count; n++, rank += step) {
      const element = order(rank);
      for (let get = 0; get < repeats; get++) {
        const value = gets.length === 0 ? element : patterns.valueFor(gets[get]!, element);
        if (result !== null) result.cells.insert(result.cells.count, value ?? EMPTY);
        else if (value === null) out.null();
        else out.span(value);
        if (keys.isDue) yield;
      }
    }
    if (result === null) return;
    keys.assign(args, target, result);
    out.integer(result.cells.count);
  };

const OPTIONS = 'key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA]';
const TRAITS = {
  cost: 'cells',
  portion: ALL_CELLS_COSTLY,
  keyPrefixes,
  needsOneGroup: (args: Arguments) => readOptions(args, true).firstPattern !== null,
} as const;

// biome-ignore format: a table
export const SORT_COMMANDS = commands('generic', SINCE.collections, [
  [`SORT ${OPTIONS} [STORE destination]`, -2, GROWS | EXPANDS | COMMAND.USES_RIGHTS, withTarget(true), sort(true),
    'Returns or stores the elements of a list, set or sorted set in order',
    { ...TRAITS, events: emitsStored('l', 'sortstore'), keysBeforePatterns: withTarget(false), effect: 'stores-last' }],
  [`SORT_RO ${OPTIONS}`, -2, READS | COMMAND.USES_RIGHTS, ONE_KEY, sort(false),
    'The same as SORT without STORE, as a read', TRAITS],
]);
