import { describe, expect, test } from 'vitest';
import { same } from './check.ts';
import { frameChecks } from './frames.ts';
import { logChecks } from './log.ts';
import { scriptChecks } from './scripts.ts';
import { parseReport } from './simulator.ts';
import { vectorChecks } from './vectors.ts';

const checks = [...vectorChecks, ...frameChecks, ...logChecks, ...scriptChecks];

test.each(checks.map(({ claim, run }) => [claim, run] as const))('%s', async (_, run) => {
  await run();
});

test('a failed check reports both values', () => {
  expect(() => same([1, 2], [1, 3], 'the rows')).toThrow('the rows: found [1,2], expected [1,3]');
});

describe("the simulator's report", () => {
  test('is its last line', () => {
    const passed = { passed: 20, failed: 0, detail: '' };
    expect(parseReport('seed 1\n{"passed":20,"failed":[]}\n', '')).toEqual(passed);
    expect(parseReport('{"passed":18,"failed":[3,"0x7"]}\n', '')).toEqual({
      passed: 18,
      failed: 2,
      detail: 'seeds 3, 0x7; see kv sim --seed N',
    });
  });

  test('is one failure when there is none', () => {
    expect(parseReport('', 'it broke\n')).toMatchObject({ passed: 0, failed: 1 });
    expect(parseReport('', 'it broke\n').detail).toContain('it broke');
  });
});
