/** Draws the requests that record.ts records. Each function returns the requests of one round. */

import {
  type CallSetting,
  drawCall,
  GROWING_CALLS,
} from '../../sim/workloads/draws/random-calls.ts';
import { drawLibraryChange } from '../../sim/workloads/draws/random-scripts.ts';
import { drawSearchCall } from '../../sim/workloads/draws/random-searches.ts';
import { drawTransaction } from '../../sim/workloads/draws/random-transactions.ts';
import { RandomRequests } from '../../sim/workloads/etcd/random-requests.ts';
import { Streams } from '../../sim/world/streams.ts';
import { concatBytes, putU32, putU64 } from '../../src/base/bytes.ts';
import { bytesOf, textOf } from '../../src/core/apply/testing/fixture.ts';
import { isWrite } from '../../src/core/etcd/checks.ts';
import { parseRequest } from '../../src/core/etcd/requests.ts';
import { HEAD_BYTES, VICTIM_BYTES } from '../../src/core/features/eviction/victims.ts';
import { COMMANDS } from '../../src/core/protocol/resp/table.ts';
import { encodeTransaction } from '../../src/core/transaction-objects.ts';
import { OPERATION } from '../../src/core/types.ts';
import type { Request } from './recording.ts';

export type Drawn = Omit<Request, 'stamp'>;

export interface Round {
  readonly stamp: number;
  /** The highest revision that a result of the series has had. */
  readonly revision: number;
}

export const stream = new Streams('1').stream('recording');
const etcdRequests = new RandomRequests(stream, 'v', 6);
/** The group and the attempt, as FOLLOW and BACKUP take them. */
const ATTEMPT = '0 0123456789abcdef';

const commandOf = (words: readonly string[]) =>
  ({ database: 0, protocol: stream.pick([2, 3] as const), words }) as const;
export const lone = (words: readonly string[]): Drawn => ({ commands: [commandOf(words)] });
export const lines = (...texts: string[]): Drawn => ({
  commands: texts.map((text) => commandOf(text.split(' '))),
});
export const inScript = (words: readonly string[]): string[] => [
  ...['EVAL', 'return redis.pcall(unpack(ARGV))', '0'],
  ...words,
];
/** Only a script shows the work that a command counts. */
export const maybeInScript = (words: readonly string[]) =>
  stream.permille(500) ? inScript(words) : words;

function drawCommands({ stamp }: Round, own: Partial<CallSetting> = {}) {
  const setting = {
    ...{ prefix: '{k}', wall: stamp, revisions: new Map(), isOneGroup: true, mayFlush: true },
    scripts: { permille: 100, hasRunaways: false },
  };
  return drawCall(stream, { ...setting, ...own }, true).commands;
}

export const calls = (round: Round, own: Partial<CallSetting> = {}): Drawn[] => [
  { commands: drawCommands(round, own).map((it) => ({ ...it, words: maybeInScript(it.words) })) },
];

export const growingCalls = (round: Round): Drawn[] =>
  calls(round, { mayFlush: false, isGrowing: true, favourite: stream.pick(GROWING_CALLS) });

/** The indexes are created again now and then, because other rounds drop them. */
export const searches = (): Drawn[] =>
  drawSearchCall(stream, stream.permille(50)).map(({ words }) => lone(maybeInScript(words)));

/** The stems, the sounds and the folded case of words decide which cells an index has. */
export const analysedWords = (): Drawn[] => [
  lines('FT.CREATE words SCHEMA text TEXT name TEXT PHONETIC dm:en tags TAG place GEO'),
  ...[
    'Generously running skies',
    'Schmidt Smith Xavier Knight',
    'Stra\xc3\x9fe \xc3\x84RGER \xce\xa3\xce\x9f\xce\xa6\xce\x9f\xce\xa3',
    "it's a\\.b under_score 3.14",
  ].flatMap((text, at) => [
    lone(['HSET', `k${at}`, 'text', text, 'name', text, 'tags', text, 'place', `${at},10.5`]),
    lone(inScript(['FT.SEARCH', 'words', 'generous | @name:smyth | %ski%', 'WITHSCORES'])),
    lone(inScript(['FT.SEARCH', 'words', '@place:[1 10 200 km]', 'SORTBY', 'tags'])),
  ]),
];

