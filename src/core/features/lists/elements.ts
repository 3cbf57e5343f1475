/** The commands of lists that do not block. */
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import {
  COUNTED_CELLS,
  countOption,
  multiPop,
  NOT_POSITIVE,
  ONE_CELL,
  onKey,
  passCells,
  RANGE_OF_CELLS,
  rankRange,
  readAtLeast,
  VALUES,
  writeCells,
  writeLong,
} from '../../commands/cells/words.ts';
import { type Cells, type Collection, copyOf } from '../../commands/collection.ts';
import { type Events, emits, type KeyEvent, keyEvent } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  BLIND,
  type CellsAhead,
  commands,
  FREES,
  GROWS,
  type KeyWords,
  ONE_KEY,
  type Portion,
  READS,
  type Run,
  SHALLOW,
  STREAMED,
  TWO_KEYS,
} from '../../commands/row.ts';
import { LIST } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { linsert, lpos, lrem } from './searches.ts';

export const SIDES = ['LEFT', 'RIGHT'] as const;
export type Side = (typeof SIDES)[number];

/** Pushes the elements after the first. */
function* pushRest(
  cells: Cells,
  side: Side,
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
): Job {
  for (let word = 3; word < args.count; word++) {
    if (keys.isDue) yield;
    cells.insert(side === 'LEFT' ? 0 : cells.count, args.span(word));
  }
  out.integer(cells.count);
}

const push = (side: Side, mustExist: boolean): Run =>
  onKey(LIST, (cells, args, keys, out) => {
    if (mustExist && cells.count === 0) return out.integer(0);
    cells.insert(side === 'LEFT' ? 0 : cells.count, args.span(2));
    return args.count === 3 ? out.integer(cells.count) : pushRest(cells, side, args, keys, out);
  });

/** Writes the element at that end, or null, and removes it. */
export function popOne(cells: Cells, side: Side, out: RespWriter) {
  if (!cells.seek(side === 'LEFT' ? 0 : cells.count - 1)) return out.null();
  out.span(cells.value);
  cells.remove();
}

/** Writes an array of up to `most` elements from that end, and removes them. */
function* popMany(
  { cells }: Collection,
  side: Side,
  most: number,
  keys: KeySpace,
  out: RespWriter,
): Job {
  const count = Math.min(most, cells.count);
  const isDown = side === 'RIGHT';
  out.array(count);
  const rank = isDown ? cells.count - 1 : 0;
  yield* writeCells(cells, keys, out, { rank, count, isDown }, VALUES);
  const from = isDown ? cells.count - count : 0;
  cells.removeRange(from, from + count);
}

const pop =
  (side: Side, name: string): Run =>
  (args, keys, out) => {
    if (args.count > 3) return out.error(`ERR wrong number of arguments for '${name}' command`);
    const count = args.count === 3 ? readAtLeast(args, 2, 0) : 1;
    if (count === null) return out.error(NOT_POSITIVE);
    const list = keys.collection(args, 1, LIST);
    if (list === null) return out.error(WRONG_TYPE_TEXT);
    if (args.count === 2) return popOne(list.cells, side, out);
    return list.cells.count === 0 ? out.nullArray() : popMany(list, side, count, keys, out);
  };

/** LMPOP, whose `numkeys` is this word. */
export const popFirstOf = (numkeys: number): Run => multiPop(LIST, numkeys, SIDES, popMany);

/** Moves an element from the list in word 1 to that in word 2. */
export function moveOne(args: Arguments, keys: KeySpace, out: RespWriter, from: Side, to: Side) {
  const source = keys.collection(args, 1, LIST)?.cells;
  if (source === undefined) return out.error(WRONG_TYPE_TEXT);
  if (source.count === 0) return out.null();
  const target = keys.collection(args, 2, LIST)?.cells;
  if (target === undefined) return out.error(WRONG_TYPE_TEXT);
  source.seek(from === 'LEFT' ? 0 : source.count - 1);
  out.span(source.value);
  const element = source === target ? copyOf(source.value) : source.value;
  if (source === target) source.remove();
  target.insert(to === 'LEFT' ? 0 : target.count, element);
  if (source !== target) source.remove();
}

