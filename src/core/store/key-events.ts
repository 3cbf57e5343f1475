/** Redis' names for what commands do to keys, each with the letter of its class. */
import type { Arguments } from '../commands/arguments.ts';
import { classOfLetter } from '../commands/notifications.ts';
import { TX } from '../transaction.ts';
import { OPERATION } from '../types.ts';

export interface KeyEvent {
  readonly name: string;
  readonly class: number;
}

export const keyEvent = (letter: string, name: string): KeyEvent => ({
  name,
  class: classOfLetter(letter),
});

export const NEW = keyEvent('n', 'new');
export const DEL = keyEvent('g', 'del');
export const EXPIRE = keyEvent('g', 'expire');
export const EXPIRED = keyEvent('x', 'expired');
export const RENAME = [keyEvent('g', 'rename_from'), keyEvent('g', 'rename_to')] as const;
export const MOVE = [keyEvent('g', 'move_from'), keyEvent('g', 'move_to')] as const;

const SET = keyEvent('$', 'set');
const INCRBY = keyEvent('$', 'incrby');
const APPEND = keyEvent('$', 'append');

/** For a native operation that leaves a value. The others are `set`. */
export const eventOfOperation = (operation: number): KeyEvent =>
  operation === OPERATION.INCREMENT ? INCRBY : operation === OPERATION.APPEND ? APPEND : SET;

/** For a step that leaves its key, or its target, in place. */
export const STEP_EVENTS: ReadonlyMap<number, KeyEvent> = new Map([
  [TX.SET, SET],
  [TX.INCREMENT, INCRBY],
  [TX.INCREMENT_FLOAT, keyEvent('$', 'incrbyfloat')],
  [TX.APPEND, APPEND],
  [TX.SET_RANGE, keyEvent('$', 'setrange')],
  [TX.EXPIRE, EXPIRE],
  [TX.PERSIST, keyEvent('g', 'persist')],
  [TX.COPY, keyEvent('g', 'copy_to')],
]);

/** One event for each key that the command changes, in that order. */
type Events = (args: Arguments) => readonly KeyEvent[];

const always =
  (letter: string, ...names: string[]): Events =>
  () =>
    names.map((name) => keyEvent(letter, name));

const named = (letter: string, names: string): [string, Events][] =>
  names.split(' ').map((name) => [name.replace('xgroup-', 'xgroup|'), always(letter, name)]);

const shared = (names: string, events: Events): [string, Events][] =>
  names.split(' ').map((name) => [name, events]);

const side = (args: Arguments, word: number, action: string): KeyEvent =>
  keyEvent('l', `${args.is(word, 'LEFT') ? 'l' : 'r'}${action}`);

/** The word after the keys of LMPOP and its relatives. */
function afterKeys(args: Arguments): number {
  const numkeys = args.is(0, 'LMPOP') || args.is(0, 'ZMPOP') ? 1 : 2;
  return numkeys + args.integer(numkeys)! + 1;
}

const ZADD_OPTIONS = ['NX', 'XX', 'GT', 'LT', 'CH'];

function zadd(args: Arguments): KeyEvent[] {
  let word = 2;
  while (args.oneOf(word, ZADD_OPTIONS) !== null) word++;
  return [keyEvent('z', args.is(word, 'INCR') ? 'zincr' : 'zadd')];
}

/** The commands without steps. A test keeps it complete. */
export const COMMAND_EVENTS: ReadonlyMap<string, Events> = new Map([
  ...shared('setbit bitfield', always('$', 'setbit')),
  ['bitop', always('$', 'set')],
  ...shared('hset hmset hsetnx', always('h', 'hset')),
  ...named('h', 'hdel hincrby hincrbyfloat'),
  ...shared('lpush lpushx', always('l', 'lpush')),
  ...shared('rpush rpushx', always('l', 'rpush')),
  ...shared('lpop blpop', always('l', 'lpop')),
  ...shared('rpop brpop', always('l', 'rpop')),
  ...shared('lmpop blmpop', (args) => [side(args, afterKeys(args), 'pop')]),
  ...shared('lmove blmove', (args) => [side(args, 4, 'push'), side(args, 3, 'pop')]),
  ...shared('rpoplpush brpoplpush', always('l', 'lpush', 'rpop')),
  ...named('l', 'lset ltrim linsert lrem'),
  ['sort', always('l', 'sortstore')],
  ...named('s', 'sadd srem spop sinterstore sunionstore sdiffstore'),
  ['smove', always('s', 'srem', 'sadd')],
  ['zadd', zadd],
  ['zincrby', always('z', 'zincr')],
  ...shared('zpopmin bzpopmin', always('z', 'zpopmin')),
  ...shared('zpopmax bzpopmax', always('z', 'zpopmax')),
  ...shared('zmpop bzmpop', (args) => [
    keyEvent('z', args.is(afterKeys(args), 'MIN') ? 'zpopmin' : 'zpopmax'),
  ]),
  ...named('z', 'zrem zremrangebyrank zremrangebyscore zremrangebylex'),
  ...named('z', 'zrangestore zunionstore zinterstore zdiffstore'),
  ...named('t', 'xadd xtrim xdel xsetid'),
  ...named('t', 'xgroup-create xgroup-setid xgroup-destroy xgroup-delconsumer'),
  ...shared('xgroup|createconsumer xreadgroup xack xclaim xautoclaim', always('t')),
  ...shared('lease|grant lease|renew', () => [EXPIRE]),
  ...shared('lease|attach lease|revoke', () => []),
]);

/** An empty result of these only deletes the target. */
export const replacesKey = (command: string): boolean => /store$|^sort$|^bitop$/.test(command);
