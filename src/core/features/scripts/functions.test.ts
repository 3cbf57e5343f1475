/** What the reference store does not model: limits, the engine's cache, and damaged dumps. */

import { describe, expect, test } from 'vitest';
import { dumpOf } from '../../../../sim/check/reference/scripts/known-libraries.ts';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { LuaEngine } from '../../../lua/engine.ts';
import { readModule } from '../../../lua/module-file.ts';
import { store } from '../../apply/step.ts';
import { type Command, commandsEntry, Replica, rowsOf } from '../../apply/testing/fixture.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import type { Script, ScriptEngine } from '../../commands/script-engine.ts';
import { contentDigest, logicalBytes } from '../../engine/totals.ts';
import { OPERATION, type Settings, STATUS } from '../../types.ts';

const configOf = (engine: ScriptEngine) => ({
  regionBytes: 32 * 1024 * 1024,
  scripts: { ...STORE_SCRIPTS, engine },
});
const CONFIG = configOf(STORE_SCRIPTS.engine);

const formed = (settings: Partial<Settings> = {}, config = CONFIG): Replica =>
  Replica.formed({ scriptBudget: 200_000, ...settings }, config);

const call = (...commands: string[][]): Command => ({
  operation: OPERATION.COMMANDS,
  value: encodeCommandList(commands.map((words) => ({ words, protocol: 2 }))),
});
const textOf = (value: string): string => value.slice(12).replaceAll('\r\n', ' ').trimEnd();
const run = (replica: Replica, ...commands: string[][]): string =>
  textOf(replica.one(call(...commands)).value);

/** Its function has the library's name. */
const library = (name: string, body: string, before = ''): string =>
  `#!lua name=${name}\n${before} redis.register_function('${name}', function(keys, args) ${body} end)`;
const load = (source: string): string[] => ['FUNCTION', 'LOAD', 'REPLACE', source];
const fcall = (name: string): string[] => ['FCALL', name, '0'];

test("a call counts the descriptions that it passes on the way to its library's source", () => {
  const described = "{function_name = 'f' .. n, callback = function() end, description = text}";
  const source = `#!lua name=l\nlocal text = ('d'):rep(4000) for n = 1, 50 do redis.register_function${described} end`;
  const replica = formed();
  run(replica, load(source));
  const before = replica.state.budget.spent;
  expect(run(replica, fcall('f1'))).toBe('$-1');
  expect(replica.state.budget.spent - before).toBeGreaterThan(50 * 4000);
});

describe('with an engine to which all libraries have one SHA-1', () => {
  function colliding(sourceOf = (script: Script) => script.source): Replica {
    const real = new LuaEngine(readModule);
    const realRun = real.run.bind(real);
    real.run = (it, host, out) =>
      realRun({ ...it, script: { sha: '', source: sourceOf(it.script) } }, host, out);
    return formed({}, configOf(real));
  }

  test('FCALL compares the source of a stored library only once', () => {
    let runs = 0;
    // The first run compiles and the second compares. The third must not notice other bytes.
    const replica = colliding(() => latin1Bytes(library('f', `return ${++runs < 3 ? 1 : 2}`)));
    run(replica, load(library('f', 'return 1')));
    for (let n = 0; n < 3; n++) expect(run(replica, fcall('f'))).toBe(':1');
  });

  test('two libraries of one request, and a later one, run their own source', () => {
    const replica = colliding();
    run(replica, load(library('f', 'return 1')), load(library('g', 'return 2')));
    expect(run(replica, fcall('f'), fcall('f'), fcall('g'))).toBe(':1 :1 :2');
    run(replica, load(library('f', 'return 3')));
    expect(run(replica, fcall('f'))).toBe(':3');
  });

  test('so does a library that is replaced within its request', () => {
    const use = (n: number) => [load(library('f', `return ${n}`)), fcall('f'), fcall('f')];
    expect(run(colliding(), ...use(1), ...use(2))).toBe('$1 f :1 :1 $1 f :2 :2');
  });
});

