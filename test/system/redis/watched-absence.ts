/** WATCH of a missing key at one node, while a client of another node lets keys come and go. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Address } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect, referenceRedis, withRedis } from '../harness/redis-server.ts';

const lines = (text: string): string[][] => text.split('; ').map((line) => line.split(' '));
const script = (source: string): string[][] => [['EVAL', source, '0']];

const CHANGES = [
  ...[
    'SET k v; DEL k',
    'SET k v PX 5',
    'SET k v PXAT 1',
    'SET k v; PEXPIRE k -1',
    'SET k v; GETDEL k',
    'SET k v; RENAME k x',
    'SET x v; COPY x k; UNLINK k',
    'SET k v; MOVE k 1',
    'SELECT 1; SET k v; SWAPDB 0 1; SWAPDB 0 1',
    'SET k v; FLUSHDB',
    'SET k v; FLUSHALL',
    'RPUSH k a; LPOP k',
    'RPUSH k a; BLMOVE k x LEFT LEFT 0',
    'HSET k f v; HDEL k f',
    'SADD k a; SINTERSTORE k k none',
    'MULTI; ZADD k 1 a; ZPOPMIN k; EXEC',
    'MULTI; SET k v; FLUSHALL; EXEC',
    // These leave the key alone.
    'DEL k; LPOP k; SET k v XX; ZADD k XX 1 a; SINTERSTORE k none; LPUSHX k a; EXPIRE k -1',
    'SET x v; DEL x; SET y v PX 5',
    'SET x v; FLUSHALL',
    'SET x v; SWAPDB 0 1',
    'SELECT 1; SET k v; DEL k',
  ].map(lines),
  script("redis.call('SET', 'k', 'v') redis.call('DEL', 'k')"),
  script("redis.call('SET', 'x', 'v') redis.call('DEL', 'x', 'k')"),
  script("for n = 1, 50000 do redis.call('SET', 'x' .. n, 'v') redis.call('DEL', 'x' .. n) end"),
];

/** For each change, whether the watcher's EXEC has run. */
async function outcomes(watcherAt: Address, otherAt: Address): Promise<string[]> {
  const [watcher, other] = [connect(watcherAt), connect(otherAt)];
  const found: string[] = [];
  try {
    for (const change of CHANGES) {
      await watcher.pipeline(lines('FLUSHALL; WATCH k'));
      const replies = await other.pipeline([['SELECT', '0'], ...change]);
      assert(!replies.some(({ kind }) => kind === '-'), `${change.join('; ')} failed`);
      await sleep(30);
      const exec = (await watcher.pipeline(lines('MULTI; SET done 1; EXEC'))).at(-1)!;
      found.push(`${change.join('; ')}: ${exec.items.length > 0 ? 'ran' : 'null'}`);
    }
    await watcher.pipeline(lines('FLUSHALL'));
  } finally {
    watcher.close();
    other.close();
  }
  return found;
}

export async function watchedAbsence(cluster: Cluster): Promise<void> {
  const theirs = await withRedis([], (redis) => outcomes(redis, redis), referenceRedis());
  assert.deepEqual(await outcomes(cluster.address(2), cluster.address(3)), theirs);
}
