import { afterEach, expect, test, vi } from 'vitest';
import { Scheduler } from '../world/scheduler.ts';
import { parseRequest } from './arguments.ts';
import { runTwiceHere } from './compare-runs.ts';
import { runSim } from './testing/captured.ts';

interface Output {
  readonly exitCode: number;
  readonly text: string;
  readonly json: {
    readonly twice: string;
    readonly divergence: {
      readonly event: number;
      readonly simulatedMs: number;
      readonly node: number;
      readonly stacks: readonly {
        readonly scheduledBy: string | null;
        readonly decidedBy: string | null;
      }[];
    };
  };
}

afterEach(() => vi.restoreAllMocks());

const LEAK = 'canary-leak';
const SMALL = ['--seed', '2', '--nodes', '3'] as const;

const twice = (...args: readonly string[]): Promise<Output> => runSim(...args, '--twice', '--json');

test('two runs of a sound simulator agree', async () => {
  const { exitCode, text, json } = await twice('--seed', '3', '--world', 'swim', '--nodes', '3');
  expect(exitCode).toBe(0);
  expect(json).toMatchObject({ verdict: 'pass', twice: 'agrees' });
  expect(json.divergence).toBeUndefined();
  expect(text).toContain('the second run was the same');
});

test('a Map that outlives a run is found at the first event that differs, with both stacks', async () => {
  const { exitCode, text, json } = await twice(...SMALL, '--mutant', LEAK);
  expect(exitCode).toBe(10);
  expect(json).toMatchObject({ twice: 'diverges' });
  const { event, simulatedMs, node, stacks } = json.divergence;
  expect(event).toBeGreaterThan(0);
  expect(simulatedMs).toBeGreaterThan(0);
  expect(node).toBeGreaterThanOrEqual(0);
  // A node wakes at a different time, so one of the two events is its timer.
  const scheduled = stacks.map(({ scheduledBy }) => scheduledBy ?? 'unknown');
  expect(scheduled.length).toBe(2);
  expect(scheduled.every((stack) => stack.includes('    at '))).toBe(true);
  expect(scheduled.join('\n')).toContain('planWake');
  expect(text).toContain(`the runs differ from event ${event} on`);
  expect(text.match(/scheduled by/g)?.length).toBe(2);
});

test('if the same event has different output, the stacks point to that output', async () => {
  const { exitCode, text, json } = await twice(...SMALL, '--mutant', 'canary-counter');
  expect(exitCode).toBe(10);
  for (const { decidedBy } of json.divergence.stacks) expect(decidedBy).toContain('sim/world/');
  expect(text.match(/first decided otherwise by/g)?.length).toBe(2);
});

test('a purity trap catches an unseeded random number first', async () => {
  const { exitCode, text } = await twice(...SMALL, '--mutant', 'canary-wall');
  expect(exitCode).toBe(10);
  expect(text).toContain('Math.random was used in a simulated run');
});

test('among many seeds, a seed fails if its two runs differ', () => {
  const spec = parseRequest(['--seed', '3', '--world', 'swim', '--nodes', '3']).spec;
  expect(runTwiceHere('3', spec)).toMatchObject({ verdict: 'pass' });
  let notes = 0;
  const { note } = Scheduler.prototype;
  vi.spyOn(Scheduler.prototype, 'note').mockImplementation(function leaking(this: Scheduler, word) {
    note.call(this, word + notes++);
  });
  const { verdict, checker, message } = runTwiceHere('3', spec);
  expect([verdict, checker]).toEqual(['violation', 'internal']);
  expect(message).toContain('the second run differs from event');
});
