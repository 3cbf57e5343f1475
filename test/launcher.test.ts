/** Tests bin/kv with a fake Node that prints its arguments. */

import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { freePort, HOST } from '../src/runtime/testing/ports.ts';

const root = mkdtempSync(join(tmpdir(), 'apex-kv-launcher-'));
const kv = join(root, 'bin', 'kv');

function write(folder: string, name: string, text: string): void {
  mkdirSync(join(root, folder), { recursive: true });
  writeFileSync(join(root, folder, name), text);
  chmodSync(join(root, folder, name), 0o755);
}

write('bin', 'kv', readFileSync('bin/kv', 'utf8'));
write('node_modules/.bin', 'node', '#!/bin/sh\nfor word in "$@"; do echo "$word"; done\n');
symlinkSync(kv, join(root, 'link'));
afterAll(() => rmSync(root, { recursive: true }));

const allGiven = (path: string, args: readonly string[], NODE_OPTIONS = ''): string[] =>
  execFileSync(path, args, { encoding: 'utf8', env: { ...process.env, NODE_OPTIONS } })
    .trimEnd()
    .split('\n');

const HEAP_LIMIT = '--max-old-space-size-percentage=75';
const given = (path: string, args: readonly string[]): string[] =>
  allGiven(path, args).filter((word) => word !== HEAP_LIMIT);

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
])('other commands get no heap flags: %j', (args) => {
  expect(given(kv, args)).toEqual([main, ...args]);
});

test.each(['serve', 'recover'])(
  'the heap of kv %s follows the memory, unless NODE_OPTIONS limits it',
  (command) => {
    expect(allGiven(kv, [command])[0]).toBe(HEAP_LIMIT);
    expect(allGiven(kv, [command], '--max-old-space-size=512')).not.toContain(HEAP_LIMIT);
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

test('a node of a clone runs a bundle, which is built once for each change of the sources', () => {
  const calls = join(root, 'calls');
  const bundler = join(root, 'scripts/package/bundle.ts');
  const bundle = join(root, 'build/lib/kv.js');
  write('src', 'main.ts', '');
  write('scripts/package', 'bundle.ts', `mkdir -p '${root}/build/lib' && touch '${bundle}'`);
  const node = `#!/bin/sh\necho "$*" >> '${calls}'\n[ "$1" != '${bundler}' ] || sh "$1"\n`;
  write('node_modules/.bin', 'node', node);
  const runs = (...args: string[]): string[] => {
    writeFileSync(calls, '');
    execFileSync(kv, args);
    const lines = readFileSync(calls, 'utf8').trimEnd().split('\n').slice(1);
    return lines.map((line) => line.split(' ').find((word) => !word.startsWith('--'))!);
  };
  expect(runs('status')).toEqual([main]);
  expect(runs('serve')).toEqual([bundler, bundle]);
  expect(runs('serve')).toEqual([bundle]);
  utimesSync(bundle, 1, 1);
  expect(runs('serve')).toEqual([bundler, bundle]);
  // It never runs an outdated bundle.
  write('scripts/package', 'bundle.ts', 'exit 1');
  utimesSync(bundle, 1, 1);
  expect(runs('serve')).toEqual([bundler, main]);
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
