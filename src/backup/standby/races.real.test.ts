/** Steps of a move that overlap, or that end halfway. */

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { argumentsOf } from '../../transfer/batcher.ts';
import { Overtaken } from '../../transfer/failure.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import {
  allOfEtcd,
  beforeChange,
  etcd,
  putEtcd,
  start,
  TIMEOUT_MS,
} from '../testing/standby-stage.ts';
import { ClusterOrigin } from './origin.ts';
import { cutOverFrom, promote, reopen, reopenForced } from './switch-over.ts';

test("of two importers that begin at once, neither writes under the other's attempt", async () => {
  const { target, sides } = await start(1, 1);
  const { fence } = sides;
  const demand = fence.demand.bind(fence);
  let later!: CommandSink;
  fence.demand = async (words) => {
    const reply = await demand(words);
    if (words[1] !== 'TAKEOVER') return reply;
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
  const call = fence.call.bind(fence);
  fence.call = async (bytes) => {
    const isGrant = Buffer.from(bytes).includes('GRANT');
    while (isGrant && (await allOfEtcd(source)).kvs !== undefined) await sleep(100);
    return await call(bytes);
  };
  beforeChange(fence, 'END', caughtUp);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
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
  beforeChange(sides.fence, 'PROMOTE', () => Promise.reject(new Error('dead')));
  await expect(promote({ ...sides, isForced: false }, progress.account)).rejects.toThrow('dead');
  // The running importer waits a while for the promotion to end.
  const importer = ended().catch(({ message }) => expect(message).toMatch(/a promotion has begun/));
  await expect(follow()).rejects.toThrow(/a promotion has begun/);
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(
    /a promotion has begun/,
  );
  await promote({ ...sides, isForced: false }, progress.account);
  expect(await target.run('SET kept 1', 'DEL lock', 'DBSIZE')).toBe(1);
  await importer;
});

test('a cut-over that gives up leaves its seal, if another one has gone on', async () => {
  const { source, target, progress, sides, follow, ended } = await start(1, 1);
  await source.run('SET kept 1');
  await follow();
  beforeChange(sides.old, 'SEAL', async () => {
    sides.origin.tips = async () => {
      sides.origin.tips = ClusterOrigin.prototype.tips;
      await cutOverFrom(sides, progress.account, TIMEOUT_MS);
      throw new Error('too slow');
    };
  });
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow('too slow');
  await target.run('SET kept 2');
  await expect(source.run('SET kept 3')).rejects.toThrow(/READ_ONLY/);
  await ended();
});

test('a reopening fails if a whole cut-over has run since it looked', async () => {
  const { source, target, progress, sides, follow, ended } = await start(1, 1);
  await source.run('SET kept 1');
  await follow();
  await source.run('FOLLOW SEAL 0 interrupted');
  beforeChange(sides.old, 'UNSEAL', () => cutOverFrom(sides, progress.account, TIMEOUT_MS));
  await expect(reopen(sides, progress)).rejects.toThrow(/a cut-over is running/);
  await target.run('SET kept 2');
  await expect(source.run('SET kept 3')).rejects.toThrow(/READ_ONLY/);
  await ended();
});

test('a cut-over fails if the source has taken writes during its wait', async () => {
  const { source, target, progress, sides, follow, ended } = await start(1, 1);
  await follow();
  beforeChange(sides.old, 'CLAIM', async () => {
    await reopenForced(sides.old, sides.fence, progress);
    await source.run('SET late 1', 'FOLLOW SEAL 0 later');
  });
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(/was reopened/);
  await expect(target.run('SET late 2')).rejects.toThrow(/READ_ONLY/);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  expect(`${await target.run('GET late')}`).toBe('1');
  await ended();
});
