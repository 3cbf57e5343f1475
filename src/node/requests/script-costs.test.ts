import { expect, test } from 'vitest';
import { millis } from '../../base/units.ts';
import { Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { NODE_DEFAULTS } from '../config.ts';
import { ScriptCosts } from './script-costs.ts';

const { openWorkMax } = NODE_DEFAULTS.limits;
const RUNAWAY = 40_000_000;

const evalOf = (source: string): Arguments => Arguments.of(['EVAL', source, '0'].map(latin1Bytes));

test('an estimate rises at once and falls slowly', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  const script = evalOf('a');
  expect(openWorkMax / costs.estimate(script)).toBe(16);
  costs.ran(script, 3_000, true);
  expect(openWorkMax / costs.estimate(script)).toBe(128);
  costs.ran(script, RUNAWAY, true);
  for (let run = 0; run < 10; run++) costs.ran(script, 3_000, true);
  expect(costs.estimate(script)).toBeGreaterThan(openWorkMax);
  for (let run = 0; run < 20; run++) costs.ran(script, 3_000, true);
  expect(openWorkMax / costs.estimate(script)).toBe(128);
});

test('after an unknown script was long, others go one at a time for a while', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  costs.ran(evalOf('a'), RUNAWAY, false);
  expect(costs.estimate(evalOf('b'))).toBe(openWorkMax);
  costs.beginTurn(millis(6_000));
  expect(openWorkMax / costs.estimate(evalOf('b'))).toBe(16);
});

test('the time of long scripts in entries is added to the timeout, until they are over', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  for (let turn = 1; turn <= 200; turn++) {
    costs.ran(evalOf('a'), RUNAWAY, turn <= 150);
    costs.beginTurn(millis(50 * turn));
  }
  expect([costs.patienceMs(), costs.patienceMs(0.5)]).toEqual([12_500, 10_000]);
  costs.beginTurn(millis(13_000));
  expect(costs.patienceMs()).toBe(5_000);
});
