/**
 * One property for all tools that copy a cluster: status 0 means that the copy is whole (judge.ts).
 *
 * A seed draws a store from the features of apply's list, and sends it down one route while clients
 * write. It also draws the target's limits and what users do meanwhile (hazards.ts).
 * The nodes run in this process, and both they and the tools have small limits (edits.ts).
 * A seed repeats its store and its choices, but not the moments at which its writes meet the tools.
 *
 * - APEX_TEST_SEED runs that seed alone.
 * - APEX_TEST_SEEDS=N runs N seeds in a row, from that one or from a new one in the full size.
 * - APEX_TEST_TRACE=1 prints every command of `kv` with its output.
 * - APEX_TEST_MUTANT=NAME inserts a mutant of edits.ts.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { ROOT } from '../../../sim/cli/core-hash.ts';
import { mutate } from '../../../sim/mutants/mutant.ts';
import { systemTest } from '../harness/fixture.ts';
import { chooseSeed, IS_SHORT, sized } from '../harness/size.ts';
import { COPY_MUTANTS, loadEdits } from './edits.ts';
import { closeShells } from './shell.ts';

const { APEX_TEST_SEED, APEX_TEST_SEEDS } = process.env;

enableCompileCache();
// The edits must be in place before the product's modules load.
loadEdits();
const { demandGenerators, QUICK_SEEDS, runSeeds, THOROUGH_SEEDS } = await import('./seeds.ts');

systemTest('generators: every feature has one', async () => demandGenerators());

systemTest('edits: each mutant fits the sources', async () => {
  for (const mutant of COPY_MUTANTS) {
    for (const { file } of mutant.edits)
      mutate(mutant, file, readFileSync(new URL(file, ROOT), 'utf8'));
  }
});

systemTest('property: status 0 means that the copy is whole', async ({ defer }) => {
  defer(closeShells);
  if (IS_SHORT && !APEX_TEST_SEED && !APEX_TEST_SEEDS) return await runSeeds(QUICK_SEEDS);
  const length = Number(APEX_TEST_SEEDS || (APEX_TEST_SEED ? 1 : sized(1, THOROUGH_SEEDS, 1000)));
  const first = chooseSeed(0);
  await runSeeds(Array.from({ length }, (_, at) => first + at));
});

for (const { id, seed, finding } of COPY_MUTANTS) {
  systemTest(
    `mutants: ${id} is caught`,
    async (fixture) => {
      const one = { APEX_TEST_SIZE: 'short', APEX_TEST_SEED: `${seed}`, APEX_TEST_SEEDS: '1' };
      const env = { ...one, APEX_TEST_MUTANT: id, NODE_TEST_CONTEXT: undefined };
      const started = fixture.start([process.execPath, '--test-force-exit', import.meta.filename], {
        env,
      });
      assert((await started.ended) === 1 && finding.test(started.stdout), started.output);
    },
    { from: 'full' },
  );
}
