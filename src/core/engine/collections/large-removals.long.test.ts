/** Removals and searches that would once have exceeded `request-memory`, and the stash that lets them be undone. */
import { expect, test } from 'vitest';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { newPrng, nextBelow } from '../../../base/prng.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { call, reply, runInSlices, type Words } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX, SINCE } from '../../capabilities.ts';
import { VISITS_MAX } from '../../commands/collection.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { STATUS } from '../../types.ts';
import { ColdReplica, many, text } from '../cold/testing/fixture.ts';
import { hasGarbage } from './garbage.ts';

const CELLS = 6_000;
/** It stands for the limit of a small node, which would need collections that are 100 times as large. */
const WORK_BYTES_MAX = 40_000;
const member = (n: number): string => text(40, `m${n}.`);
const odd = (make: (n: number) => string): string[] => many(CELLS / 2, (n) => [make(2 * n + 1)]);
const idOf = (n: number): string => `${n + 1}-1`;

const FILLS = {
  list: [['RPUSH', 'k', ...many(CELLS, (n) => [member(n % 2 === 0 ? n : 1)])]],
  zset: [['ZADD', 'k', ...many(CELLS, (n) => [`${n}`, member(n)])]],
  set: [['SADD', 'k', ...many(CELLS, (n) => [member(n)])]],
  hash: [['HSET', 'k', ...many(CELLS, (n) => [member(n), 'v'])]],
  stream: [
    ...many(CELLS, (n) => [`XADD k ${idOf(n)} f ${member(n)}`]),
    'XGROUP CREATE k g 0',
    'XREADGROUP GROUP g even STREAMS k >',
    ['XCLAIM', 'k', 'g', 'odd', '0', ...odd(idOf), 'JUSTID'],
  ],
} satisfies Record<string, Words[]>;

const READS = {
  list: ['LRANGE k 0 -1'],
  zset: ['ZRANGE k 0 -1 WITHSCORES', ['ZMSCORE', 'k', ...odd(member)]],
  set: ['SMEMBERS k'],
  hash: ['HGETALL k'],
  stream: ['XRANGE k - +', 'XPENDING k g'],
} satisfies Record<string, Words[]>;

const HALF = `:${CELLS / 2}\r\n`;
// biome-ignore format: a table
const REMOVALS: [name: string, type: keyof typeof FILLS, words: string[]][] = [
  ['LREM', 'list', ['LREM', 'k', '0', member(1)]],
  ['LREM from the tail', 'list', ['LREM', 'k', `-${CELLS}`, member(1)]],
  ['ZREMRANGEBYSCORE', 'zset', ['ZREMRANGEBYSCORE', 'k', '-inf', `(${CELLS / 2}`]],
  ['ZREM', 'zset', ['ZREM', 'k', ...odd(member)]],
  ['SREM', 'set', ['SREM', 'k', ...odd(member)]],
  ['HDEL', 'hash', ['HDEL', 'k', ...odd(member)]],
  ['XDEL', 'stream', ['XDEL', 'k', ...odd(idOf)]],
  ['XACK', 'stream', ['XACK', 'k', 'g', ...odd(idOf)]],
  ['XTRIM with DELREF', 'stream', ['XTRIM', 'k', 'MAXLEN', `${CELLS / 2}`, 'DELREF']],
  ['XGROUP DELCONSUMER', 'stream', ['XGROUP', 'DELCONSUMER', 'k', 'g', 'odd']],
];

function filled(type: keyof typeof FILLS, featureLevel: number = FEATURE_LEVEL_MAX): Replica {
  const replica = Replica.formed({ featureLevel });
  reply(replica, ...FILLS[type]);
  return replica;
}

/** A command that needs more than this limit, so that its request is undone. */
const exceeding = (bytes: number): string[] => ['RPUSH', 'other', 'x'.repeat(2 * bytes)];

test.each(REMOVALS)('%s counts no memory, and can be undone', (_, type, words) => {
  const [replica, earlier] = [filled(type), filled(type, SINCE.leanRemovals - 1)];
  const before = reply(replica, 'DUMP k');
  replica.state.workBytesMax = WORK_BYTES_MAX;
  expect(replica.one(call(words, exceeding(WORK_BYTES_MAX))).status).toBe(
    STATUS.TRANSACTION_TOO_LARGE,
  );
  checkWholeStore(replica.state);
  replica.state.workBytesMax = earlier.state.workBytesMax;
  expect(reply(replica, 'DUMP k')).toBe(before);

  replica.state.workBytesMax = WORK_BYTES_MAX;
  expect(reply(replica, words)).toBe(HALF);
  checkWholeStore(replica.state);
  replica.state.workBytesMax = earlier.state.workBytesMax;
  earlier.state.workBytesMax = WORK_BYTES_MAX;
  expect(earlier.one(call(words)).status).toBe(STATUS.TRANSACTION_TOO_LARGE);
  earlier.state.workBytesMax = replica.state.workBytesMax;
  reply(earlier, words);
  const contents = (it: Replica) =>
    reply(it, ...READS[type])
      .split('\r\n')
      .sort();
  expect(contents(replica)).toEqual(contents(earlier));
});

