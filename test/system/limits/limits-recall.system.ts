/** Checks that the search finds each known fault when its fix is taken out, and nothing with the fix. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe } from 'node:test';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import type { Started } from '../harness/programs.ts';
import { KNOWN_FAULTS, RECORDED_LEVEL } from './known-faults.ts';

/** A fix can only be taken out of a new process. */
function search(fixture: Fixture, seed: number, without = ''): Started {
  const one = { APEX_TEST_SIZE: 'full', APEX_TEST_SEED: `${seed}`, APEX_TEST_SECONDS: '0' };
  const recorded = { APEX_TEST_LEVEL: `${RECORDED_LEVEL}`, APEX_TEST_WITHOUT: without };
  const env = { ...one, ...recorded, NODE_TEST_CONTEXT: undefined };
  const file = join(import.meta.dirname, 'limits.system.ts');
  return fixture.start([process.execPath, '--test-force-exit', file], { env });
}

describe('recorded seeds', { concurrency: 2 }, () => {
  for (const { id, seed, finding } of KNOWN_FAULTS) {
    systemTest(`${id}: seed ${seed} finds it`, async (fixture) => {
      const started = search(fixture, seed, id);
      const advice = 'If the draws have changed, known-faults.ts says how to find another seed.';
      assert((await started.ended) === 1 && finding.test(started.stdout), started.output + advice);
    });
  }
  for (const seed of new Set(KNOWN_FAULTS.map((it) => it.seed))) {
    systemTest(`fixed: seed ${seed} finds nothing with all fixes`, async (fixture) => {
      await search(fixture, seed).succeed();
    });
  }
});
