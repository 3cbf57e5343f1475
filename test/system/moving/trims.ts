/** A trim that Redis 8 does not pass on exactly stops the cut-over, whose advice then mends the copy. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import type { Address } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { ask, latestRedis } from '../harness/redis-server.ts';
import { withMaster } from './following.ts';
import { copy } from './losses.ts';
import { LONE, Move } from './move.ts';
import { demandEnd } from './refusals.ts';

/** Only the first entry stays pending. */
const QUEUE = `
  for id = 1, 300 do redis.call('XADD', KEYS[1], id, 'f', 'v') end
  redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0)
  redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', KEYS[1], '>')
  for id = 2, 300 do redis.call('XACK', KEYS[1], 'g', id) end`;

async function differ(redis: Address, cluster: Cluster): Promise<void> {
  using move = new Move(redis, cluster);
  await move.follow();
  for (const key of ['equal', 'jobs']) await ask(redis, 'EVAL', QUEUE, '1', key);
  await ask(redis, 'XTRIM', 'equal', 'MINID', '250', 'ACKED');
  await ask(redis, 'XTRIM', 'jobs', 'MINID', '~', '250', 'ACKED');
  const refused = await move.try('--cut-over');
  demandEnd(refused, EXIT.ERROR, /no cut-over: the two sides differ in 1 stream/);
  assert.equal(refused.stdout, 'jobs\tanother value\n');
  demandEnd(await move.try('--cut-over', '--force'), EXIT.OK, /takes writes/);
  demandEnd(await copy(redis, cluster, '--match', 'jobs'), EXIT.OK, /copied 1 key/);
  assert.equal(await ask(cluster.address(1), 'XLEN', 'jobs'), await ask(redis, 'XLEN', 'jobs'));
}

async function lackRights(redis: Address, cluster: Cluster): Promise<void> {
  await ask(redis, 'ACL', 'SETUSER', 'default', '-@all', '+psync', '+replconf', '+info');
  using move = new Move(redis, cluster, { flags: ['--allow-open-copy'] });
  await move.follow();
  demandEnd(await move.try('--cut-over'), EXIT.OK, /the streams were not compared/);
}

export const trims = (fixture: Fixture): Promise<void> =>
  withMaster(fixture.folder, { program: latestRedis() }, async (redis) => {
    for (const part of [differ, lackRights]) await part(redis, await fixture.cluster(LONE));
  });
