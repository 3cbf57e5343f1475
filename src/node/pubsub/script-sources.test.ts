import { expect, test } from 'vitest';
import { interestOf } from './script-sources.ts';

test.each([
  "return redis.call('publish', KEYS[1], 'x')",
  'local n = redis.pcall ( "SPUBLISH", KEYS[1], 1)',
  "if redis.call('PUBSUB', 'NUMSUB', ARGV[1])[2] > 0 then end",
  "local n = -- the receivers\n  redis.call('publish', 'a', 'b')",
  "if ARGV[1] == '--' then return redis.call('publish', 'a', 'b') end",
  "return 'to '..redis.call('publish', 'a', 'b')",
  "local command = 'publish' return redis.call(command, 'a', 'b')",
  "table.insert(counts, redis.call([[publish]], 'a', 'b'))",
])('a script that may use a count sees it: %s', (source) => {
  expect(interestOf(source).seesCounts).toBe(true);
});

test.each([
  "redis.call('del', KEYS[1]); redis.call('publish', KEYS[2], ARGV[1]); return 1",
  'if done then\n  rcall("PUBLISH", KEYS[1], "x")\nend',
  "redis.call(ARGV[4], KEYS[2], ARGV[1]) return redis.call('get', KEYS[1])",
  "return redis.call('hget', KEYS[1], 'published')",
])('a script that ignores the reply needs no counts: %s', (source) => {
  expect(interestOf(source)).toMatchObject({ seesCounts: false, callsByName: false });
});

test('a script that returns the reply of any command may be given the name PUBSUB', () => {
  expect(interestOf('return redis.call(unpack(ARGV))').callsByName).toBe(true);
});

test.each([
  ["local run = redis.call return run(ARGV[1], 'a', 'b')", true],
  ["return redis.call('PUB' .. 'SUB', 'NUMPAT')", true],
  ["local rcall = redis.call return rcall('get', KEYS[1])", false],
  ["local value = redis.call ('get', KEYS[1])", false],
])('a script may hide the name of a command: %s', (source, callsByName) => {
  expect(interestOf(source).callsByName).toBe(callsByName);
});

test.each([
  ["return redis.call('PUBLISH', KEYS[1], 'id ' .. ARGV[1])", true],
  ['return redis.call("publish", "news", ARGV[1])', true],
  ["return redis.call('publish', KEYS[1] .. ':' .. ARGV[i], 1)", true],
  ["return redis.call('publish', keys[1], 1)", false],
  ["table.remove(ARGV, 1) return redis.call('publish', ARGV[1], 1)", false],
  ["redis.call('publish', room, 1) return redis.call('publish', 'b', 1)", false],
  ["redis.call(ARGV[1], room, 1) return redis.call('publish', 'b', 1)", false],
  ["ARGV[1] = ARGV[1]:lower() return redis.call('publish', ARGV[1], 1)", false],
  ["return redis.call('publish', KEYS[1], redis.call('pubsub', 'numpat'))", false],
])('a script needs all counts unless it names its channels: %s', (source, namesChannels) => {
  expect(interestOf(source).channels !== null).toBe(namesChannels);
});

test('an empty string does not hide the channel that follows it', () => {
  const source = "redis.call('set', 'a', '') return redis.call('publish', 'news', 1)";
  expect(interestOf(source).channels).toEqual([['news']]);
});
