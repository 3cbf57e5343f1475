/** Rules about single commands at a follower: in scripts, transactions and streams, and ACL LOG. */
import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Settings } from '../../../src/core/types.ts';
import { FAMILY, NAMING_RIGHTS } from '../../check/reference/scripts/family.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const lacks = (name: string) =>
  `-NOPERM User app has no permissions to run the '${name}' command\r\n`;

function start(own: Partial<Settings> = {}) {
  const scenario = startWritten(3, { settings: own }, 'string', 'v');
  const connect = () => new ScriptedRedisClient(scenario, scenario.follower()!);
  const admin = connect();
  /** The reference needs the rules in the order of ACL LIST. */
  const setRules = (rules: string): void => {
    expect(admin.ask(`ACL SETUSER app reset on nopass ${rules}`)).toEqual([OK]);
    scenario.converge();
  };
  const logIn = () => {
    const client = connect();
    expect(client.ask('AUTH app any')).toEqual([OK]);
    return client;
  };
  return { admin, setRules, logIn, connect };
}

function logOf(admin: ScriptedRedisClient): string[] {
  admin.send(['ACL LOG']);
  return admin
    .read(1)[0]!
    .items.map(({ items }) => [1, 3, 5, 7, 9].map((at) => textOf(items[at]!)).join(' '));
}

test.each([1, 4])('with %i groups, they hold alone, in MULTI and in scripts', (groupCount) => {
  const { admin, setRules, logIn } = start({ groupCount });
  setRules(NAMING_RIGHTS);
  const user = logIn();
  const lua = (line: string) =>
    user.ask(['EVAL', FAMILY.call.source, '1', '{a}0', ...line.split(' ')])[0];
  expect(user.ask('SET {a}0 v', 'SET {a}0 v', 'HLEN {a}0', 'ECHO a', 'HGET {a}0 f')).toEqual([
    ...['set', 'set', 'hlen', 'echo'].map(lacks),
    '$-1\r\n',
  ]);
  expect(user.ask('MULTI', 'DEL {a}0', 'EXEC').slice(1)).toEqual([
    lacks('del'),
    expect.stringMatching(/^-EXECABORT/),
  ]);
  expect(lua('HSET {a}0 f v')).toMatch(/^-ERR ACL failure in script: .* 'hset' command/);
  expect(lua('INCR {a}0')).toBe(':1\r\n');
  expect(logOf(admin)).toEqual([
    '1 command lua hset app',
    '1 command multi del app',
    '1 command toplevel echo app',
    '1 command toplevel hlen app',
    '2 command toplevel set app',
  ]);
  expect(admin.ask('ACL LOG RESET', 'ACL LOG')).toEqual([OK, '*0\r\n']);
});

test('a change reaches a queued transaction, a waiter and a subscriber', () => {
  const { admin, setRules, logIn } = start();
  setRules('~* &* -@all +incr +blpop +subscribe +psubscribe');
  const [queuer, waiter, byName, byPattern] = [logIn(), logIn(), logIn(), logIn()];
  queuer.ask('MULTI', 'INCR n');
  waiter.send(['BLPOP queue 0']);
  byName.ask('SUBSCRIBE news');
  byPattern.ask('PSUBSCRIBE n*');
  expect(admin.ask('PUBLISH news 1')).toEqual([':2\r\n']);
  setRules('~* &* -@all +subscribe');
  expect([...queuer.ask('EXEC'), ...waiter.texts(1)]).toEqual(['incr', 'blpop'].map(lacks));
  expect(admin.ask('PUBLISH news 2')).toEqual([':1\r\n']);
});

test('a user with only GET hears that its cached key has changed', () => {
  const { admin, setRules, logIn } = start();
  setRules('~* -@all +get');
  const user = logIn();
  user.ask('HELLO 3', 'CLIENT TRACKING ON', 'GET string');
  admin.ask('SET string w');
  expect(user.texts(1)[0]).toMatch(/invalidate.*string/s);
});

test('ACL LOG names refused keys, channels and logins, but only to who may see them all', () => {
  const { admin, setRules, logIn, connect } = start();
  setRules('~a* +@all');
  const user = logIn();
  user.ask('MGET a b', 'PUBLISH news x', 'SCAN 0');
  connect().ask('AUTH a-password x');
  expect(logOf(admin)).toEqual([
    '1 auth toplevel AUTH (unknown)',
    '1 key toplevel (keys of scan) app',
    '1 channel toplevel news app',
    '1 key toplevel b app',
  ]);
  expect(admin.ask('ACL LOG')[0]).toMatch(/id=\d+ addr=\S+ .* user=app /);
  expect(user.ask('ACL LOG')[0]).toMatch(/^-NOPERM/);
});

test('a mistyped command is refused, and one that only Redis has is not', () => {
  const { admin, setRules } = start();
  for (const rule of ['-flushal', '+config|nosuch', '-get|x', '+@nosuch']) {
    expect(admin.ask(`ACL SETUSER app ${rule}`)[0]).toContain('Unknown command or category name');
  }
  setRules('+@all -debug -config|rewrite');
});
