/** A thread that runs the seeds it is given, one after another, with or without a mutant. */
import { enableCompileCache, flushCompileCache } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { findMutant } from '../mutants/catalogue.ts';
import { loadMutant } from './mutant-loader.ts';
import type { RunSpec } from './report.ts';

export interface WorkerTask {
  readonly mutant: string | null;
}

export interface WorkerOrder {
  readonly seed: string;
  readonly spec: RunSpec;
  /** Extra output besides the report. */
  readonly view: 'none' | 'story' | 'twice';
}

const { mutant } = workerData as WorkerTask;
// Each thread loads the sources itself. The cache halves that time.
enableCompileCache();
if (mutant !== null) loadMutant(findMutant(mutant)!);
// Import only after the mutant's load hook is installed.
const { NO_OBSERVERS, runOne } = await import('./run-one.ts');
const { runWithStory } = await import('./run-story.ts');
const { runTwiceHere } = await import('./compare-runs.ts');

const RUNNERS = {
  none: (seed: string, spec: RunSpec) => runOne(seed, spec, NO_OBSERVERS),
  story: runWithStory,
  twice: runTwiceHere,
};

let isCached = false;

parentPort!.on('message', ({ seed, spec, view }: WorkerOrder) => {
  parentPort!.postMessage(RUNNERS[view](seed, spec));
  // A terminated thread does not save the cache, so save it now that most code is compiled.
  if (!isCached) flushCompileCache();
  isCached = true;
});
