/** What the reference store does not model: limits, eviction, and the cost of commands. */

import { describe, expect, test } from 'vitest';
import { shaOf } from '../../../../sim/check/reference/scripts/rows.ts';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { LuaEngine } from '../../../lua/engine.ts';
import { readModule } from '../../../lua/module-file.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { store } from '../../apply/step.ts';
import {
  type Command,
  commandsEntry,
  Replica,
  type Row,
  rowsOf,
} from '../../apply/testing/fixture.ts';
import { WORK } from '../../budget/budget.ts';
import { COMMAND_FLAG } from '../../command.ts';
import { Arguments, latin1Bytes } from '../../commands/arguments.ts';
import { CommandList, encodeCommandList } from '../../commands/payload.ts';
import type { Script, ScriptEngine } from '../../commands/script-engine.ts';
import { contentDigest, logicalBytes } from '../../engine/totals.ts';
import { OPERATION, type Settings, STATUS } from '../../types.ts';
import { BUDGETS_PER_REQUEST, KEYS_PER_BUDGET } from './fuel.ts';
import { QUEUE_PLACES, SCRIPTS_BYTES_RESERVED } from './library.ts';

const { engine } = STORE_SCRIPTS;
const configOf = (own: ScriptEngine) => ({
  regionBytes: 16 * 1024 * 1024,
  scripts: { ...STORE_SCRIPTS, engine: own },
});
const CONFIG = configOf(engine);

const formed = (settings: Partial<Settings> = {}): Replica =>
  Replica.formed({ scriptBudget: 200_000, ...settings }, CONFIG);

const call = (...commands: string[][]): Command => ({
  operation: OPERATION.COMMANDS,
  value: encodeCommandList(commands.map((words) => ({ words, protocol: 2 }))),
});

const evalOf = (source: string, ...words: string[]): string[] => ['EVAL', source, '0', ...words];
const repliesOf = ({ value }: Row): string => value.slice(12).replaceAll('\r\n', ' ').trimEnd();
const run = (replica: Replica, ...commands: string[][]): string =>
  repliesOf(replica.one(call(...commands)));

const SET = "redis.call('set', 'k', 'v')";

test('a source of more than 1 MiB is refused', () => {
  const source = 'return 1'.padEnd(2 ** 20 + 1);
  const refusal = /^-ERR The script is larger than 1 MiB/;
  expect(run(formed(), evalOf(source))).toMatch(refusal);
  expect(run(formed(), ['SCRIPT', 'LOAD', source])).toMatch(refusal);
  expect(run(formed(), evalOf(source.slice(0, -1)))).toBe(':1');
});

describe('with an engine to which all sources have one SHA-1', () => {
  const load = (source: string): string[] => ['SCRIPT', 'LOAD', source];
  const bySha = (source: string): string[] => ['EVALSHA', shaOf(source), '0'];

  function colliding(sourceOf = (script: Script) => script.source): () => Replica {
    const real = new LuaEngine(readModule);
    const realRun = real.run.bind(real);
    real.run = (it, host, out) =>
      realRun({ ...it, script: { sha: '', source: sourceOf(it.script) } }, host, out);
    return () => Replica.formed({ scriptBudget: 200_000, featureLevel: 4 }, configOf(real));
  }

  test('EVALSHA compares the source of a stored record only once', () => {
    let runs = 0;
    // The first run compiles and the second compares. The third must not notice other bytes.
    const replica = colliding(() => latin1Bytes(++runs < 3 ? 'return 1' : 'return 2'))();
    run(replica, load('return 1'));
    for (let n = 0; n < 3; n++) expect(run(replica, bySha('return 1'))).toBe(':1');
    expect(run(replica, evalOf('return 1'))).toBe(':2');
  });

  test('another store and a later record run their own source', () => {
    const newReplica = colliding();
    const [first, second] = [newReplica(), newReplica()];
    for (const [n, replica] of [first, second, first].entries()) {
      const source = `return ${n}`;
      run(replica, load(source));
      expect(run(replica, bySha(source), bySha(source))).toBe(`:${n} :${n}`);
    }
  });

  test('so does a record that gets the revision of an undone request', () => {
    const replica = colliding()();
    const undone = [load('return 1'), bySha('return 1'), bySha('return 1')];
    const { status } = replica.one(call(...undone, evalOf('while true do end')));
    expect(status).toBe(STATUS.SCRIPT_WORK_LIMIT);
    run(replica, load('return 2'));
    expect(run(replica, bySha('return 2'))).toBe(':2');
  });
});

