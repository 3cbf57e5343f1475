/** The commands on values whose arguments differ from Redis': files, the rest of the line, IFREV. */
import { type Arguments, BadArguments } from '../arguments.ts';
import type { Condition, PutExpiry, Step } from '../connect.ts';
import { ABSENT_TEXT } from '../reply.ts';
import { readThenChanged, replaced } from './answers.ts';
import { type Call, type Command, type Steps, single, step, steps } from './command.ts';
import {
  COMPARISON_WORDS,
  CONDITIONS,
  callWith,
  conditional,
  DIGEST_WORDS,
  DIGESTS,
  okIfSet,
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
      return { ...single({ op: 'get', key }, ['GET', key]), isStale: flag !== null };
    },
  },
  {
    name: 'PUT',
    trait: 'json',
    words: 'key value',
    does: 'sets the key to the rest of the line, a "…" with \\n \\" \\xHH \\u{…}, or with --files an @file',
    parse: (args) => put(args.keyBeforeRest(), args.value('rest')),
  },
  {
    name: 'SET',
    words: `key value [NX|XX|${COMPARISON_WORDS}|${DIGEST_WORDS}] [GET] [${TIME_WORDS}|KEEPTTL]`,
    does: 'sets the key, if the condition holds; GET prints the old value',
    parse: parseSet,
  },
  {
    name: 'CAS',
    trait: 'json',
    words: `key expected|${ABSENT_TEXT} value`,
    does: `sets the key if it holds what is expected; ${ABSENT_TEXT}: if it does not exist`,
    parse: (args) => {
      const key = args.keyBeforeRest();
      const expected = args.valueOrAbsent('expected value');
      const value = args.rest('value');
      const condition: Condition =
        expected === null ? { is: 'absent' } : { is: 'value', value: expected };
      const request = { op: 'compareAndSwap', key, expected, value } as const;
      return { ...putIf({ op: 'put', key, value, if: condition }), request };
    },
  },
  {
    name: 'APPEND',
    trait: 'json',
    words: 'key tail',
    does: 'appends the rest of the line, or a "…", and prints the length',
    parse: (args) => {
      const [key, value] = [args.keyBeforeRest(), args.rest('tail')];
      return single({ op: 'append', key, value }, ['APPEND', key, value]);
    },
  },
  {
    name: 'GETEX',
    words: `key [${TIME_WORDS}|PERSIST]`,
    does: 'prints the value and changes its expiry',
    parse: parseGetex,
  },
];

type Put = Extract<Step, { op: 'put' }>;

const put = (key: Uint8Array, value: Uint8Array): Steps =>
  single({ op: 'put', key, value }, ['SET', key, value]);

function putIf(set: Put & { readonly if: Condition }): Steps {
  return { ...conditional(set), call: callWith(['SET', set.key, set.value], set, okIfSet) };
}

function parseSet(args: Arguments): Steps | Call {
  const [key, value] = [args.key(), args.value('next')];
  let condition: Condition | undefined;
  let expiry: PutExpiry | undefined;
  let isGet = false;
  let byDigest: Call['words'] = [];
  for (const option of args.options([...CONDITIONS, ...DIGESTS], ['GET'], [...TIMES, 'KEEPTTL'])) {
    if (option === 'GET') isGet = true;
    else if (option === 'KEEPTTL') expiry = { keepTtl: true };
    else if (TIMES.includes(option)) expiry = readTime(option, args);
    else if (DIGESTS.includes(option)) byDigest = [option, args.word('digest')];
    else condition = readCondition(option, args);
  }
  const set: Put = { op: 'put', key, value, ...expiry, if: condition };
  if (byDigest.length > 0) {
    const words = ['SET', key, value, ...byDigest];
    return isGet ? callWith([...words, 'GET'], set)! : callWith(words, set, okIfSet)!;
  }
  if (isGet) {
    const call = callWith(['SET', key, value, 'GET'], set);
    return { ...steps([{ op: 'get', key }, set], replaced), call };
  }
  if (condition !== undefined) return putIf({ ...set, if: condition });
  if (expiry === undefined) return put(key, value);
  return { ...step(set), call: callWith(['SET', key, value], set) };
}

/** Unlike Redis, it refuses an invalid time even if the key is missing. */
function parseGetex(args: Arguments): Steps {
  const key = args.key();
  const all: Step[] = [{ op: 'get', key }];
  let call = callWith(['GETEX', key], {});
  for (const option of args.options([...TIMES, 'PERSIST'])) {
    const time = option === 'PERSIST' ? null : readTime(option, args);
    all.push(time === null ? { op: 'persist', key } : { op: 'expire', key, ...time });
    call = time === null ? callWith(['GETEX', key, option], {}) : callWith(['GETEX', key], time);
  }
  return { ...steps(all, readThenChanged), call };
}
