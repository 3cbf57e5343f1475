/** Scripts that run for several turns, from feature level 5 on. */

import { describe, expect, test } from 'vitest';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { store } from '../../apply/step.ts';
import {
  type Command,
  commandsEntry,
  Replica,
  type Row,
  readBatch,
  rowsOf,
} from '../../apply/testing/fixture.ts';
import { WORK } from '../../budget/budget.ts';
import { CONDITION_KIND, encodeCommandList } from '../../commands/payload.ts';
import { contentDigest } from '../../engine/totals.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { COUNTED, SubscriberCounts, UNCOUNTED } from '../pubsub/subscriber-counts.ts';
import { BUDGETS_PER_LONG_REQUEST, SLICES_PER_BUDGET } from './fuel.ts';

const BUDGET = 200_000;
const KEYS = 2_000;
const CONFIG = { regionBytes: 16 * 1024 * 1024, scripts: STORE_SCRIPTS };

const call = (...commands: string[][]): Command => ({
  operation: OPERATION.COMMANDS,
  value: encodeCommandList(commands.map((words) => ({ words, protocol: 2 }))),
});
const evalOf = (source: string, ...words: string[]): string[] => ['EVAL', source, '0', ...words];
const repliesOf = ({ value }: Row): string => value.slice(12).replaceAll('\r\n', ' ').trimEnd();

function filled(scriptBudget = BUDGET, featureLevel = 5): Replica {
  const replica = Replica.formed({ scriptBudget, featureLevel }, CONFIG);
  const names = Array.from({ length: KEYS }, (_, n) => `k${n}`);
  replica.one(call(['MSET', ...names.flatMap((name) => [name, '1'])], ['SADD', 'tag', ...names]));
  return replica;
}

/** Applies an entry, and ends a turn wherever it can. Returns the fuel of each turn too. */
function inTurns(replica: Replica, commands: Command[], between = (): void => {}) {
  const { state, out } = replica;
  const entry = commandsEntry(state.appliedIndex + 1, state.logTime, commands);
  const turns: number[] = [];
  state.budget.limit = 1;
  replica.step({ kind: 'apply', entry, reads: null });
  while (state.paused !== null) {
    between();
    state.budget.spent = 0;
    store.step(state, { kind: 'resume' }, 0 as never, out);
    turns.push(state.budget.spent / WORK.FUEL);
  }
  state.budget.limit = Number.POSITIVE_INFINITY;
  return { rows: rowsOf(out.writes), turns };
}

const budgetsOf = (turns: number[]): number => turns.reduce((sum, it) => sum + it) / BUDGET;

const DELETE_ALL = "for _, k in ipairs(names) do n = n + redis.call('del', k) end return n";
const SCAN = `local cursor, n = '0', 0 repeat
  local page = redis.call('scan', cursor, 'match', 'k*', 'count', 500)
  cursor = page[1] for _, k in ipairs(page[2]) do n = n + redis.call('del', k) end
  until cursor == '0' return n`;
const BY_KEYS = `local names, n = redis.call('keys', 'k*'), 0 ${DELETE_ALL}`;

describe.each([
  ['KEYS', BY_KEYS],
  ['SCAN', SCAN],
  ['a set', `local names, n = redis.call('smembers', 'tag'), 0 ${DELETE_ALL}`],
  ['one command', "return redis.call('unlink', unpack(redis.call('sort', 'tag', 'alpha')))"],
  ['pcall', `return select(2, pcall(function() ${BY_KEYS} end))`],
])('a script that removes many keys by %s', (_, source) => {
  test('runs in short turns, and only at level 5', () => {
    const replica = filled();
    const { rows, turns } = inTurns(replica, [call(evalOf(source), ['DBSIZE'])]);
    expect(repliesOf(rows[0]!)).toBe(`:${KEYS} :1`);
    expect(budgetsOf(turns)).toBeGreaterThan(8);
    expect(Math.max(...turns)).toBeLessThan(1.5 * BUDGET);
    checkWholeStore(replica.state);
    expect(filled(BUDGET, 4).one(call(evalOf(source))).status).toBe(STATUS.SCRIPT_WORK_LIMIT);
  });
});

