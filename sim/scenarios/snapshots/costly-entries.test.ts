/** Entries of few bytes and much work make a snapshot due, so a start does not run them all again. */
import { expect, test } from 'vitest';
import type { Settings } from '../../../src/core/types.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const KEY = '{a}list';
const ELEMENTS = Array.from({ length: 1_000 }, (_, at) => String((at * 7_919) % 1_000));
const SORT = ['SORT', KEY, 'STORE', '{a}sorted'];
const UNION = ['ZUNIONSTORE', '{a}union', '1', '{a}set'];
const SCRIPT = ['EVAL', FAMILY.loop.source, '1', '{a}key', 'x'];
const RUNS = 24;

function start(nodes: number, changes: Partial<Settings> = {}, snapshotLogWork = 1_000_000) {
  const settings = { scriptBudget: 200_000, ...changes };
  const knobs = { settings, snapshotLogWork, turnWorkMax: 100_000 };
  const scenario = startWritten(nodes, knobs, '{a}first', '');
  const group = scenario.groupOf(KEY);
  const connect = () => new ScriptedRedisClient(scenario, scenario.leader(group)!);
  connect().ask(['RPUSH', KEY, ...ELEMENTS], ['SADD', '{a}set', ...ELEMENTS]);
  const repeat = (runs: number, ...commands: (string | string[])[]): void => {
    const client = connect();
    for (let run = 0; run < runs; run++) client.ask(...commands);
    scenario.pass(500);
  };
  return { scenario, group, repeat };
}

test.each([
  ['scripts', SCRIPT, {}],
  ['sorts', SORT, {}],
  ['unions in one of four groups', UNION, { groupCount: 4 }],
])('after a power loss, each replica repeats few of its %s', (_, command, changes) => {
  const { scenario, group, repeat } = start(3, changes);
  repeat(RUNS, command);
  const { appliedIndex } = scenario.leaderState(group)!;
  scenario.powerCycle([1, 2, 3]);
  for (const id of [1, 2, 3]) {
    scenario.until(() => scenario.replica(id, group) !== null);
    expect(appliedIndex - scenario.snapshotIndex(id, group)).toBeLessThan(RUNS / 4);
    for (const other of scenario.groups.filter((it) => it !== group)) {
      expect(scenario.snapshotIndex(id, other)).toBe(0);
    }
  }
  scenario.converge();
});

test('the work of a replay counts, so frequent restarts do not put a snapshot off', () => {
  const { scenario, repeat } = start(1, {}, 4_000_000);
  repeat(7, SCRIPT);
  expect(scenario.snapshotIndex(1)).toBe(0);
  scenario.powerCycle([1]);
  scenario.converge();
  repeat(7, SCRIPT);
  expect(scenario.snapshotIndex(1)).toBeGreaterThan(0);
});

test('a larger store waits for more work', () => {
  const { scenario, repeat } = start(1, {});
  repeat(1, ['SET', 'large', 'v'.repeat(500_000)]);
  repeat(15, SCRIPT);
  expect(scenario.snapshotIndex(1)).toBe(0);
  repeat(15, SCRIPT);
  expect(scenario.snapshotIndex(1)).toBeGreaterThan(0);
});

test('ordinary writes, and reads between them, make no snapshot due by their work', () => {
  const { scenario, repeat } = start(1, {}, 1);
  repeat(100, 'SET k v', 'INCR n', 'HSET h f v', 'LPUSH q 1', 'RPOP q', 'ZINCRBY z 1 m');
  repeat(100, 'SET k v', ...Array(50).fill('GET k'), `LRANGE ${KEY} 0 99`, 'INCR n');
  repeat(RUNS, ['SORT_RO', KEY]);
  expect(scenario.snapshotIndex(1)).toBe(0);
});
