/** Documents that are too large for their search index, and those that take long to delete. */
import { expect, test } from 'vitest';
import { FEATURE_LEVEL_MAX, SINCE } from '../../../src/core/capabilities.ts';
import { DOCUMENT_MAX } from '../../../src/core/features/search/index/collector.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startSettled } from '../directed.ts';
import { bulk, type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';

const LONG = 'x'.repeat(DOCUMENT_MAX.WORD_BYTES + 1);
const REFUSED = expect.stringMatching(/^-ERR DOCUMENT_TOO_LARGE /);
const inScript = (...words: string[]) => ['EVAL', FAMILY.call.source, '0', ...words];

test('after a raise, replicas and the reference index an oversized key in part, and refuse another', () => {
  const settings = { featureLevel: SINCE.packedIndexes, quotaBytes: 2 ** 26 };
  const scenario = startSettled(3, { settings });
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  client.ask('FT.CREATE i PREFIX 1 k SCHEMA body TEXT g TAG');
  for (const key of ['k1', 'k2']) client.ask(['HSET', key, 'body', LONG, 'g', key]);
  expect(client.ask('FT.TAGVALS i g')).toEqual(['*0\r\n']);
  scenario.proposeAtLeader([encodeSetting({ name: 'featureLevel', value: FEATURE_LEVEL_MAX })]);
  scenario.converge();
  expect(client.ask('HSET k2 g new', 'FT.TAGVALS i g')[1]).toBe(
    `*2\r\n${bulk('k1')}${bulk('new')}`,
  );
  expect(client.ask(['HSET', 'k3', 'body', LONG])).toEqual([REFUSED]);
  expect(client.ask('COPY k1 k3', inScript('RENAME', 'k1', 'k3'))).toEqual([REFUSED, REFUSED]);
  expect(client.ask('MULTI', 'SET other 1', 'COPY k1 k3', 'EXEC').at(-1)).toEqual(REFUSED);
  expect(client.ask('EXISTS k3 other')).toEqual([':0\r\n']);
  scenario.finish();
  scenario.checkTransactions();
});

test.each<[string, (key: string) => RedisCommand]>([
  ['DEL', (key) => `DEL ${key}`],
  ['UNLINK', (key) => `UNLINK ${key} missing`],
  ['SET', (key) => `SET ${key} text`],
  ['SETEX', (key) => `SETEX ${key} 100 text`],
  ['MSET', (key) => `MSET ${key} text other text`],
  ['EXPIRE', (key) => `EXPIRE ${key} 0`],
  ['SINTERSTORE', (key) => `SINTERSTORE ${key} missing`],
  ['a script', (key) => ['EVAL', FAMILY.call.source, '0', 'DEL', key]],
])('in a pipeline, each %s of a large document gets an entry of its own', (_, commandOf) => {
  const scenario = startSettled(1, { settings: { quotaBytes: 2 ** 26 } });
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  const keys = ['k1', 'k2', 'k3', 'k4', 'k5', 'k6'];
  const body = Array.from({ length: 300 }, (_, n) => `${n}`.padEnd(80, 'w')).join(' ');
  client.ask('FT.CREATE i PREFIX 1 k SCHEMA body TEXT');
  client.ask(...keys.map((key) => ['HSET', key, 'body', body]));
  const { counters } = scenario.state(scenario.leader()!);
  const before = counters.proposals;
  client.ask(...keys.map(commandOf));
  expect(counters.proposals - before).toBeGreaterThanOrEqual(keys.length);
  expect(client.ask('FT.SEARCH i * LIMIT 0 0')).toEqual(['*1\r\n:0\r\n']);
});
