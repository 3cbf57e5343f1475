/** The combined result of many seeds when some fail. The runs are faked. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { reportWithoutRun, type SeedReport } from './report.ts';
import { runSim } from './testing/captured.ts';

const SEED_MS = 10_000;
const verdicts = new Map<string, SeedReport['verdict']>();
const gaveUpIn = new Set<string>();

vi.mock('./pool.ts', () => ({
  runSeeds: async function* (seeds: Iterator<string>) {
    for (let next = seeds.next(); next.done !== true; next = seeds.next()) {
      vi.setSystemTime(Date.now() + SEED_MS);
      const verdict = verdicts.get(next.value) ?? 'pass';
      const report = reportWithoutRun(next.value, 'undecided', 'made up');
      const gaveUp = gaveUpIn.has(next.value) ? 'key k: undecided' : null;
      yield { ...report, verdict, gaveUp, checker: verdict === 'violation' ? 'liveness' : null };
    }
  },
}));

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'], now: 7 }));

afterEach(() => {
  verdicts.clear();
  gaveUpIn.clear();
  vi.useRealTimers();
});

const sim = (...args: readonly string[]) => runSim('--seeds', '1..6', ...args);

test('all pass: exit 0', async () => {
  const { exitCode, json } = await sim();
  expect(exitCode).toBe(0);
  expect(json).toMatchObject({ passed: 6, failed: [] });
});

test('stops at the first failure: exit 10, seed, checker and replay command', async () => {
  verdicts.set('2', 'violation').set('5', 'violation');
  const { exitCode, json, text } = await sim();
  expect(exitCode).toBe(10);
  expect(json).toMatchObject({ passed: 1, failed: [2] });
  expect(text).toContain('seed 2  liveness');
  expect(text).toContain('npm run sim -- --seed 2');
});

test('--keep-going goes on, and lists all that failed', async () => {
  verdicts.set('2', 'violation').set('5', 'violation');
  const { exitCode, json } = await sim('--keep-going');
  expect(exitCode).toBe(10);
  expect(json).toMatchObject({ passed: 4, failed: [2, 5] });
});

test('an undecided run exits with 11, unless another is a violation', async () => {
  verdicts.set('2', 'undecided');
  expect((await sim('--keep-going')).exitCode).toBe(11);
  verdicts.set('4', 'violation');
  expect((await sim('--keep-going')).exitCode).toBe(10);
  verdicts.set('6', 'undecided');
  const { exitCode, json } = await sim('--keep-going');
  expect(exitCode).toBe(10);
  expect(json).toMatchObject({ passed: 3, failed: [2, 4, 6] });
});

test('a linearizability search that gives up is reported, and exits with 11 unless that is rare', async () => {
  gaveUpIn.add('2');
  const once = await sim();
  expect(once).toMatchObject({ exitCode: 0, json: { passed: 6, gaveUp: [2] } });
  expect(once.text).toContain('gave up at key k: undecided');
  gaveUpIn.add('5');
  const twice = await sim();
  expect(twice.exitCode).toBe(11);
  expect(twice.text).toContain('gave up in 2 of 6 runs, but may in only 1');
  expect((await runSim('--seeds', '1..50')).exitCode).toBe(0);
  verdicts.set('6', 'violation');
  expect((await sim()).exitCode).toBe(10);
});

test('--twice is for many seeds as well, and not with --story', async () => {
  expect((await sim('--twice')).json).toMatchObject({ passed: 6 });
  await expect(sim('--twice', '--story')).rejects.toThrow('for one --seed');
});

test('a timed search starts no seed after its time, and names the seeds that ran', async () => {
  const { json, text } = await runSim('--seconds', '25', '--from', '40');
  expect(json).toMatchObject({ passed: 3, firstSeed: 40, lastSeed: 42 });
  expect(text).toContain('ran --seeds 40..42');
  verdicts.set('41', 'violation');
  const failing = await runSim('--minutes', '1', '--from', '40');
  expect(failing.json).toMatchObject({ passed: 1, failed: [41], lastSeed: 41 });
});

test('a timed search prints the first seed that it takes from the clock', async () => {
  const { json, text } = await runSim('--minutes', '1');
  expect(text).toMatch(/^seeds from 700000, for 60 s/);
  expect(json).toMatchObject({ passed: 6, firstSeed: 700_000, lastSeed: 700_005 });
});

test('a timed search ends at the largest seed', async () => {
  const { json } = await runSim('--seconds', '60', '--from', '0xffffffffffffffff');
  expect(json).toMatchObject({ passed: 1, lastSeed: '18446744073709551615' });
});

test('--from needs a time, and a time excludes a range', async () => {
  await expect(runSim('--from', '1')).rejects.toThrow('--from goes with');
  await expect(sim('--seconds', '1')).rejects.toThrow('not several');
  await expect(runSim('--seconds', '1', '--minutes', '1')).rejects.toThrow('not both');
});
