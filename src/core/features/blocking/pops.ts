/**
 * The blocking pops, as the store runs them: without waiting, as Redis does inside MULTI. The
 * client's node does the waiting, and sends the command again (node/waiters).
 */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { countOption, ONE_CELL, readMultiPop } from '../../commands/cells/words.ts';
import type { Collection, CollectionType } from '../../commands/collection.ts';
import { emits } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { COMMAND, commands, FREES, type KeyWords, type Run, TWO_KEYS } from '../../commands/row.ts';
import { LIST, ZSET } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import {
  moveEvents,
  moveOne,
  moving,
  namedSide,
  popEvents,
  popFirstOf,
  popOne,
  popping,
  SIDES,
  type Side,
  sourceSide,
} from '../lists/public.ts';
import {
  ENDS,
  type End,
  popFirstOf as popFirstMembers,
  popOne as popMember,
  popEvents as popMemberEvents,
} from '../zsets/public.ts';
import { readTimeout } from './timeouts.ts';

function timeoutFault(args: Arguments, word: number): string | null {
  const timeout = readTimeout(args, word);
  return typeof timeout === 'string' ? timeout : null;
}

/** Replies with the first key that has an element, and with `items` that `pop` writes. */
const popFromFirst = (
  type: CollectionType,
  items: number,
  pop: (collection: Collection, keys: KeySpace, out: RespWriter) => void,
): Run =>
  function* (args, keys, out): Job {
    const fault = timeoutFault(args, args.count - 1);
    if (fault !== null) return out.error(fault);
    for (let word = 1; word < args.count - 1; word++) {
      if (keys.isDue) yield;
      const collection = keys.sourceCollection(args, word, type);
      if (collection === null) return out.error(WRONG_TYPE_TEXT);
      if (collection.cells.count === 0) continue;
      out.array(1 + items);
      out.span(args.span(word));
      return pop(collection, keys, out);
    }
    out.nullArray();
  };

/** Redis reads the timeout last. */
const popManyFromFirst =
  (sides: readonly string[], run: Run): Run =>
  (args, keys, out) => {
    const options = readMultiPop(args, 2, sides);
    const fault = typeof options === 'string' ? options : timeoutFault(args, 1);
    return fault === null ? run(args, keys, out) : out.error(fault);
  };

const move =
  (sidesIn: (args: Arguments) => readonly [Side | null, Side | null]): Run =>
  (args, keys, out) => {
    const [from, to] = sidesIn(args);
    if (from === null || to === null) return out.error(SYNTAX_ERROR_TEXT);
    const fault = timeoutFault(args, args.count - 1);
    return fault === null ? moveOne(args, keys, out, from, to) : out.error(fault);
  };

const popList = (side: Side) =>
  popFromFirst(LIST, 1, ({ cells }, _, out) => popOne(cells, side, out));
const popSorted = (end: End) =>
  popFromFirst(ZSET, 2, (zset, keys, out) => popMember(zset, end, keys, out));
const blmove = move((args) => [args.oneOf(3, SIDES), args.oneOf(4, SIDES)]);
const brpoplpush = move(() => ['RIGHT', 'LEFT']);

const WAITS = FREES | COMMAND.BLOCKS;
const BEFORE_TIMEOUT: KeyWords = [1, -2, 1];
const AFTER_NUMKEYS: KeyWords = [0, 0, 0, 2];
const KEYS = 'key [key ...]';

// biome-ignore format: a table
export const BLOCKING_COMMANDS = [
  ...commands('list', SINCE.blocking, [
    [`BLPOP ${KEYS} timeout`, -3, WAITS, BEFORE_TIMEOUT, popList('LEFT'),
      'Pops the first element of the first list that has any, or waits for one',
      { events: emits('l', 'lpop'), side: 'LEFT', ...popping(() => 'LEFT', ONE_CELL) }],
    [`BRPOP ${KEYS} timeout`, -3, WAITS, BEFORE_TIMEOUT, popList('RIGHT'),
      'Pops the last element of the first list that has any, or waits for one',
      { events: emits('l', 'rpop'), side: 'RIGHT', ...popping(() => 'RIGHT', ONE_CELL) }],
    [`BLMPOP timeout numkeys ${KEYS} <LEFT | RIGHT> [COUNT count]`, -5, WAITS, AFTER_NUMKEYS,
      popManyFromFirst(SIDES, popFirstOf(2)),
      'Like LMPOP, but waits for an element', { events: popEvents(2), ...popping(namedSide(2), countOption(1)) }],
    ['BLMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout', 6, WAITS, TWO_KEYS, blmove,
      'Like LMOVE, but waits for an element', { events: moveEvents, ...moving(sourceSide) }],
    ['BRPOPLPUSH source destination timeout', 4, WAITS, TWO_KEYS, brpoplpush,
      'The same as BLMOVE with RIGHT and LEFT', { events: emits('l', 'lpush', 'rpop'), ...moving(() => 'RIGHT') }],
  ]),
  ...commands('sorted-set', SINCE.blocking, [
    [`BZPOPMIN ${KEYS} timeout`, -3, WAITS, BEFORE_TIMEOUT, popSorted('MIN'),
      'Pops the lowest member of the first sorted set that has any, or waits for one',
      { events: emits('z', 'zpopmin'), popEnd: () => 'SCORE', portion: ONE_CELL }],
    [`BZPOPMAX ${KEYS} timeout`, -3, WAITS, BEFORE_TIMEOUT, popSorted('MAX'),
      'Pops the highest member of the first sorted set that has any, or waits for one',
      { events: emits('z', 'zpopmax'), popEnd: () => 'SCORE', portion: ONE_CELL }],
    [`BZMPOP timeout numkeys ${KEYS} <MIN | MAX> [COUNT count]`, -5, WAITS, AFTER_NUMKEYS,
      popManyFromFirst(ENDS, popFirstMembers(2)),
      'Like ZMPOP, but waits for a member', { events: popMemberEvents(2), popEnd: () => 'SCORE', portion: countOption(1) }],
  ]),
];
