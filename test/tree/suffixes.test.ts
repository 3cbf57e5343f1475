/** A test file has the suffix that its contents need. vitest.config.ts explains the suffixes. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { sourceFiles } from './sources.ts';

const TESTS = ['src', 'sim', 'bench', 'test', 'deploy', 'ui/src', 'clients/js']
  .flatMap(sourceFiles)
  .filter((file) => file.endsWith('.test.ts'));

/** This is the one test of a real cluster that `npm test` runs. */
const QUICK_CLUSTER_TEST = 'src/daemon/daemon.test.ts';
const STARTERS = [
  'node:child_process',
  'src/daemon/daemon.ts',
  'src/embedded/node.ts',
  'src/index.ts',
  'src/testing.ts',
];
/** A test that does one of these would disturb the files after it, or be disturbed by earlier ones. */
const TOUCHES_PROCESS =
  /\bvi\.(mock|doMock|stubGlobal)|\bprocess\.(on\b|once|memoryUsage)|\bsetDefault|\bmock\.timers/;

const isTestCode = (file: string): boolean => /^test\/|\/testing\//.test(file);

/** Whether the file, or test code that it imports, imports a way to start a node or a process. */
function startsSomething(file: string, seen = new Set<string>()): boolean {
  if (seen.has(file)) return false;
  seen.add(file);
  const imports = readFileSync(file, 'utf8').matchAll(/^import (?!type)[^;]*?'([^']+)';/gm);
  return imports
    .map(([, name]) => (name!.startsWith('.') ? join(dirname(file), name!) : name!))
    .some((name) => STARTERS.includes(name) || (isTestCode(name) && startsSomething(name, seen)));
}

test('a test that starts nodes or processes has the suffix .real.test.ts', () => {
  const others = TESTS.filter((file) => !/\.(real|isolated|tool)\.test\.ts$/.test(file));
  expect(others.filter((file) => startsSomething(file))).toEqual([QUICK_CLUSTER_TEST]);
});

test('a test that changes or measures its process has the suffix .isolated.test.ts', () => {
  const sharing = TESTS.filter((file) => !file.endsWith('.isolated.test.ts'));
  expect(sharing.filter((file) => TOUCHES_PROCESS.test(readFileSync(file, 'utf8')))).toEqual([]);
});