/** long.long.test.ts has the limits of later levels. */
const LEVEL_4 = { featureLevel: 4 };

describe('at level 4, a script that exceeds a limit', () => {
  test.each([
    ['a loop', 'while true do end', STATUS.SCRIPT_WORK_LIMIT],
    ['commands', "while true do redis.pcall('get', 'k') end", STATUS.SCRIPT_WORK_LIMIT],
    ['a listing', "redis.pcall('keys', '*')", STATUS.SCRIPT_WORK_LIMIT],
    ['LCS', "redis.pcall('lcs', 'long', 'long')", STATUS.SCRIPT_WORK_LIMIT],
    ['depth', 'local function f() pcall(f) end f()', STATUS.SCRIPT_MEMORY_LIMIT],
  ])('by %s undoes its whole request, and the next one runs', (_, rest, status) => {
    const replica = formed(LEVEL_4);
    const keys = Array.from({ length: 1_000 }, (_, n) => [`key${n}`, '1']);
    run(replica, ['MSET', 'long', 'x'.repeat(2_000), ...keys.flat()]);
    const before = contentDigest(replica.state);
    const result = replica.one(
      call(['SET', 'a', '1'], evalOf(`${SET} ${rest}`), ['SET', 'b', '1']),
    );
    expect(result).toEqual({ status, revision: 0, value: '' });
    expect(contentDigest(replica.state)).toEqual(before);
    expect(run(replica, ['DBSIZE'], evalOf("return redis.call('get', 'key7')"))).toBe(':1001 $1 1');
  });

  test('by the words that it sends gets TRANSACTION_TOO_LARGE', () => {
    const source = "for n = 1, 17 do redis.call('set', n, ARGV[1]) end";
    const result = formed({ ...LEVEL_4, scriptBudget: 100_000_000 }).one(
      call(evalOf(source, 'x'.repeat(2 ** 20))),
    );
    expect(result.status).toBe(STATUS.TRANSACTION_TOO_LARGE);
  });

  test('may be one of many that each stay within the budget', () => {
    const replica = formed(LEVEL_4);
    const long = evalOf('for n = 1, 120000 do end');
    expect(replica.one(call(...Array(BUDGETS_PER_REQUEST).fill(long))).status).toBe(STATUS.VALUE);
    const many = call(...Array(2 * BUDGETS_PER_REQUEST).fill(long));
    expect(replica.one(many).status).toBe(STATUS.SCRIPT_WORK_LIMIT);
  });
});

