import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { good, removeDirectory, temporaryDirectory } from '../testing/cluster.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';

const ELSEWHERE = ['unshare', '--map-root-user', '--net'];
const mayUnshare = spawnSync(ELSEWHERE[0]!, [...ELSEWHERE.slice(1), 'true']).status === 0;
/** Files may not grow by a byte, as on a full disk. */
const WITHOUT_SPACE = ['sh', '-c', 'ulimit -f 0; exec "$@"', 'sh'];

let walDirectory: string;
const opened: DataDirectory[] = [];
beforeEach(async () => {
  walDirectory = await temporaryDirectory();
});
afterEach(async () => {
  for (const one of opened.splice(0)) one.release();
  await removeDirectory(walDirectory);
});

function open(id: number): DataDirectory {
  const directory = good(openDataDirectory(walDirectory, id));
  opened.push(directory);
  return directory;
}

/** Gives the child a tmpfs of its own at /mnt, and `temporary` as its folder for temporary files. */
const inMemoryAt = (temporary: string): string[] => [
  ...['unshare', '--map-root-user', '--mount', 'env', `TMPDIR=${temporary}`],
  ...['sh', '-c', 'mount -t tmpfs none /mnt && exec "$@"', 'sh'],
];

/** Opens node 1's directory, prints the result, and runs until it is killed. */
async function openInChild(
  wrapper: readonly string[] = [],
  folder = walDirectory,
): Promise<[ChildProcess, string]> {
  const module = JSON.stringify(new URL('./data-directory.ts', import.meta.url).href);
  const script = `const { openDataDirectory } = await import(${module});
    const opened = openDataDirectory(process.argv[1], 1);
    console.log(opened.code ?? 'opened'); setInterval(() => opened, 1000);`;
  const node = [process.execPath, '--input-type=module', '-e', script, folder];
  const [command, ...rest] = [...wrapper, ...node];
  const child = spawn(command!, rest, { stdio: ['ignore', 'pipe', 'inherit'] });
  const [result] = await once(child.stdout!, 'data');
  return [child, String(result).trim()];
}

async function kill(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL');
  await once(child, 'exit');
}

const expectRefusal = (): void =>
  expect(openDataDirectory(walDirectory, 1)).toMatchObject({ code: 'DATA_DIR_LOCKED' });

test('the directory is created, and several nodes may share its parent', async () => {
  const one = open(1);
  const two = open(2);
  expect([one.path, two.path]).toEqual([
    join(walDirectory, 'apex-1'),
    join(walDirectory, 'apex-2'),
  ]);
  expect(fs.statSync(one.path).isDirectory()).toBe(true);
});

test('each new directory is durable before anything is written in it', () => {
  const synced: number[] = [];
  const sync = vi.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
    synced.push(fs.fstatSync(descriptor).ino);
  });
  const above = join(walDirectory, 'above');
  opened.push(good(openDataDirectory(above, 1)));
  expect(synced).toEqual([walDirectory, above].map((path) => fs.statSync(path).ino));
  sync.mockRestore();
});

test('a directory in use is refused, and the message names its owner', async () => {
  open(1);
  const refusal = openDataDirectory(walDirectory, 1);
  expect(refusal).toMatchObject({ code: 'DATA_DIR_LOCKED' });
  expect((refusal as { detail: string }).detail).toContain(`process ${process.pid}`);
});

test('of many processes that start at once exactly one gets the directory', async () => {
  const children = await Promise.all(Array.from({ length: 5 }, () => openInChild()));
  await Promise.all(children.map(([child]) => kill(child)));
  const result = children.map(([, word]) => word).sort();
  expect(result).toEqual([...Array(4).fill('DATA_DIR_LOCKED'), 'opened']);
});

test('a released directory can be locked again', () => {
  open(1).release();
  opened.length = 0;
  open(1);
});

test('a refused attempt by the same process keeps the lock', async () => {
  open(1);
  expectRefusal();
  const [child, result] = await openInChild();
  await kill(child);
  expect(result).toBe('DATA_DIR_LOCKED');
});

/** A paused owner keeps the lock and a killed one loses it, whatever the clock says. */
async function pauseAndKill(wrapper: readonly string[]): Promise<void> {
  const { path, release } = good(openDataDirectory(walDirectory, 1));
  release();
  const [child, result] = await openInChild(wrapper);
  expect(result).toBe('opened');
  child.kill('SIGSTOP');
  for (const file of fs.readdirSync(path)) fs.utimesSync(join(path, file), 0, 0);
  expectRefusal();
  await kill(child);
  const ahead = Date.now() / 1000 + 3600;
  for (const file of fs.readdirSync(path)) fs.utimesSync(join(path, file), ahead, ahead);
  open(1);
}

test('the lock lasts as long as its owner lives, however old its files are', () =>
  pauseAndKill([]));

test.skipIf(!mayUnshare)('the lock also works across network namespaces', () =>
  pauseAndKill(ELSEWHERE),
);

test('a directory that was used before opens on a full disk', async () => {
  good(openDataDirectory(walDirectory, 1)).release();
  const [child, result] = await openInChild(WITHOUT_SPACE);
  await kill(child);
  expect(result).toBe('opened');
});

test('a path that cannot be made is refused with the reason', async () => {
  fs.writeFileSync(join(walDirectory, 'file'), '');
  expect(openDataDirectory(join(walDirectory, 'file'), 1)).toMatchObject({
    code: 'DATA_DIR_UNWRITABLE',
    detail: expect.stringMatching(/ENOTDIR|EEXIST/),
  });
});

test('a directory and files that everybody could read become private', () => {
  const path = join(walDirectory, 'apex-1');
  fs.mkdirSync(path);
  fs.writeFileSync(join(path, 'segment'), 'value');
  fs.chmodSync(path, 0o755);
  fs.chmodSync(join(path, 'segment'), 0o644);
  const modes = (folder: string) =>
    new Set(fs.readdirSync(folder).map((name) => fs.statSync(join(folder, name)).mode & 0o777));
  for (const directory of [open(1), open(2)]) {
    expect(directory.warning).toBeNull();
    expect(fs.statSync(directory.path).mode & 0o777).toBe(0o700);
    expect(modes(directory.path)).toEqual(new Set([0o600]));
  }
});

test.runIf(mayUnshare).each([
  ['/tmp', 'DATA_DIR_IN_MEMORY'],
  ['/mnt', 'opened'],
])('with TMPDIR=%s, a directory on tmpfs gives: %s', async (temporary, wanted) => {
  const [child, result] = await openInChild(inMemoryAt(temporary), '/mnt');
  child.kill();
  expect(result).toBe(wanted);
});
