// node writer.mjs LIBRARY PORT PREFIX: uses a JavaScript library, then writes until it is stopped.
// test/system/redis/programs.ts describes what a writer prints.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

const [library, port, prefix] = process.argv.slice(2);
const url = `redis://127.0.0.1:${port}`;
const own = (name) => `${prefix}-${name}`;
// The libraries report each failed attempt to reconnect.
const ignore = () => {};

async function ioredis(name) {
  const { default: Redis } = await import(name);
  const redis = new Redis(url, { connectionName: prefix }).on('error', ignore);
  assert.equal(await redis.set(own('lock'), 'me', 'PX', 3_600_000, 'NX'), 'OK');
  assert.equal(await redis.set(own('lock'), 'you', 'PX', 3_600_000, 'NX'), null);
  assert.equal(await redis.call('DELIFEQ', own('lock'), 'me'), 1);
  const bytes = Buffer.from([0, 255, 13, 10]);
  await redis.set(own('bytes'), bytes);
  assert.deepEqual(await redis.getBuffer(own('bytes')), bytes);
  const increments = Array.from({ length: 10_000 }, () => ['incr', own('n')]);
  assert.deepEqual((await redis.pipeline(increments).exec()).at(-1), [null, 10_000]);
  await redis.watch(own('n'));
  const results = await redis.multi().incr(own('n')).incr(own('bytes')).exec();
  assert.deepEqual(results[0], [null, 10_001]);
  assert.match(results[1][0].message, /not an integer/);
  const found = await redis.scanStream({ match: own('*'), count: 1000 }).toArray();
  assert.deepEqual(found.flat().sort(), [own('bytes'), own('n')]);
  return (key, value) => redis.set(key, value);
}

async function connectNodeRedis(options = {}) {
  const { createClient } = await import('redis');
  return await createClient({ url, RESP: 3, ...options })
    .on('error', ignore)
    .connect();
}

/** Entries never expire, so only an invalidation makes the client read again. */
async function checkCache(writer) {
  const { BasicClientSideCache } = await import('redis');
  const clientSideCache = new BasicClientSideCache({ ttl: 0 });
  const reader = await connectNodeRedis({ clientSideCache });
  await writer.set(own('cached'), 'old');
  while (clientSideCache.stats().hitCount === 0)
    assert.equal(await reader.get(own('cached')), 'old');
  await writer.set(own('cached'), 'new');
  while ((await reader.get(own('cached'))) !== 'new') await sleep(10);
  reader.destroy();
}

async function nodeRedis() {
  const { WatchError } = await import('redis');
  const redis = await connectNodeRedis();
  const other = await connectNodeRedis();
  await redis.mSet({ [own('a')]: '1', [own('b')]: '2' });
  assert.deepEqual(await redis.mGet([own('a'), own('none')]), ['1', null]);
  assert.equal(await redis.incrByFloat(own('b'), 0.5), '2.5');
  assert.match(await redis.info('server'), /redis_version:/);
  await redis.watch(own('a'));
  await other.incr(own('a'));
  await assert.rejects(redis.multi().set(own('a'), 'lost').exec(), WatchError);
  assert.deepEqual(await redis.multi().get(own('a')).expire(own('a'), 3600).exec(), ['2', 1]);
  await checkCache(other);
  other.destroy();
  return (key, value) => redis.set(key, value);
}

async function keyv() {
  const { createKeyv } = await import('@keyv/redis');
  const store = createKeyv(url, { throwOnErrors: true }).on('error', ignore);
  await store.set(own('object'), { a: [1, 2] }, 3_600_000);
  assert.deepEqual(await store.get(own('object')), { a: [1, 2] });
  // It reports some failures only by its result.
  return async (key, value) => assert.equal(await store.set(key, value), true);
}

async function connectRedis() {
  const { RedisStore } = await import('connect-redis');
  const client = await connectNodeRedis();
  const session = (user) => ({ cookie: { originalMaxAge: 3_600_000 }, user });
  const sessions = new RedisStore({ client, prefix: own('session:') });
  await sessions.set('1', session('ada'));
  await sessions.set('2', session('bob'));
  await sessions.touch('1', session('ada'));
  await sessions.destroy('2');
  assert.deepEqual(await sessions.get('1'), session('ada'));
  assert.deepEqual(await sessions.ids(), ['1']);
  await sessions.clear();
  assert.equal(await sessions.length(), 0);
  const store = new RedisStore({ client, prefix: `${prefix}:` });
  return (key, value) => store.set(key.slice(prefix.length + 1), session(value));
}

async function connectIoredis() {
  const { Redis } = await import('ioredis');
  return new Redis(url).on('error', ignore);
}

async function redlock() {
  const { default: Redlock } = await import('redlock');
  const redis = await connectIoredis();
  const locks = new Redlock([redis], { retryCount: 0 }).on('clientError', ignore);
  const held = await locks.lock(own('lock'), 3_600_000);
  await assert.rejects(locks.lock(own('lock'), 3_600_000), { name: 'LockError' });
  await held.extend(7_200_000);
  assert.ok((await redis.pttl(own('lock'))) > 3_600_000);
  await held.unlock();
  assert.equal(await redis.exists(own('lock')), 0);
  return async (key, value) => {
    const lock = await locks.lock(`${key}-lock`, 3_600_000);
    await redis.set(key, value);
    await lock.unlock();
  };
}

async function rateLimiter() {
  const { RateLimiterRedis } = await import('rate-limiter-flexible');
  const redis = await connectIoredis();
  const options = { storeClient: redis, keyPrefix: own('limit'), points: 5, duration: 3600 };
  const limiter = new RateLimiterRedis(options);
  const tries = await Promise.allSettled(Array.from({ length: 20 }, () => limiter.consume('ann')));
  assert.equal(tries.filter(({ status }) => status === 'fulfilled').length, 5);
  assert.equal((await limiter.get('ann')).consumedPoints, 20);
  return async (key, value) => {
    await limiter.consume(key);
    await redis.set(key, value);
  };
}

const LIBRARIES = {
  redlock,
  'rate-limiter-flexible': rateLimiter,
  ioredis: () => ioredis('ioredis'),
  iovalkey: () => ioredis('iovalkey'),
  'node-redis': nodeRedis,
  keyv,
  'connect-redis': connectRedis,
};

const write = await LIBRARIES[library]();
for (let number = 0; ; number++) {
  try {
    await write(`${prefix}:${number}`, `value ${number}.`);
    console.log(`ack ${number}`);
  } catch (error) {
    console.log(`error ${error.message}`);
  }
  await sleep(20);
}
