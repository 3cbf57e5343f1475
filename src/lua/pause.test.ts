import { expect, test } from 'vitest';
import { SCRIPT_OUTCOME } from '../core/commands/script-engine.ts';
import { evaluate } from './testing/evaluate.ts';

const HEAD = "local function echo(x) return redis.call('echo', x) end ";
const NUMBERS = "string.rep(':1\\r\\n', 3000)";

/** It changes all that a run has outside Lua's memory, and ends in the middle of a reply. */
function runAnother(): void {
  const source = `redis.setresp(3) math.randomseed(9) redis.pcall('raw', '*3000\\r\\n' .. ${NUMBERS})`;
  expect(evaluate(source, { fuel: 60_000 }).outcome).toBe(SCRIPT_OUTCOME.OUT_OF_FUEL);
}

function withPauses(source: string, between: () => void = () => {}) {
  let pauses = 0;
  const inPause = (): void => {
    pauses++;
    between();
  };
  return { ...evaluate(HEAD + source, { inPause, seed: 5 }), pauses };
}

// biome-ignore format: a table
test.each([
  ['at the top', 2, "local a = redis.call('echo', 'a') return a .. redis.call('echo', 'b')"],
  ['in tail calls', 1, "local function f(n) if n == 0 then return echo('a') end return f(n - 1) end return f(5)"],
  ['in deep calls', 301, "local function f(n) echo(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(300)"],
  ['with varargs', 3, "local function f(...) echo('a') return ... end return {f(1, echo('b'), f(2, 3))}"],
  ['with open upvalues', 3, "local n = 0 local function add() n = n + echo(2) end add() add() add() return n"],
  ['in loops', 6, "local t = {} for k, v in ipairs({1, 2, 3}) do for n = 1, 2 do t[#t + 1] = echo(v * n) end end return t"],
  ['in pcall', 2, "return {pcall(function(a, b) return echo(a), echo(b), 3 end, 'x', 'y')}"],
  ['as the function of pcall', 2, "return {{pcall(redis.call, 'echo', 'a')}, {pcall(pcall, redis.call, 'nonsense')}}"],
  ['in a pcall that then fails', 3, "local ok, e = pcall(function() echo('a') local _, e = pcall(function() echo('b') error('in') end) error(e .. 'out') end) return {e, echo('c')}"],
  ['in many pcalls', 61, "local function f(n) echo(n) if n == 0 then error({err = 'E'}) end return pcall(f, n - 1) end return {f(60)}"],
  ['in a callable table', 1, "return {pcall(setmetatable({}, {__call = function(_, a) return echo(a) end}), 'a')}"],
  ['in xpcall', 2, "local function h(e) return 'saw ' .. e end return {{xpcall(function() return echo('a'), 2 end, h)}, {xpcall(function() echo('b') error('c') end, h)}}"],
  ['before an error', 2, "pcall(echo, 'a')\necho('b')\nerror('late')"],
  ['in a command that fails', 2, "local e = redis.pcall('nonsense')\nreturn redis.call(e.err)"],
  ['between random numbers', 1, "return {math.random(1e9), echo('a'), math.random(1e9)}"],
  ['in RESP3', 1, "redis.setresp(3) return {redis.call('raw', '_\\r\\n') == nil, false}"],
  ['in a long reply', 3, `return #redis.call('raw', '*2\\r\\n:0\\r\\n*3000\\r\\n' .. ${NUMBERS})[2]`],
  ['in a long map', 3, "local r = {} for n = 1, 700 do r[n] = ':' .. n .. '\\r\\n~1\\r\\n:7\\r\\n' end local m = redis.call('raw', '%700\\r\\n' .. table.concat(r)).map return {#m, m[699].set[7]}"],
])('a script gives the same reply if it pauses %s', (_, pauses, source) => {
  const { reply, outcome } = evaluate(HEAD + source, { seed: 5 });
  expect(outcome).toBeLessThanOrEqual(SCRIPT_OUTCOME.ERROR);
  const paused = withPauses(source);
  expect(paused).toMatchObject({ reply, outcome, pauses });
  expect(withPauses(source, runAnother)).toEqual(paused);
});

// biome-ignore format: a table
test.each([
  ['a coroutine', "return coroutine.wrap(function() coroutine.yield(echo('a')) end)()"],
  ['a metamethod', "return setmetatable({}, {__index = function(_, k) return echo(k) end}).a"],
  ['a pcall in a metamethod', "return setmetatable({}, {__index = function(_, k) return {pcall(echo, k)} end}).a"],
  ['an iterator', "for x in function() return echo('a') end do return x end"],
  ['a comparison', "local t = {2, 1} table.sort(t, function(a, b) return echo(a) < echo(b) end) return t"],
  ['a replacement', "return (string.gsub('ab', '.', echo))"],
  ['a reader of load', "local n = 0 return load(function() n = n + 1 if n == 1 then return echo('return 1') end end)()"],
  ['an error handler', "return {xpcall(function() local f f() end, function() return echo('a') end)}"],
  ['the handler of a bad xpcall', "return {xpcall(function() xpcall() end, function() return echo('a') end)}"],
])('a script does not pause in %s', (_, source) => {
  const { reply, outcome } = evaluate(HEAD + source);
  expect(outcome).toBe(SCRIPT_OUTCOME.REPLY);
  expect(withPauses(source)).toMatchObject({ reply, pauses: 0 });
});

test('the heap does not show whether another script has run in a pause', () => {
  const source = `local seen = {}
    for n = 1, 200 do pcall(function() seen[{}] = echo(string.rep('x', n)) end) end
    local order = {} for _, text in pairs(seen) do order[#order + 1] = #text end
    return {tostring({}), collectgarbage('count') * 1024, order}`;
  expect(withPauses(source, runAnother)).toEqual(withPauses(source));
});

test('limits hold after a pause', () => {
  const outcomeOf = (rest: string) => withPauses(`pcall(function() echo('a') ${rest} end)`).outcome;
  expect(outcomeOf('while true do end')).toBe(SCRIPT_OUTCOME.OUT_OF_FUEL);
  expect(outcomeOf("redis.call('abort')")).toBe(SCRIPT_OUTCOME.ABORTED);
});
