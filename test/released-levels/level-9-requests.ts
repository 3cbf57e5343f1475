/** Requests for what feature level 9 adds, where the random draws of requests.ts do not reach it. */
import { concatBytes, putU32BE } from '../../src/base/bytes.ts';
import { crc32c } from '../../src/base/crc32c.ts';
import { bytesOf, textOf } from '../../src/core/apply/testing/fixture.ts';
import { CONDITION_KIND, encodeCommandList } from '../../src/core/commands/payload.ts';
import { IS_STRING, STAGED_WORD, UPLOAD } from '../../src/core/commands/pieces.ts';
import { encodeValueId } from '../../src/core/engine/cold/value-id.ts';
import { OPERATION, STATUS } from '../../src/core/types.ts';
import {
  calls,
  type Drawn,
  growingCalls,
  inScript,
  lines,
  lone,
  type Round,
  stream,
} from './requests.ts';

const LOW_THRESHOLD: Drawn = {
  ...lines('SETTINGS SET piece-threshold 64'),
  author: '1 - 127.0.0.1:1 default',
};
const LONG = '0123456789'.repeat(30);
const PIECE_BYTES = 128;
const IDLE_MS = 60_000;

const scripted = (line: string): Drawn => lone(inScript(line.split(' ')));

export function inPieces(round: Round): Drawn[] {
  if (round.revision === 0) return [LOW_THRESHOLD, lines('SET first v')];
  const [key, at] = [`long${stream.below(3)}`, stream.below(2_000)];
  const line = stream.pick([
    ...[`APPEND ${key} ${LONG}`, `SETRANGE ${key} ${at} ${LONG}`, `SETBIT ${key} ${8 * at} 1`],
    ...[`GETRANGE ${key} ${at} ${at + 99}`, `BITCOUNT ${key}`, `BITOP XOR ${key} long0 long1`],
    ...[`COPY long0 ${key} REPLACE`, `GETDEL ${key}`, `DUMP ${key}`, `MEMORY USAGE ${key}`],
    ...[`HSET hash ${key} ${LONG}`, `RPUSH list ${LONG}`, 'LPOP list', `XADD stream * f ${LONG}`],
  ]);
  return [stream.pick([lines, scripted])(line), ...stream.pick([calls, growingCalls])(round)];
}

/** The pieces of the command's last word, and then the command, which names that word. */
function staged(number: number, line: string, { isString = false, lostPieces = 0 } = {}): Drawn[] {
  const words = line.split(' ');
  const [word, part] = [words.pop()!, Number(isString)];
  const upload = new Uint8Array(UPLOAD.BYTES);
  putU32BE(upload, 0, number);
  putU32BE(upload, UPLOAD.IDLE_MS, IDLE_MS);
  upload[UPLOAD.LAST_PART] = part;
  const pieces = Array.from(
    { length: Math.ceil(word.length / PIECE_BYTES) - lostPieces },
    (_, n) => {
      const [offset, bytes] = [n * PIECE_BYTES, word.slice(n * PIECE_BYTES, (n + 1) * PIECE_BYTES)];
      return lone(['PIECES', 'ADD', '0', textOf(upload), `${part}`, `${offset}`, bytes]);
    },
  );
  const named = new Uint8Array(STAGED_WORD.BYTES);
  putU32BE(named, STAGED_WORD.WORD, words.length);
  putU32BE(named, STAGED_WORD.LENGTH, word.length + part * IS_STRING);
  const key = concatBytes([upload, named]);
  const condition = { database: 0, kind: CONDITION_KIND.STAGED, revision: 0, key };
  const payload = encodeCommandList([{ words: [...words, ''] }], [condition]);
  return [
    ...pieces,
    pieces[0]!,
    { operation: OPERATION.COMMANDS, commands: textOf(payload) },
    lone(['PIECES', 'DROP', '0', textOf(upload)]),
  ];
}

