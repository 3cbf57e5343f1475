import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Replica } from '../../core/apply/testing/fixture.ts';
import { reply } from '../../core/apply/testing/fixture-words.ts';
import { logicalBytes } from '../../core/engine/totals.ts';
import { evictionOf } from '../../core/features/eviction/eviction.ts';
import { fillOf } from './fill.ts';

const QUOTA = 100_000;
/** With a name of three bytes, a key counts 100. */
const VALUE = 'v'.repeat(33);
const LRU = 'maxmemory-policy allkeys-lru';

function filled(settings: string, featureLevel = 6): Replica {
  const replica = Replica.formed({ featureLevel, quotaBytes: QUOTA });
  expect(reply(replica, `EVICTION SET maxmemory 5000 ${settings}`)).toBe('+OK\r\n');
  reply(replica, `SET c:1 ${VALUE} EX 1000`, `SET c:2 ${VALUE}`, `SET job ${VALUE}`);
  return replica;
}

function counted({ state }: Replica, now = 0) {
  while (evictionOf(state)?.leased.isSurveying) evictionOf(state)!.leased.continueSurvey(0);
  do evictionOf(state)?.census.advance(now, 0);
  while (evictionOf(state)?.census.isRunning);
  return fillOf(state);
}

test.each([
  ['maxmemory-policy noeviction', 6, 300],
  [LRU, 6, 0],
  ['maxmemory-policy volatile-lfu', 6, 200],
  [`${LRU} maxmemory-databases 1`, 6, 300],
  [`${LRU} maxmemory-prefixes c:`, 5, 100],
  [`${LRU} maxmemory-prefixes c:*`, 5, 300],
  [`${LRU} maxmemory-prefixes c:*`, 6, 100],
  [`${LRU} maxmemory-prefixes *`, 6, 0],
])('%s at level %d pins %d bytes, also after a snapshot', (settings, level, pinnedBytes) => {
  const replica = filled(settings, level);
  for (const each of [replica, replica.restored()]) {
    expect(counted(each)).toEqual({ pinnedBytes, limitBytes: 5000 });
    expect(evictionOf(each.state)?.census.hasFoundNone ?? true).toBe(pinnedBytes === 300);
  }
});

test('a lease and its keys are pinned', () => {
  const replica = filled(LRU);
  const token = Number(reply(replica, 'LEASE GRANT lock 100000').slice(1));
  reply(replica, `LEASE ATTACH lock ${token} 1 job`);
  expect(counted(replica).pinnedBytes).toBe(logicalBytes(replica.state) - 200);
});

test('the figure follows writes after a rest, and settings at once', () => {
  const replica = filled(`${LRU} maxmemory-prefixes c:`);
  counted(replica);
  reply(replica, `SET c:3 ${VALUE}`, `SET j:2 ${VALUE}`);
  expect([10, 1000].map((now) => counted(replica, now).pinnedBytes)).toEqual([100, 200]);
  reply(replica, 'EVICTION SET maxmemory-prefixes j');
  expect(counted(replica, 1001).pinnedBytes).toBe(300);
});

test.each(['maxmemory-prefixes c:', 'maxmemory-databases 0', 'maxmemory-policy volatile-lru'])(
  'under %s, a metering census follows all writes, also while it walks',
  async (scope) => {
    const writes = [
      ...['SET _ v', `SET _ ${VALUE} EX 100`, 'DEL _', 'HSET _ f v', `HSET _ g ${VALUE}`],
      ...['HDEL _ g', 'RPUSH _ v', 'LPOP _', 'APPEND _ v', 'EXPIRE _ 100', 'PERSIST _'],
      ...['RENAME _ c:0', 'MOVE _ 1', 'INCR _'],
    ];
    const key = fc.tuple(fc.constantFrom('c:', 'j:'), fc.nat(5)).map((it) => it.join(''));
    const step = fc.tuple(fc.constantFrom(...writes), key, fc.nat(8));
    const property = fc.property(fc.array(step, { minLength: 30 }), (steps) => {
      const replica = Replica.formed({ featureLevel: 8, quotaBytes: QUOTA });
      reply(replica, `EVICTION SET ${LRU} ${scope}`);
      const { census } = evictionOf(replica.state)!;
      census.meter();
      counted(replica);
      for (const [at, [line, name, visits]] of steps.entries()) {
        reply(replica, line.replace('_', name), line.replace('_', name));
        census.meter();
        census.advance(1000 * at, visits);
      }
      counted(replica);
      const copy = replica.restored();
      counted(copy);
      expect(census.meteredBytes).toBe(evictionOf(copy.state)!.census.evictableBytes);
    });
    await fc.assert(property, { numRuns: 20 });
  },
);

test('a group that follows another server evicts nothing, and has the whole quota', () => {
  const replica = filled(LRU);
  reply(replica, 'FLUSHALL');
  const attempt = `${replica.state.config.group} 0123456789abcdef`;
  reply(replica, `FOLLOW BEGIN ${attempt}`);
  reply(replica, `FOLLOW APPLY ${attempt} 0 1 p`, `SET c:1 ${VALUE}`);
  expect(counted(replica)).toEqual({ pinnedBytes: logicalBytes(replica.state), limitBytes: QUOTA });
});