describe('at level 4, each stored key that a script finds', () => {
  const names = (count: number): string[] => Array.from({ length: count }, (_, n) => `k${n}`);
  const filled = (count: number, budget: number): Replica => {
    const replica = formed({ ...LEVEL_4, scriptBudget: budget });
    run(replica, ['MSET', ...names(count).flatMap((name) => [name, '1'])]);
    return replica;
  };
  const reading = (key: string, count: number): string[] =>
    evalOf(`for n = 0, ${count - 1} do redis.call('get', ${key}) end`);

  test('earns it fuel, but a missing key or the same one again does not', () => {
    const replica = filled(KEYS_PER_BUDGET, 1_200_000);
    const statusOf = (key: string) => replica.one(call(reading(key, KEYS_PER_BUDGET))).status;
    expect(statusOf("'k' .. n")).toBe(STATUS.VALUE);
    expect(statusOf("'m' .. n")).toBe(STATUS.SCRIPT_WORK_LIMIT);
    expect(statusOf("'k' .. n % 2")).toBe(STATUS.SCRIPT_WORK_LIMIT);
  });

  test('earns no more than the request may use', () => {
    const count = (BUDGETS_PER_REQUEST + 2) * KEYS_PER_BUDGET;
    const replica = filled(count, 2_000_000);
    const { budget } = replica.state;
    const source = `for n = 0, ${count - 1} do redis.call('get', 'k' .. n) end while true do end`;
    const before = budget.spent;
    expect(replica.one(call(evalOf(source))).status).toBe(STATUS.SCRIPT_WORK_LIMIT);
    expect((budget.spent - before) / WORK.FUEL / 2_000_000).toBeCloseTo(BUDGETS_PER_REQUEST, 0);
  });
});

test('at level 4, apply pauses between scripts and never inside one, with the same results', () => {
  const [whole, sliced] = [formed(LEVEL_4), formed(LEVEL_4)];
  const listing = evalOf(`${SET} return {#redis.call('keys', '*'), math.random(1e9)}`);
  const mset = ['MSET', ...Array.from({ length: 200 }, (_, n) => `${n}`)];
  const commands = [
    call(mset),
    call(listing, listing),
    call(evalOf('while true do end')),
    call(listing),
  ];
  const entry = commandsEntry(2, 5, commands);
  const { state, out } = sliced;
  state.budget.limit = 1;
  sliced.step({ kind: 'apply', entry, reads: null });
  let most = 0;
  while (state.paused !== null) {
    state.budget.spent = 0;
    store.step(state, { kind: 'resume' }, 0 as never, out);
    most = Math.max(most, state.budget.spent);
  }
  const results = whole.apply(entry);
  expect(rowsOf(out.writes)).toEqual(results);
  expect(most).toBeLessThan(410_000);
  const randoms = [results[1]!, results[3]!].flatMap((it) => repliesOf(it).match(/:101 :\d+/g));
  expect(new Set(randoms).size).toBe(3);
});

// A change of these numbers changes which scripts exceed their budget, so it needs a new level.
test('commands cost the same fuel on a replica that was restored', () => {
  const replica = formed(LEVEL_4);
  run(replica, ['MSET', 'a', '1', 'large', 'x'.repeat(40_000)], ['SET', 'e', '1', 'PX', '500']);
  run(replica, ['APPEND', 'large', 'y']);
  const lines = ['get a', 'set b 1 px 9', 'setbit large 9 1', 'get large', 'scan 0', 'dbsize'];
  const fuelOf = (each: Replica): number[] =>
    [...lines, 'incrbyfloat a 0.5', 'copy large c', 'flushall'].map((line) => {
      each.one(call(evalOf('redis.call(unpack(ARGV))', ...line.split(' '))));
      return engine.fuelUsed;
    });
  const restored = fuelOf(replica.restored(CONFIG));
  expect(fuelOf(replica)).toEqual(restored);
  expect(restored).toMatchInlineSnapshot(`
    [
      1183,
      1512,
      1001,
      51443,
      2925,
      1314,
      1374,
      1213,
      1277,
    ]
  `);
});

test("a source runs as it is, whatever the engine's cache has under its SHA-1", () => {
  const colliding: ScriptEngine = {
    ...engine,
    run: (it, host, out) => engine.run({ ...it, script: { ...it.script, sha: 'same' } }, host, out),
  };
  const replica = Replica.formed({}, configOf(colliding));
  expect(run(replica, ...[1, 2, 1, 2].map((n) => evalOf(`return ${n}`)))).toBe(':1 :2 :1 :2');
});

