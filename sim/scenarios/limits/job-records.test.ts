/** At a full quota, a worker can record the job that it has taken, or the job stays in its queue. */

import { expect, test } from 'vitest';
import { SINCE } from '../../../src/core/capabilities.ts';
import { startThree } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';

const QUOTA_BYTES = 256 * 1024;
const MARGIN_BYTES = QUOTA_BYTES / 16;
const DATA = 'x'.repeat(900);
const NO_JOB = /^(\*-1|_)/;

const task = (n: number) => `{"body": "${DATA}", "properties": {"delivery_tag": "tag-${n}"}}`;
const job = (n: number, more = '') => `{"class":"Mail","args":["${DATA}"],"jid":"j${n}"${more}}`;

/** The workers pop at one follower and write at the other. A web application shares their host. */
function start(queue: readonly string[], featureLevel = SINCE.popsNeedRoom) {
  const settings = { quotaBytes: QUOTA_BYTES, featureLevel };
  const { scenario, leader, one, other } = startThree({ settings });
  const at = (node: typeof one, port: number) => {
    const client = new ScriptedRedisClient(scenario, node, `10.0.0.1:${port}`);
    const ask = (...commands: RedisCommand[]) => client.ask(...commands).at(-1)!;
    return { ask, fits: (...commands: RedisCommand[]) => !ask(...commands).startsWith('-OOM') };
  };
  const [popper, worker, web] = [at(one, 1), at(other, 2), at(one, 3)];
  web.fits(['LPUSH', 'jobs', ...queue]);
  popper.ask('BRPOP nothing 0.001');
  let keys = 0;

  const fill = (): void => {
    for (const bytes of [30_000, 2_000, 100])
      while (web.fits(['SADD', `ballast${keys++}`, 'y'.repeat(bytes)]));
  };
  /** A move may use the whole margin, and one to a new list grows. */
  const useMargin = (): void => {
    fill();
    scenario.pass(1000);
    fill();
    for (const bytes of [1000, 50])
      while (web.fits(`LMOVE spare ${keys++}${'n'.repeat(bytes)} LEFT LEFT`));
  };
  web.fits(['LPUSH', 'spare', ...'s'.repeat(100)]);
  return { scenario, leader, one, popper, worker, web, fill, useMargin };
}

const numbers = (count: number) => Array.from({ length: count }, (_, n) => n);
const unacked = (n: number): RedisCommand[] => [
  'MULTI',
  `ZADD index 1 tag-${n}`,
  ['HSET', 'unacked', `tag-${n}`, `[${task(n)}, "", "jobs"]`],
  'EXEC',
];

test('Celery records each task and drains its queue, although others take all room', () => {
  const { scenario, popper, worker, web, fill, useMargin } = start(numbers(20).map(task));
  useMargin();
  for (const n of numbers(20)) {
    expect(popper.ask('BRPOP jobs 1')).toContain(`tag-${n}`);
    fill();
    expect(worker.fits(...unacked(n))).toBe(true);
    expect(web.fits(['LPUSH', 'jobs', task(100 + n)])).toBe(false);
    worker.fits('MULTI', `ZREM index tag-${n}`, `HDEL unacked tag-${n}`, 'EXEC');
  }
  scenario.finish();
});

test('Sidekiq keeps the retry of a job that it took before the quota was full, under a new leader', () => {
  const { scenario, leader, popper, worker, web, useMargin } = start([job(1)]);
  popper.ask('BRPOP jobs 1', 'PING');
  useMargin();
  scenario.powerOff(leader);
  scenario.until(() => scenario.leader() !== null);
  const failed = job(1, ',"error_message":"it failed"');
  expect(web.fits(['ZADD', 'schedule', '1', job(2)])).toBe(false);
  expect(worker.fits(['ZADD', 'retry', '1', failed])).toBe(true);
});

test('a job that a scheduler takes from a sorted set reaches its list', () => {
  const { worker, fill, useMargin } = start(['unused']);
  worker.fits(['ZADD', 'schedule', '1', job(1), '2', job(2)]);
  useMargin();
  for (const [n, take] of [['ZREM', 'schedule', job(1)], 'ZPOPMIN schedule'].entries()) {
    worker.fits(take);
    fill();
    expect(worker.fits(['LPUSH', 'jobs', job(n + 1, `,"enqueued":"${DATA}"`)])).toBe(true);
  }
});

test('when records fill their room, pops wait, running jobs are recorded, and freed room ends the wait', () => {
  const ids = numbers(40).map((n) => `id-of-${n}`);
  const { scenario, popper, worker, useMargin } = start(ids);
  useMargin();
  const result = (n: number) => `HSET rq:job:${ids[n]} result ${DATA}`;
  popper.ask('BRPOP jobs 1');
  let taken = 1;
  for (; !NO_JOB.test(popper.ask('BRPOP jobs 1')); taken++)
    expect(worker.fits(result(taken))).toBe(true);
  expect(taken).toBeLessThan(2 + MARGIN_BYTES / 2 / DATA.length);
  expect(worker.ask('LLEN jobs')).toContain(`:${ids.length - taken}`);
  expect(worker.fits(result(0))).toBe(true);
  worker.fits('DEL ballast0');
  expect(popper.ask('BRPOP jobs 1')).toContain(ids[taken]);
  scenario.finish();
});

test('writes that quote one job again and again are refused after a second margin', () => {
  const { popper, worker, useMargin } = start(['id-of-1']);
  useMargin();
  popper.ask('BRPOP jobs 1');
  let writes = 0;
  while (writes < 100 && worker.fits(`HSET rq:job:id-of-1 ${writes} ${DATA}`)) writes++;
  expect(writes * DATA.length).toBeGreaterThan(MARGIN_BYTES / 2);
  expect(writes * DATA.length).toBeLessThan(MARGIN_BYTES + 3 * DATA.length);
});

test('a move that does not fit waits, and gets no error', () => {
  const { popper, worker, useMargin } = start(['first', 'second']);
  useMargin();
  const move = `BLMOVE jobs ${'t'.repeat(500)} RIGHT LEFT 1`;
  expect(popper.ask(move)).toMatch(NO_JOB);
  worker.fits('DEL ballast0');
  expect(popper.ask(move)).toContain('first');
});

test('a move that does not fit is not counted as blocked once its client has gone', () => {
  const { scenario, leader, one, web, useMargin } = start(['first', 'second']);
  useMargin();
  const { waiters } = scenario.state(one);
  const client = new ScriptedRedisClient(scenario, one, '10.0.0.1:4');
  client.send([`BLMOVE jobs ${'t'.repeat(500)} RIGHT LEFT 0`]);
  scenario.until(() => waiters.requests.hasUnansweredWrites, { stepUs: 20 });
  const rule = scenario.hold(leader, one);
  client.connection.close(false);
  scenario.until(() => waiters.all.size === 0);
  expect(waiters.requests.hasUnansweredWrites).toBe(true);
  scenario.release(rule);
  scenario.until(() => !waiters.requests.hasUnansweredWrites);
  expect(web.ask('INFO clients')).toContain('blocked_clients:0\r');
  expect(web.ask('LLEN jobs')).toBe(':2\r\n');
});
