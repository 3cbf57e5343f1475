/** Searches in slices, beside the same searches in one piece at their first moment. */
import { expect, test } from 'vitest';
import { Streams } from '../../../../../sim/world/streams.ts';
import { checkWholeStore } from '../../../apply/check.ts';
import { Replica } from '../../../apply/testing/fixture.ts';
import { call, reply } from '../../../apply/testing/fixture-words.ts';
import { encodeCommandList } from '../../../commands/payload.ts';
import { OPERATION, STATUS } from '../../../types.ts';
import { searchOf } from '../index/search-indexes.ts';
import { IDLE_SLICES, POSTPONED_READS_MAX, SHARED_BYTES_MAX } from './postponed-reads.ts';
import { attempt } from './testing/attempt.ts';

type Words = readonly string[];

const DOCUMENTS = 40;
const WORDS = ['red', 'green', 'blue', 'running', 'runs', 'apple', 'x'.repeat(300)];
const QUERIES = [
  'FT.SEARCH h red|blue|apple WITHSCORES LIMIT 0 30',
  'FT.SEARCH h r*|gr* SCORER TFIDF WITHSCORES SORTBY n DESC',
  'FT.SEARCH h -green SORTBY text RETURN 2 n hits LIMIT 0 30',
  'FT.SEARCH j * LIMIT 0 30',
  'FT.TAGVALS h words',
  'FT.SEARCH j red|green RETURN 2 $.text $.rest LIMIT 0 30',
  'FT.AGGREGATE h * LOAD * SORTBY 2 @__key ASC MAX 50',
  'FT.AGGREGATE j * LOAD 1 @text GROUPBY 1 @n REDUCE TOLIST 1 @text AS texts',
].map((line) => line.split(' '));
const BROAD = QUERIES[0]!;

function start(featureLevel: number, preimageBytesMax = 2 ** 26) {
  const replica = Replica.formed({ featureLevel }, { preimageBytesMax });
  const stream = new Streams(`${featureLevel}`).stream('moments');
  const text = () =>
    Array.from({ length: stream.between(1, 6) }, () => stream.pick(WORDS)).join(' ');
  // The largest values lie in blobs, and make their hashes trees.
  const rest = () => `${stream.below(10)}`.repeat(stream.pick([1, 1, 1, 1, 500, 20_000]));
  const n = () => stream.below(10);
  const hset = (key: string) => ['HSET', key, 'text', text(), 'n', `${n()}`, 'rest', rest()];
  const jsonOf = () => JSON.stringify({ text: text(), n: n(), rest: rest() });
  const change = (): Words[] => {
    const [h, j] = [`h${stream.below(DOCUMENTS)}`, `j${stream.below(DOCUMENTS)}`];
    const count = ['HINCRBY', h, 'hits', '1'];
    return stream.pick([
      [hset(h)],
      [['DEL', h], hset(h)],
      [['JSON.SET', j, '$', jsonOf()]],
      [['JSON.NUMINCRBY', j, '$.n', '1']],
      [count, count],
      [['DEL', stream.pick([h, j])]],
      [['SET', h, 'plain']],
      [['RENAME', h, `h${stream.below(DOCUMENTS)}`]],
      [['HPEXPIRE', h, '1', 'FIELDS', '1', 'text']],
      [['PEXPIRE', j, '1']],
    ]);
  };
  reply(
    replica,
    'FT.CREATE h PREFIX 1 h SCHEMA text TEXT n NUMERIC text AS words TAG',
    'FT.CREATE j ON JSON PREFIX 1 j SCHEMA $.text AS text TEXT $.n AS n NUMERIC',
  );
  const fill = (): void => {
    for (let at = 0; at < DOCUMENTS; at++)
      reply(replica, ['DEL', `h${at}`], hset(`h${at}`), ['JSON.SET', `j${at}`, '$', jsonOf()]);
  };
  fill();
  const write = (): void => {
    replica.run(
      change().map((words) => call(words)),
      replica.state.logTime + 1,
    );
    replica.step({ kind: 'background', budget: 8 });
  };
  return { replica, write, fill, postponed: searchOf(replica.state).postponed };
}

