/** At a full quota, the writes of a queue's worker may use half of the margin, and no others may. */

import { expect, test } from 'vitest';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startThree } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';

const QUOTA_BYTES = 256 * 1024;
const MARGIN_BYTES = QUOTA_BYTES / 16;
const DATA = 'x'.repeat(500);
const UNACKED = ['MULTI', 'ZADD index 1 tag', `HSET unacked tag ${DATA}`, 'EXEC'];

/** A worker at a follower has popped a job. It writes on a second connection. */
function startFull() {
  const { scenario, one } = startThree({ settings: { quotaBytes: QUOTA_BYTES } });
  const from = (address: string) => {
    const client = new ScriptedRedisClient(scenario, one, address);
    const fits = (...commands: RedisCommand[]) =>
      !client
        .ask(...commands)
        .at(-1)!
        .startsWith('-OOM');
    return { client, fits };
  };
  const [popper, worker, stranger] = [from('10.0.0.1:1'), from('10.0.0.1:2'), from('10.0.0.2:1')];
  stranger.fits('LPUSH jobs a b c', 'ZADD retry 1 a 2 b');
  let keys = 0;
  for (const bytes of [30_000, 2_000, 100])
    while (stranger.fits(['SET', `ballast${keys++}`, 'x'.repeat(bytes)]));
  popper.client.ask('BRPOP jobs 0');
  return { scenario, popper, worker, stranger };
}

test("a worker's records fit, but not those of another host", () => {
  const { worker, stranger } = startFull();
  expect(stranger.fits(...UNACKED)).toBe(false);
  expect(worker.fits(...UNACKED)).toBe(true);
  const lone = [`ZADD retry 3 ${DATA}`, `SADD workers ${DATA}`, `SET lock ${DATA} NX EX 60`];
  expect(lone.map((command) => worker.fits(command))).toEqual([true, true, true]);
});

test("producers and caches on the worker's host are refused", () => {
  const { worker } = startFull();
  const refused = [
    [`LPUSH jobs ${DATA}`],
    ['MULTI', `HSET job data ${DATA}`, 'LPUSH jobs id', 'EXEC'],
    [`XADD events * data ${DATA}`],
    [`SETEX page 60 ${DATA}`],
    [['EVAL', FAMILY.call.source, '1', 'job', 'HSET', 'job', 'data', DATA]],
  ];
  expect(refused.filter((commands) => worker.fits(...commands))).toEqual([]);
});

test('a worker may put a job back, or move one from a sorted set to its list', () => {
  const { worker } = startFull();
  expect(worker.fits(`RPUSH jobs ${DATA}`)).toBe(true);
  expect(worker.fits('ZREM retry a', `LPUSH jobs ${DATA}`)).toBe(true);
  expect(worker.fits(`LPUSH jobs ${DATA}`)).toBe(false);
});

test('half of the margin is left for moves', () => {
  const { scenario, worker } = startFull();
  let fields = 0;
  while (worker.fits(`HSET unacked ${fields} ${DATA}`)) fields++;
  expect(fields).toBeGreaterThan(MARGIN_BYTES / 4 / DATA.length);
  expect(fields).toBeLessThanOrEqual(MARGIN_BYTES / 2 / DATA.length);
  expect(worker.fits('LMOVE jobs taken LEFT LEFT')).toBe(true);
  scenario.finish();
});

test('a host is no longer that of a worker once its waiting connection has closed', () => {
  const { scenario, popper, worker } = startFull();
  popper.client.connection.close(false);
  scenario.pass(10);
  expect(worker.fits(...UNACKED)).toBe(false);
});