test('a script gets errors for the commands that it cannot call', () => {
  const replica = formed();
  const ask = (line: string) =>
    run(replica, evalOf('return redis.pcall(unpack(ARGV))', ...line.split(' ')));
  expect(ask('nonsense')).toBe('-ERR Unknown Redis command called from script');
  expect(ask('get')).toBe('-ERR Wrong number of args calling Redis command from script');
  for (const line of ['multi', 'eval 1 0', 'script flush', 'acl deluser x', 'client id']) {
    expect(ask(line)).toBe('-ERR This Redis command is not allowed from script');
  }
  expect(['ping', 'echo hi', 'select 16', `get ${'k'.repeat(65_537)}`].map(ask)).toEqual([
    '+PONG',
    '$2 hi',
    '-ERR DB index is out of range',
    expect.stringContaining('KEY_TOO_LARGE'),
  ]);
});

describe('a key of more than 64 KiB in a script', () => {
  const LONG = 'k'.repeat(65_537);
  /** The last word is a constant, so it lies before the key in Lua's memory. */
  const WRITES = [
    "'set', ARGV[1], 'v'",
    "'hset', ARGV[1], 'f', 'v'",
    "'sort', 'list', 'store', ARGV[1], 'alpha'",
  ];
  const write = (featureLevel: number, words: string): string => {
    const replica = formed({ featureLevel, scriptBudget: 1_000_000 });
    run(replica, ['RPUSH', 'list', 'a']);
    return run(replica, evalOf(`return redis.pcall(${words})`, LONG), ['DBSIZE']);
  };

  test.each(WRITES)('is refused: %s', (words) => {
    expect(write(5, words)).toMatch(/^-ERR KEY_TOO_LARGE .* :1$/);
  });

  test.each(WRITES)('is stored at level 4, as the release does: %s', (words) => {
    expect(write(4, words)).toMatch(/^(\+OK|:1) :2$/);
  });

  test.each([65_537, 131_071])('of %d bytes from level 4 loads, and can be removed', (bytes) => {
    const replica = formed({ featureLevel: 4, scriptBudget: 1_000_000 });
    const key = 'k'.repeat(bytes);
    run(replica, evalOf("redis.call('set', ARGV[1], 'v')", key));
    const loaded = replica.restored(CONFIG);
    checkWholeStore(loaded.state);
    expect(contentDigest(loaded.state)).toEqual(contentDigest(replica.state));
    expect(run(loaded, ['DBSIZE'], ['FLUSHALL'], ['DBSIZE'])).toBe(':1 +OK :0');
  });
});

