/** Moves that would lose keys: open slots, a source that was formed again, and a tight maxmemory. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { run } from '../harness/programs.ts';
import { ask } from '../harness/redis-server.ts';
import { planRedisCluster, untilTold, withMaster, withServers } from './following.ts';
import { LONE, Move } from './move.ts';
import { demandEnd } from './refusals.ts';

const FEEDS = "for k = 1, 1500 do for n = 1, 100 do redis.call('ZADD', k, n, 1000 + n) end end";

export const copy = (redis: Address, cluster: Cluster, ...flags: string[]) =>
  run([LAUNCHER, 'import', `redis://${addressText(redis)}`, '--to', cluster.nodes(), ...flags]);

/** `owner` has all slots, and `fresh` has none. */
async function stallResharding(owner: Address, fresh: Address, cluster: Cluster): Promise<void> {
  const [ownerId, freshId] = [
    await ask(owner, 'CLUSTER', 'MYID'),
    await ask(fresh, 'CLUSTER', 'MYID'),
  ];
  const slot = await ask(owner, 'CLUSTER', 'KEYSLOT', 'shop');
  const setSlot = async (node: Address, ...words: string[]) =>
    assert.equal(await ask(node, 'CLUSTER', 'SETSLOT', slot, ...words), 'OK');
  await untilTold(owner, ['CLUSTER', 'NODES'], new RegExp(freshId));
  await ask(owner, 'SET', '{shop}1', 'v');
  await ask(owner, 'SET', 'other', 'v');
  using move = new Move(owner, cluster);
  await move.follow();
  await setSlot(fresh, 'IMPORTING', ownerId);
  await setSlot(owner, 'MIGRATING', freshId);
  assert.equal(
    await ask(owner, 'MIGRATE', fresh.host, `${fresh.port}`, '{shop}1', '0', '60000'),
    'OK',
  );
  assert.equal(await move.ended(), EXIT.ERROR);
  for (const step of ['--check', '--compare', '--cut-over'] as const) {
    demandEnd(await move.try(step), EXIT.ERROR, /is migrating slot/);
  }
  demandEnd(await copy(owner, cluster), EXIT.ERROR, /is migrating slot/);
  for (const node of [owner, fresh]) await setSlot(node, 'STABLE');
  demandEnd(await move.try('--follow'), EXIT.ERROR, /has 1 key and no slot/);
  await setSlot(fresh, 'IMPORTING', ownerId);
  for (const node of [fresh, owner]) await setSlot(node, 'NODE', freshId);
  await move.follow();
  assert.match(await move.step('--compare'), /compared 2 keys; 0 differ/);
  for (const node of [owner, fresh]) await ask(node, 'ACL', 'SETUSER', 'default', '-cluster|nodes');
  demandEnd(await move.try('--compare'), EXIT.ERROR, /may not run CLUSTER NODES/);
}

async function evict(redis: Address, cluster: Cluster): Promise<void> {
  const node = cluster.address(1);
  const limit = ['CONFIG', 'SET', 'maxmemory', '5mb', 'maxmemory-policy', 'allkeys-lru'];
  await ask(redis, 'EVAL', FEEDS, '0');
  for (const server of [redis, node]) assert.equal(await ask(server, ...limit), 'OK');
  using move = new Move(redis, cluster);
  const [advice] = /CONFIG SET maxmemory .*/.exec(await move.step('--check'))!;
  await move.follow();
  assert.match(move.said, /warning: a cut-over would be refused\. .* evicts keys/);
  demandEnd(await move.try('--cut-over'), EXIT.ERROR, /no cut-over: .* evicts keys/);
  assert.equal(await ask(node, ...advice.split(' ')), 'OK');
  await move.cutOver();
  // A late write at Redis, and a key that only the cluster has, are no reason to refuse.
  await ask(redis, 'ZADD', '2', '0', 'late');
  await ask(node, 'SET', 'own', '1');
  demandEnd(await copy(redis, cluster), EXIT.OK, /was cut over from/, /copied 1500 keys/);
  assert.deepEqual([await ask(node, 'ZCARD', '2'), await ask(node, 'DEL', 'own')], ['101', '1']);
  await ask(node, 'ZADD', '3', '0', 'newer');
  await ask(node, 'SET', '1', 'newer');
  demandEnd(await copy(redis, cluster), EXIT.ERROR, /would overwrite newer values in 2 keys/);
  assert.deepEqual([await ask(node, 'DBSIZE'), await ask(node, 'GET', '1')], ['1500', 'newer']);
  demandEnd(await copy(redis, cluster, '--force'), EXIT.OK, /copied 1500 keys/);
}

export async function loseToSlots(fixture: Fixture): Promise<void> {
  const { buses, flags } = await planRedisCluster(fixture, 3);
  await withServers(fixture.folder, flags, async (nodes) => {
    const [owner, fresh, rebuilt] = nodes as [Address, Address, Address];
    for (const node of [owner, rebuilt]) await ask(node, 'CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    await ask(owner, 'CLUSTER', 'MEET', fresh.host, `${fresh.port}`, buses[1]!);
    for (const node of nodes) await untilTold(node, ['CLUSTER', 'INFO'], /cluster_state:ok/);
    const cluster = await fixture.cluster(LONE);
    await stallResharding(owner, fresh, cluster);
    demandEnd(await new Move(rebuilt, cluster).try('--follow'), EXIT.ERROR, /may have lost data/);
    assert.equal(await ask(cluster.address(1), 'DBSIZE'), '2');
  });
}

export const loseToEviction = (fixture: Fixture): Promise<void> =>
  withMaster(fixture.folder, {}, async (redis) => evict(redis, await fixture.cluster(LONE)));

export const loseToFlush = (fixture: Fixture): Promise<void> =>
  withMaster(fixture.folder, {}, async (redis) => {
    const cluster = await fixture.cluster(LONE);
    await ask(redis, 'SET', 'old', 'v');
    using move = new Move(redis, cluster);
    await move.follow();
    await ask(redis, 'SET', 'last', 'v');
    await ask(redis, 'FLUSHALL');
    assert.equal(await move.ended(), EXIT.ERROR);
    demandEnd(await move.try('--follow'), EXIT.ERROR, /has run FLUSHALL.* only copy of 2 keys/);
    assert.equal(await ask(cluster.address(1), 'DBSIZE'), '2');
    await move.follow(undefined, '--force');
    assert.equal(await ask(cluster.address(1), 'DBSIZE'), '0');
  });

export const loseToFlushDb = (fixture: Fixture): Promise<void> =>
  withMaster(fixture.folder, {}, async (redis) => {
    const cluster = await fixture.cluster(LONE);
    await ask(redis, 'MSET', 'a', 'v', 'b', 'v', 'cached', 'v');
    await ask(redis, 'MOVE', 'cached', '1');
    using move = new Move(redis, cluster);
    await move.follow();
    await ask(redis, 'EVAL', "redis.call('SELECT', 1) redis.call('FLUSHDB')", '0');
    await ask(redis, 'SET', 'last', 'v');
    await ask(redis, 'FLUSHDB');
    assert.equal(await move.ended(), EXIT.ERROR);
    demandEnd(await move.try('--follow'), EXIT.ERROR, /has run FLUSHDB.* only copy of 3 keys/);
    assert.equal(await ask(cluster.address(1), 'DBSIZE'), '3');
    assert.doesNotMatch(`${await ask(cluster.address(1), 'INFO', 'keyspace')}`, /db1/);
    await move.follow(undefined, '--force');
    assert.equal(await ask(cluster.address(1), 'DBSIZE'), '0');
  });
