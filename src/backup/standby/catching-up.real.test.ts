/** A standby stays whole when the source no longer has the entries that it has missed. */
import { expect, test } from 'vitest';
import { applyToEtcd } from '../../core/features/etcd/standby.ts';
import { catchUp } from '../../transfer/follow/cut-over.ts';
import { converse } from '../../transfer/talk.ts';
import {
  allOfEtcd,
  beforeChange,
  etcd,
  numbers,
  putEtcd,
  start,
  TIMEOUT_MS,
} from '../testing/standby-stage.ts';
import { writerOf } from './holdings.ts';
import { cutOverFrom, promote } from './switch-over.ts';

const pairs = (prefix: string, count: number) => numbers(count).flatMap((n) => [prefix + n, n]);

test.each([
  [1, 3],
  [3, 1],
])('it gets only what has changed, from %d groups to %d', async (from, to) => {
  const { source, target, progress, sides, follow, differences, miss, ended } = await start(
    from,
    to,
  );
  const large = (key: string) => ['HSET', key, ...pairs('field', 600)];
  await source.run(...['same', 'edited', 'removed'].map(large), 'XADD stream 1-1 a 1');
  await source.run(...['gone', 'timed', 'renamed', 'moved', '{n}ew'].map((it) => `SET ${it} 1`));
  await source.run('XGROUP CREATE stream g 0', 'SET {r}old 1', 'HSET fields a 1 b 2');
  const token = await source.lease('{k}ept', '{k}stays', '{k}leaves');
  await source.lease('{e}nded', '{e}goes', '{e}leaves');
  for (const key of ['same', 'changed', 'gone']) await putEtcd(source, key);
  await follow();
  await miss(async () => {
    await source.run('HDEL edited field7', 'DEL removed', 'DEL gone', 'PEXPIRE timed 600000');
    await source.run('RENAME {r}old {r}new', 'MOVE moved 2', 'HPEXPIRE fields 1 FIELDS 1 a');
    await source.run('XREADGROUP GROUP g c STREAMS stream >', 'INDEX ADD late:', 'DEL {n}ew');
    await source.run('SET {k}leaves 2', 'SET {e}leaves 2', 'DEL {e}nded', 'RPUSH {e}nded 1');
    await source.run(['SCRIPT', 'LOAD', 'return 7'], 'ACL SETUSER ann on nopass ~* +@all');
    await source.lease('{n}ew', '{n}held');
    await Promise.all([putEtcd(source, 'changed', 'new'), putEtcd(source, 'added')]);
    await etcd(source, 'kv/deleterange', { key: btoa('gone') });
  });
  const call = sides.fence.call.bind(sides.fence);
  let sent = '';
  sides.fence.call = (bytes) => {
    sent += Buffer.from(bytes).toString('latin1');
    return call(bytes);
  };
  await follow();
  expect(progress.lines.at(-1)).toMatch(/^going on with the keys that have changed/);
  expect(await differences()).toEqual([]);
  expect(sent).not.toMatch(/FLUSH|same/);
  await source.run('HSET same field1 new');
  expect(await differences()).toEqual([]);
  expect(sent.split('field599')).toHaveLength(2);

  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
  expect((await allOfEtcd(target)).kvs).toEqual((await allOfEtcd(source)).kvs);
  expect(await target.run('ACL USERS', 'INDEX REMOVE late:')).toBe(1);
  expect(await target.run(`LEASE REVOKE {k}ept ${token}`, 'DEL {n}ew')).toBe(1);
  expect(`${await target.run('KEYS {[kne]}*')}`.split(',').sort()).toEqual([
    '{e}leaves',
    '{e}nded',
    '{k}leaves',
  ]);
});

test('after a death halfway, it goes on from the last whole state, and can be promoted', async () => {
  const { source, target, progress, sides, follow, differences, miss } = await start(1, 1);
  await source.run('MSET kept 1 gone 1');
  await follow();
  const call = sides.fence.call.bind(sides.fence);
  const dieHalfway = async (value: string): Promise<void> => {
    // Together they exceed one transaction of the target.
    await miss(() => source.run(...numbers(3).map((n) => `SETRANGE k${n} 6000000 ${value}`)));
    let large = 0;
    sides.fence.call = (bytes) =>
      bytes.length > 1e6 && ++large > 1 ? Promise.reject(new Error('dead')) : call(bytes);
    await expect(follow().then(() => differences())).rejects.toThrow('dead');
    sides.fence.call = call;
  };
  await dieHalfway('a');
  await source.run('DEL gone');
  await follow();
  expect(await differences()).toEqual([]);

  await dieHalfway('b');
  await expect(promote({ ...sides, isForced: false }, progress.account)).rejects.toThrow(
    /not whole.*takes writes all the same/,
  );
  expect(progress.lines.at(-2)).toMatch(
    /standby has the earlier entries, and a part of those up to/,
  );
  expect(await target.run('EXISTS kept k0 k1 k2')).toBe(4);
});

test("a comparison finds etcd's keys that differ, and a new importer's first round corrects them", async () => {
  const { source, progress, sides, follow, differences, ended } = await start(1, 1);
  await follow();
  await Promise.all(['a', 'b', 'c'].map((key) => putEtcd(source, key)));
  expect(await differences()).toEqual([]);
  const { attempt } = await sides.fence.status(0);
  const changes = [
    ['DEL', 'a'],
    ['PUT', 'b', 'other', '3', '3', '1', '0'],
    ['PUT', 'd', '', '3', '3', '1', '0'],
  ];
  await converse(applyToEtcd(writerOf({ fence: sides.fence, attempt }), 9, changes));
  expect(await differences()).toEqual([
    'a\tmissing in the cluster\tetcd',
    'b\tanother value\tetcd',
    'd\tonly in the cluster\tetcd',
  ]);
  // The source audits the new importer's read. The old importer takes those entries first, so
  // only the unrelated write starts the round that compares all keys.
  beforeChange(sides.fence, 'TAKEOVER', () => catchUp(sides, TIMEOUT_MS, 'behind'));
  await follow();
  await source.run('SET unrelated 1');
  expect(await differences()).toEqual([]);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
});
