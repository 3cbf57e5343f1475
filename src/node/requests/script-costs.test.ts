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
  expect(costs.estimate(script)).toBe(openWorkMax);
  costs.ran(script, 3_000, true);
  expect(openWorkMax / costs.estimate(script)).toBe(128);
  costs.ran(script, RUNAWAY, true);
  for (let run = 0; run < 10; run++) costs.ran(script, 3_000, true);
  expect(costs.estimate(script)).toBeGreaterThan(openWorkMax);
  for (let run = 0; run < 20; run++) costs.ran(script, 3_000, true);
  expect(openWorkMax / costs.estimate(script)).toBe(128);
});

test('a new script goes alone, unless many new ones have just come', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  const openOf = (source: string): number => openWorkMax / costs.estimate(evalOf(source));
  expect([openOf('a'), openOf('a')]).toEqual([1, 16]);
  const open = Array.from({ length: 20 }, (_, n) => openOf(`return ${n}`));
  expect(open).toEqual([...Array(15).fill(1), ...Array(5).fill(16)]);
  costs.beginTurn(millis(6_000), false);
  expect(openOf('b')).toBe(1);
});

test('after an unknown script was long, others go one at a time for a while', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  costs.estimate(evalOf('b'));
  costs.ran(evalOf('a'), RUNAWAY, false);
  expect(costs.estimate(evalOf('b'))).toBe(openWorkMax);
  costs.beginTurn(millis(6_000), false);
  expect(openWorkMax / costs.estimate(evalOf('b'))).toBe(16);
});

test('the time of long scripts in entries is added to the timeout, until they are over', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  for (let turn = 1; turn <= 200; turn++) {
    costs.ran(evalOf('a'), RUNAWAY, turn <= 150);
    costs.beginTurn(millis(50 * turn), false);
  }
  expect([costs.patienceMs(), costs.patienceMs(0.5)]).toEqual([12_500, 10_000]);
  costs.beginTurn(millis(13_000), false);
  costs.sweep();
  expect(costs.patienceMs()).toBe(5_000);
});

test('the turns that finish the request of a long script count too, and a follower can learn them', () => {
  const [leader, follower] = [new ScriptCosts(NODE_DEFAULTS), new ScriptCosts(NODE_DEFAULTS)];
  leader.ran(evalOf('a'), RUNAWAY, true);
  for (let turn = 1; turn <= 20; turn++) leader.beginTurn(millis(50 * turn), turn < 10);
  expect([leader.patienceMs(), leader.busyMs]).toEqual([5_500, 500]);
  follower.followLeader(leader.busyMs);
  expect([follower.patienceMs(), follower.busyMs]).toEqual([5_500, 0]);
  leader.beginTurn(millis(2_000), false);
  expect(leader.busyMs).toBe(0);
});

test('a call that names a huge value counts it, unless the script has proved to leave it alone', () => {
  const costs = new ScriptCosts(NODE_DEFAULTS);
  const [reading, touching] = [evalOf('get'), evalOf('setbit')];
  const huge = 8_000_000;
  for (const script of [reading, touching]) {
    costs.ran(script, 3_000, true);
    expect(costs.estimate(script, huge)).toBe(huge);
  }
  costs.ran(touching, 3_000, true);
  costs.ran(reading, huge, true);
  for (let run = 0; run < 50; run++) costs.ran(reading, 3_000, true);
  expect(openWorkMax / costs.estimate(touching, huge)).toBe(128);
  expect(openWorkMax / costs.estimate(reading, 100)).toBe(128);
  expect(costs.estimate(reading, huge)).toBe(huge);
});
