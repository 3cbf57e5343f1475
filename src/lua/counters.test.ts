import { expect, test } from 'vitest';
import { SCRIPT_OUTCOME } from '../core/commands/script-engine.ts';
import { evaluate } from './testing/evaluate.ts';

const { REPLY, COUNTED } = SCRIPT_OUTCOME;

const library = (before: string, body: string): string =>
  `#!lua name=l\n${before} redis.register_function('f', function() ${body} end)`;

const outcomeOf = (before: string, body: string): number =>
  evaluate(library(before, body), { functionName: 'f' }).outcome;

const GROW = "for n = 1, 99 do t['k' .. n] = n t[n + 0.25] = n end collectgarbage()";
/** All keys have the same place in a table of 64 nodes. */
const COLLIDING = 'local t = {} for k = 1, 60 do t[2^52 + 63 * k] = k end';

test.each([
  ['local n = 0', 'n = n + 1'],
  ['local n = 0', 'n = tostring(n)'],
  ['local n = 0', 'n = nil'],
  ['local a, b, n = 1, 2, 0.5', 'n = n + a + b'],
  ['local n = 0 local function step() n = n + 1 end', 'step()'],
  ['local n = 0', 'coroutine.wrap(function() n = n + 1 end)()'],
  [
    'local function new() local n = 0 return function() n = n + 1 end end local step = new()',
    'step()',
  ],
  ['local n = 0 local t = {step = function() n = n + 1 end}', 't.step()'],
  ['local t = {n = 0}', 't.n = t.n + 1'],
  ['local t = {n = 0}', 't = {n = t.n + 1}'],
  ['local t = {n = 0}', 't.n = nil collectgarbage()'],
  ['local t = {inner = {{n = 0}}} t.self = t', 't.inner[1].n = 1'],
  ['local t = {0}', 't[1] = 1'],
  ['local t = {[0] = 0, [-7.5] = 0}', 't[-7.5] = 1'],
  ['local t = {n = 0}', `${GROW} t.n = 1`],
  [COLLIDING, 't[2^52 + 63 * 9] = 0'],
  [COLLIDING, `${GROW} t[2^52 + 63 * 9] = 0`],
])('after `%s`, a call of `%s` fails', (before, body) => {
  expect(outcomeOf(before, body)).toBe(COUNTED);
});

test.each([
  ['local n = 7', 'return n'],
  ['local n = 0/0', 'return tostring(n)'],
  ['local n = 0', 'n = n + 1 n = n - 1'],
  ['local n = 0', 'local n = n + 1 return n'],
  ['local n', 'n = n or 5'],
  ['local isReady = false', 'isReady = true'],
  ['local t = {}', 't.n = 1 t[1] = 2'],
  ['local t = {n = 1, 1, 2, [0] = 3, [-7.5] = 4, [2^40] = 5}', GROW],
  [COLLIDING, 'return 1'],
  [COLLIDING, GROW],
  ['local t = {n = 1}', 't = {n = 1} collectgarbage()'],
  [
    'local n = 1 local get get = function() get = function() return 2 end return n end',
    'get() collectgarbage()',
  ],
  ['local log, r = redis.log, redis', 'return r.LOG_NOTICE, log'],
])('after `%s`, a call of `%s` succeeds', (before, body) => {
  expect(outcomeOf(before, body)).toBe(REPLY);
});

test('a call that pauses is judged by its own library, whatever runs meanwhile', () => {
  const other = library('local a, b = 1, 2', 'return a + b');
  const inPause = () => expect(evaluate(other, { functionName: 'f' }).reply).toBe(':3\r\n');
  const paused = (body: string) =>
    evaluate(library('local n = 0', body), { functionName: 'f', inPause }).outcome;
  expect(paused("n = n + 1 redis.call('echo', 'x')")).toBe(COUNTED);
  expect(paused("redis.call('echo', 'x') return n")).toBe(REPLY);
});

test('a large table of constants does not hide a variable', () => {
  const table = 'local t = {} for k = 1, 10000 do t[k] = k end';
  const before = `${table} local n = 0 local function step() n = n + 1 end`;
  expect([outcomeOf(before, 'return t[1]'), outcomeOf(before, 'step() return t[1]')]).toEqual([
    REPLY,
    COUNTED,
  ]);
});
