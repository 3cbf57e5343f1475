import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ANONYMOUS } from '../client/access.ts';
import { addressText } from '../client/address.ts';
import { RespCaller } from '../client/resp-caller.ts';
import { openResp } from '../client/resp-login.ts';
import { textOf } from '../core/protocol/resp/client.ts';
import { stageOfAll } from '../runtime/testing/stage.ts';
import { runCaptured } from './testing/captured.ts';
import * as user from './user.ts';

// No election may disturb a change.
const stage = stageOfAll(2, { knobs: { electionTimeoutMs: 5000 } });

async function kv(line: string) {
  const nodes = [1, 2].map((id) => addressText(stage.address(id))).join();
  const args = ['user', ...line.split(' '), '--nodes', nodes, '--timeout', '1m'];
  const { status, text } = await runCaptured([user], args);
  return `${status} ${text}`;
}

/** The reply of the last node. */
async function ask(login: { user: string; password: string } | null, ...words: string[]) {
  const connection = await openResp(stage.address(2), { ...ANONYMOUS, login }, 60_000);
  return textOf(await connection.call(...words).finally(() => connection.close()));
}

test('a user has scripts only while it has keys, and a revoke says what remains', async () => {
  const password = /^0 (\S+)/.exec(await kv('add probe --generate'))![1]!;
  const asProbe = (line: string) => ask({ user: 'probe', password }, ...line.split('|'));
  const hasScripts = async () => {
    const replies = [await asProbe('EVAL|return 1|0'), await asProbe('SCRIPT|FLUSH')];
    return replies.map((reply) => !`${reply}`.startsWith('NOPERM'));
  };
  expect(await hasScripts()).toEqual([false, false]);
  expect([await asProbe('PING'), await asProbe('INFO|replication')]).toEqual([
    'PONG',
    expect.stringContaining('role:'),
  ]);
  await kv('grant probe --read a: --channel news');
  expect(await hasScripts()).toEqual([true, true]);
  expect(await kv('revoke probe --read a:')).toContain('probe still has: channels &news*;');
  expect(await hasScripts()).toEqual([false, false]);
  await kv('grant probe --admin');
  expect(await kv('revoke probe --admin')).toBe(
    '0 revoked the rights of user probe\nprobe still has: channels &news*; commands -@all +@pubsub\n',
  );
  expect(await asProbe('GET|a:1')).toMatch(/^NOPERM/);
  await kv('grant probe --all');
  expect(await kv('revoke probe --command keys')).toContain(
    'That allows FLUSHALL. To take all keys too: kv user revoke probe --all --to ',
  );
  expect(await kv('revoke probe --all')).toContain('probe has no keys or channels left');
  expect([await asProbe('FLUSHALL'), await hasScripts()]).toEqual([
    expect.stringMatching(/^NOPERM/),
    [false, false],
  ]);
});

test.each([
  ['', '-@all'],
  ['--channel news', '-@all +@pubsub'],
  ['--backup', '-@all +@read +@backup'],
  ['--read a:', '+@all -@admin'],
  ['--admin', '+@all'],
])('a user who is added with "%s" has the commands %s', async (flags, commands) => {
  await kv(`add new --no-password ${flags}`.trim());
  expect(/^new\t.*\t(.*)$/m.exec(await kv('list -o raw'))![1]).toBe(commands);
  await kv('remove new');
});

test('single commands are given, taken and listed', async () => {
  expect(await kv('add web --no-password --all --except flushall --command config|get')).toMatch(
    /^0 /,
  );
  expect(await kv('revoke web --command @hash')).toBe(
    '0 revoked the rights of user web\n' +
      'web still has: keys ~*; channels &*; commands +@all -@admin -flushall +config|get -@hash\n',
  );
  expect(await kv('grant web --command hget')).toMatch(/^0 /);
  expect(await kv('list -o json')).toMatch(/"-@hash",\s*"\+hget"/);
  expect(await ask(null, 'ACL', 'DRYRUN', 'web', 'HLEN', 'h')).toContain("the 'hlen' command");
  expect(await kv('grant web --command flushal')).toContain('Expected a command');
  await kv('remove web');
  await kv('add web --no-password --command get');
  expect(await kv('grant web --read a:')).toMatch(/has the commands .*\+get.*; add others with/);
  await kv('remove web');
});

