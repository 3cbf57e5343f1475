/** The commands that read and write whole values. */
import { type Arguments, BadArguments } from '../arguments.ts';
import type { Condition, PutExpiry, Row, Step } from '../connect.ts';
import { toBytes } from '../quoting.ts';
import { ABSENT_TEXT, type Reply, replyOf, showing } from '../reply.ts';
import { type Command, type Steps, single, step, steps } from './command.ts';
import {
  COMPARISON_WORDS,
  CONDITIONS,
  conditional,
  oneOrZero,
  readCondition,
  readTime,
  TIME_WORDS,
  TIMES,
} from './options.ts';

export const VALUE_COMMANDS: readonly Command[] = [
  {
    name: 'GET',
    words: 'key [STALE]',
    does: 'prints the value, or (nil); STALE reads locally and may return an old value',
    parse: (args) => {
      const key = args.key();
      const flag = args.optional()?.toUpperCase() ?? null;
      if (flag !== null && flag !== 'STALE')
        throw new BadArguments('only STALE may follow the key');
      return { ...single({ op: 'get', key }), isStale: flag !== null };
    },
  },
  {
    name: 'PUT',
    words: 'key value',
    does: 'sets the key to the rest of the line, a "…" with \\n \\" \\xHH \\u{…}, or an @file',
    parse: (args) => single({ op: 'put', key: args.key(), value: args.value('rest') }),
  },
  {
    name: 'SET',
    words: `key value [NX|XX|${COMPARISON_WORDS}] [GET] [${TIME_WORDS}|KEEPTTL]`,
    does: 'sets the key, if the condition holds; GET prints the old value',
    parse: parseSet,
  },
  {
    name: 'CAS',
    words: `key expected|${ABSENT_TEXT} value`,
    does: `sets the key if it holds what is expected; ${ABSENT_TEXT}: if it does not exist`,
    parse: (args) => {
      const key = args.key();
      const expected = args.valueOrAbsent('expected value');
      const value = args.rest('value');
      const condition: Condition =
        expected === null ? { is: 'absent' } : { is: 'value', value: expected };
      const request = { op: 'compareAndSwap', key, expected, value } as const;
      return { ...conditional({ op: 'put', key, value, if: condition }), request };
    },
  },
  {
    name: 'SETNX',
    words: 'key value',
    does: 'sets the key if it does not exist; prints 1 or 0',
    parse: (args) => step({ ...setOf(args), if: { is: 'absent' } }, oneOrZero),
  },
  setFor('SETEX', 'EX', 'seconds'),
  setFor('PSETEX', 'PX', 'ms'),
  {
    name: 'GETSET',
    words: 'key value',
    does: 'sets the key and prints the old value',
    parse: (args) => getAndSet(setOf(args)),
  },
  {
    name: 'GETDEL',
    words: 'key',
    does: 'prints the value and removes the key',
    parse: (args) => getThen({ op: 'delete', key: args.key() }),
  },
  {
    name: 'GETEX',
    words: `key [${TIME_WORDS}|PERSIST]`,
    does: 'prints the value and changes its expiry',
    parse: (args) => {
      const key = args.key();
      let action = step({ op: 'get', key });
      for (const option of args.options([...TIMES, 'PERSIST'])) {
        if (option === 'PERSIST') action = getThen({ op: 'persist', key });
        else action = getThen({ op: 'expire', key, ...readTime(option, args, 'positive') });
      }
      return action;
    },
  },
  {
    name: 'MGET',
    words: 'key …',
    does: 'prints the values that the keys hold at one moment',
    parse: (args) => getMany(args.keys()),
  },
  {
    name: 'MSET',
    words: 'key value …',
    does: 'sets all keys together',
    parse: (args) => steps(pairsOf(args), ([row]) => replyOf(row!)),
  },
  {
    name: 'MSETNX',
    words: 'key value …',
    does: 'sets all keys if none of them exists; prints 1 or 0',
    parse: (args) => setAllIfAbsent(pairsOf(args)),
  },
];

type Put = Extract<Step, { op: 'put' }>;

function setOf(args: Arguments, key = args.key()): Put {
  return { op: 'put', key, value: args.word('value') };
}

function parseSet(args: Arguments): Steps {
  const put = { op: 'put', key: args.key(), value: args.value('next') } as const;
  let condition: Condition | undefined;
  let expiry: PutExpiry | undefined;
  let isGet = false;
  for (const option of args.options(CONDITIONS, ['GET'], [...TIMES, 'KEEPTTL'])) {
    if (option === 'GET') isGet = true;
    else if (option === 'KEEPTTL') expiry = { keepTtl: true };
    else if (TIMES.includes(option)) expiry = readTime(option, args, 'positive');
    else condition = readCondition(option, args);
  }
  if (isGet) return getAndSet({ ...put, ...expiry, if: condition });
  if (condition !== undefined) return conditional({ ...put, ...expiry, if: condition });
  return expiry === undefined ? single(put) : step({ ...put, ...expiry });
}

function setFor(name: string, option: string, unit: string): Command {
  return {
    name,
    words: `key ${unit} value`,
    does: `the same as SET key value ${option} ${unit}`,
    parse: (args) => {
      const key = args.key();
      const time = readTime(option, args, 'positive');
      return step({ ...setOf(args, key), ...time });
    },
  };
}

/** The status is the write's: a key that had no value is not a failure here. */
function getAndSet(set: Put): Steps {
  return steps([{ op: 'get', key: set.key }, set], ([old, written]) => {
    const { status, revision } = written!;
    if (old!.status === 'NOT_FOUND') {
      return { kind: 'result', status, value: null, line: ABSENT_TEXT, revision };
    }
    const shown = status === 'OK' ? 'VALUE' : status;
    return { kind: 'result', status: shown, value: old!.value, line: null, revision };
  });
}

function getThen(change: Step & { readonly key: Uint8Array }): Steps {
  return steps([{ op: 'get', key: change.key }, change], ([old, changed]) =>
    replyOf({ ...old!, revision: changed!.revision }),
  );
}

function getMany(keys: readonly Uint8Array[]): Steps {
  const reply = (rows: readonly Row[]): Reply => {
    const items = rows.map((row, at) => ({
      label: { name: 'GET', key: keys[at]! },
      reply: replyOf(row),
    }));
    const isAnyFound = rows.some(({ status }) => status === 'VALUE');
    const status = isAnyFound ? 'VALUE' : 'NOT_FOUND';
    return { kind: 'list', status, items, revision: 0 };
  };
  return steps(
    keys.map((key) => ({ op: 'get', key })),
    reply,
  );
}

function pairsOf(args: Arguments): Put[] {
  const sets = [setOf(args)];
  for (let key = args.optional(); key !== null; key = args.optional()) {
    sets.push(setOf(args, toBytes(key)));
  }
  return sets;
}

/** Each check skips everything after it. */
function setAllIfAbsent(sets: readonly Put[]): Steps {
  const checks = sets.map(
    ({ key }, at): Step => ({
      op: 'check',
      key,
      if: { is: 'absent' },
      skip: 2 * sets.length - at - 1,
    }),
  );
  return steps([...checks, ...sets], (rows) => {
    const failed = rows.find(({ status }) => status === 'CONDITION_FAILED');
    return failed === undefined ? showing(rows.at(-1)!, 1) : showing(failed, 0);
  });
}
