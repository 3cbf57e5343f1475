/** The commands that create a Bloom filter, add items to it, and ask for them. */
import { parseDouble } from '../../../base/double.ts';
import type { Job } from '../../budget/job.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Collection } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import type { Run } from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { add, BLOOM, describe, layersIn, mayHave } from './filter.ts';
import { CAPACITY_MAX, EXPANSION_MAX, LAYERS_MAX, type Shape } from './layers.ts';

export const NOT_FOUND = 'ERR not found';
const BAD_RATE = 'ERR error rate must be in the range (0.000000, 1.000000)';
const BAD_CAPACITY = `ERR capacity must be in the range [1, ${CAPACITY_MAX}]`;
const BAD_EXPANSION = `ERR expansion must be in the range [0, ${EXPANSION_MAX}]`;
const CANNOT_EXPAND = 'ERR Nonscaling filters cannot expand';
const FULL = 'ERR non scaling filter is full';
const TOO_MANY_LAYERS =
  `ERR the filter is full, because it has ${LAYERS_MAX} sub-filters. ` +
  'Create one with a larger capacity or expansion';

/** The shape of a filter that BF.ADD creates, as in Redis. */
const DEFAULT_SHAPE: Shape = { rate: 0.01, capacity: 100, expansion: 2 };

/** Returns the shape with one value from a word, or the text of an error. */
function withOption(shape: Shape, option: string, args: Arguments, word: number): Shape | string {
  if (word >= args.count) return SYNTAX_ERROR_TEXT;
  if (option === 'ERROR') {
    const { source, at, bytes } = args.span(word);
    const rate = parseDouble(source, at, at + bytes, 'refuse');
    if (Number.isNaN(rate)) return 'ERR bad error rate';
    return rate > 0 && rate < 1 ? { ...shape, rate } : BAD_RATE;
  }
  const value = args.integer(word);
  if (option === 'CAPACITY') {
    if (value === null) return 'ERR bad capacity';
    return value >= 1 && value <= CAPACITY_MAX ? { ...shape, capacity: value } : BAD_CAPACITY;
  }
  if (value === null) return 'ERR bad expansion';
  return value >= 0 && value <= EXPANSION_MAX ? { ...shape, expansion: value } : BAD_EXPANSION;
}

function readReserved(args: Arguments): Shape | string {
  let shape = withOption(DEFAULT_SHAPE, 'ERROR', args, 2);
  if (typeof shape !== 'string') shape = withOption(shape, 'CAPACITY', args, 3);
  let [isFixed, hasExpansion] = [false, false];
  for (let word = 4; word < args.count && typeof shape !== 'string'; word++) {
    if (!isFixed && args.is(word, 'NONSCALING')) isFixed = true;
    else if (!hasExpansion && args.is(word, 'EXPANSION')) {
      shape = withOption(shape, 'EXPANSION', args, ++word);
      hasExpansion = true;
    } else return SYNTAX_ERROR_TEXT;
  }
  if (typeof shape === 'string' || !isFixed) return shape;
  return hasExpansion && shape.expansion > 0 ? CANNOT_EXPAND : { ...shape, expansion: 0 };
}

export const reserve: Run = (args, keys, out) => {
  const shape = readReserved(args);
  if (typeof shape === 'string') return out.error(shape);
  const filter = keys.collection(args, 1, BLOOM);
  if (filter === null) return out.error(WRONG_TYPE_TEXT);
  if (filter.exists) return out.error('ERR item exists');
  describe(filter, shape, 0);
  out.raw('+OK\r\n');
};

/** The filter in word 1, which gets this shape if it is missing. Null: the key has another type. */
function filterToFill(args: Arguments, keys: KeySpace, shape: Shape): Collection | null {
  const filter = keys.collection(args, 1, BLOOM);
  if (filter?.exists === false) describe(filter, shape, 0);
  return filter;
}

function writeAdded(out: RespWriter, filter: Collection, outcome: ReturnType<typeof add>): void {
  if (outcome !== 'full') out.boolean(outcome === 'added');
  else out.error(layersIn(filter.meta).expansion === 0 ? FULL : TOO_MANY_LAYERS);
}

export const addOne: Run = (args, keys, out) => {
  const filter = filterToFill(args, keys, DEFAULT_SHAPE);
  if (filter === null) return out.error(WRONG_TYPE_TEXT);
  writeAdded(out, filter, add(filter, args.span(2), keys));
};

interface Insertion {
  readonly shape: Shape;
  readonly mayCreate: boolean;
  readonly firstItem: number;
}

function* addAll(args: Arguments, keys: KeySpace, out: RespWriter, insertion: Insertion): Job {
  const { shape, mayCreate, firstItem } = insertion;
  if (!mayCreate && keys.typeOf(args, 1) === null) return out.error(NOT_FOUND);
  const filter = filterToFill(args, keys, shape);
  if (filter === null) return out.error(WRONG_TYPE_TEXT);
  out.array(args.count - firstItem);
  for (let word = firstItem; word < args.count; word++) {
    writeAdded(out, filter, add(filter, args.span(word), keys));
    if (keys.isDue) yield;
  }
}

const PLAIN_INSERTION: Insertion = { shape: DEFAULT_SHAPE, mayCreate: true, firstItem: 2 };

export const addMany: Run = (args, keys, out) => addAll(args, keys, out, PLAIN_INSERTION);

const INSERT_OPTIONS = ['CAPACITY', 'ERROR', 'EXPANSION', 'NOCREATE', 'NONSCALING'] as const;

function readInsertion(args: Arguments): Insertion | string {
  const given = new Set<string>();
  let shape = DEFAULT_SHAPE;
  let word = 2;
  for (; !args.is(word, 'ITEMS'); word++) {
    const option = args.oneOf(word, INSERT_OPTIONS);
    if (option === null || given.has(option)) return SYNTAX_ERROR_TEXT;
    given.add(option);
    if (option === 'NOCREATE' || option === 'NONSCALING') continue;
    const changed = withOption(shape, option, args, ++word);
    if (typeof changed === 'string') return changed;
    shape = changed;
  }
  if (word + 1 === args.count) return "ERR wrong number of arguments for 'bf.insert' command";
  if (given.has('NONSCALING')) shape = { ...shape, expansion: 0 };
  return { shape, mayCreate: !given.has('NOCREATE'), firstItem: word + 1 };
}

export const insert: Run = (args, keys, out) => {
  const insertion = readInsertion(args);
  return typeof insertion === 'string' ? out.error(insertion) : addAll(args, keys, out, insertion);
};

/** As in Redis, a key of another type has no items, and is no error. */
export const existsOne: Run = (args, keys, out) => {
  const filter = keys.sourceCollection(args, 1, BLOOM);
  out.boolean(filter?.exists === true && mayHave(filter, args.span(2), keys));
};

export function* existsMany(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const filter = keys.sourceCollection(args, 1, BLOOM);
  out.array(args.count - 2);
  for (let word = 2; word < args.count; word++) {
    out.boolean(filter?.exists === true && mayHave(filter, args.span(word), keys));
    if (keys.isDue) yield;
  }
}
