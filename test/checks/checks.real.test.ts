/** The registry in scripts/checks has every check and benchmark, and runs each by its name. */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { BUDGET_MINUTES, type Check, LIST_NAMES, SHARES } from '../../scripts/checks/check.ts';
import { checkNamed, checksOf, shareOf, sizeOf, withBuilds } from '../../scripts/checks/lists.ts';
import { CHECKS } from '../../scripts/checks/registry.ts';
import { stageOf, wordsOf } from '../../scripts/checks/stages.ts';

/** These programs build, generate or start something, and check nothing. */
const TOOLS = [
  'scripts/commands.ts',
  'scripts/pack.mjs',
  'scripts/start.mjs',
  'scripts/test.mjs',
  'test/system/integration/record-contents.ts',
];

const PATH = /[\w./-]+\.(?:ts|mjs|sh|py)\b/g;
const COMMENT = /^\s*(?:\/\/|\/?\*|# ).*$/gm;

const LINES = CHECKS.map((check) => wordsOf(check, 'full').join(' '));
const REGISTERED = LINES.flatMap((line) => line.match(PATH) ?? []);

/** An entry point is a file that no other file imports or starts. Vitest finds its own tests. */
function entryPoints(): string[] {
  const files = globSync('{bench,scripts,test/system,ui/test}/**/*.{ts,mjs,sh,py}').filter(
    (file) => file.startsWith('ui/') || !file.endsWith('.test.ts'),
  );
  const used = files.flatMap((file) => {
    if (file === 'scripts/checks/registry.ts') return [];
    const paths = readFileSync(file, 'utf8').replace(COMMENT, '').match(PATH) ?? [];
    return paths.flatMap((path) => [path, join(dirname(file), path)]).filter((it) => it !== file);
  });
  return files.filter((file) => !used.includes(file) && !file.includes('/testing/')).sort();
}

test('every entry point has a row in scripts/checks/registry.ts, or is a known tool', () => {
  expect(entryPoints().filter((file) => !REGISTERED.includes(file))).toEqual(TOOLS);
});

test('every command of bench/main.ts has a row', () => {
  const source = readFileSync('bench/main.ts', 'utf8');
  const parts = [...source.matchAll(/\.command\('([\w-]+)'/g)].map(([, part]) => part);
  const words = LINES.filter((it) => it.includes('bench/main.ts')).flatMap((it) => it.split(' '));
  expect(parts.length).toBeGreaterThan(1);
  expect(words).toEqual(expect.arrayContaining(parts));
});

test("CI runs every project of Vitest's configuration", () => {
  const projects = readFileSync('vitest.config.ts', 'utf8').match(/(?<=\bname: ')\w+/g)!;
  const run = checksOf('ci').flatMap((check) =>
    wordsOf(check, 'short').filter((_, at, words) => words[at - 1] === '--project'),
  );
  expect(run.sort()).toEqual(projects.sort());
});

test('no system test waits at its top level once it has declared a test', () => {
  // The runner would end when the tests so far have ended, and drop the later ones.
  const late = /^(?:systemTest|sideBySide|describe|for )[\s\S]*^(?:await |const .* = await )/m;
  const files = globSync('test/system/**/*.system.ts');
  expect(files.filter((file) => late.test(readFileSync(file, 'utf8')))).toEqual([]);
});

test('each row has a name of its own, and names only files that exist', () => {
  const names = [...LIST_NAMES, ...CHECKS.map(({ name }) => name)];
  expect(names).toEqual([...new Set(names)]);
  expect(REGISTERED.filter((file) => !existsSync(file))).toEqual([]);
});

const namesOf = (checks: readonly Check[]): string[] => checks.map(({ name }) => name);
const RUNS = [
  ...LIST_NAMES.filter((list) => list !== 'ci').map((list) => [list, checksOf(list)] as const),
  ...SHARES.map((share) => ['ci', checksOf('ci', share)] as const),
];

test.each(RUNS)('in the list %s, a check waits only for an earlier one', (_list, checks) => {
  const stuck = checks.filter(
    ({ after }, at) => after !== undefined && !namesOf(checks.slice(0, at)).includes(after),
  );
  expect(stuck).toEqual([]);
});

test.each(RUNS.filter(([list]) => list in BUDGET_MINUTES))(
  'the budgets of its checks fit into the budget of the list %s',
  (list, checks) => {
    // A check that this machine would skip counts too.
    const stages = checks.map(({ needs: _, ...check }) => stageOf(check, sizeOf(list)));
    const secondsOf = (turn: string): number =>
      stages.filter((it) => it.turn === turn).reduce((sum, it) => sum + it.budgetSeconds!, 0);
    // The stages of the first turn have a core each. Later the foreground takes at least one.
    const middle = Math.max(secondsOf('alone'), (secondsOf('alone') + secondsOf('background')) / 2);
    const minutes = (secondsOf('shared') / 2 + middle + secondsOf('last')) / 60;
    expect(minutes).toBeLessThanOrEqual(BUDGET_MINUTES[list]!);
  },
);

test('every share of CI has the unit tests, the seeds, the mutants, and what users rely on most', () => {
  const features = ['redelivery', 'memory-limit', 'cold-redis', 'logins', 'peer-secret'];
  const always = [...namesOf(checksOf('test')), 'mutants', 'integration', 'redis', ...features];
  for (const share of SHARES) {
    expect(namesOf(checksOf('ci', share))).toEqual(expect.arrayContaining(always));
  }
});

test('the list full runs every seed that its hunt of mutants trusts to pass', () => {
  const rangeOf = (name: string, flag: string): number[] => {
    const words = wordsOf(checksOf('full').find((it) => it.name === name)!, 'full');
    return words[words.indexOf(flag) + 1]!.split('..').map(Number);
  };
  const [early, late] = [rangeOf('first-seed', '--seeds'), rangeOf('simulator', '--seeds')];
  expect(late[0]).toBe(early[1]! + 1);
  expect(rangeOf('mutants', '--passing')).toEqual([early[0], late[1]]);
});

test('the hashes of commits reach every share', () => {
  const shares = SHARES.map((_, at) => shareOf(`2a6426e${at}`.padEnd(40, 'f')));
  expect(shares.sort()).toEqual([...SHARES]);
});

test('a search has its budget of time in the full size, unless another is chosen', () => {
  const line = (name: string, seconds?: number): string =>
    wordsOf(checkNamed(name)!, 'full', seconds === undefined ? {} : { seconds }).join(' ');
  expect(line('new-seeds')).toMatch(/ --seconds \d+$/);
  expect(line('new-seeds', 7)).toMatch(/ --seconds 7$/);
  expect(line('limits', 7)).toMatch(/^APEX_TEST_SIZE=full APEX_TEST_SECONDS=7 node /);
});

test('a named check runs in the chosen size, after the build that it uses', () => {
  const checks = withBuilds([checkNamed('members')!, checkNamed('clients')!]);
  expect(namesOf(checks)).toEqual(['clients-build', 'members', 'clients']);
  const { command } = stageOf(checkNamed('dashboard')!, 'full', { only: 'two words' });
  expect(command[1]).toBe('APEX_UI_KEYS=1000000');
  expect(command).toContain('--test-name-pattern=two words');
});

test.each([
  ['file-sizes', 0, /file-sizes +\d+\.\d s +\d+ s of CPU\n[\s\S]*1 passed, 0 failed\n$/],
  ['--list --full', 0, /^storms +ci\/\d full endless +APEX_TEST_SIZE=full node /m],
  ['poison --only nosuch', 1, /No test has run[\s\S]*0 passed, 1 failed\n$/],
  ['file-sizes nosuch', 2, /^error: there is no check "nosuch"/],
  ['ci file-sizes', 2, /^error: "ci" is a list/],
  ['ci --share 0', 2, /The shares are 1, /],
  ['test --share 1', 2, /^error: --share has no effect on the list test/],
  ['lint --only x', 2, /^error: --only has no effect on lint/],
  ['', 2, /Usage: /],
])('npm run check -- %s exits with %i', (line, status, output) => {
  const args = ['scripts/checks/main.ts', ...(line.match(/\S+/g) ?? [])];
  const ran = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(ran.stdout + ran.stderr).toMatch(output);
  expect(ran.status).toBe(status);
});

test('the list ends quietly when its reader has gone', () => {
  const line = '"$0" scripts/checks/main.ts --list | true';
  expect(spawnSync('sh', ['-c', line, process.execPath], { encoding: 'utf8' }).stderr).toBe('');
});
