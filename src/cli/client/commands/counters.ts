/** The integer counters. They have a frame of their own. */

import { I64_MAX } from '../../../base/text.ts';
import { toBytes } from '../../../terminal/quoting.ts';
import { type Command, type Steps, single } from './command.ts';

export const COUNTER_COMMANDS: readonly Command[] = [
  {
    name: 'INCR',
    words: 'key [increment]',
    does: 'adds to an integer (default: 1) and prints the sum',
    parse: (args) => increment(args.key(), toBytes(args.optional() ?? '1')),
  },
  {
    name: 'INCRBY',
    words: 'key increment',
    does: 'the same as INCR key increment',
    parse: (args) => increment(args.key(), args.word('increment')),
  },
  {
    name: 'DECR',
    words: 'key',
    does: 'subtracts 1 and prints the result',
    parse: (args) => increment(args.key(), -1n),
  },
  {
    name: 'DECRBY',
    words: 'key decrement',
    does: 'subtracts from an integer and prints the result',
    parse: (args) => increment(args.key(), -args.integer('decrement', -I64_MAX)),
  },
];

const increment = (key: Uint8Array, by: Uint8Array | bigint): Steps =>
  single({ op: 'increment', key, by }, ['INCRBY', key, by]);
