/** docs/internals/formats/levels.md lists the capabilities of each level. `vitest run -u` on this file rewrites the list. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FEATURE_LEVEL_MAX, SINCE } from '../../src/core/capabilities.ts';

const ROOT = join(import.meta.dirname, '../..');
const PAGE = join(ROOT, 'docs/internals/formats/levels.md');

/** By level: the first release that has it. The releases before 0.7.0 are named by their commits. */
const FIRST_IN = [
  '',
  'ed10ee5',
  'ed10ee5',
  '199d320',
  '9fba6f63',
  'f759585b',
  '2a6426e5',
  '0.7.0',
  '0.8.0',
  '0.9.0',
];
const FIRST_LEVEL =
  'GET, SET, DEL, APPEND and the integer counters, each with one key and no options. Compare-and-swap. Sessions.';

test('the manual lists every capability under its level', async () => {
  const source = readFileSync(join(ROOT, 'src/core/capabilities.ts'), 'utf8');
  const described = [...source.matchAll(/^ {2}\/\*\* (.*) \*\/\n {2}(\w+): (\d+),$/gm)];
  expect(described.map(([, , name]) => name)).toEqual(Object.keys(SINCE));
  let table = '| level | first in | adds |\n|---|---|---|\n';
  for (let level = 1; level <= FEATURE_LEVEL_MAX; level++) {
    const texts = described.filter((it) => Number(it[3]) === level).map(([, text]) => text);
    const adds = level === 1 ? FIRST_LEVEL : texts.join(' ');
    table += `| ${level} | ${FIRST_IN[level] ?? 'not yet released'} | ${adds} |\n`;
  }
  const page = readFileSync(PAGE, 'utf8').replace(
    /^\| level \| first in .*?\n(?=\n)/ms,
    () => table,
  );
  await expect(page).toMatchFileSnapshot(PAGE);
});

test('the linter rejects a feature level that is compared with a number', () => {
  const tree = mkdtempSync(join(tmpdir(), 'apex-lint-'));
  onTestFinished(() => rmSync(tree, { recursive: true }));
  for (const it of ['biome.json', 'scripts/lint'])
    cpSync(join(ROOT, it), join(tree, it), { recursive: true });
  const lines = [
    'level >= SINCE.geo;',
    'level > 0;',
    'keys.level >= 6;',
    'server.level() < 5;',
    '(settings?.featureLevel ?? 0) >= 7;',
  ];
  mkdirSync(join(tree, 'src'));
  writeFileSync(join(tree, 'src/asks.ts'), lines.join('\n'));
  const words = ['lint', '--vcs-enabled=false', '--reporter=github', 'src'];
  const { stdout } = spawnSync(join(ROOT, 'node_modules/.bin/biome'), words, {
    cwd: tree,
    encoding: 'utf8',
  });
  const rejected = [...stdout.matchAll(/,line=(\d+),.*with a capability/g)].map(([, line]) =>
    Number(line),
  );
  expect(rejected).toEqual([3, 4, 5]);
});
