/** The commands for counters and for parts of a value. */
import { I64_MAX } from '../arguments.ts';
import { toBytes } from '../quoting.ts';
import { replyOf, showing } from '../reply.ts';
import { type Command, type Steps, single, step } from './command.ts';

export const EDIT_COMMANDS: readonly Command[] = [
  {
    name: 'INCR',
    words: 'key [difference]',
    does: 'adds to an integer (default: 1) and prints the sum',
    parse: (args) => increment(args.key(), toBytes(args.optional() ?? '1')),
  },
  {
    name: 'INCRBY',
    words: 'key difference',
    does: 'the same as INCR key difference',
    parse: (args) => increment(args.key(), args.word('difference')),
  },
  {
    name: 'DECR',
    words: 'key',
    does: 'subtracts 1 and prints the result',
    parse: (args) => increment(args.key(), -1n),
  },
  {
    name: 'DECRBY',
    words: 'key difference',
    does: 'subtracts from an integer and prints the result',
    parse: (args) => increment(args.key(), -args.integer('difference', -I64_MAX)),
  },
  {
    name: 'INCRBYFLOAT',
    words: 'key difference',
    does: 'adds to a decimal number and prints the sum',
    parse: (args) => step({ op: 'incrementFloat', key: args.key(), by: args.word('difference') }),
  },
  {
    name: 'APPEND',
    words: 'key tail',
    does: 'appends the rest of the line, or a "…", and prints the length',
    parse: (args) => single({ op: 'append', key: args.key(), value: args.rest('tail') }),
  },
  {
    name: 'STRLEN',
    words: 'key',
    does: "prints the value's length in bytes; 0 for a missing key",
    parse: (args) =>
      step({ op: 'length', key: args.key() }, (row) =>
        row.status === 'NOT_FOUND' ? showing(row, 0) : replyOf(row),
      ),
  },
  getRange('GETRANGE', 'prints these bytes of the value; -1 is the last byte'),
  getRange('SUBSTR', 'the same as GETRANGE'),
  {
    name: 'SETRANGE',
    words: 'key offset value',
    does: 'overwrites from this byte on, fills a gap with zeros, and prints the length',
    parse: (args) =>
      step({
        op: 'setRange',
        key: args.key(),
        offset: args.integer('offset', 0n),
        value: args.word('value'),
      }),
  },
];

const increment = (key: Uint8Array, by: Uint8Array | bigint): Steps =>
  single({ op: 'increment', key, by });

function getRange(name: string, does: string): Command {
  return {
    name,
    words: 'key first last',
    does,
    parse: (args) =>
      step({
        op: 'getRange',
        key: args.key(),
        start: args.integer('first byte'),
        end: args.integer('last byte'),
      }),
  };
}
