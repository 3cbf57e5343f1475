import { defineConfig } from 'vitest/config';

import { mutantPlugin } from './sim/cli/mutant-plugin.ts';

// Worker threads start faster than processes, and the machines share no state.
// Two workers, because the test suite's time budget assumes two cores (docs/hacking.md).
const { MUTANT } = process.env;

export default defineConfig({
  // MUTANT=id injects a known bug into the tests (docs/simulator.md).
  plugins: [mutantPlugin(MUTANT)],
  test: {
    include: ['{src,sim,bench,test,deploy,ui/src,clients/js}/**/*.test.ts'],
    pool: 'threads',
    maxWorkers: 2,
    // Only catches hangs: a shared machine may be ten times slower.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    passWithNoTests: false,
    cache: false,
  },
});
