/** `kv recover` and `kv restore` leave entries out of what a real node has written. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import * as inspect from '../../cli/inspect/command.ts';
import * as recover from '../../cli/recover.ts';
import * as restore from '../../cli/restore.ts';
import { runCaptured } from '../../cli/testing/captured.ts';
import { groupCountFor } from '../../core/router/ring.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { locate } from '../places/place.ts';
import { LoneNode } from '../testing/backup-stage.ts';

const kv = (...args: string[]) => runCaptured([recover, restore, inspect], args);

/** Finds the request whose line in `kv inspect` starts so. */
async function find(node: LoneNode, start: string) {
  const { text } = await kv('inspect', node.path, '--from', '1');
  const [, request, entry] = new RegExp(`((\\d+:\\d+):\\d+)  ${start}`).exec(text)!;
  return {
    request: request!,
    entry: entry!,
    time: new RegExp(` ${entry}  (\\S+)`).exec(text)![1]!,
  };
}

async function stop(node: LoneNode): Promise<void> {
  await node.client.close();
  await node.stop();
}

async function restored(place: string, ...flags: string[]): Promise<LoneNode> {
  const target = await LoneNode.boot();
  const http = target.httpHostPort;
  const { status, text } = await kv(
    'restore',
    place,
    '--nodes',
    target.hostPort,
    '--http',
    http,
    ...flags,
  );
  expect(status, text).toBe(0);
  return target;
}

async function recovered(node: LoneNode, ...flags: string[]) {
  const file = join(node.directory, 'recovered.apexkv');
  const { status, text } = await kv('recover', node.path, '--to', file, '--force', ...flags);
  expect(status, text).toBe(0);
  return { text, target: await restored(file) };
}

const LIST = 'LRANGE list 0 -1';

test.each([1, 3])(
  'with %i groups, recover skips entries, and stops at an entry or a time',
  async (groups) => {
    const node = await LoneNode.boot({ groupCount: groupCountFor(groups) });
    await node.run('ACL SETUSER ann on >secret', 'LPUSH list a');
    const { time } = await find(node, 'LPUSH list');
    await until(() => Date.now() > Date.parse(time) + 20);
    await node.run('RPUSH list b', 'LPOP list', 'RPUSH list c', 'RPOP list', 'RPUSH list d');
    await stop(node);
    const [first, second] = [await find(node, 'LPOP'), await find(node, 'RPOP')];

    const skipped = await recovered(
      node,
      '--skip-entry',
      first.entry,
      '--skip-entry',
      second.request,
    );
    expect(await skipped.target.run(LIST)).toEqual([...'abcd']);
    expect(await skipped.target.run('ACL USERS')).toContain('ann');
    expect(skipped.text.match(/leaving out .*|warning: later writes/g)).toEqual([
      `leaving out ${first.request}: LPOP list`,
      'warning: later writes',
      `leaving out ${second.request}: RPOP list`,
    ]);
    const stopped = await recovered(node, '--before-entry', first.entry);
    expect(await stopped.target.run(LIST)).toEqual([...'ab']);
    expect(stopped.text).toContain('even if they were acknowledged');
    expect(await (await recovered(node, '--at', time)).target.run(LIST)).toEqual(['a']);
  },
);

test.each([4, 5])(
  'at level %i, later sessions and tokens still count after a skip',
  async (featureLevel) => {
    const node = await LoneNode.boot({ featureLevel });
    await node.run('RPUSH list a', 'LPOP list');
    const { entry } = await find(node, 'LPOP');
    const later = new ApexClient(node.hostPort, { environment: false });
    await later.callAll([
      ['LEASE', 'GUARD', 'lock', await node.lease('lock')],
      ['RPUSH', 'list', 'b'],
    ]);
    await later.close();
    await stop(node);
    expect(await (await recovered(node, '--skip-entry', entry)).target.run(LIST)).toEqual([
      ...'ab',
    ]);
  },
);

test('restore leaves out an entry that a later snapshot of the archive has', async () => {
  const node = await LoneNode.boot();
  const folder = join(node.directory, 'archive');
  const { place } = await locate(folder, {});
  const following = await node.follow(place);
  await node.run('RPUSH list a', 'LPOP list', 'RPUSH list b');
  const { entry } = await find(node, 'LPOP');
  await following.untilStored();
  await node.backUp(place);
  await node.run('RPUSH list c');
  await following.stop();
  expect(await (await restored(folder, '--skip-entry', entry)).run(LIST)).toEqual([...'abc']);
  expect(await (await restored(folder, '--before-entry', entry)).run(LIST)).toEqual(['a']);
  const some = await restored(folder, '--skip-entry', entry, '--match', 'l*');
  expect(await some.run(LIST)).toEqual([...'abc']);
  expect(`${await some.run('AUDIT READ 0 9 restore')}`).toContain(`"--skip-entry","${entry}"`);
  const lone = await kv(
    'restore',
    join(folder, 'full.apexkv'),
    '--nodes',
    some.hostPort,
    '--skip-entry',
    entry,
  );
  expect(lone).toEqual({ status: 2, text: expect.stringContaining('already has its effects') });
});

