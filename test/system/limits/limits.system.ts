/**
 * A seeded search for requests that stop a node, or that store what cannot be deleted or restored.
 * The simulator cannot find those, because its values are small and its memory is free.
 *
 * The short size has fixed seeds, and no requests with up to a million keys or elements.
 *
 * - APEX_TEST_STEPS=3,17 runs only these steps of a seed.
 * - APEX_TEST_LEVEL=6 draws no higher feature level.
 * - APEX_TEST_TRACE=1 prints every step and its error.
 * - APEX_TEST_WITHOUT=NAME takes out the fix of a fault in known-faults.ts.
 */
import assert from 'node:assert/strict';
import { enableCompileCache } from 'node:module';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { systemTest } from '../harness/fixture.ts';
import { chooseSeed, SEARCH_SECONDS, SIZE } from '../harness/size.ts';
import { takeOut } from './known-faults.ts';

const FIRST_SEED = 2;
const SEEDS = 8;

const { APEX_TEST_LEVEL, APEX_TEST_STEPS, APEX_TEST_TRACE, APEX_TEST_WITHOUT } = process.env;

systemTest(
  'search: no request stops a node, or stores what cannot be deleted or restored',
  async ({ defer }) => {
    assert.match(APEX_TEST_STEPS || '1', /^\d+(,\d+)*$/, 'APEX_TEST_STEPS must look like 3,17.');
    const without = APEX_TEST_WITHOUT || null;
    enableCompileCache();
    // The fix must be out before the modules of the store and of backups load.
    takeOut(without);
    const { closeSubject, search } = await import('./search.ts');
    defer(closeSubject);
    const failed = await search({
      firstSeed: chooseSeed(FIRST_SEED),
      seedsMax: SEARCH_SECONDS === null ? SEEDS : Infinity,
      seconds: SEARCH_SECONDS ?? Infinity,
      steps: APEX_TEST_STEPS ? new Set(APEX_TEST_STEPS.split(',').map(Number)) : null,
      isTraced: Boolean(APEX_TEST_TRACE),
      isShort: SIZE === 'short',
      levelMax: Number(APEX_TEST_LEVEL || FEATURE_LEVEL_MAX),
      without,
    });
    assert(failed.length === 0, `These seeds have a finding: ${failed.join(', ')}.`);
  },
);
