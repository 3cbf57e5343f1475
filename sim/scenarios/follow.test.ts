/**
 * A group that follows another server takes only its importer's changes, each once, and no key expires
 * in it before the cut-over. The reference store checks every entry on every replica.
 */
import { expect, test } from 'vitest';
import { startScenario } from './directed.ts';
import { ScriptedRedisClient } from './redis-client.ts';

const OK = '+OK\r\n';
const REFUSED = expect.stringMatching(/^-ERR READ_ONLY /);

function start() {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.converge();
  const ask = (...lines: string[]): string[] =>
    new ScriptedRedisClient(scenario, scenario.awaitLeader()).ask(...lines);
  /** `head` has the attempt, both numbers and the position. */
  const apply = (head: string, ...lines: string[]): string =>
    ask('MULTI', `FOLLOW APPLY 0 ${head}`, ...lines, 'EXEC').at(-1)!;
  return { scenario, ask, apply };
}

type Scenario = ReturnType<typeof start>['scenario'];

test.each<[string, (scenario: Scenario) => void]>([
  [
    'a new leader',
    (scenario) => {
      const old = scenario.awaitLeader();
      scenario.kill(old);
      scenario.awaitNewLeader(old);
      scenario.start(old);
    },
  ],
  [
    'a power loss after a snapshot',
    (scenario) => {
      for (const id of [1, 2, 3]) scenario.snapshot(id);
      scenario.until(() => [1, 2, 3].every((id) => scenario.snapshotIndex(id) > 0));
      scenario.powerCycle([1, 2, 3]);
    },
  ],
  ['a replaced disk', (scenario) => scenario.replaceDisk(scenario.follower())],
])('writers stay out, and keys stay beyond their time, through %s', (_, fault) => {
  const { scenario, ask, apply } = start();
  expect(ask('FOLLOW BEGIN 0 one')).toEqual([OK]);
  const fields = ['HSET h f 1 g 2', 'HPEXPIREAT h 5 FIELDS 1 f'];
  apply('one 0 1 here', 'SET renewed 1 PX 20', 'SET due 1 PXAT 5', ...fields);
  fault(scenario);
  scenario.converge();
  scenario.pass(200);
  for (const id of [1, 2, 3]) {
    const client = new ScriptedRedisClient(scenario, id);
    const writes = [
      'SET b 2',
      'SET b 2 EX 5',
      'DEL due',
      'LPUSH l 1',
      'FLUSHALL',
      'BACKUP BEGIN 0 a 1',
    ];
    expect(client.ask(...writes)).toEqual(writes.map(() => REFUSED));
    expect(client.ask('GET due', 'DBSIZE', 'HLEN h')).toEqual(['$1\r\n1\r\n', ':3\r\n', ':2\r\n']);
  }
  expect(ask('FOLLOW STATUS 0')[0]).toMatch(/following.*one.*here/s);
  expect(apply('one 1 2 there', 'INCR renewed', 'PEXPIRE renewed 60000')).toContain(':2\r\n:1');
  expect(ask('FOLLOW END 0 one', 'MGET due renewed', 'HLEN h', 'SET b 2')).toEqual([
    OK,
    '*2\r\n$-1\r\n$1\r\n2\r\n',
    ':1\r\n',
    OK,
  ]);
  scenario.finish();
});

test('changes run once and in order, and only those of the latest attempt', () => {
  const { scenario, ask, apply } = start();
  ask('FOLLOW BEGIN 0 one');
  expect(apply('one 3 4 b', 'INCR n')).toContain('earlier changes are missing');
  expect(apply('one 0 3 a', 'INCR n')).toBe(`*2\r\n${OK}:1\r\n`);
  expect(apply('one 0 3 a', 'INCR n')).toContain('applied already');
  expect(ask('FOLLOW BEGIN 0 two', 'FOLLOW STATUS 0')[1]).toMatch(/two.*position\r\n\$1\r\na\r/s);
  expect(apply('one 3 4 b', 'INCR n')).toContain('not the current one');
  expect(ask('FOLLOW END 0 one')[0]).toContain('not the current one');
  apply('two 0 1 b', 'INCR n');
  expect(ask('FOLLOW END 0 two', 'FOLLOW END 0 two', 'FOLLOW BEGIN 0 two')).toEqual([OK, OK, OK]);
  expect(apply('two 1 2 c', 'INCR n')).toContain('not the current one');
  expect(ask('FOLLOW BEGIN 0 three', 'INCR n')).toEqual([
    expect.stringContaining('CLUSTER_NOT_EMPTY'),
    ':3\r\n',
  ]);
  scenario.finish();
});

test('a command that fails undoes its whole request, and the position stays', () => {
  const { scenario, ask, apply } = start();
  ask('FOLLOW BEGIN 0 one');
  apply('one 0 1 before', 'RPUSH l a');
  expect(apply('one 1 2 after', 'RPUSH l b', 'SET s 1', 'INCR l', 'SET t 1')).toContain(
    'WRONGTYPE',
  );
  expect(ask('LLEN l', 'DBSIZE')).toEqual([':1\r\n', ':1\r\n']);
  expect(ask('FOLLOW STATUS 0')[0]).toContain('before');
  scenario.finish();
});
