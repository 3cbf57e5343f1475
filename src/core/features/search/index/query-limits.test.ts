/** What searches and aggregations count towards the limits of their request, and their own limit on memory. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { STORE_SCRIPTS as scripts } from '../../../../../sim/world/scripts.ts';
import { floats, Session, shop, type Value } from '../../../apply/testing/fixture-queries.ts';
import { encodeCommandList } from '../../../commands/payload.ts';
import { TX_WORK_BYTES_MAX } from '../../../transaction.ts';
import { OPERATION, STATUS } from '../../../types.ts';
import { RESULTS_MAX, SEARCH_BYTES_MAX } from '../query/limits.ts';
import { SearchMeter } from '../query/meter.ts';
import { searchOf } from './search-indexes.ts';

const numbered = <Item>(count: number, itemOf: (n: number) => Item): Item[] =>
  Array.from({ length: count }, (_, n) => itemOf(n));

function statusOf({ replica }: Session, ...commands: string[][]): number {
  const value = encodeCommandList(commands.map((words) => ({ words, protocol: 2 })));
  return replica.one({ operation: OPERATION.COMMANDS, value }).status;
}

/** What the commands count towards the limit, as one request. */
function workOf(session: Session, ...commands: (string | string[])[]): number {
  while (searchOf(session.replica.state).isBusy) session.replica.run([]);
  expect(session.run(...commands)).toBeInstanceOf(Array);
  return session.replica.state.scratch.transaction.draft.workBytes;
}

test('the searches of one transaction or script share its limit on work', () => {
  const session = new Session({ scripts });
  session.run('FT.CREATE i SCHEMA t TAG');
  session.run(...numbered(100, (n) => `HSET ${n} t ${n}${'x'.repeat(1000)}`));
  const patterns = numbered(12, () => `w'?y${'z'.repeat(1000)}'`);
  for (const name of ['FT.SEARCH', 'FT.AGGREGATE']) {
    const words = [name, 'i', `@t:{${patterns.join('|')}}`, 'DIALECT', '2'];
    const script = (times: number) => {
      const source = `for n = 1, ${times} do redis.call(unpack(ARGV)) end`;
      return ['EVAL', source, '0', ...words];
    };
    expect(statusOf(session, words)).toBe(STATUS.VALUE);
    expect(statusOf(session, words, words)).toBe(STATUS.TRANSACTION_TOO_LARGE);
    expect(statusOf(session, script(1))).toBe(STATUS.VALUE);
    expect(statusOf(session, script(2))).toBe(STATUS.SCRIPT_WORK_LIMIT);
  }
});

test("an aggregation's steps count towards the limit of its request", () => {
  const session = new Session();
  session.run('FT.CREATE i SCHEMA t TEXT', `HSET k t ${'x'.repeat(1000)}`);
  const steps = (count: number) => `FT.AGGREGATE i *${' APPLY upper(@t) AS u'.repeat(count)}`;
  expect(workOf(session, steps(100))).toBeGreaterThan(5 * workOf(session, steps(1)));
});

test('each search counts the earlier writes of its request, which it must look through', () => {
  const session = new Session();
  session.run('FT.CREATE i PREFIX 1 indexed: SCHEMA t TAG');
  const writes = numbered(1000, (n) => `SET ${n} 1`);
  const searching = (count: number) => numbered(count, () => 'FT.SEARCH i *');
  const [once, often] = [1, 101].map((count) => workOf(session, ...writes, ...searching(count)));
  expect(often! - once!).toBeGreaterThan(100 * writes.length);
});

test.each([
  ['FT.SEARCH', 'i', '@g:{few} @n:[0 +inf]', 'NOCONTENT'],
  ['FT.SEARCH', 'i', '@g:{few}', 'NOCONTENT', 'SORTBY', 'n'],
  ['FT.AGGREGATE', 'i', '@g:{few}', 'LOAD', '1', 'n'],
])('%s %s %j counts the tags that it passes to find a number', (...words) => {
  const session = new Session({ regionBytes: 2 ** 20 });
  session.run('FT.CREATE i SCHEMA g TAG n NUMERIC', ...numbered(20, (n) => `HSET ${n} n ${n}`));
  session.run(`HSET 0 g few,${numbered(5000, (n) => n)}`);
  expect(workOf(session, words)).toBeGreaterThan(5000);
});

