/** The importer repairs keys whose contents differ. A key that it cannot repair or read stops the cut-over. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import type { Address } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { ask, latestRedis } from '../harness/redis-server.ts';
import { demandEqual } from './contents.ts';
import { withMaster } from './following.ts';
import { inGroups, LONE, Move } from './move.ts';
import { demandEnd } from './refusals.ts';

/** Only the first entry stays pending. */
const QUEUE = `
  for id = 1, ARGV[1] + 0 do redis.call('XADD', KEYS[1], id, 'f', 'v') end
  redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0)
  redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', KEYS[1], '>')
  for id = 2, ARGV[1] + 0 do redis.call('XACK', KEYS[1], 'g', id) end`;

/** More keys than a cut-over compares by itself, and one of each type in another database. */
const KEYS = `
  for n = 1, 6000 do redis.call('SET', 'key:' .. n, n) end
  redis.call('SELECT', 3)
  redis.call('SET', 'string', 1) redis.call('SET', 'timed', 1) redis.call('SET', 'gone', 1)
  redis.call('RPUSH', 'list', 1, 2) redis.call('SADD', 'set', 1) redis.call('ZADD', 'zset', 1, 1)
  redis.call('HSET', 'hash', 'f', 1) redis.call('HSET', 'fields', 'f', 1)
  redis.call('XADD', 'stream', 1, 'f', 1) redis.call('XGROUP', 'CREATE', 'stream', 'g', 0)
  for n = 1, 2500 do redis.call('RPUSH', 'large', n) end`;

/** No replica hears of these changes, and the numbers of keys stay as they are. */
const UNREPLICATED = `
  redis.set_repl(redis.REPL_NONE) redis.call('SELECT', 3)
  redis.call('SET', 'string', 2) redis.call('EXPIRE', 'timed', 9000) redis.call('RENAME', 'gone', 'new')
  redis.call('LMOVE', 'list', 'list', 'LEFT', 'RIGHT') redis.call('SADD', 'set', 2)
  redis.call('ZADD', 'zset', 2, 1) redis.call('HSET', 'hash', 'f', 2)
  redis.call('HEXPIRE', 'fields', 9000, 'FIELDS', 1, 'f') redis.call('LSET', 'large', 2000, 'x')
  redis.call('XGROUP', 'SETID', 'stream', 'g', 1)`;

/** Redis 8 does not pass on exactly what this trim removes. */
async function trim(redis: Address, key: string, entries: number): Promise<void> {
  await ask(redis, 'EVAL', QUEUE, '1', key, `${entries}`);
  await ask(redis, 'XTRIM', key, 'MINID', '~', '250', 'ACKED');
}

async function repair(redis: Address, cluster: Cluster): Promise<void> {
  await ask(redis, 'EVAL', KEYS, '0');
  using move = new Move(redis, cluster);
  await move.follow();
  await move.kill();
  await ask(redis, 'EVAL', UNREPLICATED, '0');
  await move.follow();
  assert.equal(move.repairs, 11, move.said);
  await trim(redis, 'jobs', 300);
  await move.cutOver();
  assert.match(move.said, /jobs differed from its copy/);
  assert.equal(move.snapshots, 1);
  await demandEqual([redis], cluster.address(1));
}

async function refuse(redis: Address, cluster: Cluster): Promise<void> {
  await ask(redis, 'FLUSHALL');
  await ask(redis, 'SET', 'few', '1');
  using move = new Move(redis, cluster, { flags: ['--allow-open-copy'] });
  await move.follow();
  await ask(redis, 'EVAL', "redis.set_repl(redis.REPL_NONE) redis.call('SET', 'few', 2)", '0');
  demandEnd(await move.try('--cut-over'), EXIT.ERROR, /^few\tanother value$/m, /keys \(1\)/);
  await trim(redis, Buffer.from('größer').toString('latin1'), 21_000);
  const tooLarge = /größer differs, and cannot be repaired: it does not fit/;
  demandEnd(await move.try('--cut-over'), EXIT.ERROR, tooLarge, /--allow-missing keys/);

  // A repair must not remove an expiry only because the login cannot read it.
  await move.kill();
  await ask(redis, 'HSETEX', 'timed', 'EX', '9000', 'FIELDS', '1', 'f', 'v');
  await ask(redis, 'ACL', 'SETUSER', 'default', '-hpexpiretime');
  await move.follow();
  assert.match(move.said, /cannot compare the keys.* needs the right \+hpexpiretime/);
  assert.doesNotMatch(move.said, /timed differed/);

  await move.kill();
  await ask(redis, 'ACL', 'SETUSER', 'default', '-@all', '+psync', '+replconf', '+info');
  await move.follow();
  assert.match(move.said, /cannot compare the keys.* needs the right ~\* \+@read/);
  demandEnd(await move.try('--cut-over'), EXIT.ERROR, /the keys were not compared/);
  demandEnd(await move.try('--cut-over', '--allow-missing', 'keys'), EXIT.OK, /takes writes/);
}

export const differences = (fixture: Fixture): Promise<void> =>
  withMaster(fixture.folder, { program: latestRedis() }, async (redis) => {
    await repair(redis, await fixture.cluster(inGroups(3, 1)));
    await refuse(redis, await fixture.cluster(LONE));
  });