describe('loaded scripts', () => {
  /** Compiling 20,000 scripts would take seconds. */
  const accepting: ScriptEngine = {
    compile: () => null,
    load: (library) => engine.load(library),
    run(_run, _host, out) {
      out.integer(1);
      return 0;
    },
    fuelUsed: 0,
    localFuel: 0,
  };
  const exist = (replica: Replica, ...sources: string[]): string =>
    run(replica, ['SCRIPT', 'EXISTS', ...sources.map(shaOf)]).slice(3);

  test('are evicted oldest first, unless they are pinned or in use', () => {
    let replica = Replica.formed({}, configOf(accepting));
    run(replica, ['SCRIPT', 'LOAD', 'pinned'], evalOf('used'), evalOf('idle'), evalOf('late'));
    run(replica, ['SCRIPT', 'LOAD', 'late'], ['FLUSHALL']);
    for (let from = 0; from < QUEUE_PLACES; from += 1_000) {
      expect(exist(replica, 'idle')).toBe(':1');
      run(replica, ...Array.from({ length: 1_000 }, (_, n) => evalOf(`${from + n}`)));
      expect(run(replica, ['EVALSHA', shaOf('used'), '0'])).toBe(':1');
      if (from === 3_000) replica = replica.restored(configOf(accepting));
    }
    expect(exist(replica, 'pinned', 'late', 'used', 'idle', '0', '2')).toBe(':1 :1 :1 :0 :0 :1');
    checkWholeStore(replica.state);
    run(replica, ['SCRIPT', 'FLUSH']);
    expect(logicalBytes(replica.state)).toBe(0);
  });

  test.each([
    [6, ':1 :1 :1'],
    [7, ':1 :0 :1'],
  ])('take a small share of the quota from level 7 on, unless pinned: %d', (featureLevel, kept) => {
    const replica = Replica.formed({ featureLevel, quotaBytes: 2 ** 25 }, configOf(accepting));
    const [pinned, ...sources] = [...'pabc'].map((it) => it.repeat(0.4 * SCRIPTS_BYTES_RESERVED));
    run(replica, ['SCRIPT', 'LOAD', pinned!], ...sources.map((it) => evalOf(it)));
    expect(exist(replica, pinned!, sources[0]!, sources[1]!)).toBe(kept);
  });

  test.each([
    ['quota', 1, 0],
    ['disk', 2 ** 30, COMMAND_FLAG.NO_GROWTH],
  ])('have a reserve on a full %s, and then replace each other', (_, quotaBytes, flags) => {
    const replica = Replica.formed({ quotaBytes }, configOf(accepting));
    const send = (words: string[]): string => repliesOf(replica.one({ ...call(words), flags }));
    const [a, b, c, d] = [...'abcd'].map((it) => it.repeat(0.4 * SCRIPTS_BYTES_RESERVED));
    expect([a, b].map((it) => send(evalOf(it!)))).toEqual([':1', ':1']);
    expect(send(['SCRIPT', 'LOAD', c!])).toBe(`$40 ${shaOf(c!)}`);
    expect(exist(replica, a!, b!, c!)).toBe(':0 :1 :1');
    send(['SCRIPT', 'LOAD', b!]);
    expect(send(['SCRIPT', 'LOAD', d!])).toMatch(/^-OOM /);
    expect(send(evalOf(d!))).toBe(':1');
    expect(exist(replica, b!, c!, d!)).toBe(':1 :1 :0');
  });
});

test('from level 5 on, a script may ask about the node and quote its flags', () => {
  const ask = (replica: Replica, line: string) =>
    run(replica, evalOf('return redis.pcall(unpack(ARGV))', ...line.split(' ')));
  const lines = ['wait 1 0', 'wait 0 -1', 'pubsub numsub a', 'pubsub numpat', 'info keyspace'];
  const quoted = evalOf(`#!lua flags="no-writes" 'flags=allow-stale'\n${SET}`);
  const [older, replica] = [formed({ featureLevel: 4 }), formed()];
  run(replica, ['SET', 'a', '1'], ['SET', 'b', '1', 'EX', '9']);
  expect(lines.map((line) => ask(replica, line))).toEqual([
    ':0',
    '-ERR timeout is negative',
    '*2 $1 a :0',
    ':0',
    '$44 # Keyspace db0:keys=2,expires=1,avg_ttl=0',
  ]);
  expect(ask(replica, 'info')).toMatch(/redis_version:7\.4\.0 .* role:master /);
  expect(run(replica, quoted)).toMatch(/^-ERR Write commands are not allowed/);
  for (const line of lines) expect(ask(older, line)).toMatch(/not allowed from script$/);
  expect(run(older, quoted)).toBe('-ERR Unexpected flag in script shebang: "no-writes"');
});

test('only level 5 lists the keys that scripts have read', () => {
  const list = new CommandList();
  const words = evalOf("redis.call('mget', 'a', 'b') redis.call('incr', 'c') return 1");
  list.add(Arguments.of(words.map(latin1Bytes)), 0, 0, false);
  list.askForReadKeys();
  list.finish();
  const command = { operation: OPERATION.COMMANDS, value: list.bytes.slice(0, list.used) };
  expect(repliesOf(formed().one(command))).toBe(':1 *2 $1 a $1 b');
  expect(formed({ featureLevel: 4 }).one(command).status).toBe(STATUS.MALFORMED);
});
