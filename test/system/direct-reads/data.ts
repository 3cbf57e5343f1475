/** The keys and users that random requests meet. */
import { command } from './wire.ts';

/** Database 7 stays empty. */
export const FILLED_DATABASES = [0, 1, 3, 15] as const;
export const DATABASES = [0, 0, 0, 0, 1, 3, 7, 15] as const;

const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${n}`);

/** Names at the edges of the grants below, and of the parser and the hash. */
const EDGES = [
  ...['', 'a', 'a:', 'A:1', 'b', 'b:', 'exact', 'exac', 'exact2', 'exact\0', 'w:1'],
  ...['\xff\xfe', '\xff\xfe\0', '\xff', 'a:\r\n', 'a:$3\r\nGET\r\n', 'a: b', 'a:\xa9\xec\xbd\x10'],
  ...[3, 4, 8, 16, 17, 48, 49, 97, 255, 256, 1000].map((bytes) => 'a:'.padEnd(bytes, 'k')),
];

/** A third of these is missing in each database, and a quarter has a distant deadline. */
export const PLAIN = [
  ...EDGES,
  ...numbered('a:', 300),
  ...numbered('b:', 60),
  ...numbered('c', 30),
];
/** The last is too long to be a key. */
export const LONG = [9_999, 65_535, 65_536, 65_537].map((bytes) => 'a:'.padEnd(bytes, 'l'));

const LARGE_BYTES = [2_048, 9_999, 10_000, 16_383, 16_384, 16_385, 65_536, 100_000, 1_100_000];
export const LARGE = LARGE_BYTES.map((bytes) => `a:large:${bytes}`);

const COLLECTIONS: readonly (readonly string[])[] = [
  ['HSET', 'a:hash', 'field', 'value'],
  ['RPUSH', 'a:list', ...numbered('element ', 500)],
  ['SADD', 'a:set', '1'],
  ['ZADD', 'a:zset', '1', 'member'],
  ['XADD', 'a:stream', '1-1', 'field', 'value'],
  ['LEASE', 'GRANT', 'a:lease', '36000000', 'VALUE', 'held'],
];
export const TYPED = ['a:hash', 'a:list', 'a:set', 'a:zset', 'a:stream', 'a:lease'];

export interface User {
  readonly name: string;
  readonly rules: string;
  /** Only steers the draws: the reference decides what is right. */
  readonly mayRead: (key: string, database: number) => boolean;
}

export const DEFAULT_USER: User = { name: 'default', rules: '', mayRead: () => true };
export const USERS: readonly User[] = [
  { name: 'prefix', rules: '~a:* +@all -@admin', mayRead: (key) => key.startsWith('a:') },
  {
    name: 'names',
    rules: '%R~exact %R~a:1 ~a:hash %W~w:* %R~\xff\xfe* +@read +@write',
    mayRead: (key) => ['exact', 'a:1'].includes(key) || key.startsWith('\xff\xfe'),
  },
  {
    name: 'databases',
    rules: '%R3~a:* %R0~exact %RW1~* %R~b:* +@read +@write',
    mayRead: (key, database) =>
      database === 1 || key.startsWith('b:') || (database === 3 && key.startsWith('a:')),
  },
];
/** Each may send only some of the reader's commands. */
export const PARTIAL_USERS: readonly User[] = [
  { name: 'some', rules: '~* +@read -get -hget -smembers -exists', mayRead: () => true },
  {
    name: 'others',
    rules: '~* +@read -mget -hmget -hgetall -hexists -sismember',
    mayRead: () => true,
  },
];
/** Has every key, but not the commands. */
export const WRITER: User = { name: 'writer', rules: '~* +@write', mayRead: () => true };

/** All byte values occur, and no two keys or databases have the same text. */
export function textOf(salt: number, bytes: number): string {
  const cycle = Array.from({ length: Math.min(bytes, 251) }, (_, at) => (salt + at * 7) & 255);
  return `${salt}\r\n`.padEnd(bytes, String.fromCharCode(...cycle)).slice(0, bytes);
}

const VALUE_BYTES = [0, 1, 9, 10, 16, 31, 64, 99, 100, 101, 300, 999, 1000];

export function* fillCommands(): Generator<string> {
  for (const { name, rules } of [...USERS, ...PARTIAL_USERS, WRITER]) {
    yield command('ACL', 'SETUSER', name, 'on', 'nopass', ...rules.split(' '));
  }
  for (const [shift, database] of FILLED_DATABASES.entries()) {
    yield command('SELECT', `${database}`);
    for (const [at, key] of PLAIN.entries()) {
      const value = textOf(16 * at + database, VALUE_BYTES[(at + shift) % VALUE_BYTES.length]!);
      const deadline = (at + shift) % 4 === 0 ? ['EX', '36000'] : [];
      if ((at + shift) % 3 !== 2) yield command('SET', key, value, ...deadline);
    }
    for (const key of LONG.slice(0, -1)) yield command('SET', key, textOf(key.length, 20));
    for (const [at, key] of LARGE.entries()) {
      const deadline = shift % 2 === 0 ? [] : ['EX', '36000'];
      yield command('SET', key, textOf(at + database, LARGE_BYTES[at]!), ...deadline);
    }
    for (const words of COLLECTIONS) yield command(...words);
  }
}
