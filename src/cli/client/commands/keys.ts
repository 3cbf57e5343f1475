/** The commands that find, move and remove keys. */
import { PATTERN_BYTES_MAX } from '../../../core/transaction.ts';
import { type Arguments, BadArguments } from '../arguments.ts';
import type { Condition, Row, Step } from '../connect.ts';
import { type Reply, refused, replyOf, showing } from '../reply.ts';
import { type Command, type Steps, single, step, steps } from './command.ts';
import { COMPARISON_WORDS, COMPARISONS, oneOrZero, readCondition } from './options.ts';

const CURSOR_MAX = 2n ** 64n - 1n;
const SCAN_COUNT = 100;

export const KEY_COMMANDS: readonly Command[] = [
  {
    name: 'DEL',
    words: 'key …',
    does: 'removes one key (OK or (nil)), or several together (prints how many existed)',
    parse: (args) => {
      const keys = args.keys();
      return keys.length > 1 ? counting('delete', keys) : single({ op: 'delete', key: keys[0]! });
    },
  },
  counter('UNLINK', 'delete', 'removes the keys and prints how many existed'),
  {
    name: 'DELIFEQ',
    words: 'key value',
    does: 'removes the key if it holds the value; prints 1 or 0',
    parse: (args) => {
      const key = args.key();
      return step({ op: 'delete', key, if: { is: 'value', value: args.word('value') } }, oneOrZero);
    },
  },
  {
    name: 'DELEX',
    words: `key [${COMPARISON_WORDS}]`,
    does: 'removes the key if the condition holds; prints 1 or 0',
    parse: (args) => {
      const key = args.key();
      let condition: Condition | undefined;
      for (const option of args.options(COMPARISONS)) condition = readCondition(option, args);
      return step({ op: 'delete', key, if: condition }, oneOrZero);
    },
  },
  counter('EXISTS', 'length', 'prints how many of the keys exist'),
  counter('TOUCH', 'length', 'the same as EXISTS'),
  {
    name: 'TYPE',
    words: 'key',
    does: 'prints string, or none for a missing key',
    parse: (args) =>
      step({ op: 'length', key: args.key() }, (row) =>
        showing(row, row.status === 'NOT_FOUND' ? 'none' : 'string'),
      ),
  },
  {
    name: 'RENAME',
    words: 'key target',
    does: 'moves the value and its expiry to the target, and replaces what is there',
    parse: (args) => step({ op: 'rename', ...keyAndTarget(args) }, renamed(replyOf)),
  },
  {
    name: 'RENAMENX',
    words: 'key target',
    does: 'renames the key if the target does not exist; prints 1 or 0',
    parse: (args) => step({ op: 'rename', ifNew: true, ...keyAndTarget(args) }, renamed(oneOrZero)),
  },
  {
    name: 'COPY',
    words: 'key target [REPLACE]',
    does: 'copies the value and its expiry; only REPLACE overwrites; prints 1 or 0',
    parse: (args) => {
      const fields = keyAndTarget(args);
      const ifNew = [...args.options(['REPLACE'])].length === 0;
      return step({ op: 'copy', ifNew, ...fields }, oneOrZero);
    },
  },
  {
    name: 'KEYS',
    words: 'pattern [STALE]',
    does: 'prints all keys that match a pattern with * ? [a-z] [^a] \\*',
    parse: (args) => ({ kind: 'keys', pattern: patternOf(args), isStale: args.stale() }),
  },
  {
    name: 'SCAN',
    words: 'cursor [MATCH pattern] [PREFIX prefix] [COUNT count] [STALE]',
    does: 'prints the next cursor and a page of keys; a scan starts and ends with cursor 0',
    parse: parseScan,
  },
  {
    name: 'RANDOMKEY',
    words: '',
    does: 'prints a random key, or (nil)',
    parse: () => step({ op: 'randomKey' }),
  },
  {
    name: 'DBSIZE',
    words: '[STALE]',
    does: 'prints the number of keys',
    parse: (args) => ({ ...step({ op: 'count' }), isStale: args.stale() }),
  },
  flush('FLUSHALL', 'removes all keys'),
  flush('FLUSHDB', 'the same as FLUSHALL'),
];

function counter(name: string, op: 'delete' | 'length', does: string): Command {
  return { name, words: 'key …', does, parse: (args) => counting(op, args.keys()) };
}

function counting(op: 'delete' | 'length', keys: readonly Uint8Array[]): Steps {
  return steps(
    keys.map((key) => ({ op, key })),
    (rows) => {
      const found = rows.filter(({ status }) => status !== 'NOT_FOUND');
      return showing(found[0] ?? rows[0]!, found.length);
    },
  );
}

const keyAndTarget = (args: Arguments) => ({
  key: args.key(),
  to: args.word('target'),
});

/** As in Redis, renaming a missing key is an error. */
const renamed =
  (reply: (row: Row) => Reply) =>
  (row: Row): Reply =>
    row.status === 'NOT_FOUND' ? refused('NOT_FOUND', 'the key does not exist') : reply(row);

function patternOf(args: Arguments): Uint8Array {
  const pattern = args.word('pattern');
  if (pattern.length <= PATTERN_BYTES_MAX) return pattern;
  throw new BadArguments(`the pattern has over ${PATTERN_BYTES_MAX} bytes`);
}

function parseScan(args: Arguments): Steps {
  const scan: Step = {
    op: 'scan',
    cursor: args.integer('cursor', 0n, CURSOR_MAX),
    count: SCAN_COUNT,
  };
  let isStale = false;
  for (const option of args.options(['MATCH'], ['PREFIX'], ['COUNT'], ['STALE'])) {
    if (option === 'STALE') isStale = true;
    else if (option === 'MATCH') scan.pattern = patternOf(args);
    else if (option === 'PREFIX') scan.prefix = args.word('prefix');
    else scan.count = Number(args.integer('count', 1n, BigInt(Number.MAX_SAFE_INTEGER)));
  }
  return { ...step(scan, ({ page }) => ({ kind: 'keys', ...page! })), isStale };
}

/** Redis' two modes are the same here: a flush takes no time. */
function flush(name: string, does: string): Command {
  return {
    name,
    words: '[ASYNC|SYNC]',
    does,
    parse: (args) => {
      Array.from(args.options(['ASYNC', 'SYNC']));
      return step({ op: 'flush' });
    },
  };
}
