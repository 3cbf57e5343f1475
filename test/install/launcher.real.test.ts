/** Tests bin/kv with a fake Node that prints its arguments. */

import { execFile, execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { freePort, HOST } from '../../src/runtime/testing/ports.ts';

const root = mkdtempSync(join(tmpdir(), 'apex-kv-launcher-'));
const kv = join(root, 'bin', 'kv');

function write(folder: string, name: string, text: string): void {
  mkdirSync(join(root, folder), { recursive: true });
  writeFileSync(join(root, folder, name), text);
  chmodSync(join(root, folder, name), 0o755);
}

write('bin', 'kv', readFileSync('bin/kv', 'utf8'));
const ANSWER_VERSION = '[ "$1" != --version ] || exec echo v26.0.0';
write('path', 'node', `#!/bin/sh\n${ANSWER_VERSION}\nfor word in "$@"; do echo "$word"; done\n`);
const { PATH } = process.env;
const withFakeNode = { ...process.env, PATH: `${join(root, 'path')}:${PATH}` };
symlinkSync(kv, join(root, 'link'));
afterAll(() => rmSync(root, { recursive: true }));

const allGiven = (path: string, args: readonly string[], NODE_OPTIONS = ''): string[] =>
  execFileSync(path, args, { encoding: 'utf8', env: { ...withFakeNode, NODE_OPTIONS } })
    .trimEnd()
    .split('\n');

const isHeapLimit = (word: string): boolean => word.startsWith('--max-old-space-size');
const given = (path: string, args: readonly string[]): string[] =>
  allGiven(path, args).filter((word) => !isHeapLimit(word));

const main = join(root, 'src/main.ts');
const isHeapFlag = (word: string): boolean => /^--(initial-heap|min-semi|heap-growing)/.test(word);

test.each([[['serve', '--id', '1']], [['--id', '1', '--peers', 'a b']], [['--port', '7001']]])(
  'a node gets the heap flags: %j',
  (args) => {
    const words = given(kv, args);
    expect(words.filter(isHeapFlag)).toHaveLength(3);
    expect(words.filter((word) => !isHeapFlag(word))).toEqual([main, ...args]);
  },
);

test.each([
  [['--client', 'HOST:1']],
  [['--bench', 'HOST:1', '--ops', '1']],
  [['--test']],
  [['client', 'HOST:1', 'PUT a "b c"']],
  [['healthcheck']],
  [['--help']],
])('other commands get no heap flags: %j', (args) => {
  expect(given(kv, args)).toEqual([main, ...args]);
});

test.each(['serve', 'recover'])(
  'the heap of kv %s follows the memory, unless NODE_OPTIONS limits it',
  (command) => {
    expect(allGiven(kv, [command])[0]).toMatch(/^--max-old-space-size(-percentage)?=[1-9]\d+$/);
    expect(allGiven(kv, [command], '--max-old-space-size=512').filter(isHeapLimit)).toEqual([]);
  },
);

const HAS_MOUNTS = spawnSync('unshare', ['--mount', '--map-root-user', 'true']).status === 0;

test.runIf(HAS_MOUNTS).each([
  ['0::/a/b', 'a/memory.max', 'a/b/memory.high'],
  ['0::/c/d', 'c/memory.max', 'other/memory.high'],
  ['4:memory:/docker/a\n0::/', 'memory/memory.limit_in_bytes', 'memory/memory.soft_limit_in_bytes'],
])(
  'in the cgroup %j, the heap follows the hard limit and not the soft one',
  (group, hard, soft) => {
    write('cgroups', 'membership', `${group}\n`);
    write(join('cgroups', dirname(hard)), basename(hard), `${2 ** 30}\n`);
    write(join('cgroups', dirname(soft)), basename(soft), `${2 ** 26}\n`);
    const mounts = 'mount --bind "$0" /sys/fs/cgroup; mount --bind "$0/membership" /proc/$$/cgroup';
    const shell = ['sh', '-ec', `${mounts}; exec "$@"`, join(root, 'cgroups')];
    const [first] = allGiven('unshare', ['--mount', '--map-root-user', ...shell, kv, 'serve']);
    expect(first).toBe('--max-old-space-size=768');
  },
);

test('finds the sources through a symlink', () => {
  expect(given(join(root, 'link'), ['status'])).toEqual([main, 'status']);
});

test('a package runs its bundle, and a clone ignores a bundle that `npm pack` left', () => {
  write('lib', 'kv.js', '');
  onTestFinished(() => rmSync(join(root, 'lib'), { recursive: true }));
  expect(given(kv, ['status'])).toEqual([join(root, 'lib/kv.js'), 'status']);
  write('scripts', 'install.mjs', '');
  expect(given(kv, ['status'])).toEqual([main, 'status']);
});

describe("a clone's bundle", () => {
  const calls = join(root, 'calls');
  const bundler = join(root, 'scripts/package/bundle.ts');
  const bundle = join(root, 'build/lib/kv.js');
  const LONG_AGO = 1000;

  /** The files that Node was started with since the last call. */
  function takeCalls(): string[] {
    const lines = readFileSync(calls, 'utf8').trimEnd().split('\n');
    writeFileSync(calls, '');
    return lines.flatMap((line) => line.split(' ').find((word) => !word.startsWith('--')) ?? []);
  }

  function runs(...args: string[]): string[] {
    execFileSync(kv, args, { env: withFakeNode });
    return takeCalls();
  }

  /** Leaves a bundle that is newer than its sources, and older than any later change. */
  function settle(): void {
    write('build/lib', 'kv.js', '');
    for (const path of globSync(['{src,sim,scripts}/**', 'package.json'], { cwd: root })) {
      utimesSync(join(root, path), LONG_AGO, LONG_AGO);
    }
    utimesSync(bundle, LONG_AGO + 1, LONG_AGO + 1);
  }

  beforeEach(() => {
    for (const name of ['main.ts', 'other.ts', 'other.test.ts']) write('src', name, '');
    write('sim', 'world.ts', '');
    write('.', 'package.json', '');
    write('.', 'calls', '');
    write('node_modules/rolldown', 'package.json', '');
    write('scripts/package', 'bundle.sh', readFileSync('scripts/package/bundle.sh', 'utf8'));
    write('scripts/package', 'bundle.ts', `touch '${bundle}'`);
    const node = [`echo "$*" >> '${calls}'`, ANSWER_VERSION, `[ "$1" != '${bundler}' ] || . "$1"`];
    write('path', 'node', `#!/bin/sh\n${node.join('\n')}\n`);
    settle();
  });

  test('is built by the first command, and runs nodes and other commands', () => {
    rmSync(join(root, 'build'), { recursive: true });
    expect(runs('status')).toEqual([bundler, bundle]);
    expect(runs('status')).toEqual([bundle]);
    expect(runs('serve')).toEqual([bundle]);
  });

  test.each([
    ['an edited source', () => write('src', 'other.ts', 'changed')],
    ['an edit of the simulator', () => write('sim', 'world.ts', 'changed')],
    ['an edited package.json', () => write('.', 'package.json', 'changed')],
    ['a deleted source', () => rmSync(join(root, 'src/other.ts'))],
    ['a renamed source', () => renameSync(join(root, 'src/other.ts'), main)],
  ])('is built again after %s', (_, change) => {
    change();
    expect(runs('status')).toEqual([bundler, bundle]);
    expect(runs('status')).toEqual([bundle]);
  });

  test('is kept after an edit of a test', () => {
    write('src', 'other.test.ts', 'changed');
    expect(runs('status')).toEqual([bundle]);
  });

  test('does not run if it is outdated and the build fails', () => {
    write('scripts/package', 'bundle.ts', 'exit 1');
    expect(runs('serve')).toEqual([bundler, main]);
  });

  test('is not attempted in a production install', () => {
    rmSync(join(root, 'node_modules/rolldown'), { recursive: true });
    write('src', 'other.ts', 'changed');
    expect(runs('serve')).toEqual([main]);
  });

  const hasFlock = spawnSync('flock', ['--version']).error === undefined;

  test.runIf(hasFlock)('is built once for three nodes that start together', async () => {
    // The build lasts until all three launchers have asked Node for its version.
    const wait = `until [ "$(grep -c -e --version '${calls}')" = 3 ]; do sleep 0.05; done`;
    write('scripts/package', 'bundle.ts', `${wait}; sleep 0.2; touch '${bundle}'`);
    await Promise.all(
      [1, 2, 3].map(() => promisify(execFile)(kv, ['serve'], { env: withFakeNode })),
    );
    expect(takeCalls()).toEqual([bundler, bundle, bundle, bundle]);
  });

  test.runIf(hasFlock)('is not locked after its build was killed', () => {
    write('scripts/package', 'bundle.ts', 'kill -9 $PPID $$');
    expect(runs('serve')).toEqual([bundler, main]);
    expect(spawnSync('flock', ['-n', join(root, 'build/lib'), 'true']).status).toBe(0);
  });
});

test("the bundled node's stack traces name the sources", async () => {
  // The first turn reads the clock. Without a source map, its frame would name the bundle.
  // The brackets keep the hook's own text from matching.
  const hook = `const { now } = Date;
    Date.now = () => {
      const { stack } = new Error();
      if (!/turn-loo[p]|lib.node[.]js/.test(stack)) return now();
      process.getBuiltinModule('node:fs').writeSync(1, process.argv[1] + ' ' + stack);
      process.reallyExit(0);
    }`;
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(hook)}`;
  const port = `${await freePort(new Set())}`;
  const args = ['serve', '--port', port, '--listen', HOST, '--wal-dir', join(root, 'data')];
  const env = { ...process.env, NODE_OPTIONS };
  const printed = execFileSync('bin/kv', args, { env, encoding: 'utf8', timeout: 100_000 });
  expect(printed).toMatch(/build\/lib\/kv\.js Error\n.*\n.*src\/runtime\/turn-loop\.ts:\d+/);
});