export function steps({ stamp }: Round): Drawn[] {
  const setting = { prefix: '{k}', wall: stamp, revisions: new Map(), cursor: 0n };
  const { commands, conditions } = drawTransaction(stream, { ...setting, mayFlush: 'all' }, true);
  return [{ commands: textOf(encodeTransaction(commands, conditions)) }];
}

/** Every name with few words, which mostly gives errors, and scripts with a first line of flags. */
export const names = (): Drawn[] => [
  ...COMMANDS.flatMap(({ name }) =>
    [[], ['0'], ['0', '0']].map((rest) => lone(inScript([...name.split('|'), ...rest]))),
  ),
  ...['', ' flags=no-writes', ' flags="no-writes"', ' flags=allow-oom', ' name=a'].map((rest) =>
    lone(['EVAL', `#!lua${rest}\nreturn redis.call('incr', 'n')`, '0']),
  ),
];

export const functions = (round: Round): Drawn[] => [
  stream.permille(200)
    ? lone(drawLibraryChange(stream))
    : { commands: drawCommands(round, { scripts: { permille: 900, hasRunaways: false } }) },
];

/** Under a small budget these scripts pause, and the last two use up their fuel. */
export const longScripts = (): Drawn[] =>
  [
    "for n = 1, 1500 do redis.call('set', 'k' .. n, n) redis.call('sadd', 'all', 'k' .. n) end",
    "return #redis.call('sort', 'all', 'alpha')",
    "for _, key in ipairs(redis.call('smembers', 'all')) do redis.call('incr', key) end",
    "for _, key in ipairs(redis.call('keys', 'k*')) do redis.call('del', key) end",
    "for n = 1, 1e9 do redis.call('set', 'k' .. n, n) end",
    'while true do end',
  ].map((source) => lone(['EVAL', source, '0']));

export function etcdWrites({ revision }: Round): Drawn[] {
  etcdRequests.revision = revision;
  const { kind, message } = etcdRequests.next();
  const commands = String.fromCharCode(kind) + textOf(message);
  return isWrite(parseRequest(kind, message)!) ? [{ operation: OPERATION.ETCD, commands }] : [];
}

const EVICTION_SETTINGS = [
  ...['allkeys-lru', 'allkeys-lfu', 'volatile-ttl', 'noeviction'].map((it) => `-policy ${it}`),
  ...[' 0', ' 2000', ' 100000', '-prefixes {k}1', '-prefixes {k}', '-prefixes []'],
  ...['-databases 1', '-databases 0', '-databases []'],
].map((rest) => `EVICTION SET maxmemory${rest}`);

/** It offers a new key with each revision that the key may have, since expiry takes some too. */
export function evictions(round: Round): Drawn[] {
  const key = `{k}${stream.below(5)}`;
  const head = new Uint8Array(HEAD_BYTES);
  putU32(head, 0, stream.below(10));
  putU32(head, 4, Number(stream.permille(300)));
  const victims = [1, 2, 3].flatMap((ahead) => {
    const victim = new Uint8Array(VICTIM_BYTES);
    putU32(victim, 0, key.length);
    putU64(victim, 4, round.revision + ahead);
    return [victim, bytesOf(key)];
  });
  return [
    lines(stream.pick([`SET ${key} v`, `SET ${key} v PX 500`, `HSET ${key} f v`])),
    { operation: OPERATION.EVICT, commands: textOf(concatBytes([head, ...victims])) },
    ...calls(round),
    lines(stream.pick(EVICTION_SETTINGS)),
  ];
}

