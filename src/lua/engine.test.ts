import { describe, expect, test } from 'vitest';
import { Arguments } from '../core/commands/arguments.ts';
import { newScriptRun, SCRIPT_OUTCOME, type ScriptHost } from '../core/commands/script-engine.ts';
import { RespWriter } from '../core/commands/writer.ts';
import { LuaEngine } from './engine.ts';
import { luaEngine } from './index.ts';
import { readModule } from './module-file.ts';
import { evaluate, scriptOf } from './testing/evaluate.ts';

const { REPLY, ERROR, OUT_OF_FUEL, OUT_OF_MEMORY, ABORTED } = SCRIPT_OUTCOME;

describe('a run', () => {
  test('gets its keys and arguments, and reaches its host', () => {
    const script = 'redis.log(3, "a", 1) return {KEYS[1], ARGV[2], server.call("echo", 2^53 - 1)}';
    expect(evaluate(script, { keys: ['k'], args: ['a', '\0\xff'] })).toMatchObject({
      outcome: REPLY,
      reply: '*3\r\n$1\r\nk\r\n$2\r\n\0\xff\r\n$16\r\n9007199254740991\r\n',
      log: ['3 a 1'],
    });
  });

  test('passes strings that are larger than its scratch space', () => {
    const large = 'x'.repeat(200_000);
    const { reply } = evaluate('return redis.call("echo", ARGV[1])', { args: [large] });
    expect(reply).toBe(`$200000\r\n${large}\r\n`);
  });

  test.each([
    ...[':-9223372036854775808\r\n', '+OK\r\n', '-NO way\r\n', '_\r\n', '#t\r\n', '#f\r\n'],
    ...[',1.5\r\n', ',-inf\r\n', ',nan\r\n', '(123\r\n', '=5\r\ntxt:a\r\n', '~1\r\n:1\r\n'],
    '%1\r\n$1\r\na\r\n*2\r\n:1\r\n*0\r\n',
  ])('returns the RESP3 reply %j as it came', (reply) => {
    const script = 'redis.setresp(3) return redis.pcall("raw", ARGV[1])';
    expect(evaluate(script, { args: [reply], isResp3: true }).reply).toBe(reply);
  });

  test('names the script and the line of an error, in one line', () => {
    const script = '#!lua\nlocal a\nerror("x\\r\\ny")';
    expect(evaluate(script)).toMatchObject({
      outcome: ERROR,
      reply: `-ERR user_script:3: x  y script: ${scriptOf(script).sha}, on @user_script:3.\r\n`,
    });
    expect(evaluate('error({})').reply).toMatch(/^-ERR unknown error script/);
  });

  test('ends when its host says so, also inside pcall', () => {
    const script = 'pcall(redis.call, "abort") redis.log(3, "goes on")';
    expect(evaluate(script)).toMatchObject({ outcome: ABORTED, reply: '', log: [] });
  });

  test("lets its host's exception through", () => {
    const fail = (): never => {
      throw new RangeError('of the host');
    };
    const host: ScriptHost = { call: fail, pass: fail, mayCall: fail, log: fail };
    const script = scriptOf('pcall(redis.call, "x")');
    const run = newScriptRun({ script, args: new Arguments(), fuel: 1e6 });
    expect(() => luaEngine().run(run, host, new RespWriter())).toThrow('of the host');
  });

  test('needs exactly the fuel that it reports', () => {
    const script = 'return {cjson.encode({1, "a"}), pcall(error)}';
    const { fuel } = evaluate(script);
    expect(evaluate(script, { fuel }).outcome).toBe(REPLY);
    expect(evaluate(script, { fuel: fuel - 1 })).toMatchObject({ outcome: OUT_OF_FUEL, reply: '' });
  });
});

describe('a script', () => {
  test.each([
    [
      'return (',
      "ERR Error compiling script (new function): user_script:1: unexpected symbol near '<eof>'",
    ],
    [
      '\x1bLuaQ',
      "ERR Error compiling script (new function): user_script:1: unexpected symbol near 'char(27)'",
    ],
    ['#!lua flags=x\n', 'ERR Unexpected flag in script shebang: x'],
    ['#!lua', 'ERR Invalid script shebang'],
    ['#!lua flags=no-writes\n--[[ [[ ]]', null],
  ])('%j compiles to %j', (text, error) => {
    expect(luaEngine().compile(scriptOf(text))).toBe(error);
  });

  test('has a budget for compiling', () => {
    expect(luaEngine().compile(scriptOf('a=1 '.repeat(500_000)))).toMatch(/too large$/);
  });

  test.each([
    ...['x = 1', 'rawset(_G, "x", 1)', 'setmetatable(_G, nil)', 'table.insert(redis, 1)'],
    ...['getmetatable("").__index = nil', 'setmetatable({}, {__newindex = math}).pi = 3'],
  ])('cannot change a library: %s', (script) => {
    expect(evaluate(script).reply).toContain('Attempt to modify a readonly table');
  });

  test.each(['os', 'io', 'debug', 'require', 'dofile', 'loadfile', 'print', 'newproxy'])(
    'has no %s',
    (name) => {
      expect(evaluate(`return ${name}`).reply).toContain(`nonexistent global variable '${name}'`);
    },
  );

  test('cannot load bytecode, or unpack a range that overflows', () => {
    expect(evaluate('return select(2, loadstring(string.dump(function() end)))').reply).toContain(
      'unexpected symbol',
    );
    expect(evaluate('unpack({}, -2^31, 2^31 - 1)').reply).toContain('too many results');
  });

  test('may call a vararg function with few of its many parameters', () => {
    const names = Array.from({ length: 150 }, (_, at) => `p${at}`);
    const script = `local function f(${names}, ...) return p149 end
      for i = 1, 50 do coroutine.wrap(function() local t = {} f() t[1] = i end)() end
      collectgarbage() return 1`;
    expect(evaluate(script).reply).toBe(':1\r\n');
  });
});

