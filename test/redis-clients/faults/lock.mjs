/** Two workers make deposits under a lock, with ioredis. Run as a program, it has no fencing token. */
import assert from 'node:assert/strict';
import { Redis } from 'ioredis';

const DEPOSITS = 3;
const UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";
/** From now on, the account refuses every lower token. */
const FENCED_READ = `
  if tonumber(ARGV[1]) > tonumber(redis.call('GET', KEYS[2]) or 0) then
    redis.call('SET', KEYS[2], ARGV[1])
  end
  return redis.call('GET', KEYS[1])`;
/** A repeated write must get its first answer, so the account remembers the tokens that wrote. */
const FENCED_WRITE = `
  if redis.call('GET', KEYS[2]) == ARGV[1] and redis.call('SADD', KEYS[3], ARGV[1]) == 1 then
    redis.call('SET', KEYS[1], ARGV[2])
  end
  return redis.call('SISMEMBER', KEYS[3], ARGV[1])`;

async function depositNaively(redis) {
  const balance = Number(await redis.get('balance'));
  await redis.set('balance', balance + 1);
  return true;
}

export async function depositFenced(redis) {
  const token = await redis.incr('token');
  const balance = Number(await redis.eval(FENCED_READ, 2, 'balance', 'fence', token));
  return (await redis.eval(FENCED_WRITE, 3, 'balance', 'fence', 'done', token, balance + 1)) === 1;
}

async function work(redis, name, deposit) {
  for (let done = 0; done < DEPOSITS;) {
    // With GET, a repeated SET recognizes its own lock.
    const holder = await redis.set('lock', name, 'NX', 'PX', 30_000, 'GET');
    if (holder !== null && holder !== name) continue;
    if (await deposit(redis)) done++;
    await redis.eval(UNLOCK, 1, 'lock', name);
  }
}

export async function checkDeposits(url, deposit) {
  const names = ['ann', 'bob'];
  const clients = names.map(() => new Redis(url, { retryStrategy: () => 1 }));
  try {
    await Promise.all(names.map((name, at) => work(clients[at], name, deposit)));
    assert.equal(Number(await clients[0].get('balance')), names.length * DEPOSITS, 'the balance');
  } finally {
    for (const client of clients) client.disconnect();
  }
}

if (import.meta.main) await checkDeposits(process.env.REDIS_URL, depositNaively);
