/** Real clusters of one node follow each other. test/system/moving has processes, and kills them. */

import { expect, test } from 'vitest';
import type { Word } from '../../../clients/js/apex_kv.mjs';
import { CLOCK_ERROR_MS, etcdRevisionAt } from '../../core/revisions.ts';
import {
  allOfEtcd,
  beforeChange,
  etcd,
  numbers,
  putEtcd,
  start,
  TIMEOUT_MS,
} from '../testing/standby-stage.ts';
import { cutOverFrom, promote, reopen } from './switch-over.ts';

const longValue = (round: number): string => `${round}`.padEnd(300, 'x');

/** Changes of large collections. Long values lie outside their leaves. */
function changesOf(round: number): Word[][] {
  const n = (round * 37) % 600;
  const long = longValue(round);
  return [
    ['HSET', 'hash', n, long, `new${round}`, 1],
    ['HSET', 'hash', 'long', long],
    ['HDEL', 'hash', n + 1],
    ['HPEXPIRE', 'hash', round % 2 === 0 ? 1 : 600_000, 'FIELDS', 1, n + 2],
    ['HPERSIST', 'hash', 'FIELDS', 1, n - 35],
    // SPOP draws at random, so it runs only while all members are short.
    round === 0 ? ['SPOP', 'set', 3] : ['SREM', 'set', n, n + 1, longValue(0)],
    ['SADD', 'set', long],
    ['ZINCRBY', 'zset', 1.5, n],
    ['ZREMRANGEBYRANK', 'zset', 5, 9],
    ['LPUSH', 'list', long, 'same', 'same'],
    ['RPOP', 'list', 2],
    ['LSET', 'list', 200, round],
    ['LINSERT', 'list', 'BEFORE', 300, round],
    ['LREM', 'list', 1, n],
    ['XADD', 'stream', 'MAXLEN', 590, '*', 'n', long],
    ['XREADGROUP', 'GROUP', 'g', `c${round % 3}`, 'COUNT', 9, 'STREAMS', 'stream', '>'],
    ['XACK', 'stream', 'g', `1-${8 * round + 1}`],
    ['XDEL', 'stream', `1-${400 + round}`, `1-${round + 20}`],
    ['XGROUP', 'DELCONSUMER', 'stream', 'g', `c${round % 7}`],
    ['XGROUP', 'DESTROY', 'stream', `h${round - 2}`],
    ['XGROUP', 'CREATE', 'stream', `h${round}`, '$'],
    round % 2 === 0 ? ['PEXPIRE', 'zset', 600_000] : ['PERSIST', 'zset'],
  ];
}

test('large collections follow by their changes, also after another importer has taken over', async () => {
  const { source, target, progress, sides, follow, caughtUp, differences, ended } = await start(
    1,
    3,
  );
  const all = numbers(600);
  await source.client.callAll([
    ['HSET', 'hash', ...all.flatMap((n) => [n, n])],
    ['SADD', 'set', ...all],
    ['ZADD', 'zset', ...all.flatMap((n) => [n, n])],
    ['RPUSH', 'list', ...all],
    ...all.map((n) => ['XADD', 'stream', `1-${n + 1}`, 'n', n]),
    ['XGROUP', 'CREATE', 'stream', 'g', 0],
  ]);
  await follow();
  const call = sides.fence.call.bind(sides.fence);
  let largest = 0;
  sides.fence.call = (bytes) => {
    largest = Math.max(largest, bytes.length);
    return call(bytes);
  };
  for (const round of numbers(12)) {
    await source.client.callAll(changesOf(round));
    if (round === 6) await follow();
    await caughtUp();
  }
  expect(await differences()).toEqual([]);
  expect(largest).toBeLessThan(8 * 1024);
  expect(progress.lines.filter((line) => line.startsWith('copied'))).toHaveLength(1);

  await source.run('RENAME list set', 'COPY stream zset REPLACE', 'SWAPDB 0 1', 'SET set 1');
  expect(await differences()).toEqual([]);
  await source.run('FLUSHDB');
  // Together they exceed one transaction of the target.
  await source.client.callAll(numbers(3).map((n) => ['SETRANGE', `{a}${n}`, 6_000_000, n]));
  await caughtUp();
  expect(`${await target.run('KEYS *')}`.split(',').sort()).toEqual(['{a}0', '{a}1', '{a}2']);
  expect(await target.run('STRLEN {a}2')).toBe(6_000_001);
  await source.lease('{a}', ...numbers(10).map((n) => `held${n}`));
  await caughtUp();
  expect(progress.lines.join('\n')).toMatch(/held\d lies in another group than its lease/);
  progress.account.allow(['leased keys']);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
});

