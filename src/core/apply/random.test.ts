/** The commands that choose at random are fair. The seeds are fixed, so the counts are too. */
import { expect, test } from 'vitest';
import { OPERATION } from '../types.ts';
import { Replica } from './testing/fixture.ts';
import { call, reply } from './testing/fixture-words.ts';

const names = (count: number): string[] => Array.from({ length: count }, (_, n) => `k${n}`);

/** Pearson's χ² is within four standard deviations. */
function expectFair(values: readonly string[], choices: number): void {
  const counts = Map.groupBy(values, (value) => value.slice(12));
  expect(counts.size).toBe(choices);
  const mean = values.length / choices;
  let sum = 0;
  for (const { length } of counts.values()) sum += ((length - mean) * (length - mean)) / mean;
  expect(sum).toBeLessThan(choices + 4 * Math.sqrt(2 * choices));
}

function expectFairly(replica: Replica, line: string, choices: number): void {
  const logged = Array.from({ length: 20 * choices + 2_000 }, () => call(line));
  const reads = logged.map((it) => ({ ...it, operation: OPERATION.READ_COMMANDS }));
  // The commands of one entry have the same revision and time.
  for (const rows of [replica.run(logged), replica.read(reads)]) {
    expectFair(
      rows.map(({ value }) => value),
      choices,
    );
  }
}

test.each([1, 10, 300])('RANDOMKEY among %i keys, and as many that have expired', (count) => {
  const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
  replica.run(names(count).map((key) => call(`SET ${key} v`, `SET old${key} v PX 1`)));
  replica.one(call('DBSIZE'), replica.state.logTime + 10);
  expectFairly(replica, 'RANDOMKEY', count);
});

test("RANDOMKEY sees its request's changes", () => {
  const replica = Replica.formed();
  reply(replica, 'MSET a 1 b 1');
  expect(reply(replica, 'DEL a b', 'SET c 1', 'RANDOMKEY')).toMatch(/\r\nc\r\n$/);
  expect(reply(replica, 'FLUSHDB', 'RANDOMKEY')).toBe('+OK\r\n_\r\n');
});

test('SRANDMEMBER, HRANDFIELD, ZRANDMEMBER and SPOP', () => {
  const replica = Replica.formed();
  const add = `SADD s ${names(10).join(' ')}`;
  for (const name of names(10)) reply(replica, add, `HSET h ${name} v`, `ZADD z 1 ${name}`);
  for (const line of ['SRANDMEMBER s', 'HRANDFIELD h', 'ZRANDMEMBER z']) {
    expectFairly(replica, line, 10);
  }
  expectFairly(replica, 'SRANDMEMBER s 2', 90);
  const pops = replica.run(Array.from({ length: 2_000 }, () => call('SPOP s', add)));
  expectFair(
    pops.map(({ value }) => value),
    10,
  );
});
