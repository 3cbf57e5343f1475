/** Commands that messages print ready to paste go through a real shell to real nodes, and do what was said. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Folder } from '../../src/backup/places/folder.ts';
import { LoneNode } from '../../src/backup/testing/backup-stage.ts';
import { COMMANDS } from '../../src/cli/command-table.ts';
import { runCaptured } from '../../src/cli/testing/captured.ts';
import { FEATURE_LEVEL_MAX } from '../../src/core/capabilities.ts';
import type { Settings } from '../../src/core/types.ts';
import { standbyOf } from '../../src/operator/standby/own-view.ts';
import { until } from '../../src/runtime/testing/cluster.ts';
import { MAIN } from '../../src/runtime/testing/main-file.ts';
import { freePort, HOST } from '../../src/runtime/testing/ports.ts';
import { shellWord } from '../../src/terminal/quoting.ts';

const FILES = await Promise.all(COMMANDS.map((row) => row.load()));
const KV = `${shellWord(process.execPath)} ${shellWord(MAIN)}`;
/** A name that needs quotes. */
const AWKWARD = "Ann's $HOME (1)";

/** Gets a message. It runs in this process, which saves the start of another. */
const kv = async (...words: string[]): Promise<string> => (await runCaptured(FILES, words)).text;

function paste(line: string): Promise<{ status: number; text: string }> {
  return new Promise((resolve) => {
    const script = `kv() { exec ${KV} "$@"; }; ${line}`;
    const child = execFile('/bin/sh', ['-c', script], { env: {} }, (_, out, errors) =>
      resolve({ status: child.exitCode ?? -1, text: out + errors }),
    );
    child.stdin!.end();
    onTestFinished(() => void child.kill());
  });
}

async function pasteWell(line: string): Promise<string> {
  const { status, text } = await paste(line);
  expect(status, `${line}\n${text}`).toBe(0);
  return text;
}

/** The command that starts with these words, up to a backtick or the end of its line. */
function adviceIn(text: string, start: string): string {
  const line = new RegExp(`kv ${start}[^\`\\n]*`).exec(text)?.[0];
  // Without one of these flags it would reach a cluster at the default address.
  expect(line ?? text).toMatch(new RegExp(`^kv ${start}.* --(to|nodes|http) `));
  return line!;
}

async function start(settings: Partial<Settings> = {}) {
  const node = await LoneNode.boot(settings, {}, { hasUsualPorts: true });
  const { port, httpPort } = node.members[0]!.listeners.ports;
  return { node, address: `${HOST}:${port}`, http: `${HOST}:${httpPort}` };
}

/** Turns the user default off, and returns the flags of an admin. */
async function secure(node: LoneNode): Promise<string[]> {
  const file = join(node.directory, AWKWARD);
  writeFileSync(file, 'secret');
  await node.run('ACL SETUSER a=b on >secret ~* &* +@all', 'ACL SETUSER default off');
  return ['--user', 'a=b', '--password-file', file];
}

const settingsOf = ({ members }: LoneNode) =>
  members[0]!.daemon.node.state.groups[0]!.store.settings!;

test("kv audit's undo stops at new jobs, and both ways on work", async () => {
  const { node, address } = await start();
  const archive = join(node.directory, AWKWARD);
  await node.run('RPUSH jobs old', 'SET user Ann');
  const { stop } = await node.follow(new Folder(archive));
  await node.run('FLUSHALL', 'RPUSH jobs new');
  await stop();
  const trail = await kv('audit', '--kind', 'flush', '--to', address, '--output', 'table');
  const undo = adviceIn(trail, 'restore').replace('ARCHIVE', () => shellWord(archive));

  const { status, text } = await paste(undo);
  expect([status, await node.run('KEYS *')]).toEqual([4, ['jobs']]);
  const [, aside, database] = /^To keep .* restore with (--db 0 --to-db (\d+))/m.exec(text)!;
  await pasteWell(`${undo} ${aside}`);
  expect(await node.client.call(['LRANGE', 'jobs', 0, -1], { db: Number(database) })).toEqual([
    'old',
  ]);
  const [, goOn] = /may be lost, add `(--[\w-]+)`/.exec(text)!;
  expect((await paste(`${undo} ${goOn}`)).text).toContain('RESTORE_CONFLICT');
  expect([await node.run('GET user'), await node.run('LRANGE jobs 0 -1')]).toEqual([
    'Ann',
    ['new'],
  ]);
});

