/** A group that is being restored refuses its clients, whatever happens to its nodes. */
import { expect, test } from 'vitest';
import { NODE_FAULTS, startScenario } from '../directed.ts';
import { ScriptedEtcdClient } from '../etcd-client.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const FLOOR = 2 ** 47;
const CLOSED = expect.stringMatching(/^-.*RESTORING/);

function start() {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.converge();
  const ask = (...lines: string[]): string[] =>
    new ScriptedRedisClient(scenario, scenario.awaitLeader()).ask(...lines);
  const fill = (attempt: string, line: string): string =>
    ask('MULTI', `BACKUP FILL 0 ${attempt}`, line, 'EXEC').at(-1)!;
  const revisions = () => scenario.replicas().map(({ store }) => store.revision);
  return { scenario, ask, fill, revisions };
}

test.each(NODE_FAULTS)(
  'a restore keeps clients out, and its revisions high, through %s',
  (_, fault) => {
    const { scenario, ask, fill, revisions } = start();
    expect(ask(`BACKUP BEGIN 0 one ${FLOOR}`)).toEqual([OK]);
    expect(fill('one', 'SET a 1')).toBe(`*2\r\n${OK}${OK}`);
    fault(scenario);
    scenario.converge();
    for (const id of [1, 2, 3]) {
      const client = new ScriptedRedisClient(scenario, id);
      expect(client.ask('GET a', 'SET b 2', 'DBSIZE', 'FLUSHALL')).toEqual(Array(4).fill(CLOSED));
    }
    expect(ask('BACKUP END 0 one', 'MGET a b')).toEqual([OK, '*2\r\n$1\r\n1\r\n$-1\r\n']);
    scenario.converge();
    expect(revisions()).toEqual(Array(3).fill(FLOOR + 3));
    scenario.finish();
  },
);

test.each(NODE_FAULTS)(
  "etcd's restored leases last for their TTL, and no longer, after %s",
  (_, fault) => {
    const { scenario, ask } = start();
    const run = (...lines: string[]): void => {
      for (const line of lines) expect(ask(`BACKUP ${line}`)).toEqual([OK]);
    };
    run('BEGIN 0 one 5', 'ETCDBEGIN 0 one 50', 'ETCDLEASE 0 one 8 9000 /dropped v 2 2 1');
    run('BEGIN 0 two 5', 'ETCDBEGIN 0 two 50', 'ETCDFILL 0 two /plain v 2 3 2');
    run('ETCDLEASE 0 two 7 9000 /a v 4 4 1');
    fault(scenario);
    scenario.converge();
    expect(ask('BACKUP ETCDLEASE 0 one 8 9000')).toEqual([CLOSED]);
    run('ETCDLEASE 0 two 7 9000 /b v 5 5 1', 'ETCDLEASE 0 two 7 3', 'END 0 two');
    expect(ask('BACKUP ETCDLEASE 0 two 7 9000')).toEqual([CLOSED]);
    const etcd = new ScriptedEtcdClient(scenario, scenario.follower());
    scenario.pass(2000);
    expect(etcd.ask('LeaseLeases', {}).leases).toEqual([{ id: 7n }]);
    expect(etcd.list('/')).toEqual(['/a=v', '/b=v', '/plain=v']);
    scenario.pass(2000);
    expect(etcd.list('/')).toEqual(['/plain=v']);
    scenario.finish();
  },
);

test('a second attempt drops the keys of the first, and locks it out', () => {
  const { scenario, ask, fill, revisions } = start();
  ask(`BACKUP BEGIN 0 one ${FLOOR}`);
  fill('one', 'SET a 1');
  expect(ask('BACKUP BEGIN 0 two 5')).toEqual([OK]);
  expect(fill('one', 'SET b 1')).toEqual(CLOSED);
  expect(ask('BACKUP END 0 one')[0]).toMatch(/not the current one/);
  fill('two', 'SET c 1');
  expect(ask('BACKUP BEGIN 0 two 5', 'BACKUP END 0 two', 'BACKUP END 0 two')).toEqual([OK, OK, OK]);
  expect(fill('two', 'SET d 1')).toEqual(CLOSED);
  expect(ask('KEYS *')).toEqual(['*1\r\n$1\r\nc\r\n']);
  expect(Math.max(...revisions())).toBeGreaterThan(FLOOR);
  scenario.finish();
});

test('leases, ranges and indexes are closed too, and a restore declares its own', () => {
  const { scenario, ask, fill } = start();
  ask(`BACKUP BEGIN 0 one ${FLOOR}`);
  expect(fill('one', 'INDEX ADD a')).toBe(`*2\r\n${OK}${OK}`);
  fill('one', 'SET a1 x');
  const onLeases = [
    'GRANT l 100',
    'RENEW l 1 100',
    'REVOKE l 1',
    'GUARD l 1',
    'INFO l',
    'KEYS l a',
  ];
  const lines = [...onLeases, 'ATTACH l 1 1 a1'].map((words) => `LEASE ${words}`);
  lines.push('RANGE a', 'INDEX ADD b', 'INDEX REMOVE a', 'INDEX LIST');
  for (const id of [1, 2, 3]) {
    const client = new ScriptedRedisClient(scenario, id);
    expect(client.ask(...lines)).toEqual(lines.map(() => CLOSED));
  }
  ask('BACKUP END 0 one');
  expect(ask('RANGE a')[0]).toContain('a1');
  expect(Number(ask('LEASE GRANT l 100')[0]!.slice(1))).toBeGreaterThan(FLOOR);
  scenario.finish();
});

test('a restore does not begin in a group that holds a key', () => {
  const { scenario, ask, revisions } = start();
  ask('SELECT 7', 'SET a 1');
  expect(ask(`BACKUP BEGIN 0 one ${FLOOR}`)[0]).toMatch(/CLUSTER_NOT_EMPTY/);
  expect(ask('SELECT 7', 'GET a')).toEqual([OK, '$1\r\n1\r\n']);
  expect(Math.max(...revisions())).toBeLessThan(FLOOR);
  scenario.finish();
});
