import { join } from 'node:path';

import { defaultExclude, defineConfig } from 'vitest/config';

import { mutantPlugin } from './sim/cli/mutant-plugin.ts';

const { MUTANT } = process.env;

const ALL = ['{src,sim,bench,test,deploy,ui/src,clients/js}/**/*.test.ts'];
/** These open no socket, start no process and mock no module. */
const MACHINES = [
  'src/{base,core,lua,node}/**/*.test.ts',
  'sim/{budgets,check,mutants,run,scenarios,swim,world}/**/*.test.ts',
];

/** Slow tests of the developers' own tools. Only `npm run ci` runs them. */
const TOOLS = [
  'bench/{memory,path,latency/latency}.test.ts',
  'sim/cli/{canaries,kills,main,twice}.test.ts',
  'test/{bootstrap,dev-run,engines,pure-types,release,scenarios,static-launcher,deploy/bench-graph}.test.ts',
];

/** For the processes that tests start. bin/kv uses the same folder. */
const env = { NODE_COMPILE_CACHE: join(import.meta.dirname, 'node_modules/.cache/kv') };

export default defineConfig({
  // MUTANT=id injects a known bug into the tests (docs/simulator.md).
  plugins: [mutantPlugin(MUTANT)],
  test: {
    // Threads start faster than processes. The time budget assumes two cores (docs/hacking.md).
    pool: 'threads',
    maxWorkers: 2,
    // Only catches hangs: a shared machine may be ten times slower.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    passWithNoTests: false,
    cache: false,
    projects: [
      {
        extends: true,
        test: {
          name: 'machines',
          include: MACHINES,
          // A thread loads and optimizes the sources once, for all of its files.
          isolate: false,
          restoreMocks: true,
          // Node loads them itself, because Vite makes each use of an import a call. Mutants need Vite.
          experimental: { viteModuleRunner: Boolean(MUTANT), nodeLoader: false },
        },
      },
      {
        extends: true,
        test: {
          name: 'isolated',
          include: ALL,
          exclude: [...defaultExclude, ...MACHINES, ...TOOLS],
          env,
        },
      },
      { extends: true, test: { name: 'tools', include: TOOLS, env } },
    ],
  },
});
