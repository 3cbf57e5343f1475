/** The ways that take a leaf at a time give the same results as those that take a cell at a time. */
import { describe, expect, test } from 'vitest';
import type { Millis } from '../../../base/units.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { store } from '../../apply/step.ts';
import { commandsEntry, Replica, rowsOf } from '../../apply/testing/fixture.ts';
import { call, reply, runInSlices, type Words } from '../../apply/testing/fixture-words.ts';
import { SINCE } from '../../capabilities.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';

/** Most are short. Some have three digits of length, and some are blobs. */
const memberOf = (n: number): string => `${n}`.padEnd(n % 50 === 7 ? 100 + n : n % 23, '.');
const members = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, n) => memberOf(from + n));

const SETS = { a: [0, 900], b: [400, 1500], c: [850, 1000], few: [890, 910] } as const;

function filled(featureLevel: number): Replica {
  const replica = Replica.formed({ featureLevel });
  for (const [key, [from, to]] of Object.entries(SETS)) {
    const all = members(from, to);
    reply(replica, ['SADD', key, ...all], ['RPUSH', `list-${key}`, ...all]);
    reply(replica, ['ZADD', `z-${key}`, ...all.flatMap((it, n) => [`${(n * 7) % 300}`, it])]);
    reply(replica, ['HSET', `hash-${key}`, ...all.flatMap((it, n) => [it, memberOf(n)])]);
  }
  return replica;
}

const bulks = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((it) => `$${it.length}\r\n${it}\r\n`).join('')}`;

function inSlices(replica: Replica, line: string, limit: number) {
  const { state, out } = replica;
  const entry = commandsEntry(state.appliedIndex + 1, state.logTime, [call(line)]);
  Object.assign(state.budget, { limit, spent: 0 });
  replica.step({ kind: 'apply', entry, reads: null });
  while (state.paused !== null) {
    state.budget.limit = state.budget.spent + limit;
    store.step(state, { kind: 'resume' }, 0 as Millis, out);
  }
  return { work: state.budget.spent, reply: rowsOf(out.writes)[0]!.value.slice(RESULT_HEAD_BYTES) };
}

describe('replies', () => {
  const replica = filled(SINCE.wholePages);

  test.each(Object.entries(SETS))('LRANGE returns each part of the list %s', (key, [from, to]) => {
    for (const [first, last] of [
      [0, 5000],
      [3, 17],
      [11, 140],
    ] as const) {
      const wanted = members(from, to).slice(first, last + 1);
      expect(reply(replica, `LRANGE list-${key} ${first} ${last}`)).toBe(bulks(wanted));
    }
  });

  test.each([
    'HGETALL hash-b',
    'HVALS hash-few',
    'SMEMBERS a',
    'ZRANGE z-b 5 -5',
    'SORT_RO b ALPHA',
    `LPOS list-b ${memberOf(1400)} COUNT 0`,
    `LPOS list-b ${memberOf(1400)} MAXLEN 1000`,
    'LREM list-a 0 none',
  ])('%s has the same reply and work in slices that are too short for a leaf', (line) =>
    expect(inSlices(replica, line, 2000)).toEqual(inSlices(replica, line, 1e9)),
  );
});

describe('a stored result', () => {
  const [before, after] = [filled(SINCE.wholePages - 1), filled(SINCE.wholePages)];
  const SET_READS: Words[] = ['SMEMBERS out', `SMISMEMBER out ${members(0, 1500).join(' ')}`];
  const ZSET_READS: Words[] = [
    'ZRANGE out 0 -1 WITHSCORES',
    `ZMSCORE out ${members(0, 1500).join(' ')}`,
  ];

  test.each([
    ['SUNIONSTORE out a few b c a', SET_READS],
    ['SUNIONSTORE out few none', SET_READS],
    ['SINTERSTORE out a b', SET_READS],
    ['SINTERSTORE out a b c', SET_READS],
    ['SDIFFSTORE out b c few', SET_READS],
    ['COPY b out REPLACE', SET_READS],
    ['ZUNIONSTORE out 3 z-a b z-few', ZSET_READS],
    ['ZUNIONSTORE out 2 a b', ZSET_READS],
    ['ZINTERSTORE out 2 z-a z-b', ZSET_READS],
    ['ZDIFFSTORE out 2 z-c z-a', ZSET_READS],
    ['ZRANGESTORE out z-b 10 900', ZSET_READS],
    ['COPY z-a out REPLACE', ZSET_READS],
    ['COPY list-a out REPLACE', ['LRANGE out 0 -1']],
  ])('of %s is the same in whole pages, also with pauses', (line, reads) => {
    reply(before, line);
    runInSlices(after, [call(line)], 3000);
    checkWholeStore(after.state);
    for (const read of [...reads, 'MEMORY USAGE out']) {
      expect(reply(after, read) === reply(before, read), `${read}`.slice(0, 20)).toBe(true);
    }
  });

  test('counts less work in whole pages', () => {
    const [old, whole] = [before, after].map((replica) => {
      runInSlices(replica, [call('ZUNIONSTORE new 2 z-a z-b')], Number.POSITIVE_INFINITY);
      return replica.state.budget.spent;
    });
    expect(whole).toBeLessThan(0.7 * old!);
  });
});
