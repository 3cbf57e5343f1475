/**
 * Runs scenario tests, with or without a mutant.
 *
 * Starting Vitest costs more than most scenarios, so one instance serves many runs. Each run gets a
 * new worker, which loads the sources with that run's mutant (test/testing/mutant.ts).
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createVitest, type TestModule, type Vitest } from 'vitest/node';
import { literalOf, ROOT, type Scenario } from './index.ts';

/** A mutant can make a test hang. A run without one has many scenarios, and needs longer. */
const WALL_MS_MAX = 300_000;
const FOLDER = fileURLToPath(ROOT);

/** The outcome of a scenario's tests; `missing`: no test has that title. */
export type Outcome = 'passes' | 'fails' | 'missing' | 'endless';

/** It uses one core. The caller closes it. */
export const startVitest = (): Promise<Vitest> =>
  createVitest({
    root: FOLDER,
    project: ['quick', 'long'],
    watch: false,
    maxWorkers: 1,
    reporters: [{}],
  });

/** Outcomes in the order of `scenarios`. An instance of Vitest does one run at a time. */
export async function runScenarios(
  vitest: Vitest,
  scenarios: readonly Scenario[],
  mutant: string | null,
): Promise<Outcome[]> {
  const modules = await runTests(vitest, scenarios, mutant);
  if (modules === null) return scenarios.map(() => 'endless');
  return scenarios.map(({ file, title }) => {
    const states = modules
      .filter(({ moduleId }) => moduleId === join(FOLDER, file))
      .flatMap(({ children }) => [...children.allTests()])
      .filter(({ fullName }) => fullName.includes(literalOf(title)))
      .map((test) => test.result().state);
    if (states.includes('failed')) return 'fails';
    return states.includes('passed') ? 'passes' : 'missing';
  });
}

/** Returns null on timeout. */
async function runTests(
  vitest: Vitest,
  scenarios: readonly Scenario[],
  mutant: string | null,
): Promise<TestModule[] | null> {
  const files = new Set(scenarios.map(({ file }) => join(FOLDER, file)));
  const all = await vitest.globTestSpecifications();
  for (const project of vitest.projects) project.provide('mutant', mutant ?? '');
  vitest.setGlobalTestNamePattern(
    scenarios.map(({ title }) => escaped(literalOf(title))).join('|'),
  );
  let isLate = false;
  const giveUp = (): void => {
    isLate = true;
    // The first call asks the worker to stop. A second one ends a worker that is stuck in a loop.
    void vitest.cancelCurrentRun('keyboard-input');
    void vitest.cancelCurrentRun('keyboard-input');
  };
  const timer = setTimeout(giveUp, mutant === null ? 10 * WALL_MS_MAX : WALL_MS_MAX);
  try {
    const wanted = all.filter(({ moduleId }) => files.has(moduleId));
    const { testModules } = await vitest.runTestSpecifications(wanted);
    return isLate ? null : testModules;
  } finally {
    clearTimeout(timer);
  }
}

const escaped = (text: string): string => text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