const inOnePiece = (replica: Replica, words: Words) =>
  replica.read([
    { operation: OPERATION.READ_COMMANDS, value: encodeCommandList([{ words, protocol: 2 }]) },
  ])[0]!;

test.each([7, 8])('at level %i, overlapping searches each read their first moment', (level) => {
  const { replica, write, fill, postponed } = start(level);
  for (let round = 0; round < 3; round++) {
    const open = new Map<number, unknown>();
    for (const [label, words] of QUERIES.entries()) {
      open.set(label, inOnePiece(replica, words));
      expect(inOnePiece(replica, words).value).not.toMatch(/^.{12}-/s);
      expect(attempt(replica, words, label).status).toBe(STATUS.POSTPONED);
      write();
    }
    for (; open.size > 0; write()) {
      for (const [label, expected] of open) {
        const row = attempt(replica, [], label);
        expect(row.status === STATUS.POSTPONED).toBe(postponed.has(new Uint8Array(16).fill(label)));
        if (row.status === STATUS.POSTPONED) continue;
        expect(row, `${QUERIES[label]}`).toEqual(expected);
        open.delete(label);
      }
    }
    fill();
  }
  expect(replica.state.hooks.pageChanging).toBeNull();
  checkWholeStore(replica.state);
});

test('a store keeps few reads, prefers repeated ones, and forgets those that nobody repeats', () => {
  const { replica, postponed } = start(8);
  for (let label = 0; label < 40; label++) attempt(replica, BROAD, label, label >= 20);
  const labels = () => postponed.kept.map(({ label }) => label.charCodeAt(0));
  expect(labels()).toEqual(Array.from({ length: POSTPONED_READS_MAX }, (_, n) => 20 + n));
  const pass = (slices: number): void => {
    for (let n = 0; n < slices; n++) replica.step({ kind: 'background', budget: 1 });
  };
  pass(IDLE_SLICES.GIVES_WAY);
  attempt(replica, BROAD, 50, true);
  expect(labels()).toContain(50);
  pass(IDLE_SLICES.FORGOTTEN + 1);
  expect(labels()).toEqual([]);
});

test('the moments together keep a bounded amount, and the newest is lost first', () => {
  const { replica, write, postponed } = start(8, 200_000);
  for (const label of [1, 2]) attempt(replica, BROAD, label);
  const [oldest] = postponed.kept;
  while (postponed.kept.length > 0) {
    expect(postponed.kept[0]).toBe(oldest);
    expect(postponed.kept.reduce((sum, it) => sum + it.moment.keptBytes, 0)).toBeLessThan(200_001);
    write();
  }
  expect(oldest!.moment.keptBytes).toBeGreaterThan(200_000);
});

test('while the searches hold much memory, only the largest goes on', () => {
  const { replica, postponed } = start(8);
  for (const label of [1, 2]) attempt(replica, BROAD, label, true);
  postponed.kept[1]!.heldBytes += 2 * SHARED_BYTES_MAX;
  for (let n = 0; n < 1000; n++) expect(attempt(replica, [], 1).status).toBe(STATUS.POSTPONED);
  for (const label of [2, 1]) while (attempt(replica, [], label).status === STATUS.POSTPONED);
  expect(postponed.kept).toEqual([]);
});

test.each(['FLUSHALL', 'FT.DROPINDEX h'])('after %s, a search begins again', (command) => {
  const { replica, postponed } = start(8);
  attempt(replica, BROAD, 1);
  reply(replica, command);
  expect(attempt(replica, [], 1)).toMatchObject({ status: STATUS.POSTPONED, revision: 0 });
  expect(postponed.kept).toEqual([]);
  expect(attempt(replica, BROAD, 1, true).value).toContain('No such index');
});

test('a label that comes again with other words gets its own result', () => {
  const { replica } = start(8);
  attempt(replica, BROAD, 1);
  let row = attempt(replica, QUERIES[3]!, 1, true);
  while (row.status === STATUS.POSTPONED) row = attempt(replica, [], 1);
  expect(row).toEqual(inOnePiece(replica, QUERIES[3]!));
});
