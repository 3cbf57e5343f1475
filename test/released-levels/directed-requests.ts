/** Requests for what feature level 8 adds, where the random draws of requests.ts do not reach it. */
import { putU32, putU64 } from '../../src/base/bytes.ts';
import { textOf } from '../../src/core/apply/testing/fixture.ts';
import { TICKET_KEY_BYTES } from '../../src/core/command.ts';
import { CONDITION, TX } from '../../src/core/transaction.ts';
import { encodeTransaction } from '../../src/core/transaction-objects.ts';
import { type Drawn, inScript, lines, lone, type Round } from './requests.ts';

const TICKET_BYTES = 16;
/** A condition with this revision and another one asks whether a key has been missing since that one. */
const ABSENT_SINCE = 2 ** 52;

const scripted = (line: string): Drawn => lone(inScript(line.split(' ')));

function ticketOf(number: number): string {
  const key = new Uint8Array(TICKET_KEY_BYTES);
  putU32(key, 0, 1);
  putU32(key, 4, 7);
  putU64(key, 8, number);
  return textOf(key);
}

export function heldPops(): Drawn[] {
  const scheduler = "redis.call('zrem', KEYS[1], 'a') return 'a'";
  const pops = [
    lines('BLPOP jobs 1'),
    lines('RPOP jobs 2'),
    lines('BZPOPMAX later 1'),
    lone(['EVAL', scheduler, '1', 'later']),
    lines('LPOP jobs 9'),
    lines('LPOP jobs'),
  ];
  const settle = (name: string, ...numbers: number[]): Drawn =>
    lone(['REDELIVER', name, numbers.map((it) => ticketOf(it).slice(0, TICKET_BYTES)).join('')]);
  return [
    lines('RPUSH jobs a b c d e', 'PEXPIRE jobs 90000', 'ZADD later 1 a 2 b'),
    ...pops.map((pop, at) => ({ ...pop, ticket: ticketOf(at + 1) })),
    settle('CONFIRM', 1),
    settle('RELEASE', 3),
    settle('RETURN', 4, 5),
    lines('LRANGE jobs 0 -1', 'PTTL jobs', 'ZRANGE later 0 -1'),
    lines('FLUSHALL'),
    settle('RETURN', 2),
    lines('DBSIZE'),
  ];
}

export function watchedAbsence({ revision }: Round): Drawn[] {
  const unlessWritten = (key: string): Drawn => {
    const bytes = new TextEncoder().encode(key);
    const check = { operation: TX.CHECK, key: bytes, condition: CONDITION.REVISION };
    const conditions = [{ ...check, second: ABSENT_SINCE + revision }];
    return { commands: textOf(encodeTransaction([{ operation: TX.GET, key: bytes }], conditions)) };
  };
  return [lines('SET gone v'), lines('DEL gone'), unlessWritten('gone'), unlessWritten('never')];
}

export const fullerSearch = (): Drawn[] => [
  lines(
    'FT.CREATE all LANGUAGE_FIELD lang SCHEMA text TEXT id NUMERIC ' +
      'look VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
  ),
  ...[
    ['english', 'The “red” XR-200 runs'],
    ['german', 'Häuser und rote Autos'],
    ['chinese', '红色的汽车'],
  ].map(([language, text], at) =>
    lone([
      ...['HSET', `k${at}`, 'lang', language!, 'text', Buffer.from(text!).toString('latin1')],
      ...['id', `900719925474099${at + 2}`, 'look', `aaa${at}bbb${at}`, 'tags', `t${at}`],
    ]),
  ),
  ...[
    'FT.SYNUPDATE all colours red crimson',
    'FT.SYNDUMP all',
    'FT.SEARCH all crimson WITHSCORES HIGHLIGHT',
    'FT.SEARCH all xr-200 SUMMARIZE LEN 2',
    'FT.SEARCH all haus LANGUAGE german NOCONTENT',
    `FT.SEARCH all ${Buffer.from('汽车').toString('latin1')} NOCONTENT`,
    'FT.SEARCH all @id==9007199254740993 NOCONTENT DIALECT 3',
    'FT.ALTER all SCHEMA ADD tags TAG',
    'FT.SEARCH all @tags:{t1} NOCONTENT DIALECT 4',
    'FT.HYBRID all SEARCH red VSIM @look $v PARAMS 2 v aaa1bbb1',
  ].flatMap((line) => [scripted(line), lines(line)]),
];

export const wholePages = (): Drawn[] => [
  lone(['EVAL', "for n = 1, 900 do redis.call('sadd', 's' .. n % 2, n .. 'm') end", '0']),
  ...[
    'COPY s0 copy',
    'SUNIONSTORE union s0 s1',
    'SINTERSTORE both union s1',
    'ZUNIONSTORE ranked 2 s0 s1',
    'SORT ranked ALPHA STORE sorted',
  ].map(scripted),
];

export const memoryLimits = (): Drawn[] =>
  [
    lines(`SETTINGS SET cache-size ${2 ** 20}`),
    lines(`SETTINGS SET request-memory ${2 ** 26}`),
    lone(['EVAL', "for n = 1, 3 do redis.call('setrange', 'k' .. n, 8e6, 'v') end", '0']),
    lone(['EVAL', "for n = 1, 2 do redis.call('setrange', 'k' .. n, 8e6, 'v') end", '0']),
    lines('SETTINGS GET cache-size'),
  ].map((drawn) => ({ ...drawn, author: '1 - 127.0.0.1:1 default' }));