const lmove: Run = (args, keys, out) => {
  const from = args.oneOf(3, SIDES);
  const to = args.oneOf(4, SIDES);
  if (from === null || to === null) out.error(SYNTAX_ERROR_TEXT);
  else moveOne(args, keys, out, from, to);
};

const rpoplpush: Run = (args, keys, out) => moveOne(args, keys, out, 'RIGHT', 'LEFT');

const llen = onKey(LIST, (cells, _, __, out) => out.integer(cells.count));

const seekIndex = (cells: Cells, index: number): boolean =>
  cells.seek(index < 0 ? cells.count + index : index);

const lindex = onKey(LIST, (cells, args, keys, out) => {
  const index = cells.count === 0 ? 0 : args.integer(2);
  if (index === null) return out.error(NOT_AN_INTEGER_TEXT);
  if (!seekIndex(cells, index)) return out.null();
  const { value } = cells;
  return value.pieces === undefined ? out.span(value) : writeLong(value, keys, out);
});

const lset = onKey(LIST, (cells, args, _, out) => {
  if (cells.count === 0) return out.error('ERR no such key');
  const index = args.integer(2);
  if (index === null) return out.error(NOT_AN_INTEGER_TEXT);
  if (!seekIndex(cells, index)) return out.error('ERR index out of range');
  cells.setValue(args.span(3));
  out.raw('+OK\r\n');
});

const withRange =
  (isTrimming: boolean): Run =>
  (args, keys, out) => {
    const first = args.integer(2);
    const last = args.integer(3);
    if (first === null || last === null) return out.error(NOT_AN_INTEGER_TEXT);
    const list = keys.collection(args, 1, LIST);
    if (list === null) return out.error(WRONG_TYPE_TEXT);
    const { cells } = list;
    const { from, to } = rankRange(first, last, cells.count);
    if (!isTrimming) {
      out.array(to - from);
      return writeCells(cells, keys, out, { rank: from, count: to - from }, VALUES);
    }
    // As in Redis, it counts as a change even if it removes nothing.
    if (list.exists) list.touch();
    cells.removeRange(to, cells.count);
    cells.removeRange(0, from);
    return out.raw('+OK\r\n');
  };

const AFTER_NUMKEYS: KeyWords = [0, 0, 0, 1];
const ADDS = GROWS | SHALLOW | BLIND;
const ELEMENTS = 'key element [element ...]';

const sideEvent = (args: Arguments, word: number, action: string): KeyEvent =>
  keyEvent('l', `${args.is(word, 'LEFT') ? 'l' : 'r'}${action}`);

export const moveEvents: Events = (args) => [sideEvent(args, 4, 'push'), sideEvent(args, 3, 'pop')];

export const popEvents =
  (numkeys: number): Events =>
  (args) => [sideEvent(args, numkeys + args.integer(numkeys)! + 1, 'pop')];

export const namedSide =
  (numkeys: number) =>
  (args: Arguments): Side =>
    args.oneOf(numkeys + args.integer(numkeys)! + 1, SIDES)!;

/** The traits of a pop. An invalid side counts as the right one. */
export const popping = (sideOf: (args: Arguments) => Side, portion: Portion) => ({
  popEnd: sideOf,
  portion,
  cellsAhead: endAhead(sideOf, portion),
});

const endAhead =
  (sideOf: (args: Arguments) => Side, portion: Portion): CellsAhead =>
  ({ cells }, args) => {
    const isDown = sideOf(args) !== 'LEFT';
    const count = portion.cells(args, cells.count);
    passCells(cells, { rank: isDown ? cells.count - 1 : 0, count, isDown });
  };

/** The traits of a command that moves an element from the list in word 1. */
export function moving(sideOf: (args: Arguments) => Side) {
  const sourceAhead = endAhead(sideOf, ONE_CELL);
  const cellsAhead: CellsAhead = (list, args, word) => {
    if (word === 1) sourceAhead(list, args, word);
  };
  return { portion: ONE_CELL, effect: 'moves-element', cellsAhead } as const;
}

