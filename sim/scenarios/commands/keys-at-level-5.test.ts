/** HyperLogLog, geo, MSETEX, SORT with patterns and SWAPDB in a cluster: groups, rights and waiters. */
import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Settings } from '../../../src/core/types.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
/** The reference knows these rights, also in scripts. */
const ADD_USER = 'ACL SETUSER app reset on >pw ~{a}0 ~{a}1 ~{k}0 ~{k}1 +@all';

/** Returns a function that connects to a follower, or to the leader. */
function start(own: Partial<Settings> = {}) {
  const scenario = startWritten(3, { settings: own }, 'string', 'v');
  return (to: 'follower' | 'leader' = 'follower') =>
    new ScriptedRedisClient(scenario, scenario[to]()!);
}

/** Sends each command, and compares the start of its reply. Line ends count as spaces. */
function expectReplies(
  client: ScriptedRedisClient,
  starts: Readonly<Record<string, string>>,
): void {
  for (const [line, wanted] of Object.entries(starts)) {
    const words = line.split(' ');
    const command =
      words[0] === 'lua' ? ['EVAL', FAMILY.pcall.source, '0', ...words.slice(1)] : line;
    const reply = client.ask(command)[0]!.replaceAll('\r\n', ' ');
    expect(reply.slice(0, wanted.length), line).toBe(wanted);
  }
}

test('with several groups, all keys of a command need one tag', () => {
  const client = start({ groupCount: 4 })();
  const [a, b] = ['{a}', '{b}'];
  expectReplies(client, {
    [`MSET ${a}1 v ${b}1 v`]: '-CROSSSLOT',
    [`MSETEX 2 ${a}1 v ${b}1 v`]: '-CROSSSLOT',
    [`MSETEX 2 ${a}1 ${b} ${a}2 ${b} NX EX 9`]: ':1',
    [`PFADD ${a}p x y`]: ':1',
    [`PFMERGE ${a}q ${a}p`]: '+OK',
    [`PFCOUNT ${a}p ${a}q`]: ':2',
    [`PFCOUNT ${a}p ${b}p`]: '-CROSSSLOT',
    [`GEOADD ${a}g 13.361389 38.115556 1 15.087269 37.502669 2`]: ':2',
    [`GEODIST ${a}g 1 2`]: '$11 166274.1516',
    [`GEORADIUS ${a}g 15 37 200 KM ASC STOREDIST ${a}near`]: ':2',
    [`GEORADIUS ${a}g 15 37 200 KM STORE ${a}near STOREDIST ${b}near`]: '-CROSSSLOT',
    [`GEOSEARCHSTORE ${b}near ${a}g FROMMEMBER 1 BYRADIUS 1 M`]: '-CROSSSLOT',
    [`SORT ${a}g BY ${a}*`]: '-ERR BY option of SORT denied with several groups',
    'SWAPDB 0 1': '-ERR SWAPDB is not allowed with several groups',
    [`GET ${a}2`]: `$3 ${b}`,
  });
});

test('a user needs rights to the keys behind patterns, options and counts', () => {
  const connect = start();
  // A follower learns of new rights a moment later.
  const [admin, user] = [connect('leader'), connect('leader')];
  admin.ask('RPUSH {a}0 1 2', 'MSET {s}1 9 {s}2 8', 'GEOADD {a}1 1 1 m');
  admin.ask(ADD_USER);
  expect(user.ask('AUTH app pw')).toEqual([OK]);
  const denied = 'option of SORT denied due to insufficient ACL permissions';
  expectReplies(user, {
    'SORT {a}0 DESC GET #': '*2 $1 2 $1 1',
    'SORT {a}0 BY {s}*': `-ERR BY ${denied}`,
    'SORT_RO {a}0 GET {s}*': `-ERR GET ${denied}`,
    'lua SORT {a}0 GET {s}*': `-ERR GET ${denied}`,
    'MSETEX 2 {k}0 {s}1 {k}1 v': ':1',
    'MSETEX 2 {k}0 v {s}1 {k}1': '-NOPERM',
    'GEORADIUS {a}1 1 1 1 KM STOREDIST {s}1': '-NOPERM',
    'SWAPDB 0 1': '-NOPERM',
  });
  expect(user.ask('MULTI', 'SORT_RO {a}0 GET {s}*', 'EXEC')[2]).toContain(denied);
  expect(admin.ask('ACL SETUSER app reset on >pw ~{a}0 ~{k}1 %R~* +@all')).toEqual([OK]);
  expectReplies(user, {
    'SORT_RO {a}0 BY {s}* GET {s}*': '*2 $1 8 $1 9',
    'SORT {a}0 BY {s}* STORE {s}1': '-NOPERM',
  });
  expect(admin.ask('ACL SETUSER app reset on >pw %W~* +@all')).toEqual([OK]);
  expectReplies(user, { 'SWAPDB 0 1': '-NOPERM', FLUSHALL: '+OK' });
});

test('SWAPDB wakes a waiter, fails a WATCH, has no events, and leaves leases alone', () => {
  const connect = start();
  const [client, waiter, watcher, subscriber] = [connect(), connect(), connect(), connect()];
  client.ask('SELECT 1', 'RPUSH queue job', 'CONFIG SET notify-keyspace-events EAn');
  subscriber.ask('PSUBSCRIBE __keyevent@*');
  waiter.send(['BLPOP queue 0']);
  watcher.ask('WATCH string');
  expect(client.ask('SWAPDB 0 1', 'GET string')).toEqual([OK, '$1\r\nv\r\n']);
  expect(waiter.texts(1)).toEqual(['*2\r\n$5\r\nqueue\r\n$3\r\njob\r\n']);
  expect(watcher.ask('MULTI', 'PING', 'EXEC')[2]).toBe('*-1\r\n');
  expect(textOf(subscriber.read(1)[0]!.items[2]!)).toBe('__keyevent@0__:lpop');
  expectReplies(client, {
    'LEASE GRANT lock 60000': ':',
    'SWAPDB 0 1': '-ERR SWAPDB cannot move a lease',
    'EXISTS string lock': ':2',
  });
});