test('a call sees neither earlier calls nor the cache', () => {
  const body = "n = n .. 2 t[#t + 1] = {} return {n + 0, #t, tostring(t), collectgarbage('count')}";
  const source = library('f', body, "local n, t = '4', {}");
  const uncached = configOf(new LuaEngine(readModule, 0));
  const replica = formed();
  run(replica, load(source), load(library('other', 'return 1')));
  const first = run(replica, fcall('f'));
  expect(first).toMatch(/^\*4 :42 :1 /);
  const copy = replica.restored(uncached);
  for (const each of [replica, copy, copy]) {
    expect(run(each, fcall('f'), fcall('other'), fcall('F'))).toBe(`${first} :1 ${first}`);
  }
});

describe('a function that counts in a variable of its library', () => {
  const counting = load(
    library('f', "n = n + 1 return redis.call('incrby', 'k', n)", 'local n = 0'),
  );

  test('fails, and its whole request changes nothing', () => {
    const replica = formed();
    run(replica, counting);
    const { status } = replica.one(call(['SET', 'other', 'v'], fcall('f')));
    expect(status).toBe(STATUS.LIBRARY_STATE_CHANGED);
    expect(run(replica, ['EXISTS', 'k', 'other'])).toBe(':0');
  });

  test('sees the first value in each call at feature level 8', () => {
    const replica = formed({ featureLevel: 8 });
    run(replica, counting);
    expect(run(replica, fcall('f'), fcall('f'))).toBe(':1 :2');
  });
});

test('SCRIPT FLUSH and FLUSHALL leave the libraries, and FUNCTION FLUSH the scripts', () => {
  const replica = formed();
  run(replica, load(library('f', 'return 1')));
  expect(run(replica, ['SCRIPT', 'FLUSH'], ['FLUSHALL'], fcall('f'))).toBe('+OK +OK :1');
  const sha = run(replica, ['SCRIPT', 'LOAD', 'return 2']).slice(-40);
  expect(run(replica, ['FUNCTION', 'FLUSH'], ['EVALSHA', sha, '0'], fcall('f'))).toBe(
    '+OK :2 -ERR Function not found',
  );
});

test('a library is no script, even once it is in the cache', () => {
  const source = library('f', 'return 1');
  expect(run(formed(), load(source), ['EVAL', source, '0'])).toMatch(/Unknown lua shebang option/);
});

test('a long function pauses between turns, while other nodes use the engine', () => {
  const count =
    "for n = 1, 3000 do total = (total or 0) + redis.call('incr', 'k') end return total";
  const [replica, other] = [formed(), formed()];
  for (const each of [replica, other]) run(each, load(library('f', count, 'local total')));
  const { state, out } = replica;
  const entry = commandsEntry(state.appliedIndex + 1, state.logTime, [call(fcall('f'))]);
  state.budget.limit = 1;
  replica.step({ kind: 'apply', entry, reads: null });
  let turns = 0;
  for (; state.paused !== null; turns++) {
    expect(run(other, ['EVAL_RO', 'return 7', '0'])).toBe(':7');
    state.budget.spent = 0;
    store.step(state, { kind: 'resume' }, 0 as never, out);
  }
  expect(turns).toBeGreaterThan(10);
  expect(textOf(rowsOf(out.writes)[0]!.value)).toBe(':4501500');
  expect(run(other, fcall('f'))).toBe(':4501500');
});