/** An empty group follows a source, takes writes after the cut-over, and is sealed. */
export function following(round: Round): Drawn[] {
  const follow = (name: string, rest = '') => `FOLLOW ${name} ${ATTEMPT} ${rest}`.trim();
  const apply = (from: number) => follow('APPLY', `${from} ${from + 1} position`);
  // A payload with an error leaves the count as it was. The second request raises it in that case.
  const changes = Array.from({ length: 30 }, (_, at) => [
    { commands: [commandOf(apply(at + 1).split(' ')), ...drawCommands(round).slice(0, 2)] },
    lines(apply(at + 1), `RPUSH list ${at} b`, 'FOLLOW SPLICE list 0 1 c d'),
  ]);
  return [
    lines('FLUSHALL'),
    lines(follow('BEGIN')),
    lines(apply(0), 'LEASE GRANT lock 1000', 'FOLLOW TOKEN lock 1', 'FOLLOW USERS '),
    ...changes.flat(),
    ...calls(round),
    lines(follow('ETCDAPPLY', '9 GRANT 7 5 900 PUT a v 2 3 2 0 PUT b v 4 4 1 7')),
    lines('FOLLOW ETCDSCAN 0 a 10'),
    lines(follow('ETCDAPPLY', '9 DEL a REVOKEALL')),
    lines('FOLLOW STATUS 0'),
    lines(stream.pick([follow('END'), follow('PROMOTE', `${round.revision + 1_000}`)])),
    ...calls(round),
    ...[follow('SEAL'), 'SET a 1', follow('CLAIM'), follow('UNSEAL')].map((it) => lines(it)),
    lines(follow('UNSEAL', '1')),
  ];
}

export const restoring = (): Drawn[] =>
  [
    lines(`BACKUP BEGIN ${ATTEMPT} 100`),
    lines('SET a 1'),
    lines(`BACKUP FILL ${ATTEMPT}`, 'SET a 1', 'HSETEX h PX 500 FIELDS 1 f v'),
    lines(`BACKUP ETCDBEGIN ${ATTEMPT} 50`),
    lines(`BACKUP ETCDFILL ${ATTEMPT} a v 2 3 2 b w 4 4 1`),
    lines('BACKUP STATUS 0'),
    lines(`BACKUP END ${ATTEMPT}`),
    lines('AUDIT DELETING a*'),
    lines('AUDIT NOTE backup folder'),
    lines('FLUSHALL'),
    lines('AUDIT READ 0 10'),
  ].map((drawn) => ({ ...drawn, author: '1 - 127.0.0.1:1 default' }));

export const standingBy = (): Drawn[] =>
  [
    'SETTINGS SET timeout 5000',
    'SET a 1',
    `FOLLOW BEGIN ${ATTEMPT}`,
    'DEL a',
    `FOLLOW BEGIN ${ATTEMPT}`,
    `FOLLOW APPLY ${ATTEMPT} 0 1 position`,
    `FOLLOW SETTING ${ATTEMPT} timeout 7000`,
    `FOLLOW DELUSER ${ATTEMPT} nobody`,
    `FOLLOW ETCDCOPY ${ATTEMPT} 9 PUT a v 2 3 2 0`,
    'FOLLOW ETCDLIST 0 KEYS a 10',
    'FOLLOW REPORT 0 source 1 20',
    'FOLLOW AWAITING 0',
    'FOLLOW STATUS 0',
    `FOLLOW PROMOTE ${ATTEMPT} 1000`,
    `FOLLOW SEAL ${ATTEMPT}`,
    `FOLLOW REJOIN ${ATTEMPT} 0123456789abcdef`,
    'FOLLOW STATUS 0',
    'SETTINGS GET timeout',
    'AUDIT READ 0 10',
  ].map((line) => ({ ...lines(line), author: '1 - 127.0.0.1:1 default' }));

export const etcdUsers = (): Drawn[] =>
  [
    ...['ENABLE', 'ADDUSER root nopass', 'ADDROLE root', 'GRANTROLE root root', 'ENABLE'],
    ...['ADDUSER app nopass', 'ADDROLE config', 'GRANTKEYS config RW /config/*'],
    ...['GRANTROLE app config', 'REVOKEKEYS config /other/*', 'REVOKEKEYS config /config/*'],
    ...['REVOKEROLE app config', 'DELROLE config', 'DELUSER app', 'DELUSER root', 'DISABLE'],
  ].flatMap((rest) => [lines(`ETCDAUTH ${rest}`), lines('ACL LIST')]);
