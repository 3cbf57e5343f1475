/** Runs the same seeds on each engine and reports whether they agree. */
import { compareAnswers, comparisonLines, type EngineAnswers } from './compare.ts';
import type { Engine } from './engine.ts';
import type { EngineOrder } from './simulator.ts';

export const EXIT = { equal: 0, usage: 2, differs: 10, missing: 12 } as const;

/** An engine, and what it loads. */
export interface EngineRun {
  readonly engine: Engine;
  readonly module: string;
}

/** Each engine uses one core, so all run at once. */
export function runAll(
  engineRuns: readonly EngineRun[],
  orders: readonly EngineOrder[],
): Promise<EngineAnswers[]> {
  return Promise.all(
    engineRuns.map(async ({ engine, module }) => ({
      engine: engine.name,
      answers: await engine.run(module, orders),
    })),
  );
}

/** Prints the table and returns the exit code. */
export function report(
  results: readonly EngineAnswers[],
  isJson: boolean,
  print: (line: string) => void,
): number {
  const engines = results.map(({ engine }) => engine);
  const runs = compareAnswers(results);
  const differing = runs.filter(({ agrees }) => !agrees);
  const passed = runs.length - differing.length;
  print(`engines  ${engines.join(' | ')}`);
  for (const line of comparisonLines(runs, engines)) print(line);
  print(`${passed} runs equal everywhere, ${differing.length} differ`);
  const failed = differing.map(({ seed, world }) => `${world} ${seed}`);
  if (isJson) print(JSON.stringify({ engines, passed, failed, runs }));
  return differing.length === 0 && passed > 0 ? EXIT.equal : EXIT.differs;
}