test.each([
  'FT.SEARCH i * SORTBY t DESC LIMIT 0 2 RETURN 1 t',
  'FT.SEARCH i * SORTBY g DESC LIMIT 0 2 RETURN 1 t',
  'FT.AGGREGATE i * SORTBY 2 @t DESC MAX 2',
])('%s can sort a million matches', (command) => {
  const session = new Session();
  session.run('FT.CREATE i SCHEMA t TEXT g TAG');
  session.run(...numbered(1000, (n) => `HSET ${n} t t${n} g g${n},other`));
  expect(workOf(session, command) / 1000).toBeLessThan(TX_WORK_BYTES_MAX / RESULTS_MAX);
  // The keys that a request has written are read from its own draft.
  const reply = session.run('HSET 5 t z g z', 'DEL 999', command) as Value[];
  expect(reply.filter(Array.isArray)).toEqual([
    ['t', 'z'],
    ['t', 't998'],
  ]);
});

/** Filling the real limit would take seconds. */
function lowerMemoryLimit(bytesMax: number): void {
  const { hold } = SearchMeter.prototype;
  const spy = vi.spyOn(SearchMeter.prototype, 'hold').mockImplementation(function (
    this: SearchMeter,
    bytes,
  ) {
    hold.call(this, bytes * (SEARCH_BYTES_MAX / bytesMax));
  });
  onTestFinished(() => spy.mockRestore());
}

test('a search is refused for the memory that it keeps at one time', () => {
  lowerMemoryLimit(32 * 1024);
  const session = new Session();
  session.run('FT.CREATE i SCHEMA t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2');
  const text = (n: number) => `x ${`${1000 - n}`.repeat(50)}`;
  session.run(...numbered(500, (n) => ['HSET', `${n}`, 't', text(n), 'v', floats(n, 0)]));
  const isRefused = (query: string, options = '') =>
    session.keys(query, options).includes('MiB of memory');
  expect([10, 200].map((count) => isRefused('x', `SORTBY t LIMIT 0 ${count}`))).toEqual([
    false,
    true,
  ]);
  expect([10, 400].map((count) => isRefused(`*=>[KNN ${count} @v $v]`))).toEqual([false, true]);
  expect(isRefused('x '.repeat(20))).toBe(false);
  expect(isRefused(`${'x (x | ('.repeat(10)}x${'))'.repeat(10)}`)).toBe(true);
});

test('scores follow the lengths of changed documents, and cost the same whatever a node has copied', () => {
  const filled = (...texts: string[]): Session => {
    const session = new Session();
    session.run(
      'FT.CREATE i SCHEMA t TEXT',
      ...texts.map((text, n) => ['HSET', `${n}`, 't', text]),
    );
    return session;
  };
  const scores = (session: Session) =>
    ['BM25STD', 'TFIDF'].map((name) => session.search('x', `NOCONTENT WITHSCORES SCORER ${name}`));
  const session = filled('x', 'x y', 'x y y');
  const { budget } = session.replica.state;
  while (searchOf(session.replica.state).isBusy) session.replica.run([]);
  const [cold, warm] = [1, 2].map(() => {
    const before = budget.spent;
    return [workOf(session, 'FT.SEARCH i x'), budget.spent - before];
  });
  expect(warm).toEqual(cold);
  session.run(['HSET', '0', 't', 'x z z z'], 'DEL 1');
  session.run(['HSET', '1', 't', 'x x w']);
  expect(scores(session)).toEqual(scores(filled('x z z z', 'x x w', 'x y y')));
});

test('after KNN the rows of an aggregation come by distance, and then by key', () => {
  const session = shop();
  session.run(['HSET', 'aa', 'look', floats(2, 0), 'title', 'red']);
  const rows = (query: string, ...steps: string[]) => {
    const words = ['FT.AGGREGATE', 'i', query, 'PARAMS', '2', 'v', floats(1, 0), 'DIALECT', '2'];
    const reply = session.run([...words, 'LOAD', '1', '@__key', ...steps]) as string[][];
    return reply.slice(1).map((row) => row.filter((_, at) => at % 2 === 1).join(' '));
  };
  expect(rows('*=>[KNN 9 @look $v AS d]')).toEqual(['0 a', '1 aa', '1 b', '9 d', '10 c']);
  expect(rows('*=>[KNN 9 @look $v AS d]', 'LIMIT', '1', '2')).toEqual(['1 aa', '1 b']);
  const scored = rows('red=>[KNN 3 @look $v AS d]', 'ADDSCORES', 'SCORER', 'DISMAX');
  expect(scored).toEqual(['0 5 a', '1 5 aa', '9 1 d']);
});
