import { expect, test } from 'vitest';
import { Replica } from '../apply/testing/fixture.ts';
import { featureState, joinHooks } from './hooks.ts';

test('an event reaches the features in the order of their offers', () => {
  const heard: string[] = [];
  const offer = (name: string) => ({ background: () => void heard.push(name) });
  joinHooks([offer('first'), {}, offer('second')]).background!(new Replica().state, 1);
  expect(heard).toEqual(['first', 'second']);
});

test('the work at the end of an entry pauses inside a feature, and goes on there', () => {
  const done: string[] = [];
  const offer = (name: string) => ({
    *endEntry() {
      yield;
      done.push(name);
    },
  });
  const job = joinHooks([offer('first'), offer('second')]).endEntry!(new Replica().state, false);
  const steps = [1, 2, 3].map(() => [job.next().done, ...done]);
  expect(steps).toEqual([[false], [false, 'first'], [true, 'first', 'second']]);
});

test('two features cannot offer one role', () => {
  const offer = { admitStep: () => 0 };
  expect(() => joinHooks([offer, offer])).toThrow('one role');
});

test("each store has its own copy of a feature's state", () => {
  const stateOf = featureState(() => ({}));
  const [one, other] = [new Replica().state, new Replica().state];
  expect(stateOf(one)).toBe(stateOf(one));
  expect(stateOf(one)).not.toBe(stateOf(other));
});

test('under default settings, no feature offers a hook that every write or entry would call', () => {
  const { hooks } = Replica.formed().state;
  const perWrite = ['keyAdded', 'keyRemoving', 'derived', 'uses', 'sideSpace'] as const;
  const perRequest = ['requestEnded', 'commandEnded'] as const;
  const perEntry = ['batchBegins', 'batchStopped', 'endEntry'] as const;
  const offered = [...perWrite, ...perRequest, ...perEntry].filter((name) => hooks[name] !== null);
  expect(offered).toEqual([]);
});
