/**
 * The name of a test file says where it runs. test/tree/suffixes.test.ts checks the names.
 *
 * - `X.test.ts` is quick, and starts no node and no process. `npm test` runs only these.
 * - `X.long.test.ts` is slow, and opens no socket. So is every file in `sim/scenarios`.
 * - `X.real.test.ts` starts nodes or processes.
 * - `X.isolated.test.ts` changes or measures its process, and so gets a new one.
 * - `X.tool.test.ts` is a slow test of the developers' own tools.
 */
import { join } from 'node:path';

import { defaultExclude, defineConfig } from 'vitest/config';

const { MUTANT = '' } = process.env;

const named = (suffix: string): string =>
  `{src,sim,bench,test,deploy,ui/src,clients/js}/**/*${suffix}`;
const SCENARIOS = 'sim/scenarios/**/*.test.ts';

const SHARED_WORKERS = {
  // A worker loads and optimizes the sources once, for all of its files.
  isolate: false,
  setupFiles: ['test/testing/shared-worker.ts'],
};

export default defineConfig({
  test: {
    // Node loads the sources itself, because Vite makes each use of an import a call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // For the workers, and the processes that tests start. bin/kv uses the same folder.
    env: { NODE_COMPILE_CACHE: join(import.meta.dirname, 'node_modules/.cache/kv') },
    // MUTANT=id injects a known bug into the tests (docs/internals/testing.md#the-simulator).
    provide: { mutant: MUTANT },
    // Threads would share their descriptors. While one starts a program, the child holds a copy
    // of each. A port that another test has just closed would still accept connections.
    pool: 'forks',
    // The time budget assumes two cores (docs/internals/testing.md).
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
          name: 'quick',
          include: [named('.test.ts')],
          exclude: [...defaultExclude, SCENARIOS, named('.{long,real,isolated,tool}.test.ts')],
          ...SHARED_WORKERS,
          restoreMocks: true,
        },
      },
      {
        extends: true,
        test: {
          name: 'long',
          include: [SCENARIOS, named('.long.test.ts')],
          ...SHARED_WORKERS,
          restoreMocks: true,
          // Threads start faster than processes.
          pool: 'threads',
          // These tests run at a low priority beside other stages, so they may wait long for a core.
          testTimeout: 1_200_000,
          hookTimeout: 1_200_000,
        },
      },
      {
        extends: true,
        test: { name: 'real', include: [named('.real.test.ts')], ...SHARED_WORKERS },
      },
      {
        extends: true,
        test: {
          name: 'isolated',
          include: [named('.isolated.test.ts')],
          setupFiles: ['test/testing/mutant.ts'],
          // `vi.mock` needs Vitest's hooks in Node's loader.
          experimental: { nodeLoader: true },
        },
      },
      {
        extends: true,
        test: { name: 'tool', include: [named('.tool.test.ts')], ...SHARED_WORKERS },
      },
    ],
  },
});