test('a password file that ends in spaces sets no password, and is pointed out when it is used', async () => {
  const file = join(stage.directory, 'padded');
  writeFileSync(file, 'secret  \n');
  const cause = `the password in ${file} ends in spaces. Leave only the password in the file`;
  expect(await kv(`list --user probe --password-file ${file}`)).toContain(
    `7 note: ${cause}\nAUTH_FAILED`,
  );
  expect(await kv(`passwd probe --new-password-file ${file}`)).toContain(`2 BAD_FLAG ${cause}`);
});

test('an operator closes a cluster, changes rights and passwords, and recovers a lost one', async () => {
  const file = join(stage.directory, 'password');
  writeFileSync(file, '\ufeffp\u00e4ss word\r\n');
  const admin = `--user admin --password-file ${file}`;
  expect(await kv('disable default')).toMatch(/^2 BAD_FLAG default is the only admin/);
  expect(await kv(`add admin --admin --new-password-file ${file}`)).toBe('0 added user admin\n');
  expect(await kv('disable default')).toBe('0 turned off user default\n');
  await expect(ask(null, 'PING')).rejects.toThrow('AUTH_REQUIRED');
  expect(await kv('list')).toMatch(/^7 AUTH_REQUIRED/);

  const added = await kv(`add app --generate --read-write app:* --channel news ${admin}`);
  const first = { user: 'app', password: /^0 (\S{32})\nadded user app\n$/.exec(added)![1]! };
  expect(await ask(first, 'SET', 'app:1', 'v')).toBe('OK');
  expect(await kv(`add app --no-password ${admin}`)).toMatch(/^2 BAD_FLAG user app exists/);
  expect(await kv(`grant app --read cfg: --db 3 ${admin}`)).toMatch(/^0 granted/);
  expect(await kv(`revoke app --write app: ${admin}`)).toMatch(/^0 revoked/);
  expect(await ask(first, 'SET', 'app:1', 'v')).toMatch(/^NOPERM/);
  expect(await kv(`revoke app --read other ${admin}`)).toMatch(/^2 .*no such grant/);
  expect(await kv(`list -o raw ${admin}`)).toContain(
    'app\ton\t1\tno\t%R3~cfg:* %R~app:*\t&news*\t+@all -@admin\n',
  );

  const second = { user: 'app', password: 'p\u00e4ss word' };
  await kv(`passwd app --keep-old --new-password-file ${file} ${admin}`);
  expect([await ask(first, 'GET', 'app:1'), await ask(second, 'GET', 'app:1')]).toEqual(['v', 'v']);
  expect(await kv(`passwd app --drop-old ${admin}`)).toMatch(/^0 dropped/);
  await expect(ask(first, 'PING')).rejects.toThrow('AUTH_FAILED');
  const { connected } = await new RespCaller(
    [stage.address(1), stage.address(2)],
    { tls: null, login: second },
    30_000,
  ).connectAll();
  expect(await kv(`passwd app --generate ${admin}`)).toMatch(
    /^0 \S+\nset the password of user app\n$/,
  );
  await expect
    .poll(() => connected.map((it) => it.connection.lostBecause !== null))
    .toEqual([true, true]);
  expect(await kv(`remove app ${admin}`)).toBe('0 removed user app\n');
  expect(await kv(`remove admin ${admin}`)).toMatch(/^2 BAD_FLAG admin is the only admin/);

  expect(await kv(`list --local ${stage.directory}`)).toMatch(
    /^2 BAD_FLAG --local: name one of these/,
  );
  const reset = await kv(`passwd admin --generate --local ${stage.members[1]!.directory.path}`);
  const password = /^0 (\S{32})\nset the password of user admin\n$/.exec(reset)![1]!;
  expect(await ask({ user: 'admin', password }, 'ACL', 'WHOAMI')).toBe('admin');
});