test.each([
  ['status', 'address'],
  ['status', 'http'],
  ['doctor', 'address'],
] as const)(
  'kv %s, given the %s of a cluster with users, says how to raise its level',
  async (command, form) => {
    const site = await start({ featureLevel: FEATURE_LEVEL_MAX - 1 });
    const text = await kv(command, site[form], ...(await secure(site.node)));
    await pasteWell(adviceIn(text, 'config set feature-level'));
    expect(settingsOf(site.node).featureLevel).toBe(FEATURE_LEVEL_MAX);
  },
);

test('kv user revoke says how to take the remaining keys', async () => {
  const { node, address } = await start();
  await node.run('ACL SETUSER app on nopass ~* +@all');
  const flags = ['--to', address, ...(await secure(node))];
  await pasteWell(
    adviceIn(await kv('user', 'revoke', 'app', '--command', '@admin', ...flags), 'user revoke'),
  );
  expect(await kv('user', 'list', ...flags)).not.toMatch(/^app\t.*~\*/m);
});

test('kv status at a node that waits says how to add it', async () => {
  const { node, address } = await start();
  const port = await freePort(new Set());
  const flags = ['--id', '2', '--port', `${port}`, '--join', address, '--wal-dir', node.directory];
  const joiner = spawn(process.execPath, [MAIN, 'serve', ...flags], { stdio: 'ignore' });
  const ended = once(joiner, 'exit');
  onTestFinished(async () => void (joiner.kill('SIGKILL') && (await ended)));
  const status = () => kv('status', `${HOST}:${port}`);
  await until(async () => (await status()).includes('kv member add'));
  await pasteWell(adviceIn(await status(), 'member add').replace('MEMBER', address));
  expect(await kv('member', 'list', '--to', address)).toMatch(/^2\t.*voter/m);
});

test('the advice of kv standby leads through a switch-over and back', async () => {
  const [east, west] = [await start(), await start()];
  await east.node.run('SET key east');
  const sides = [`apex://${east.address}`, '--to', west.address, ...(await secure(west.node))];
  const holdsKey = async (flags: string[]) => (await kv('export', ...flags)).includes('east');

  const following = paste(adviceIn(await kv('standby', 'switch-over', ...sides), 'standby follow'));
  await until(
    () => standbyOf(west.node.members[0]!.daemon.node.state, Date.now())?.phase === 'following',
  );
  await pasteWell(adviceIn(await kv('standby', 'promote', ...sides), 'standby switch-over'));
  await following;
  expect(await holdsKey(sides.slice(1))).toBe(true);
  await expect(east.node.run('SET key late')).rejects.toThrow(/READ_ONLY/);

  const refusal = await kv('standby', 'follow', ...sides);
  expect(refusal).toContain(`the password for ${west.address} in APEX_SOURCE_PASSWORD`);
  const saved = shellWord(join(east.node.directory, AWKWARD));
  const goBack = adviceIn(refusal, 'standby go-back').replace('FILE', () => saved);
  const said = await pasteWell(`export APEX_SOURCE_PASSWORD=secret; ${goBack}`);
  expect(await east.node.run('DBSIZE')).toBe(0);
  await pasteWell(`${adviceIn(said, 'user add')} --new-password-file ${shellWord(sides.at(-1)!)}`);
  const logins = 'export APEX_SOURCE_PASSWORD=secret APEX_USER=admin APEX_PASSWORD=secret';
  void paste(`${logins}; ${adviceIn(said, 'standby follow')}`);
  const asAdmin = ['--to', east.address, '--user', 'admin', ...sides.slice(-2)];
  await until(() => holdsKey(asAdmin).catch(() => false));
  await expect(east.node.run('GET key')).rejects.toThrow(/AUTH_REQUIRED/);
});

test('kv tls init prints flags that name its files', async () => {
  const { node } = await start();
  const text = await pasteWell(
    `kv tls init --nodes ${HOST} --dir ${shellWord(join(node.directory, AWKWARD))}`,
  );
  await pasteWell(`kv config check ${/with: (.*)/.exec(text)![1]}`);
});
