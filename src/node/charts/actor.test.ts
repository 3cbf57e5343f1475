import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { InvariantViolation } from '../../base/assert.ts';
import { ChartActor } from './actor.ts';

const broken = (): never => {
  throw new InvariantViolation('monotonic', 'as expected');
};

describe('a running chart', () => {
  test('follows its transitions and reports its state', () => {
    const inner = { initial: 'one', states: { one: { on: { step: 'two' } }, two: {} } };
    const chart = createMachine({
      initial: 'idle',
      states: { idle: { on: { go: 'busy' } }, busy: inner },
    });
    const actor = new ChartActor<string, 'go' | 'step'>(chart);
    expect(actor.state).toBe('idle');
    expect(actor.send('go')).toBe('busy.one');
    expect(actor.send('step')).toBe('busy.two');
    expect(actor.state).toBe('busy.two');
  });

  test('throws on an event without a transition, which XState would ignore', () => {
    const chart = createMachine({ initial: 'idle', states: { idle: { on: { go: 'idle' } } } });
    const actor = new ChartActor<string, 'go' | 'come'>(chart);
    expect(() => actor.send('come')).toThrow('illegal in state idle: come');
    expect(actor.send('go')).toBe('idle');
  });

  test('throws on an event in a final state', () => {
    const states = { idle: { on: { go: 'over' } }, over: { type: 'final' } } as const;
    const actor = new ChartActor<string, 'go'>(createMachine({ initial: 'idle', states }));
    actor.send('go');
    expect(() => actor.send('go')).toThrow('a chart that has ended');
  });

  test.each([
    ['a transition', { idle: { on: { go: { target: 'busy', actions: broken } } }, busy: {} }],
    ['an entry', { idle: { on: { go: 'busy' } }, busy: { entry: broken } }],
    ['an exit', { idle: { on: { go: 'busy' }, exit: broken }, busy: {} }],
    ['a guard', { idle: { on: { go: { target: 'busy', guard: broken } } }, busy: {} }],
  ])('rethrows the error of %s from send, and throws nothing later', async (_, states) => {
    const actor = new ChartActor<string, 'go'>(createMachine({ initial: 'idle', states }));
    let thrown: unknown = null;
    try {
      actor.send('go');
    } catch (error) {
      thrown = error;
    }
    // XState wraps a guard's error in its own and includes the message.
    expect(String(thrown)).toContain('as expected');
    // If XState had deferred the error to a timer, it would fail the test here.
    await new Promise((resolve) => setTimeout(resolve, 5));
  });

  test('rethrows an assertion unchanged, and accepts no event afterwards', () => {
    const states = { idle: { on: { go: { target: 'busy', actions: broken } } }, busy: {} };
    const actor = new ChartActor<string, 'go'>(createMachine({ initial: 'idle', states }));
    expect(() => actor.send('go')).toThrow(InvariantViolation);
    expect(() => actor.send('go')).toThrow('a chart that has ended');
  });

  test('rethrows an error of its initial state', () => {
    const chart = createMachine({ initial: 'idle', states: { idle: { entry: broken } } });
    expect(() => new ChartActor(chart)).toThrow('as expected');
  });

  test('rejects an event from within a transition', () => {
    const again = () => actor.send('go');
    const states = { idle: { on: { go: { target: 'idle', actions: again } } } };
    const actor = new ChartActor<string, 'go'>(createMachine({ initial: 'idle', states }));
    expect(() => actor.send('go')).toThrow('from within a transition');
  });

  test('rejects timers', () => {
    const chart = createMachine({
      initial: 'idle',
      states: { idle: { after: { 10: 'late' } }, late: {} },
    });
    expect(() => new ChartActor(chart)).toThrow('asked for a timer');
  });

  test('rejects parallel regions', () => {
    const chart = createMachine({ type: 'parallel', states: { left: {}, right: {} } });
    expect(() => new ChartActor(chart)).toThrow('more than one region');
  });
});