const DOUBLING = 'local t = {} for i = 1, 60 do t = {t, t} end';

const RUNAWAYS: readonly (readonly [string, number])[] = [
  ['while true do end', OUT_OF_FUEL],
  ['while true do pcall(function() while true do end end) end', OUT_OF_FUEL],
  ['xpcall(error, function() while true do end end)', OUT_OF_FUEL],
  ['coroutine.resume(coroutine.create(function() while true do end end))', OUT_OF_FUEL],
  ['("a"):rep(40):find(("a*"):rep(30) .. "b")', OUT_OF_FUEL],
  ['string.rep("x", 2^30)', OUT_OF_FUEL],
  ['table.sort({3, 2, 1}, function() while true do end end)', OUT_OF_FUEL],
  ['local s = ("x"):rep(1000) for i = 1, 1000 do redis.sha1hex(s) end', OUT_OF_FUEL],
  [`${DOUBLING} return t`, OUT_OF_FUEL],
  [`${DOUBLING} cjson.encode(t)`, OUT_OF_FUEL],
  ['local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)', OUT_OF_FUEL],
  ['("a"):rep(9000):find(("a?"):rep(9000))', OUT_OF_MEMORY],
  ['local function f() return 1 + f() end f()', OUT_OF_MEMORY],
  ['local function f() ("a"):gsub("a", f) end f()', OUT_OF_MEMORY],
  ['local function f() coroutine.wrap(f)() end f()', OUT_OF_MEMORY],
  ['local function f() pcall(f) end f()', OUT_OF_MEMORY],
  ['local function f() bit.band({}) end xpcall(f, f)', OUT_OF_MEMORY],
  ['cmsgpack.unpack(("\\145"):rep(9000))', OUT_OF_MEMORY],
  ['cjson.decode_max_depth(1e6) cjson.decode(("["):rep(9000))', OUT_OF_MEMORY],
];

describe('a runaway', () => {
  test.each(RUNAWAYS)('is stopped: %s', (script, outcome) => {
    expect(evaluate(script, { fuel: 1_000_000 })).toMatchObject({ outcome, reply: '' });
  });

  test.each([
    'pcall(function() local s = "x" while true do s = s .. s end end)',
    'local s = "x" for i = 1, 23 do s = s .. s end return {s, s}',
  ])('runs out of memory: %s', (script) => {
    expect(evaluate(script)).toMatchObject({ outcome: OUT_OF_MEMORY, reply: '' });
  });

  test('whose reply is a cycle gets an error at the deepest level', () => {
    const { reply } = evaluate('local t = {} t[1] = t return t');
    expect(reply).toBe(`${'*1\r\n'.repeat(500)}-ERR reached lua stack limit\r\n`);
  });
});

describe('the result and the fuel', () => {
  const PROBES = [
    'return {tostring({}), tostring(type), tostring(collectgarbage("count"))}',
    'local t, r = {}, {} for i = 1, 20 do t[{}] = i end for _, i in pairs(t) do r[#r + 1] = i end return r',
    'return {math.random(1e9), cjson.encode(1/3), redis.call("raw", "$-1\\r\\n"), false}',
    'return {math.frexp(1/0)}',
  ];
  const LEFTOVERS = [
    'math.randomseed(5) cjson.encode_number_precision(2) redis.setresp(3) collectgarbage("stop")',
    'cjson.encode({("x"):rep(100000), type})',
    ...RUNAWAYS.map(([script]) => script),
  ];

  test('depend neither on earlier runs nor on the cache', () => {
    const engine = new LuaEngine(readModule, 0);
    const expected = PROBES.map((probe) => evaluate(probe, { engine }));
    for (const script of LEFTOVERS) {
      for (const [at, probe] of PROBES.entries()) {
        evaluate(script, { fuel: 300_000 });
        expect(evaluate(probe)).toEqual(expected[at]);
      }
    }
  });

  test('follow the seed', () => {
    const draw = (seed: number) => evaluate('return math.random(1e9)', { seed }).reply;
    expect(draw(1)).toBe(draw(1));
    expect(draw(1)).not.toBe(draw(2));
  });
});

describe('an engine', () => {
  test('loads nothing before its first script, and then only the module that it knows', () => {
    const engine = new LuaEngine(() => readModule().subarray(1));
    expect(() => engine.compile(scriptOf('return 1'))).toThrow('Install it again');
  });

  test('keeps the scripts that run when its cache is full', () => {
    const engine = new LuaEngine(readModule, 200_000);
    const isCached = (text: string): boolean => {
      engine.compile(scriptOf(text));
      return engine.localFuel === 0;
    };
    expect(isCached('return "often"')).toBe(false);
    for (let n = 0; n < 30; n++) {
      expect(isCached('return "often"')).toBe(true);
      expect(isCached(`return ${n}`)).toBe(false);
    }
    expect(isCached('return 0')).toBe(false);
  });
});
