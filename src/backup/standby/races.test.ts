/** Steps of a move that overlap, or that end halfway. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Overtaken } from '../../transfer/follow/lane.ts';
import { argumentsOf, CommandSink } from '../../transfer/follow/sink.ts';
import { allOfEtcd, etcd, putEtcd, start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { cutOverFrom, promote } from './switch-over.ts';

test("of two importers that begin at once, neither writes under the other's attempt", async () => {
  const { target, sides } = await start(1, 1);
  const { fence } = sides;
  const demand = fence.demand.bind(fence);
  let later!: CommandSink;
  fence.demand = async (words) => {
    const reply = await demand(words);
    if (words[1] !== 'BEGIN') return reply;
    fence.demand = demand;
    later = await CommandSink.begin(fence);
    return reply;
  };
  const write = async (sink: CommandSink, key: string): Promise<void> => {
    sink.beginUnit(null);
    sink.add(0, argumentsOf(['SET', key, 1]), 0);
    sink.endUnit();
    await sink.drain();
  };
  await expect(write(await CommandSink.begin(fence), 'earlier')).rejects.toThrow(Overtaken);
  await write(later, 'later');
  expect(`${await target.run('KEYS *')}`).toBe('later');
});

test("one of etcd's leases that ends during the pause does not outlive its keys", async () => {
  const { source, target, progress, sides, follow, caughtUp, ended } = await start(1, 1);
  await follow();
  await etcd(source, 'lease/grant', { ID: 8, TTL: 2 });
  // On a busy machine the lease may have ended already.
  await putEtcd(source, 'lock', '', 8).catch(() => {});
  const { fence } = sides;
  const [call, end] = [fence.call.bind(fence), fence.end.bind(fence)];
  fence.call = async (bytes) => {
    const isGrant = Buffer.from(bytes).includes('GRANT');
    while (isGrant && (await allOfEtcd(source)).kvs !== undefined) await sleep(100);
    return await call(bytes);
  };
  fence.end = (seen) => caughtUp().then(() => end(seen));
  await cutOverFrom(sides, progress, TIMEOUT_MS);
  const hasKey = (await allOfEtcd(target)).kvs !== undefined;
  const hasLease = (await etcd(target, 'lease/timetolive', { ID: 8 })).TTL !== '-1';
  expect({ hasLease, hasKey }).not.toEqual({ hasLease: true, hasKey: false });
  await ended();
});

test('after an interrupted promotion, only a promotion opens the standby', async () => {
  const { source, target, progress, sides, follow, caughtUp, ended } = await start(1, 1);
  const token = await source.lease('lock');
  await follow();
  await source.client.callAll([
    ['LEASE', 'ATTACH', 'lock', token, 1, 'held'],
    ['HSETEX', 'held', 'EX', 600, 'FIELDS', 1, 'a', 1],
  ]);
  await caughtUp();
  expect(await target.run('EXISTS lock held')).toBe(2);
  const { end } = sides.fence;
  sides.fence.end = () => Promise.reject(new Error('dead'));
  await expect(promote({ ...sides, isForced: false }, progress)).rejects.toThrow('dead');
  sides.fence.end = end;
  await expect(ended()).rejects.toThrow(/taken over/);
  await expect(follow()).rejects.toThrow(/a promotion has begun/);
  await expect(cutOverFrom(sides, progress, TIMEOUT_MS)).rejects.toThrow(/a promotion has begun/);
  await promote({ ...sides, isForced: false }, progress);
  expect(await target.run('SET kept 1', 'DBSIZE')).toBe(1);
});
