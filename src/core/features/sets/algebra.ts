/** Intersections, unions and differences of sets. */
import { equalRanges } from '../../../base/copy.ts';
import { KeyIndex, NO_ROW } from '../../../base/key-index.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { compareSpans } from '../../commands/cells/sorter.ts';
import { fillerOf, readAtLeast } from '../../commands/cells/words.ts';
import { type Cells, EMPTY, type Span } from '../../commands/collection.ts';
import { emitsStored } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  ALL_KEYS,
  commands,
  EXPANDS,
  GROWS,
  type KeyWords,
  READS,
  type Run,
} from '../../commands/row.ts';
import { SET } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { SMALL } from '../../engine/collections/open-collection.ts';

/** Gets a set whose current member belongs to the result. It returns whether it wants more. */
type Take = (set: Cells) => boolean;

/** Passes the members of the result to `take`. A union repeats members. */
type Combine = (sets: Cells[], keys: KeySpace, take: Take) => Job;

/** A merge looks at every set for each member, so with more sets it is slower than searching. */
const MERGED_SETS_MAX = 16;
/** The index of a union starts with room for at most so many members. */
const INDEXED_FIRST_MAX = 4096;

/** The members of `first` that all `others` have, or that none has. */
function* filter(
  [first, others]: readonly [Cells, readonly Cells[]],
  isWanted: boolean,
  keys: KeySpace,
  take: Take,
): Job {
  for (const other of others) other.beginFinding();
  members: for (let has = first.seek(0); has; has = first.next()) {
    if (keys.isDue) yield;
    for (let n = 0; n < others.length; n++) {
      if (others[n]!.findKeyOf(first) !== isWanted) continue members;
      if (keys.isDue) yield;
    }
    if (!take(first)) return;
  }
}

/** Reading an empty set counts no work, so a loop over many missing keys would run without a pause. */
const distinctNonEmpty = (sets: readonly Cells[]): Set<Cells> =>
  new Set(sets.filter(({ count }) => count > 0));

const intersect: Combine = (sets, keys, take) => {
  const smallest = sets.reduce((least, set) => (set.count < least.count ? set : least));
  const others = distinctNonEmpty(sets);
  others.delete(smallest);
  return filter([smallest, [...others]], true, keys, take);
};

const subtract: Combine = function* ([first, ...rest], keys, take) {
  const others = distinctNonEmpty(rest);
  if (!others.has(first!)) yield* filter([first!, [...others]], false, keys, take);
};

const unite: Combine = function* (sets, keys, take) {
  for (const set of distinctNonEmpty(sets)) yield* filter([set, []], true, keys, take);
};

/** The union of large sets, in their common order and without repeats. */
const merge: Combine = function* (sets, keys, take) {
  let open = sets.filter((set) => set.seek(0));
  while (open.length > 0) {
    let least = open[0]!;
    for (let n = 1; n < open.length; n++) {
      const set = open[n]!;
      const order = set.hash - least.hash || compareSpans(set.key, least.key);
      if (order < 0) least = set;
      else if (order === 0 && !set.next()) open.splice(n--, 1);
    }
    keys.spend(open.length * (WORK.STEP + least.key.bytes));
    take(least);
    if (!least.next()) open = open.filter((set) => set !== least);
    if (keys.isDue) yield;
  }
};

/** The sets in the words [from, to), for reading. Null: one has another type. */
function* setsIn(args: Arguments, keys: KeySpace, from: number, to: number) {
  const sets: Cells[] = [];
  for (let word = from; word < to; word++) {
    const set = keys.sourceCollection(args, word, SET);
    if (set === null) return null;
    sets.push(set.cells);
    if (keys.isDue) yield;
  }
  return sets;
}

/** Finds members in the reply itself, so that a union needs no second copy of them. */
class Written {
  readonly #index: KeyIndex;
  /** Two numbers for each member: the mark after its bytes, and their length. */
  readonly #places: number[] = [];

  constructor(sets: readonly Cells[]) {
    const members = sets.reduce((sum, { count }) => sum + count, 2);
    this.#index = new KeyIndex(Math.min(members, INDEXED_FIRST_MAX));
  }