test('a large Bloom filter follows by its blocks, and whole once another has replaced it', async () => {
  const { source, progress, sides, follow, caughtUp, differences, ended } = await start(1, 1);
  const inserting = (key: string, count: number) => [
    'BF.INSERT',
    key,
    'CAPACITY',
    1e6,
    'ITEMS',
    ...numbers(count),
  ];
  await source.client.callAll([inserting('filter', 900), inserting('fewer', 800)]);
  await follow();
  const call = sides.fence.call.bind(sides.fence);
  let largest = 0;
  sides.fence.call = (bytes) => {
    largest = Math.max(largest, bytes.length);
    return call(bytes);
  };
  await source.run('BF.MADD filter a b c');
  await caughtUp();
  expect([await differences(), largest < 2048]).toEqual([[], true]);
  await source.run('RENAME fewer filter');
  expect(await differences()).toEqual([]);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
});

test("the count of copied keys includes etcd's, also those with a lease", async () => {
  const { source, target, progress, sides, follow, ended } = await start(1, 1);
  await source.run('SET plain 1');
  await etcd(source, 'lease/grant', { ID: 7, TTL: 600 });
  await Promise.all([putEtcd(source, 'a'), putEtcd(source, 'b'), putEtcd(source, 'leased', '', 7)]);
  await follow();
  expect((await allOfEtcd(target)).kvs).toHaveLength(3);
  expect(progress.lines).toContain('copied 4 keys; following the changes');
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
});

