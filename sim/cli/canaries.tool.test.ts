/** Runs that must fail: one for each way in which a failure is reported, down to the exit code. */
import { expect, test } from 'vitest';
import { runSim } from './testing/captured.ts';

interface Output {
  readonly exitCode: number;
  readonly text: string;
  readonly json: { readonly verdict: string; readonly checker: string | null };
}

const run = (seed: number, canary: string): Promise<Output> =>
  runSim('--seed', `${seed}`, '--mutant', canary, '--json');

/** Returns the first seed that fails this checker. Some never reach the changed code, or fail another first. */
async function fail(canary: string, checker = /./): Promise<Output> {
  for (let seed = 2; seed < 8; seed++) {
    const output = await run(seed, canary);
    if (output.json.verdict !== 'pass' && checker.test(`${output.json.checker}`)) return output;
  }
  throw new Error(`${canary} did not fail`);
}

test.each([
  ['an assertion', 'canary', /^election-safety$/, 'the canary sings'],
  ['an online check', 'canary-online', /^effect-order$/, 'is acknowledged'],
  ["the clients' oracle", 'canary-oracle', /^(client-oracle|program-order)$/, 'lost'],
  ['the linearizability checker', 'canary-linearizable', /^linearizable$/, 'key n'],
  ['the liveness check', 'canary-liveness', /^liveness$/, 'the nodes do not converge'],
  ['the SWIM world', 'canary-swim', /^swim-/, 'seed'],
  ['a purity trap', 'canary-wall', /^internal$/, 'Math.random was used'],
])('a failure seen by %s is a violation: exit 10', async (_, canary, checker, said) => {
  const { exitCode, text, json } = await fail(canary, checker);
  expect(exitCode).toBe(10);
  expect(json.verdict).toBe('violation');
  expect(json.checker).toMatch(checker);
  expect(text).toContain(said);
  expect(text).toContain(`--mutant ${canary}`);
});

test('a run with too little activity is undecided: exit 11', async () => {
  const { exitCode, text, json } = await fail('canary-undecided');
  expect(exitCode).toBe(11);
  expect(json).toMatchObject({ verdict: 'undecided', checker: null });
  expect(text).toContain('too little has happened');
});
