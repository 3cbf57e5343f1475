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