export const stagedWords = (): Drawn[] => [
  LOW_THRESHOLD,
  ...staged(1, `SET string ${LONG}`, { isString: true }),
  ...staged(2, `APPEND string ${LONG}`),
  ...staged(3, `HSET hash field ${LONG}`),
  ...staged(4, `RPUSH list ${LONG}`),
  ...staged(5, `JSON.SET document $ "${LONG}"`),
  ...staged(6, `SET missing ${LONG}`, { isString: true, lostPieces: 1 }),
  lines('GET string', 'HGETALL hash', 'LPOP list', 'JSON.GET document', 'EXISTS missing'),
];

export function underCeilings(round: Round): Drawn[] {
  const draw = () => ({ bytes: stream.pick([500, 5_000, 2 ** 30]), marginBytes: 200 });
  const status = stream.pick([STATUS.DISK_FULL, STATUS.MEMORY_FULL]);
  const ceilings = { pinned: draw(), logical: draw(), status, isMemoryShort: false };
  return calls(round).map((drawn) => ({ ...drawn, ceilings }));
}

/** The second LOSE names the value by its revision, and the first names one that the store lacks. */
export function lostValues({ revision }: Round): Drawn[] {
  const valueCrc = crc32c(bytesOf(LONG), 0, LONG.length);
  const lose = (revision: number): Drawn => {
    const id = { database: 0, key: bytesOf('k'), revision, valueBytes: LONG.length, valueCrc };
    return { operation: OPERATION.LOSE, commands: textOf(encodeValueId(id)) };
  };
  const uses = ['GET k', 'APPEND k x', 'COPY k l', 'STRLEN k', 'EXPIRE k 9', 'SET k v', 'GET k'];
  return [
    lines(`SET k ${LONG}`),
    lose(revision + 9),
    lines('GET k'),
    lose(revision + 1),
    ...uses.flatMap((line) => [lines(line), scripted(line)]),
  ];
}

const FILLING = `for n = 1, 600 do
  local text = string.rep('x', 300) .. n % 7
  redis.call('rpush', 'list', text)
  redis.call('hset', 'hash', 'f' .. n, text)
  redis.call('zadd', 'zset', n, text .. n)
  redis.call('xadd', 'stream', n, 'f', text)
end`;

export const leanRemovals = (): Drawn[] => [
  lone(['EVAL', FILLING, '0']),
  ...[
    `LPOS list ${'x'.repeat(300)}3 COUNT 0`,
    `LINSERT list BEFORE ${'x'.repeat(300)}6 new`,
    `LREM list 0 ${'x'.repeat(300)}3`,
    'LTRIM list 100 -100',
    'ZREMRANGEBYRANK zset 10 400',
    'XGROUP CREATE stream group 0',
    'XREADGROUP GROUP group worker COUNT 50 STREAMS stream >',
    'XTRIM stream MAXLEN 100 ACKED',
    'XTRIM stream MAXLEN 100 DELREF',
    'HEXPIRE hash 100 FIELDS 2 f1 f2',
    'HEXPIRE hash 200 FIELDS 2 f1 f3',
    'HPERSIST hash FIELDS 2 f1 f4',
  ].map(scripted),
];

export function oversizedDocuments(): Drawn[] {
  const oversized = (key: string) =>
    lone(['HSET', key, 'body', 'x'.repeat(2 ** 18 + 1), 'tag', 't']);
  const searches = [
    '@tag:{t} NOCONTENT',
    'xr-2* NOCONTENT',
    "o'neil NOCONTENT",
    'xr-200 HIGHLIGHT',
  ].map((query) => scripted(`FT.SEARCH index ${query}`));
  return [
    oversized('stored'),
    lines('FT.CREATE index SCHEMA body TEXT tag TAG', "HSET small body XR-200,O'Neil tag t"),
    oversized('refused'),
    ...searches,
    lines('DEL stored'),
    ...searches,
  ];
}

export const exactExpiry = (): Drawn[] =>
  ['GT', 'LT'].flatMap((option) =>
    [9_700, 10_300].map((ms) => lines(`SET k v PX ${ms}`, `EXPIRE k 10 ${option}`, 'PTTL k')),
  );

const COUNTING_LIBRARY = `#!lua name=counting
local calls = 0
redis.register_function('count', function() calls = calls + 1 return calls end)`;

export const changedLibrary = (): Drawn[] => [
  lone(['FUNCTION', 'LOAD', COUNTING_LIBRARY]),
  lines('FCALL count 0'),
];