test('neither the ends of turns, nor other scripts, nor a restore change what a script sees', () => {
  const source = `local seen, n = {}, 0
    for _, k in ipairs(redis.call('keys', 'k*')) do
      pcall(function() n = n + redis.call('rpush', 'list', k) seen[{}] = k end)
    end
    redis.call('select', 1)
    redis.call('set', 'trace', table.concat({n, tostring({}), select(2, next(seen)), math.random(1e9)}, ' '))
    return {redis.call('get', 'trace'), collectgarbage('count') * 1024}`;
  const commands = [call(evalOf(source), evalOf(source)), call(evalOf(SCAN), ['GET', 'trace'])];
  const [whole, other] = [filled(4 * BUDGET), filled()];
  const sliced = whole.restored(CONFIG);
  const { rows } = inTurns(sliced, commands, () => other.one(call(evalOf('return {{}}'))));
  expect(rows.map(({ status }) => status)).toEqual([STATUS.VALUE, STATUS.VALUE]);
  expect(rows).toEqual(whole.run(commands));
  expect(contentDigest(sliced.state)).toEqual(contentDigest(whole.state));
});

test('KEYS lists more than a page', () => {
  const replica = Replica.formed({ scriptBudget: 3_000_000 }, CONFIG);
  const names = Array.from({ length: 300 }, (_, n) => `${n}`.padEnd(5_000));
  replica.one(call(['MSET', ...names.flatMap((name) => [name, '1'])]));
  const replies = replica.one(call(evalOf("return #redis.call('keys', '*')"), ['KEYS', '*']));
  expect(repliesOf(replies)).toBe(':300 -ERR too many keys for KEYS. Use SCAN.');
  const either = "local n = #redis.call('keys', '*') while ARGV[1] do end return n";
  const [stopped, again] = replica.run([call(evalOf(either, 'endless')), call(evalOf(either))]);
  expect([stopped!.status, repliesOf(again!)]).toEqual([STATUS.SCRIPT_WORK_LIMIT, ':300']);
});

test('a SCAN between many writes gives the pages that it gives outside a script', () => {
  const replica = filled(4 * BUDGET);
  const script = `local cursor, log = '0', {}
    local function call(...) log[#log + 1] = {{...}, redis.call(...)} return log[#log][2] end
    repeat
      local page = call('scan', cursor, 'count', '20')
      cursor = page[1]
      for n, key in ipairs(page[2]) do
        if n % 3 == 0 then call('del', key, 'k' .. math.random(${KEYS}))
        elseif n % 3 == 1 then call('setnx', 'new' .. math.random(${KEYS}), '1') end
      end
      if #log % 7 == 0 then call('select', '1') call('setnx', cursor, '1') call('flushdb') call('select', '0') end
    until cursor == '0'
    return cjson.encode(log)`;
  const plain = replica.restored(CONFIG);
  const log: [string[], unknown][] = JSON.parse(
    repliesOf(replica.one(call(evalOf(script)))).replace(/^\S+ /, ''),
  );
  let pages = 0;
  let isElsewhere = false;
  for (const [words, reply] of log) {
    if (words[0] === 'select') isElsewhere = words[1] === '1';
    if (isElsewhere || words[0] === 'select') continue;
    const texts = repliesOf(plain.one(call(words)))
      .split(' ')
      .filter((it) => !/^[$*]/.test(it));
    if (words[0] !== 'scan') continue;
    const [cursor, keys] = reply as [string, string[]];
    expect([cursor, ...Object.values(keys)]).toEqual(texts);
    pages++;
  }
  expect(pages).toBeGreaterThan(90);
});

