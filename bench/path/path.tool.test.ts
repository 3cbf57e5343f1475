/** Runs every step of the path benchmark on a tiny store. */
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { pathTable } from './report.ts';
import { runPath } from './run.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const LOAD = { connections: 2, pipeline: 8, keys: 64, valueBytes: 10, isSequential: false };

/** Each batch arrives in one turn and no turn is idle, so these counts are exact. */
test.each([
  ['get', 1, 1],
  ['stale', 1, 1],
  ['put', 1, 2],
  ['mset of 10', 1, 2],
  ['scan of 10', 1, 1],
  ['get', 3, 2],
  ['put', 3, 3],
] as const)('a batch of %s on %i nodes takes its leader %i turns', async (kind, nodes, turns) => {
  const shape = { ...LOAD, kind };
  const trees = nodes === 1 ? [ROOT, ROOT] : [ROOT];
  const finding = await runPath({ trees, nodes, shape, rounds: 2, operations: 320 });
  expect(finding.turnsPerBatch).toBe(turns);
  expect(finding.runs.map(({ length }) => length)).toEqual(trees.map(() => 2));
  // The kernel counts CPU time in steps, so a tiny round may show none, and then has no ratio.
  if (finding.runs.flat().every((nanoseconds) => nanoseconds > 0)) {
    expect(finding.ratio === null).toBe(trees.length === 1);
  }
  expect(finding).toMatchObject({ nodes, shape: { kind } });
  expect(pathTable([finding])).toContain(kind.toUpperCase());
});
