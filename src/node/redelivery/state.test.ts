import { expect, test } from 'vitest';
import type { Route } from '../route.ts';
import { Pop, type PopStage } from './state.ts';

function popAfter(stages: string): Pop {
  const pop = new Pop(1, {} as Route, 0);
  for (const stage of stages.split(' ')) pop.moveTo(stage as PopStage);
  return pop;
}

test.each([
  ['finds nothing', 'empty'],
  ['is confirmed', 'held written settling settled'],
  ['has an unknown result', 'settling settled'],
  ['loses its client before the reply', 'held settling settled'],
  ['is returned from its copy', 'held written settling settled settling settled'],
])('a pop that %s passes its stages', (_, stages) => {
  expect(popAfter(stages).stage).toBe(stages.split(' ').at(-1));
});

test.each([
  ['is returned although it holds nothing', 'empty settling'],
  ['is answered without a result', 'written'],
  ['gets a second result', 'held empty'],
  ['is answered while it is being returned', 'held settling written'],
  ['is both confirmed and returned', 'held written settling settling'],
  ['is settled without the log', 'held written settled'],
])('a pop that %s stops the node', (_, stages) => {
  expect(() => popAfter(stages)).toThrow(/^delivery: a pop moves from/);
});