test('a recovered file that lacks a later revocation is restored only by choice', async () => {
  const node = await LoneNode.boot();
  const [early, late] = ['a'.repeat(64), 'b'.repeat(64)];
  await node.run(`CERTIFICATE REVOKE ${early} early`, 'RPUSH list a');
  await node.run(`CERTIFICATE REVOKE ${late} late`);
  await stop(node);
  const { entry } = await find(node, 'RPUSH');
  const file = join(node.directory, 'recovered.apexkv');
  const { text } = await kv('recover', node.path, '--to', file, '--before-entry', entry);
  expect(text).toMatch(/changes of users or revocations are left out/);
  await expect(restored(file)).rejects.toThrow(/RESTORE_OLD_USERS/);
  const target = await restored(file, '--old-users');
  expect(await target.run('CERTIFICATE REVOKED')).toEqual([[early, 'early']]);
});

test('a restore that leaves entries out brings back no removed user', async () => {
  const node = await LoneNode.boot();
  const folder = join(node.directory, 'archive');
  const following = await node.follow((await locate(folder, {})).place);
  await node.run('ACL SETUSER ann on nopass', 'RPUSH list a', 'ACL DELUSER ann');
  const [push, removal] = [await find(node, 'RPUSH'), await find(node, 'ACL DELUSER')];
  await following.stop();
  const stopped = await restored(folder, '--before-entry', push.entry);
  expect([await stopped.run(LIST), await stopped.run('ACL USERS')]).toEqual([[], ['default']]);
  for (const flag of ['--skip-entry', '--before-entry'])
    await expect(restored(folder, flag, removal.entry)).rejects.toThrow(/RESTORE_OLD_USERS/);
  const chosen = await restored(folder, '--skip-entry', removal.entry, '--old-users');
  expect(await chosen.run('ACL USERS')).toEqual(['ann', 'default']);
});

test('recover refuses a choice that it cannot honour', async () => {
  const node = await LoneNode.boot();
  await node.run('RPUSH list a');
  const early = await find(node, 'RPUSH');
  const refuses = async (flag: string, value: string, cause: string) =>
    expect(await kv('recover', node.path, flag, value)).toEqual({
      status: 2,
      text: expect.stringContaining(cause),
    });
  await refuses('--at', '2020-01-01T00:00:00Z', '--at is too early');
  await refuses('--skip-entry', (await find(node, 'OPEN_SESSION')).entry, "no client's write");
  await refuses('--skip-entry', `${early.entry}:9`, 'the entry has 1 request');
  await node.backUp();
  await node.run('LPOP list');
  await stop(node);
  await refuses('--at', '2020-01-01T00:00:00Z', '--at is too early');
  await refuses('--at', '2020-01-01T00:00:00Z', 'Name a later time, or name only directories');
  await refuses('--skip-entry', early.entry, 'already has its effects');
  await refuses('--skip-entry', '0:9999', 'the log of group 0 ends at entry');
  await refuses('--skip-entry', '7:5', 'no group 7');
  await refuses('--skip-entry', '57', 'Expected GROUP:INDEX');
  await refuses('--before-entry', '0:1', 'formation');
  await refuses('--before-entry', '0:5:1', 'Expected GROUP:INDEX');
});

test('a skip behind a stop is refused, and one at the stop is accepted', async () => {
  const node = await LoneNode.boot();
  await node.run('RPUSH list a', 'LPOP list', 'RPOP list');
  await stop(node);
  const [first, second] = [await find(node, 'LPOP'), await find(node, 'RPOP')];
  const flags = ['--before-entry', first.entry, '--skip-entry'];
  expect(await kv('recover', node.path, ...flags, second.entry)).toEqual({
    status: 2,
    text: expect.stringContaining(`--before-entry ${first.entry} ends the replay earlier`),
  });
  expect(await (await recovered(node, ...flags, first.entry)).target.run(LIST)).toEqual(['a']);
});

test('restore does not claim that a recovered file has the entry that it lacks', async () => {
  const [node, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await node.run('RPUSH list a', 'LPOP list');
  const skip = ['--skip-entry', (await find(node, 'LPOP')).entry];
  await stop(node);
  const file = join(node.directory, 'recovered.apexkv');
  await kv('recover', node.path, ...skip, '--to', file);
  expect(await kv('restore', file, ...skip, '--nodes', target.hostPort)).toEqual({
    status: 2,
    text: expect.stringContaining('Give the flag only to `kv recover`'),
  });
});
