/** etcd's keys beside others, and the settings that stand for etcd's options. */

import { expect, test } from 'vitest';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { ETCD_ERROR } from '../../../src/core/etcd/errors.ts';
import { etcdOf } from '../../../src/core/features/etcd/share.ts';
import { cacheOf } from '../../../src/core/features/eviction/eviction.ts';
import { startScenario } from '../directed.ts';
import { bytes, ScriptedEtcdClient, under } from '../etcd-client.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const VALUE = 'v'.repeat(1000);

/** etcd's client uses a follower, if there is one. */
function start(nodes: number, settings: string) {
  const scenario = startScenario(nodes, {}, { clients: 0 });
  scenario.converge();
  const leader = scenario.awaitLeader();
  const redis = new ScriptedRedisClient(scenario, leader);
  const configure = (words: string): void => {
    expect(redis.ask(`CONFIG SET ${words}`)[0]).toMatch(/OK/);
    scenario.pass(200);
  };
  configure(settings);
  const node = (leader % nodes) + 1;
  const etcd = new ScriptedEtcdClient(scenario, node);
  /** Returns how many keys were stored. */
  const fill = (count: number): number => {
    const commands = Array.from({ length: count }, (_, at) => `SET k${at} ${VALUE}`);
    return redis.ask(...commands).filter((reply) => !reply.startsWith('-OOM')).length;
  };
  const rewrite = (count: number): number =>
    Array.from({ length: count }, () => etcd.put('status', VALUE)).at(-1)!;
  return {
    scenario,
    leader,
    redis,
    etcd,
    configure,
    fill,
    rewrite,
    store: scenario.replica(node)!.store,
  };
}

test("etcd's history evicts no key, and is compacted at maxmemory", () => {
  const { scenario, store, fill, rewrite } = start(
    3,
    'quota 400000 maxmemory 25000 maxmemory-policy allkeys-lru',
  );
  fill(20);
  rewrite(40);
  scenario.pass(500);
  expect([cacheOf(store).evictedKeys, logicalBytes(store) < 25_000 + 400_000 / 64]).toEqual([
    0,
    true,
  ]);
  scenario.finish();
});

test('other keys take the room of history at once', () => {
  const { scenario, store, fill, rewrite } = start(1, 'quota 50000');
  rewrite(35);
  expect([etcdOf(store)!.compacted, fill(44), logicalBytes(store) < 51_000]).toEqual([0, 44, true]);
  scenario.finish();
});

test("other keys cannot take etcd's reserve, and a higher one helps a full cluster", () => {
  const { scenario, redis, etcd, configure, fill } = start(1, 'quota 50000 etcd-reserve 20000');
  const put = (key: string) =>
    etcd.start('Put', { key: bytes(key), value: new Uint8Array(18_000) }).end();
  expect([fill(50), put('a'), put('b')]).toEqual([28, '', ETCD_ERROR.NO_SPACE.text]);
  expect(redis.ask('CONFIG SET etcd-reserve 50000')[0]).toMatch(/less than the quota/);
  configure('etcd-reserve 40000');
  expect(put('b')).toBe('');
  scenario.finish();
});

test('history is compacted at its age and no sooner, also by a new leader', () => {
  const { scenario, leader, store, rewrite } = start(3, 'etcd-history-age 10s');
  const old = rewrite(3);
  scenario.pass(7000);
  rewrite(3);
  expect(etcdOf(store)!.compacted).toBe(0);
  scenario.kill(leader);
  scenario.pass(7000);
  expect(etcdOf(store)!.compacted).toBe(old);
});

test.each([1, 3])('%d nodes keep so many revisions, and the leader needs no call', (nodes) => {
  const { scenario, store, rewrite } = start(nodes, 'etcd-history-revisions 4');
  const revision = rewrite(10);
  scenario.pass(13_000);
  expect(etcdOf(store)!.compacted).toBe(revision - 4);
  scenario.finish();
});

test('the limits of a request follow their settings', () => {
  const { etcd, configure } = start(1, 'etcd-max-request 2000');
  const success = Array.from({ length: 129 }, (_, at) => ({ requestPut: { key: bytes(`${at}`) } }));
  const errorsWith = (size: number) => [
    etcd.start('Put', { key: bytes('a'), value: new Uint8Array(size) }).end(),
    etcd.start('Txn', { success }).end(),
  ];
  expect(errorsWith(2000)).toEqual([
    ETCD_ERROR.REQUEST_TOO_LARGE.text,
    ETCD_ERROR.TOO_MANY_OPS.text,
  ]);
  configure('etcd-max-request 3mb etcd-max-txn-ops 129');
  expect(errorsWith(2_100_000)).toEqual(['', '']);
});

test('a write that is refused for the size of its response has changed nothing', () => {
  const { scenario, leader, etcd } = start(3, 'quota 1000000');
  const revision = etcd.put('/large', 'v'.repeat(100_000));
  const watch = etcd.watch(under('/'));
  // The reads alone stay below 8 MiB. The previous value of the delete exceeds that.
  const reads = Array.from({ length: 83 }, () => ({ requestRange: under('/') }));
  const removal = { ...under('/'), prevKv: true };
  const success = [
    { requestPut: { key: bytes('other') } },
    ...reads,
    { requestDeleteRange: removal },
  ];
  expect(etcd.start('Txn', { success }).end()).toBe(ETCD_ERROR.WRITE_REPLY_TOO_LARGE.text);
  scenario.kill(leader);
  scenario.awaitNewLeader(leader);
  scenario.start(leader);
  scenario.converge();
  expect(scenario.replicas().map(({ store }) => etcdOf(store)!.revision)).toEqual(
    Array(3).fill(revision),
  );
  expect([etcd.list('other'), watch.responses]).toEqual([[], []]);
  expect(etcd.ask('DeleteRange', removal).prevKvs).toMatchObject([{ modRevision: revision }]);
  scenario.finish();
});