export const sourceSide = (args: Arguments): Side => args.oneOf(3, SIDES)!;

const indexAhead: CellsAhead = ({ cells }, args) => void seekIndex(cells, args.integer(2) ?? 0);

const rangeAhead: CellsAhead = ({ cells }, args) => {
  const { from, to } = rankRange(args.integer(2) ?? 0, args.integer(3) ?? 0, cells.count);
  passCells(cells, { rank: from, count: to - from });
};

// biome-ignore format: a table
export const LIST_COMMANDS = commands('list', SINCE.collections, [
  [`LPUSH ${ELEMENTS}`, -3, ADDS, ONE_KEY, push('LEFT', false),
    'Adds elements at the head of a list', { events: emits('l', 'lpush'), pushedWords: 1 }],
  [`RPUSH ${ELEMENTS}`, -3, ADDS, ONE_KEY, push('RIGHT', false),
    'Adds elements at the tail of a list', { events: emits('l', 'rpush'), pushedWords: 1 }],
  [`LPUSHX ${ELEMENTS}`, -3, ADDS, ONE_KEY, push('LEFT', true),
    'Adds elements at the head of a list that exists', { events: emits('l', 'lpush') }],
  [`RPUSHX ${ELEMENTS}`, -3, ADDS, ONE_KEY, push('RIGHT', true),
    'Adds elements at the tail of a list that exists', { events: emits('l', 'rpush') }],
  ['LPOP key [count]', -2, FREES, ONE_KEY, pop('LEFT', 'lpop'),
    'Removes and returns the first elements of a list', { events: emits('l', 'lpop'), ...popping(() => 'LEFT', COUNTED_CELLS) }],
  ['RPOP key [count]', -2, FREES, ONE_KEY, pop('RIGHT', 'rpop'),
    'Removes and returns the last elements of a list', { events: emits('l', 'rpop'), ...popping(() => 'RIGHT', COUNTED_CELLS) }],
  ['LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]', -4, FREES, AFTER_NUMKEYS, popFirstOf(1),
    'Pops elements from the first list that has any', { events: popEvents(1), ...popping(namedSide(1), countOption(1)) }],
  ['LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>', 5, FREES, TWO_KEYS, lmove,
    'Moves an element from one list to another, and returns it', { events: moveEvents, ...moving(sourceSide) }],
  ['RPOPLPUSH source destination', 3, FREES, TWO_KEYS, rpoplpush,
    'The same as LMOVE with RIGHT and LEFT', { events: emits('l', 'lpush', 'rpop'), ...moving(() => 'RIGHT') }],
  ['LLEN key', 2, READS | SHALLOW, ONE_KEY, llen, 'Counts the elements of a list'],
  ['LINDEX key index', 3, READS, ONE_KEY, lindex, 'Returns the element at an index of a list', { ...STREAMED, portion: ONE_CELL, cellsAhead: indexAhead }],
  ['LSET key index element', 4, ADDS, ONE_KEY, lset,
    'Replaces the element at an index of a list', { events: emits('l', 'lset'), cellsAhead: indexAhead }],
  ['LRANGE key start stop', 4, READS, ONE_KEY, withRange(false),
    'Returns a range of elements from a list', { ...STREAMED, portion: RANGE_OF_CELLS, cellsAhead: rangeAhead }],
  ['LTRIM key start stop', 4, FREES | SHALLOW | BLIND, ONE_KEY, withRange(true),
    'Trims a list to a range of its elements', { events: emits('l', 'ltrim') }],
  ['LINSERT key <BEFORE | AFTER> pivot element', 5, GROWS, ONE_KEY, linsert,
    'Inserts an element before or after another in a list', { events: emits('l', 'linsert') }],
  ['LREM key count element', 4, FREES, ONE_KEY, lrem,
    'Removes occurrences of an element from a list', { events: emits('l', 'lrem') }],
  ['LPOS key element [RANK rank] [COUNT count] [MAXLEN length]', -3, READS, ONE_KEY, lpos,
    'Returns the indexes at which a list has the given element'],
]);