test("a cut-over brings users, scripts, functions, indexes, leases and etcd's keys, and seals the source", async () => {
  const { source, target, progress, sides, follow, differences, ended } = await start(3, 1);
  const library = "#!lua name=l\nredis.register_function('one', function() return 1 end)";
  await source.run('INDEX ADD early:', ...numbers(20).map((n) => `SET gone${n} 1`));
  for (const key of ['changed', 'gone', 'leased']) await putEtcd(source, key);
  await follow();
  expect(progress.lines.join('\n')).toMatch(/etcd's history stays behind/);
  await etcd(source, 'lease/grant', { ID: 7, TTL: 600 });
  await Promise.all([putEtcd(source, 'changed', 'new'), putEtcd(source, 'leased', '', 7)]);
  await etcd(source, 'kv/deleterange', { key: btoa('gone') });
  await source.run('FLUSHALL', 'SET kept 1', 'ACL SETUSER ann on nopass ~* +@all');
  await source.run('INDEX REMOVE early:', 'INDEX ADD late:', ['FUNCTION', 'LOAD', library]);
  const sha = await source.run(['SCRIPT', 'LOAD', 'return 7']);
  const token = await source.lease('{l}ock', '{l}stays', '{l}leaves');
  await source.run('SET {l}leaves 2');
  expect(await differences()).toEqual([]);
  expect(`${await target.run('ACL USERS')}`).toBe('default');

  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
  await expect(source.run('SET kept 2')).rejects.toThrow(/READ_ONLY/);
  expect(`${await source.run('GET kept')}`).toBe('1');
  await expect(reopen(sides, progress)).rejects.toThrow(/--force/);
  expect(`${await target.run('ACL USERS')}`).toBe('ann,default');
  expect([await target.run(`EVALSHA ${sha} 0`), await target.run('FCALL one 0')]).toEqual([7, 1]);
  expect([await target.run('INDEX REMOVE early:'), await target.run('INDEX REMOVE late:')]).toEqual(
    [0, 1],
  );
  const [before, after] = [await allOfEtcd(source), await allOfEtcd(target)];
  expect(after.kvs).toEqual(before.kvs);
  expect(after.kvs).toHaveLength(2);
  expect(Number((await etcd(target, 'lease/timetolive', { ID: 7 })).TTL)).toBeGreaterThan(300);
  expect(Number(after.header.revision)).toBeGreaterThan(Number(before.header.revision));
  expect(`${await source.run('AUDIT READ 1 9 cutover')}`).toContain('SEAL');
  expect(await target.run(`LEASE REVOKE {l}ock ${token}`)).toBe(1);
  expect(`${await target.run('KEYS {l}*')}`).toBe('{l}leaves');
  expect(await target.lease('{l}ock')).toBeGreaterThan(token);
});

test('a source opens again if the cut-over fails, and a promotion takes our own leases from their holders', async () => {
  const { source, target, progress, sides, follow, caughtUp, ended } = await start(1, 1);
  await source.run('SET kept 1');
  const token = await source.lease('lock', 'held');
  await etcd(source, 'lease/grant', { ID: 7, TTL: 600 });
  await Promise.all([putEtcd(source, 'kept'), putEtcd(source, 'held', '', 7)]);
  await follow();
  beforeChange(sides.fence, 'END', () => Promise.reject(new Error('dead')));
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow('dead');
  await expect(source.run('SET kept 2')).rejects.toThrow(/READ_ONLY/);
  const seen = await sides.fence.statuses();
  await reopen(sides, progress);
  await expect(sides.fence.end(seen)).rejects.toThrow(/another importer or command/);
  await source.run('SET kept 3');
  await putEtcd(source, 'kept', 'new');
  await caughtUp();

  await promote({ ...sides, isForced: false }, progress.account);
  await ended().catch((error) => expect(error.message).toMatch(/taken over/));
  expect(progress.lines.join('\n')).toMatch(
    /group 0: the standby has the entries up to \d+; writes after/,
  );
  expect(await target.lease('lock')).toBeNull();
  await expect(target.run(`LEASE RENEW lock ${token} 1`)).rejects.toThrow(/NOLEASE/);
  expect(await target.run('TTL lock')).toSatisfy((left: number) => left > 400 && left < 700);
  await target.run('DEL lock');
  expect(`${await target.run('KEYS *')} ${await target.run('GET kept')}`).toBe('kept 3');
  const [before, after] = [await allOfEtcd(source), await allOfEtcd(target)];
  const { time } = await sides.fence.status(0);
  const ofLaterRestore = etcdRevisionAt(time + 2 * CLOCK_ERROR_MS, []);
  expect(Number(after.header.revision)).toBeLessThan(Math.min(ofLaterRestore, 1e14));
  expect(after.kvs).toEqual(before.kvs);
  expect(Number(after.header.revision)).toBeGreaterThan(Number(before.header.revision));
  expect(`${await target.run('AUDIT READ 0 9 promote')}`).toContain('PROMOTE');
  await source.run('DEL lock');
  expect(await target.lease('lock')).toBeGreaterThan(await source.lease('lock'));
});

test('a standby follows the settings that it carries, and names the others', async () => {
  const { source, target, progress, sides, follow, caughtUp, ended } = await start(1, 1);
  await source.run('SETTINGS SET cluster-mode on cluster-name old');
  await target.run('SETTINGS SET sentinel-names own');
  await follow();
  await caughtUp();
  const settled = (name: string) =>
    expect.poll(() => target.run(`SETTINGS GET ${name}`), { timeout: TIMEOUT_MS });
  await settled('cluster-mode').toBe('on');
  await source.run('SETTINGS SET cluster-mode off');
  await settled('cluster-mode').toBe('off');
  await settled('sentinel-names').toBe('own');
  await settled('cluster-name').toBe('');
  await source.run('SETTINGS SET maxclients 900');
  await caughtUp();
  expect(progress.lines.join().match(/(?<=settings differ: ).*?\)(?=\.)/g)).toEqual([
    'sentinel-names (none in the source, own in the target)',
    'maxclients (900 in the source, 10000 in the target)',
  ]);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
});