describe('the budget', () => {
  const statusOf = (source: string): number => filled().one(call(evalOf(source))).status;
  const GET = "redis.call('get', 'missing')";

  test('bounds the Lua between two commands', () => {
    const loops = (rounds: number) => `for n = 1, 20 do for m = 1, ${rounds} do end ${GET} end`;
    expect(statusOf(loops(190_000))).toBe(STATUS.VALUE);
    expect(statusOf(loops(210_000))).toBe(STATUS.SCRIPT_WORK_LIMIT);
  });

  test('bounds all that a script does where it cannot pause', () => {
    const inCoroutine = (count: number) =>
      `for n = 1, 10 do coroutine.wrap(function() for m = 1, ${count} do ${GET} end end)() ${GET} end`;
    expect(statusOf(inCoroutine(150))).toBe(STATUS.VALUE);
    expect(statusOf(inCoroutine(500))).toBe(STATUS.SCRIPT_WORK_LIMIT);
  });

  test('still grows with the keys that a script finds, as at level 4', () => {
    const reads = `for n = 0, ${KEYS - 1} do redis.call('get', 'k' .. n) end`;
    for (const source of [
      `${reads} for n = 1, 11e6 do end`,
      `coroutine.wrap(function() ${reads} for n = 1, 11e6 do end end)()`,
    ]) {
      for (const level of [4, 5]) {
        expect(filled(10_000_000, level).one(call(evalOf(source))).status).toBe(STATUS.VALUE);
      }
    }
  });
});

describe('an endless script', () => {
  const WRITE = "redis.call('set', 'k1', 'changed') redis.call('sadd', 'tag', 'more')";
  const ENDLESS = evalOf(`${WRITE} while true do redis.call('get', 'k1') end`);

  test.each([
    ['no commands', 'while true do end', 1],
    ['commands', "while true do redis.call('get', 'k1') end", BUDGETS_PER_LONG_REQUEST],
    ['errors', "while true do pcall(redis.call, 'nonsense') end", BUDGETS_PER_LONG_REQUEST],
    ['listings', "while true do redis.call('keys', 'x*') end", BUDGETS_PER_LONG_REQUEST],
    [
      'a coroutine',
      "coroutine.wrap(function() while true do redis.call('keys', 'x*') end end)()",
      1,
    ],
  ])('with %s ends after its budgets, and changes nothing', (_, rest, budgets) => {
    const replica = filled();
    const { rows, turns } = inTurns(replica, [call(['SET', 'a', '1'], evalOf(`${WRITE} ${rest}`))]);
    expect(rows).toEqual([{ status: STATUS.SCRIPT_WORK_LIMIT, revision: 0, value: '' }]);
    expect(budgetsOf(turns)).toBeCloseTo(budgets, 0);
    expect(Math.max(...turns)).toBeLessThan(BUDGET * (1 + 2 / SLICES_PER_BUDGET));
    const read = call(['MGET', 'a', 'k1'], ['SCARD', 'tag']);
    expect(repliesOf(replica.one(read))).toBe(`*2 $-1 $1 1 :${KEYS}`);
    expect(repliesOf(replica.one(call(evalOf(SCAN))))).toBe(`:${KEYS}`);
  });

  test('is long only once in an entry, and holds no other script back', () => {
    const replica = filled();
    const { rows, turns } = inTurns(replica, Array(10).fill(call(ENDLESS)));
    expect(new Set(rows.map(({ status }) => status))).toEqual(new Set([STATUS.SCRIPT_WORK_LIMIT]));
    expect(budgetsOf(turns)).toBeLessThan(BUDGETS_PER_LONG_REQUEST + 11);
    const either = `while ARGV[1] do redis.call('get', 'k1') end ${BY_KEYS}`;
    const [, again] = replica.run([call(evalOf(either, 'endless')), call(evalOf(either))]);
    expect(again!.status).toBe(STATUS.SCRIPT_WORK_LIMIT);
    const [, next] = replica.run([call(ENDLESS), call(evalOf(either))]);
    expect(repliesOf(next!)).toBe(`:${KEYS}`);
  });

  test('that only reads does not affect the same script in the entry', () => {
    const replica = filled();
    const either = `while ARGV[1] do redis.call('get', 'k1') end ${BY_KEYS}`;
    const read = {
      ...call(['EVAL_RO', either, '0', 'endless']),
      operation: OPERATION.READ_COMMANDS,
    };
    const entry = commandsEntry(replica.state.appliedIndex + 1, 0, [call(evalOf(either))]);
    const [row] = replica.apply(entry, readBatch([read]));
    expect(rowsOf(replica.out.reads)[0]!.status).toBe(STATUS.SCRIPT_WORK_LIMIT);
    expect(repliesOf(row!)).toBe(`:${KEYS}`);
  });
});