  /** Writes the member, unless it is written already. */
  write({ source, at, bytes }: Span, hash: number, out: RespWriter): void {
    const { arena } = out;
    for (let row = this.#index.first(hash); row !== NO_ROW; row = this.#index.next(row)) {
      if (this.#places[2 * row + 1] !== bytes) continue;
      const from = arena.start + this.#places[2 * row]! - bytes;
      if (equalRanges(arena.bytes, from, source, at, bytes)) return;
    }
    out.bulk(source, at, bytes);
    this.#index.add(hash);
    this.#places.push(out.mark - 2, bytes);
  }
}

const reply = (combine: Combine): Run =>
  function* (args, keys, out): Job {
    const sets = yield* setsIn(args, keys, 1, args.count);
    if (sets === null) return out.error(WRONG_TYPE_TEXT);
    const written = combine === unite ? new Written(sets) : null;
    const { mark } = out;
    let count = 0;
    yield* combine(sets, keys, (set) => {
      const before = out.mark;
      if (written === null) out.span(set.key);
      else written.write(set.key, set.hashOf(set.key), out);
      if (out.mark > before) count++;
      return true;
    });
    out.insertHeader(mark, 'set', count);
  };

/** The sets of a union that are merged. A small result keeps the order of insertion, so it has none. */
function mergedOf(sets: readonly Cells[], keys: KeySpace): Cells[] {
  if (keys.level < SINCE.wholePages) return [];
  return [...new Set(sets.filter(({ count }) => count > SMALL.cells))].slice(0, MERGED_SETS_MAX);
}

const store = (combine: Combine): Run =>
  function* (args, keys, out): Job {
    const sets = yield* setsIn(args, keys, 2, args.count);
    if (sets === null) return out.error(WRONG_TYPE_TEXT);
    const result = keys.fresh(SET);
    const filler = fillerOf(result.cells, keys);
    const add: Take = ({ key }) => {
      result.cells.add(key, EMPTY);
      return true;
    };
    // The members of one large set come in the order of the result's tree.
    const append: Take = (set) => {
      if (set.isSmall) return add(set);
      filler.add(set.key, EMPTY, set.hash | 0);
      return true;
    };
    const merged = combine === unite ? mergedOf(sets, keys) : null;
    yield* merged === null ? combine(sets, keys, append) : merge(merged, keys, append);
    filler.end();
    if (merged !== null)
      yield* unite(
        sets.filter((set) => !merged.includes(set)),
        keys,
        add,
      );
    keys.assign(args, 1, result);
    out.integer(result.cells.count);
  };

function* sintercard(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const given = readAtLeast(args, 1, 1);
  if (given === null) return out.error('ERR numkeys should be greater than 0');
  if (given > args.count - 2) {
    return out.error("ERR Number of keys can't be greater than number of args");
  }
  let limit: number | null = 0;
  for (let word = 2 + given; word < args.count; word += 2) {
    if (!args.is(word, 'LIMIT') || word + 1 === args.count) return out.error(SYNTAX_ERROR_TEXT);
    limit = readAtLeast(args, word + 1, 0);
    if (limit === null) return out.error("ERR LIMIT can't be negative");
  }
  const sets = yield* setsIn(args, keys, 2, 2 + given);
  if (sets === null) return out.error(WRONG_TYPE_TEXT);
  let count = 0;
  yield* intersect(sets, keys, () => ++count !== limit);
  out.integer(count);
}

const AFTER_NUMKEYS: KeyWords = [0, 0, 0, 1];
const STORES = GROWS | EXPANDS;

// biome-ignore format: a table
export const SET_ALGEBRA_COMMANDS = commands('set', SINCE.collections, [
  ['SINTER key [key ...]', -2, READS, ALL_KEYS, reply(intersect), 'Returns the members that all sets have'],
  ['SUNION key [key ...]', -2, READS, ALL_KEYS, reply(unite), 'Returns the members that any set has'],
  ['SDIFF key [key ...]', -2, READS, ALL_KEYS, reply(subtract), 'Returns the members that only the first set has'],
  ['SINTERSTORE destination key [key ...]', -3, STORES, ALL_KEYS, store(intersect),
    'Stores the intersection of sets in a key', { events: emitsStored('s', 'sinterstore'), effect: 'stores-first' }],
  ['SUNIONSTORE destination key [key ...]', -3, STORES, ALL_KEYS, store(unite),
    'Stores the union of sets in a key', { events: emitsStored('s', 'sunionstore'), effect: 'stores-first' }],
  ['SDIFFSTORE destination key [key ...]', -3, STORES, ALL_KEYS, store(subtract),
    'Stores the difference of sets in a key', { events: emitsStored('s', 'sdiffstore'), effect: 'stores-first' }],
  ['SINTERCARD numkeys key [key ...] [LIMIT limit]', -3, READS, AFTER_NUMKEYS, sintercard,
    'Counts the members that all sets have'],
]);
