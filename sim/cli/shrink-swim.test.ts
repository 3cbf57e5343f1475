import { expect, test } from 'vitest';
import { WHOLE_SCHEDULE } from '../run/schedule.ts';
import { type RunSpec, reportWithoutRun, type SeedReport } from './report.ts';
import { shrinkSwim } from './shrink-swim.ts';

const SPEC: RunSpec = {
  world: 'swim',
  nodes: null,
  groups: null,
  faults: null,
  schedule: WHOLE_SCHEDULE,
};

/** A fake run of at most 20 members, and the checker that fails in it. */
function shrunk(failing: (spec: RunSpec) => string | null) {
  const tryOne = async (spec: RunSpec): Promise<SeedReport> => {
    const checker = failing(spec);
    const safetyMs = spec.schedule.safetyMs ?? 1_000;
    const shape = {
      nodes: spec.nodes ?? 20,
      clients: 0,
      keys: 0,
      workloads: [],
      features: [],
      safetyMs,
    };
    const verdict = checker === null ? 'pass' : 'violation';
    return { ...reportWithoutRun('1', 'violation', 'x'), verdict, checker, shape };
  };
  return tryOne(SPEC).then((failed) => shrinkSwim(failed, SPEC, tryOne, () => {}));
}

test('removes members, chaos and faults that the failure does not need', async () => {
  const { spec } = await shrunk(({ nodes, schedule: { off, safetyMs } }) => {
    const isEnough = (nodes ?? 20) >= 5 && (safetyMs ?? 1_000) >= 150 && !off.includes('loss');
    return isEnough ? 'swim-bounds' : null;
  });
  expect(spec.nodes).toBe(5);
  expect(spec.schedule.safetyMs).toBe(160);
  expect(spec.schedule.off).toContain('crash');
  expect(spec.schedule.off).not.toContain('loss');
});

test('ignores failures of other checkers', async () => {
  const { spec, report } = await shrunk(({ nodes }) => {
    return (nodes ?? 20) < 8 ? 'swim-accuracy' : 'swim-bounds';
  });
  expect([spec.nodes, report.checker]).toEqual([8, 'swim-bounds']);
});