test('a long script may send more than a request, but not without end', () => {
  const sending = (count: number) =>
    evalOf(
      `for n = 1, ${count} do redis.call('sismember', 'none', ARGV[1]) end`,
      'x'.repeat(2 ** 20),
    );
  const replica = filled(1_000_000_000);
  expect(replica.one(call(sending(20), ['SET', 'a', '1'])).status).toBe(STATUS.VALUE);
  expect(replica.one(call(sending(130))).status).toBe(STATUS.TRANSACTION_TOO_LARGE);
});

describe('from level 8 on', () => {
  /** With so many rounds for each key, a script needs about 65 budgets. */
  const SPIN = 5_680;
  const HASHES = 3_000;
  const FILL = `for n = 1, ${HASHES} do redis.call('hset', 'h' .. n, 'f', n) end`;
  /** Opening a hash counts 512 bytes, and messages use up nearly all other work of the request. */
  const walk = (body: string): string => `local sum, text = 0, string.rep('x', 2^20 - 2^13)
    for n = 1, 32 do redis.call('publish', 'c', text) end
    for n = 1, ${HASHES} do local key = 'h' .. n ${body} end return sum`;
  const READ = "sum = sum + redis.call('hget', key, 'f')";

  test('the keys that a script finds raise its limit, but reading two keys again does not', () => {
    const reading = (key: string) =>
      evalOf(
        `for n = 0, ${KEYS - 1} do for m = 1, ${SPIN} do end redis.call('get', ${key}) end return 1`,
      );
    const statusAt = (level: number, key: string) =>
      filled(BUDGET, level).one(call(reading(key))).status;
    expect(statusAt(8, "'k' .. n")).toBe(STATUS.VALUE);
    expect(statusAt(8, "'k' .. 1000 + n % 2")).toBe(STATUS.SCRIPT_WORK_LIMIT);
    expect(statusAt(7, "'k' .. n")).toBe(STATUS.SCRIPT_WORK_LIMIT);
  });

  test.each([
    ['reads', READ],
    ['reads and deletes', `${READ} redis.call('del', key)`],
    ['misses', "sum = sum + n + redis.call('hlen', 'no' .. key)"],
  ])('the collections that a script %s do not count as its work', (_, body) => {
    const [before, after] = [7, 8].map((level) => {
      const replica = filled(20_000_000, level);
      replica.one(call(evalOf(FILL)));
      const row = replica.one(call(evalOf(walk(body))));
      checkWholeStore(replica.state);
      return row;
    });
    expect(before!.status).toBe(STATUS.TRANSACTION_TOO_LARGE);
    expect(repliesOf(after!)).toBe(`:${(HASHES * (HASHES + 1)) / 2}`);
  });
});

describe('with a partial list of subscribers', () => {
  function ask(...words: string[]): string {
    const counts = new SubscriberCounts(false);
    counts.byKind[COUNTED.CHANNEL]!.set('known', 2);
    counts.byKind[COUNTED.MATCHES]!.set('known', 3);
    const condition = {
      database: 0,
      kind: CONDITION_KIND.SUBSCRIBERS,
      revision: 0,
      key: counts.encode(),
    };
    const script = evalOf('return redis.pcall(unpack(ARGV))', ...words);
    const value = encodeCommandList([{ words: script, protocol: 2 }], [condition]);
    return repliesOf(filled(BUDGET, 8).one({ operation: OPERATION.COMMANDS, value }));
  }

  test('a script counts a listed channel', () => {
    expect(ask('PUBLISH', 'known', 'x')).toBe(':5');
    expect(ask('PUBSUB', 'NUMSUB', 'known')).toBe('*2 $5 known :2');
  });

  test.each(['PUBLISH other x', 'PUBSUB NUMSUB other', 'PUBSUB CHANNELS', 'PUBSUB NUMPAT'])(
    '%s is an error',
    (line) => {
      expect(ask(...line.split(' '))).toBe(`-${UNCOUNTED}`);
    },
  );
});