test('the leaves that a large removal has thinned are joined by the end of its entry', () => {
  const replica = filled('set');
  const { state } = replica;
  const pagesBefore = state.pages.count;
  const removed = many(CELLS, (n) => (n % 10 === 0 ? [] : [member(n)]));
  expect(runInSlices(replica, [call(['SREM', 'k', ...removed])], 20_000)).toBeGreaterThan(100);
  while (hasGarbage(state)) replica.run([]);
  expect(state.pages.count).toBeLessThan(pagesBefore / 6);
  checkWholeStore(state);
});

test('later commands and requests of the entry may change leaves that have a stash', () => {
  const prng = newPrng([7]);
  const replica = filled('set');
  replica.state.workBytesMax = 2 ** 20;
  let model = new Set(many(CELLS, (n) => [member(n)]));
  const some = () => many(nextBelow(prng, 900), () => [member(nextBelow(prng, CELLS))]);
  for (let entry = 0; entry < 8; entry++) {
    const requests = Array.from({ length: 4 }, () => {
      const [first, added, second, isUndone] = [some(), some(), some(), nextBelow(prng, 2) === 0];
      const next = model
        .difference(new Set(first))
        .union(new Set(added))
        .difference(new Set(second));
      if (!isUndone) model = next;
      const last = isUndone ? exceeding(replica.state.workBytesMax) : 'SCARD k';
      const [remove, add] = [
        ['SREM', 'k', '-'],
        ['SADD', 'k', '-'],
      ];
      return call([...remove, ...first], [...add, ...added], [...remove, ...second], last);
    });
    replica.run(requests);
    checkWholeStore(replica.state);
    const members = reply(replica, 'SMEMBERS k')
      .split('\r\n')
      .filter((line) => line[0] === 'm');
    expect(members.sort()).toEqual([...model].sort());
  }
});

test('a large removal earns a script the fuel that it takes', () => {
  const statusAt = (featureLevel: number): number => {
    const replica = Replica.formed(
      { featureLevel, scriptBudget: 10_000 },
      { scripts: STORE_SCRIPTS },
    );
    reply(replica, ...FILLS.zset);
    return replica.one(call(['EVAL', "return redis.call('ZREMRANGEBYRANK', 'k', 1, -2)", '0']))
      .status;
  };
  expect(statusAt(SINCE.leanRemovals)).toBe(STATUS.VALUE);
  expect(statusAt(SINCE.leanRemovals - 1)).toBe(STATUS.SCRIPT_WORK_LIMIT);
});

test('visits have their own limit, whatever the memory', () => {
  const replica = Replica.formed();
  const cells = 2 ** 15;
  reply(replica, ['RPUSH', 'k', ...many(cells, () => ['a'])]);
  replica.state.workBytesMax = WORK_BYTES_MAX;
  const searches = (count: number) => replica.one(call(...many(count, () => ['LPOS k bb']))).status;
  expect(searches(VISITS_MAX / cells - 1)).toBe(STATUS.VALUE);
  expect(searches(VISITS_MAX / cells + 1)).toBe(STATUS.TRANSACTION_TOO_LARGE);
  expect(searches(1)).toBe(STATUS.VALUE);
});

const job = (n: number): string => `${text(1_000)}${1_000 + n}`;
// biome-ignore format: a table
const SEARCHES: [words: string[], result: string, reads: number][] = [
  [['LPOS', 'k', job(299)], ':299', 1],
  [['LPOS', 'k', job(0), 'RANK', '-1'], ':0', 1],
  [['LPOS', 'k', job(200), 'MAXLEN', '200'], '_', 0],
  [['LINSERT', 'k', 'AFTER', job(298), 'new'], ':301', 1],
  [['LREM', 'k', '-1', job(1)], ':1', 1],
  [['LREM', 'k', '0', job(300)], ':0', 0],
  [['LREM', 'k', '0', 'short'], ':0', 0],
  [['HDEL', 'h', 'f7'], ':1', 0],
  [['XDEL', 's', '7-1'], ':1', 0],
];

test.each([
  ['blobs', USUAL_NAMED.pieceThreshold, 1],
  ['runs', 64, 4],
])(
  'a search among cold %s reads only its match, and counts the same work as in memory',
  (_, pieceThreshold, pieces) => {
    const [hot, cold] = [0, 1].map(() => {
      const store = new ColdReplica(FEATURE_LEVEL_MAX, { ...USUAL_NAMED, pieceThreshold });
      reply(store.replica, ['RPUSH', 'k', ...many(300, (n) => [job(n)])]);
      reply(
        store.replica,
        ...many(20, (n) => [`HSET h f${n} ${job(n)}`, `XADD s ${idOf(n)} f ${job(n)}`]),
      );
      return store;
    }) as [ColdReplica, ColdReplica];
    cold.spill();
    // A write brings the stream's own record back to memory.
    for (const { replica } of [hot, cold]) reply(replica, 'XADD s * f v');
    for (const [words, result, reads] of SEARCHES) {
      const [inMemory, onDisk] = [hot, cold].map(({ replica, cold: values }) => {
        replica.state.budget.spent = 0;
        values.reads = 0;
        return {
          text: reply(replica, words),
          work: replica.state.budget.spent,
          reads: values.reads,
        };
      });
      expect(inMemory).toMatchObject({ text: `${result}\r\n`, reads: 0 });
      expect(onDisk).toEqual({ ...inMemory, reads: reads * pieces });
    }
  },
);
