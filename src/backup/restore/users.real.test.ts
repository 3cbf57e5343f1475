import { expect, test } from 'vitest';
import { until } from '../../runtime/testing/cluster.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { planAt } from '../timeline.ts';
import { usersToSet, wouldOpen } from './users.ts';

const DEFAULTS = {
  both: 'default 0 on nopass %etcd-auth=off ~* &* +@all',
  redis: 'default 0 on nopass %etcd-auth=on ~* &* +@all',
  etcd: 'default 0 off nopass %etcd-auth=open ~* &* +@all',
  none: 'default 0 off nopass %etcd-auth=off ~* &* +@all',
};

test.each([
  ['both', []],
  ['redis', ['both', 'etcd']],
  ['etcd', ['both', 'redis']],
  ['none', ['both', 'redis', 'etcd']],
] as const)('a cluster whose open APIs are %s refuses a default that opens %j', (own, refused) => {
  const found = Object.entries(DEFAULTS).filter(([, line]) => wouldOpen([DEFAULTS[own]], line));
  expect(found.map(([name]) => name)).toEqual(refused);
});

test("another cluster's users never take the last admin", () => {
  const own = [DEFAULTS.none, 'ops 0 on ~* +@all'];
  const [reader, boss] = ['ops 0 on ~* +@read', 'boss 0 on ~* +@all'];
  expect(usersToSet(own, [DEFAULTS.both, reader])).toEqual([]);
  expect(usersToSet(own, [boss, DEFAULTS.both, reader])).toEqual([boss, reader]);
});

test('a restore to an earlier moment brings back no removed user and no old password', async () => {
  const [source, place] = [await LoneNode.boot(), new MemoryPlace()];
  const names = ['ann', 'bob', 'cat'];
  await source.run(...names.map((name) => `ACL SETUSER ${name} on nopass ~* +@read`), 'SET a 1');
  const { time } = await source.backUp(place, 'early.apexkv');
  const early = await source.run('ACL LIST');
  await until(async () => (await source.asTarget().status(0)).time > time);
  await source.run('ACL DELUSER ann', 'ACL SETUSER bob >new', 'ACL SETUSER eve', 'FLUSHALL');
  await source.backUp(place, 'late.apexkv');
  const restore = async (node: LoneNode, takesOldUsers = false) => {
    const progress = new Transcript();
    await node.run('FLUSHALL');
    await node.restore(planAt(await archiveIn(place), time, null), {
      account: progress.account,
      takesOldUsers,
    });
    expect(await node.run('DBSIZE')).toBe(1);
    const notes = progress.lines.filter((line) => line.includes('after that time'));
    return { users: await node.run('ACL LIST'), notes };
  };
  const [late, target] = [await source.run('ACL LIST'), await LoneNode.boot()];
  expect(await restore(target)).toEqual({
    users: late,
    notes: [
      'note: users that were removed after that time, and stay removed: ann',
      'note: users that were changed after that time, and stay so: bob (password)',
      'note: users that were added after that time, and stay: eve',
    ],
  });
  await source.run('ACL DELUSER cat');
  expect((await restore(source)).users).not.toContainEqual(expect.stringMatching(/ann|cat/));
  const other = await LoneNode.boot();
  expect((await restore(other, true)).users).toEqual(early);
  place.files.get('late.apexkv')![100]! ^= 1;
  await expect(restore(other)).rejects.toMatchObject({ code: 'RESTORE_OLD_USERS' });
  expect((await restore(other, true)).users).toEqual(early);
});
