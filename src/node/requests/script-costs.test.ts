import { expect, test } from 'vitest';
import { millis } from '../../base/units.ts';
import { Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { NODE_DEFAULTS } from '../config.ts';
import { ScriptCosts } from './script-costs.ts';

const { openWorkMax } = NODE_DEFAULTS.limits;
const RUNAWAY = 40_000_000;
const START = millis(0);
const LATER = millis(6_000);

const evalOf = (source: string): Arguments => Arguments.of(['EVAL', source, '0'].map(latin1Bytes));

test('an estimate rises at once and falls slowly', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  const script = evalOf('a');
  expect(costs.estimate(script, START)).toBe(openWorkMax);
  costs.ran(script, 3_000, START);
  expect(openWorkMax / costs.estimate(script, START)).toBe(128);
  costs.ran(script, RUNAWAY, START);
  for (let run = 0; run < 10; run++) costs.ran(script, 3_000, START);
  expect(costs.estimate(script, START)).toBeGreaterThan(openWorkMax);
  for (let run = 0; run < 20; run++) costs.ran(script, 3_000, START);
  expect(openWorkMax / costs.estimate(script, START)).toBe(128);
});

test('a new script goes alone, unless many new ones have just come', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  const openOf = (source: string, now = START): number =>
    openWorkMax / costs.estimate(evalOf(source), now);
  expect([openOf('a'), openOf('a')]).toEqual([1, 16]);
  const open = Array.from({ length: 20 }, (_, n) => openOf(`return ${n}`));
  expect(open).toEqual([...Array(15).fill(1), ...Array(5).fill(16)]);
  expect(openOf('b', LATER)).toBe(1);
});

test('after an unknown script was long, others go one at a time for a while', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  costs.estimate(evalOf('b'), START);
  expect(costs.ran(evalOf('a'), RUNAWAY, START)).toBe(true);
  expect(costs.estimate(evalOf('b'), START)).toBe(openWorkMax);
  expect(openWorkMax / costs.estimate(evalOf('b'), LATER)).toBe(16);
});

test('a call that names a huge value counts it, unless the script has proved to leave it alone', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  const [reading, touching] = [evalOf('get'), evalOf('setbit')];
  const huge = 8_000_000;
  for (const script of [reading, touching]) {
    costs.ran(script, 3_000, START);
    expect(costs.estimate(script, START, huge)).toBe(huge);
  }
  costs.ran(touching, 3_000, START);
  costs.ran(reading, huge, START);
  for (let run = 0; run < 50; run++) costs.ran(reading, 3_000, START);
  expect(openWorkMax / costs.estimate(touching, START, huge)).toBe(128);
  expect(openWorkMax / costs.estimate(reading, START, 100)).toBe(128);
  expect(costs.estimate(reading, START, huge)).toBe(huge);
});
