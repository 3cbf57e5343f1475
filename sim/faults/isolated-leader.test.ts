import { expect, test } from 'vitest';
import { type NodeId, nodeId } from '../../src/base/units.ts';
import { Streams } from '../world/streams.ts';
import type { World } from '../world/world.ts';
import { eclipse } from './isolated-leader.ts';

/** Runs the fault once, and records each step with its time. */
function run(seed: string, leader: NodeId | null): string[] {
  const steps: string[] = [];
  let nowMs = 0;
  const record = (what: string): void => void steps.push(`${nowMs} ${what}`);
  const world = {
    faults: { count: () => record('counted') },
    net: { isolate: () => record('cut off'), heal: () => record('healed') },
    process: () => ({ pause: (forUs: number) => record(`frozen for ${forUs / 1_000}`) }),
  } as unknown as World;
  eclipse(new Streams(seed).stream('eclipse'), {
    world,
    leader,
    healMs: 500,
    watch: (node, spanMs) => record(`${node} watched for ${spanMs}`),
    after: (delayMs, act) => {
      nowMs = delayMs;
      act();
    },
  });
  return steps;
}

test('the reader connects before the leader is isolated, and the leader resumes while isolated', () => {
  const runs = Array.from({ length: 20 }, (_, at) => run(`${at}`, nodeId(2)));
  for (const steps of runs) {
    const spanMs = Number(/watched for (\d+)/.exec(steps[1]!)![1]);
    expect(steps[2]).toBe('30 cut off');
    const frozen = steps.find((line) => line.includes('frozen'));
    if (frozen !== undefined) expect(frozen).toBe(`30 frozen for ${spanMs - 30}`);
    expect(steps.at(-1)).toMatch(/healed$/);
    expect(Number(steps.at(-1)!.split(' ')[0])).toBeGreaterThan(spanMs);
  }
  const frozen = runs.filter((steps) => steps.some((line) => line.includes('frozen')));
  expect(frozen.length).toBeGreaterThan(0);
  expect(frozen.length).toBeLessThan(runs.length);
});

test('nothing happens without a leader', () => {
  expect(run('1', null)).toEqual([]);
});
