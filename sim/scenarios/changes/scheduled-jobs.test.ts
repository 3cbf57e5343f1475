/** A job that a script has taken is held until its push is applied. */
import { expect, test } from 'vitest';
import { TAKE_DUE } from '../../check/reference/scripts/family.ts';
import { QueueClients } from '../../workloads/redis/queue-clients.ts';
import type { Knobs } from '../directed.ts';
import { PYTHON, REDELIVER_MS, startHolding } from './held-pops.ts';

const TAKE = ['EVAL', TAKE_DUE.source, '1', 'schedule', '+inf'];
const [NOTE, PUSH] = ['SADD queues q', 'LPUSH q a'];

function startScheduler(knobs: Knobs = {}) {
  const started = startHolding(knobs);
  const { one, connect, ask, say, settle } = started;
  ask(NOTE, 'SET text x');
  const take = (node = one) => {
    ask('DEL q', 'DEL schedule', 'ZADD schedule 1 a');
    const scheduler = connect(node);
    expect(say(scheduler, PYTHON, TAKE)).toBe('a');
    return scheduler;
  };
  /** The keys that have the job, once nothing is held. */
  const places = (ms = 200): string => {
    settle(ms);
    return ['schedule', 'q'].filter((key) => ask(`EXISTS ${key}`) === '1').join(' ');
  };
  return { ...started, take, places };
}

test.each([1, 3])('a job returns at once if its push fails, in %d groups', (groupCount) => {
  const { scenario, say, take, places } = startScheduler({ settings: { groupCount } });
  // Each list is a pipeline, whose replies the scheduler waits for.
  const failing = [
    [['LPUSH text a']],
    [['LPUSH q']],
    [['SADD queues new', 'LPUSH text a']],
    [[NOTE], ['LPUSH text a']],
    [['PING'], ['GET text'], ['MULTI'], ['LPUSH q', 'EXEC']],
    [['MULTI', NOTE, 'LPUSH text a', 'EXEC']],
    [['MULTI', 'GET text', 'SADD queues newer', 'LPUSH text a', 'EXEC']],
  ];
  for (const [at, pipelines] of failing.entries()) {
    const scheduler = take();
    if (at === 0) scenario.pass(2 * REDELIVER_MS);
    for (const commands of pipelines) say(scheduler, ...commands);
    expect(places(), `${pipelines}`).toBe('schedule');
  }
});

test.each([1, 3])('a failure after the push returns nothing, in %d groups', (groupCount) => {
  const { say, take, places } = startScheduler({ settings: { groupCount } });
  const pushing = [
    [[NOTE, PUSH]],
    [['MULTI', PUSH, 'EXEC']],
    [['LLEN text'], [`EVALSHA ${'0'.repeat(40)} 1 q`], [PUSH]],
  ];
  for (const pipelines of pushing) {
    const scheduler = take();
    for (const commands of [...pipelines, ['LPUSH text a']]) say(scheduler, ...commands);
    expect(places(), `${pipelines}`).toBe('q');
  }
});

test('a job returns if a full quota refuses its push', () => {
  const { ask, say, take, places } = startScheduler();
  const scheduler = take();
  ask(`SET filler ${'f'.repeat(9000)}`, 'SETTINGS SET quota 4000');
  const push = `LPUSH q ${'x'.repeat(100_000)}`;
  expect(say(scheduler, NOTE, push)).toMatch(/^OOM/);
  expect(places()).toBe('schedule');
  expect(say(scheduler, TAKE)).toBe('a');
  expect(say(scheduler, 'MULTI', NOTE, push, 'EXEC')).toMatch(/OOM/);
  expect(places()).toBe('schedule');
});

test('a job returns after an outage that has refused its push', () => {
  const { scenario, leader, other, say, take, places } = startScheduler();
  const scheduler = take();
  for (const id of [leader, other]) scenario.kill(id);
  scenario.pass(REDELIVER_MS);
  expect(say(scheduler, 'MULTI', NOTE, PUSH, 'EXEC')).toMatch(/^(LOADING|CLUSTERDOWN|TRYAGAIN)/);
  scenario.finish();
  expect(places()).toBe('schedule');
});

test.each(['leader', 'one'] as const)('the stop of node %s leaves a job in one place', (role) => {
  const started = startScheduler();
  const { scenario, say, take, places } = started;
  for (const pushAfterMs of [0, 500, null]) {
    const node = role === 'one' ? started.one : scenario.awaitLeader();
    const scheduler = take(node);
    scenario.shutDown(node);
    scenario.pass(pushAfterMs ?? 0);
    // A scheduler that got no reply would push again at another node.
    const reply = pushAfterMs === null ? '' : say(scheduler, NOTE, PUSH);
    scenario.until(() => scheduler.isClosed);
    scenario.pass(2000);
    scenario.finish();
    expect(places(2 * REDELIVER_MS), `${pushAfterMs}`).toBe(reply === '1' ? 'q' : 'schedule');
  }
});

test('without a push, a job is delivered when its client asks for another, leaves or stays silent', () => {
  const { scenario, say, take, places } = startScheduler();
  say(take(), TAKE);
  expect(places()).toBe('');
  take().connection.halfClose();
  expect(places(0.2 * REDELIVER_MS)).toBe('');
  const silent = take();
  expect(places(2.7 * REDELIVER_MS)).toBe('');
  silent.connection.close(true);
  scenario.pass(200);
  expect(places()).toBe('');
});

test('a job returns if the connection breaks within its push', () => {
  const { say, take, places } = startScheduler();
  const scheduler = take();
  say(scheduler, NOTE);
  scheduler.connection.close(true);
  expect(places()).toBe('schedule');
});

test("a random scheduler loses no job, and a proxy's resets repeat none", () => {
  const { scenario } = startHolding({ redeliverMs: 500 });
  const clients = new QueueClients(scenario);
  clients.start(200);
  for (const id of [1, 2, 3]) {
    scenario.pass(4000);
    scenario.shutDown(id);
    scenario.pass(1500);
    scenario.finish();
  }
  clients.end();
  clients.finish(true);
  expect(clients.check.pushed).toBeGreaterThan(0);
});
