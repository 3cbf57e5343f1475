/** Scripts in a cluster: admission, several groups, full disks and feature levels. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import type { Settings } from '../../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { shaOf } from '../../check/reference/scripts/rows.ts';
import { type Knobs, startWritten } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const CALL = FAMILY.call.source;
const UNLOCK = FAMILY.unlock.source;
const STOPPED = expect.stringMatching(/^-ERR SCRIPT_WORK_LIMIT /);

function start(own: Partial<Settings> = {}, knobs: Knobs = {}): Scenario {
  const settings = { scriptBudget: 100_000, ...own };
  return startWritten(3, { settings, ...knobs }, 'first', '');
}

const times = (count: number, command: RedisCommand): RedisCommand[] => Array(count).fill(command);

const bySha = (source: string, key: string, ...rest: string[]): string[] => [
  ...['EVALSHA', shaOf(source), '1', key],
  ...rest,
];

/** Returns a list that gets the work of the node's stores in each further turn. */
function recordWork(scenario: Scenario, id: number): number[] {
  const turns: number[] = [];
  const process = scenario.world.process(nodeId(id));
  const check = process.afterTurn!;
  process.afterTurn = () => {
    turns.push(scenario.state(id).storeBudget.spent);
    check();
  };
  return turns;
}

describe.each(['leader', 'follower'] as const)('at the %s', (place) => {
  test('cheap scripts share their entries', () => {
    const scenario = start();
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    const { counters } = scenario.state(scenario.leader()!);
    const before = counters.proposals;
    const replies = client.ask(
      ['SCRIPT', 'LOAD', CALL],
      ...times(500, bySha(CALL, 'n', 'INCR', 'n')),
    );
    expect(replies.at(-1)).toBe(':500\r\n');
    expect(counters.proposals - before).toBeLessThan(20);
  });

  test('another client waits for a few runaway scripts, not for all', () => {
    const limits = { ...NODE_DEFAULTS.limits, openWorkMax: 100_000 };
    const scenario = start({}, { turnWorkMax: 200_000, limits });
    const [heavy, light] = [0, 1].map(() => new ScriptedRedisClient(scenario, scenario[place]()!));
    heavy!.send(times(60, ['EVAL', FAMILY.loop.source, '1', 'k']));
    expect(heavy!.texts(20)).toEqual(Array(20).fill(STOPPED));
    expect(light!.ask('SET other 1', 'GET k')).toEqual(['+OK\r\n', '$-1\r\n']);
    const passed = heavy!.texts().length;
    expect(passed).toBeLessThan(8);
    expect(heavy!.texts(40 - passed)).toEqual(Array(40 - passed).fill(STOPPED));
  });

  test('each node has a turn for its peers between two runaway scripts', () => {
    const scenario = start({}, { turnWorkMax: 25_000 });
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    const turnsOfNodes = [1, 2, 3].map((id) => recordWork(scenario, id));
    const replies = client.ask(...times(10, ['EVAL', FAMILY.loop.source, '1', 'k']));
    expect(replies).toEqual(Array(10).fill(STOPPED));
    scenario.pass(scenario.timeouts(1));
    for (const turns of turnsOfNodes) {
      const afterScripts = turns.filter((_, at) => at > 0 && turns[at - 1]! >= 100_000);
      expect(afterScripts).toEqual(Array(10).fill(0));
    }
  });

  test('SCRIPT LOAD and FLUSH reach every group before the next command', () => {
    const scenario = start({ groupCount: 4 });
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    const keys = [...'abcdefgh'].map((tag) => `{${tag}}`);
    expect(new Set(keys.map((key) => scenario.groupOf(key))).size).toBeGreaterThan(2);
    const counts = keys.map((key) => bySha(CALL, key, 'INCR', key));
    const loaded = `$40\r\n${shaOf(CALL)}\r\n`;
    expect(client.ask(['SCRIPT', 'LOAD', CALL], ...counts)).toEqual([
      loaded,
      ...keys.map(() => ':1\r\n'),
    ]);
    expect(client.ask(['SCRIPT', 'LOAD', FAMILY.broken.source])[0]).toMatch(
      /^-ERR Error compiling/,
    );
    client.ask('SCRIPT FLUSH');
    scenario.converge();
    for (const reply of client.ask(...counts)) expect(reply).toMatch(/^-NOSCRIPT /);
  });

  test('EVALSHA finds a script that has run in another group', () => {
    const scenario = start({ groupCount: 4 });
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    const other = ['{b}', '{c}', '{d}'].find(
      (it) => scenario.groupOf(it) !== scenario.groupOf('{a}'),
    )!;
    client.ask(['EVAL', CALL, '1', '{a}', 'SET', '{a}', '1']);
    scenario.converge();
    const read = ['EVALSHA_RO', shaOf(CALL), '1', other, 'GET', other];
    const replies = client.ask(
      read,
      bySha(CALL, other, 'INCR', other),
      bySha(CALL, other, 'GET', '{a}'),
    );
    expect(replies).toEqual(['$-1\r\n', ':1\r\n', expect.stringContaining('a non local key')]);
    expect(client.ask(['EVAL', UNLOCK, '2', '{a}', other])[0]).toMatch(/^-CROSSSLOT /);
  });

  test('on nearly full disks a script can be loaded and free a lock, but add nothing', () => {
    const diskReserveBytes = 1_048_576;
    const scenario = start({}, { diskReserveBytes });
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    client.ask('SET lock me');
    for (const id of [1, 2, 3]) {
      scenario.leaveFree(id, diskReserveBytes - 10_000);
    }
    scenario.until(() => [1, 2, 3].every((id) => scenario.state(id).space.level === 'short'));
    const adding = ['EVAL', CALL, '1', 'k', 'SET', 'k', 'v'];
    const replies = client.ask(
      adding,
      ['SCRIPT', 'LOAD', UNLOCK],
      bySha(UNLOCK, 'lock', 'me'),
      'DBSIZE',
    );
    expect(replies[0]).toMatch(/^-MISCONF DISK_FULL /);
    expect(replies.slice(2)).toEqual([':1\r\n', ':1\r\n']);
  });
});

test('a read-only script does not enter the log', () => {
  const scenario = start();
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  client.ask('SET k v');
  const { counters } = scenario.state(scenario.leader()!);
  const { proposals } = counters;
  expect(client.ask(['EVAL_RO', CALL, '1', 'k', 'GET', 'k'])).toEqual(['$1\r\nv\r\n']);
  expect(counters.proposals).toBe(proposals);
});

test('WATCH notices a missing key that a script creates without declaring it', () => {
  const scenario = start();
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  const created = ['EVAL', CALL, '0', 'SET', 'k', 'v', 'PXAT', '1'];
  expect(client.ask('WATCH k', created, 'MULTI', 'SET a 1', 'EXEC').at(-1)).toBe('*-1\r\n');
});
