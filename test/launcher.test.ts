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

const given = (path: string, args: readonly string[]): string[] =>
  execFileSync(path, args, { encoding: 'utf8' }).trimEnd().split('\n');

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

test('a node of a clone first fills the compile cache, once for each change of the sources', () => {
  const calls = join(root, 'calls');
  const cache = join(root, 'cache');
  write('scripts', 'install.mjs', '');
  write('src', 'main.ts', '');
  write('node_modules/.bin', 'node', `#!/bin/sh\necho "$*" >> '${calls}'\n`);
  const env = { ...process.env, NODE_COMPILE_CACHE: cache };
  const runs = (...args: string[]): string[] => {
    writeFileSync(calls, '');
    execFileSync(kv, args, { env });
    return readFileSync(calls, 'utf8').trimEnd().split('\n').slice(1);
  };
  expect(runs('status')).toHaveLength(1);
  const [filling, serving] = runs('serve');
  expect(filling).toBe(`${serving} --help`);
  expect(runs('serve')).toEqual([serving]);
  utimesSync(join(cache, 'filled'), 1, 1);
  expect(runs('serve')).toEqual([filling, serving]);
});