describe('a library that exceeds a limit changes nothing', () => {
  const many = "for n = 1, 1000 do redis.register_function('g' .. n, function() end) end";
  const described =
    "redis.register_function{function_name='g', callback=function() end, description=('x'):rep(4097)}";
  test.each([
    ['work', 'while true do end', /FUNCTION LOAD timeout/],
    ['memory', "local a = ('x'):rep(1024) for n = 1, 14 do a = a .. a end", /more than 16 MiB/],
    ['functions', many, /at most 1000 functions/],
    ['name', "redis.register_function(('g'):rep(257), function() end)", /at most 256 bytes/],
    ['description', described, /at most 4096 bytes/],
    ['source', ' '.repeat(2 ** 20), /larger than 1 MiB/],
    ['names in two cases', "redis.register_function('F', function() end)", /already exists/],
  ])('%s', (_, before, error) => {
    const replica = formed();
    run(replica, load(library('f', 'return 1')));
    const digest = contentDigest(replica.state);
    expect(run(replica, load(library('f', 'return 2', before)))).toMatch(error);
    expect(contentDigest(replica.state)).toEqual(digest);
    expect(run(replica, fcall('f'))).toBe(':1');
  });

  test('all libraries together', () => {
    const replica = formed();
    const large = (n: number): string[] => load(library(`f${n}`, '', `--${' '.repeat(1e6)}\n`));
    for (let n = 0; n < 8; n++) expect(run(replica, large(n))).toBe(`$2 f${n}`);
    expect(run(replica, large(8))).toMatch(/^-OOM /);
    expect(run(replica, ['FUNCTION', 'DELETE', 'f0'], large(8))).toBe('+OK $2 f8');
  });
});

test('libraries count towards the quota, and can be deleted when it is full', () => {
  const replica = formed({ quotaBytes: 4_000 });
  const padded = (name: string) => load(library(name, 'return 1', ' '.repeat(2_000)));
  run(replica, padded('f'));
  expect(logicalBytes(replica.state)).toBeGreaterThan(2_000);
  for (const words of [padded('g'), ['SET', 'k', 'x'.repeat(2_000)]]) {
    expect(replica.one(call(words)).status).toBe(STATUS.QUOTA_EXCEEDED);
  }
  expect(run(replica, ['FUNCTION', 'DELETE', 'f'], padded('g'))).toBe('+OK $1 g');
});

test('FUNCTION RESTORE takes all of a dump or nothing', () => {
  const replica = formed();
  run(replica, load(library('f', 'return 1')));
  const good = library('g', 'return 2');
  const dump = dumpOf([good]);
  const damaged = [
    [dumpOf([good, good]), "Library 'g' already exists"],
    [dumpOf([good, '#!lua name=h\n(']), 'Error compiling function'],
    [dumpOf([good, good.replace('name=g', 'name=h')]), 'Function g already exists'],
    [dumpOf([good, good.padEnd(2 ** 20 + 1)]), 'The library is larger'],
    [dump.replace('return', 'retvrn'), 'DUMP payload version or checksum are wrong'],
  ];
  for (const [payload, error] of damaged) {
    const reply = run(replica, ['FUNCTION', 'RESTORE', payload!, 'FLUSH'], fcall('f'), fcall('g'));
    expect(reply).toMatch(new RegExp(`^-ERR ${error}.* :1 -ERR Function not found$`));
  }
  expect(run(replica, ['FUNCTION', 'RESTORE', dump], fcall('f'), fcall('g'))).toBe('+OK :1 :2');
});

test('a group adopts only later libraries, and only valid records', () => {
  const offered = (body: string): string => {
    const source = formed();
    run(source, load(library('f', body)));
    return source.one(call(['FUNCTION', 'OFFER'])).value.split('\r\n')[4]!;
  };
  const replica = formed({ quotaBytes: 100 });
  const adopt = (revision: number, ...records: string[]): string =>
    run(replica, ['FUNCTION', 'ADOPT', `${revision}`, ...records], fcall('f'));
  const [first, second] = [offered('return 1'), offered('return 2')];
  expect([adopt(7, second), adopt(5, first)]).toEqual(['+OK :2', '+OK :2']);
  for (const bad of ['', first.replace('["f"', '[0'), `${'x'.repeat(40)}${'['.repeat(1e5)}\n`]) {
    expect(adopt(8, bad)).toBe('-ERR invalid library :2');
  }
  expect(adopt(8)).toBe('+OK -ERR Function not found');
});
