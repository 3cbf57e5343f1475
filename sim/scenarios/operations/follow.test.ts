/**
 * A group that follows another server takes only its importer's changes, each once, and no key expires
 * in it before the cut-over. The reference store checks every entry on every replica.
 */
import { expect, test } from 'vitest';
import { HASH_START } from '../../../src/core/access/rules.ts';
import { NODE_FAULTS, startScenario, startWithTrail } from '../directed.ts';
import { bytes, ScriptedEtcdClient, under } from '../etcd-client.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const REFUSED = expect.stringMatching(/^-ERR READ_ONLY /);

function start(scenario = startScenario(3, {}, { clients: 0 })) {
  scenario.converge();
  const ask = (...lines: RedisCommand[]): string[] =>
    new ScriptedRedisClient(scenario, scenario.awaitLeader()).ask(...lines);
  /** `head` has the attempt, both numbers and the position. */
  const apply = (head: string, ...lines: RedisCommand[]): string =>
    ask('MULTI', `FOLLOW APPLY 0 ${head}`, ...lines, 'EXEC').at(-1)!;
  return { scenario, ask, apply };
}

test('a takeover fails unless the group is still as its sender has read it', () => {
  const { scenario, ask, apply } = start();
  const stale = expect.stringContaining('not the current one');
  const first = (attempt: string) => ['FOLLOW', 'TAKEOVER', '0', attempt, 'none', ''];
  expect(ask(first('one'), first('one'), first('other'))).toEqual([OK, OK, stale]);
  apply('one 0 1 here');
  const [second, late] = [
    'FOLLOW TAKEOVER 0 two following one',
    'FOLLOW TAKEOVER 0 x following two',
  ];
  expect(ask(late, second, first('one'))).toEqual([stale, OK, stale]);
  expect(ask('FOLLOW STATUS 0')[0]).toMatch(/two.*here.*cluster\r\n\$32/s);
  expect(ask('FOLLOW END 0 two', late, second, 'SET a 1')).toEqual([OK, stale, stale, OK]);
  expect(ask('FOLLOW TAKEOVER 0 three ended two')[0]).toContain('CLUSTER_NOT_EMPTY');
  scenario.finish();
});

test.each(NODE_FAULTS)(
  'writers stay out, and keys stay beyond their time, through %s',
  (_, fault) => {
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
      expect(client.ask('GET due', 'DBSIZE', 'HLEN h')).toEqual([
        '$1\r\n1\r\n',
        ':3\r\n',
        ':2\r\n',
      ]);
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
  },
);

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

test('a group that follows sorts by the subnormal numbers that Valkey accepts', () => {
  const { scenario, ask, apply } = start();
  expect(ask('FOLLOW BEGIN 0 one')).toEqual([OK]);
  expect(apply('one 0 1 here', 'RPUSH l 1e-310 5e-324 0', 'SORT l STORE out')).toMatch(/:3\r\n$/);
  expect(ask('LINDEX out 1', 'FOLLOW END 0 one')).toEqual(['$6\r\n5e-324\r\n', OK]);
  expect(ask('SORT l STORE out')[0]).toContain("can't be converted");
  scenario.finish();
});

test('a group that follows sets a last id below a deleted one, as Redis 6.2 does', () => {
  const { scenario, ask, apply } = start();
  expect(ask('FOLLOW BEGIN 0 one')).toEqual([OK]);
  const lowering = ['XADD x 9-0 f v', 'XDEL x 9-0', 'XSETID x 5-0'];
  expect(apply('one 0 1 here', ...lowering, 'XADD x 6-0 f v')).toMatch(/6-0\r\n$/);
  expect(ask('XINFO STREAM x')[0]).toContain('max-deleted-entry-id\r\n$3\r\n5-0');
  expect(ask('FOLLOW END 0 one', ...lowering).at(-1)).toContain('max_deleted_entry_id');
  scenario.finish();
});

test('a sealed group refuses writes through a power loss, and its keys still expire', () => {
  const { scenario, ask } = start();
  expect(ask('SET kept 1', 'SET due 1 PX 100', 'FOLLOW SEAL 0 one')).toEqual([OK, OK, OK]);
  scenario.powerCycle([1, 2, 3]);
  scenario.converge();
  scenario.pass(200);
  const writes = ['SET b 2', 'LPUSH l 1', 'LEASE GRANT lock 100', 'FOLLOW TOKEN lock 1'];
  expect(ask(...writes)).toEqual(writes.map(() => REFUSED));
  expect(ask('MGET kept due')).toEqual(['*2\r\n$1\r\n1\r\n$-1\r\n']);
  expect(ask('FOLLOW UNSEAL 0 two')[0]).toContain('not the current one');
  expect(ask('FOLLOW UNSEAL 0 one', 'FOLLOW UNSEAL 0 one', 'SET b 2')).toEqual([OK, OK, OK]);
  expect(ask('FOLLOW SPLICE l 0 0 a')[0]).toContain('only an importer');
  scenario.finish();
});

test('of a claim and the lifting of its seal, only the first succeeds', () => {
  const { scenario, ask } = start();
  expect(ask('FOLLOW SEAL 0 one', 'FOLLOW UNSEAL 0 one')).toEqual([OK, OK]);
  expect(ask('FOLLOW CLAIM 0 one')[0]).toContain('not the current one');
  expect(ask('FOLLOW SEAL 0 two', 'FOLLOW CLAIM 0 one')[1]).toContain('not the current one');
  expect(ask('FOLLOW CLAIM 0 two', 'FOLLOW SEAL 0 three')).toEqual([OK, OK]);
  scenario.powerCycle([1, 2, 3]);
  scenario.converge();
  expect(ask('FOLLOW UNSEAL 0 two')[0]).toContain('has claimed the seal');
  expect(ask('FOLLOW CLAIM 0 two', 'FOLLOW UNSEAL 0 two 1')[1]).toContain('has claimed the seal');
  expect(ask('SET a 1', 'FOLLOW UNSEAL 0 two 2', 'SET a 1')).toEqual([REFUSED, OK, OK]);
  scenario.finish();
});

test("a standby keeps the source's tokens, and its promotion raises them and sets the users", () => {
  const { scenario, ask, apply } = start(startWithTrail(3, {}));
  ask('FOLLOW BEGIN 0 one');
  expect(ask('FOLLOW SEAL 0 two')[0]).toContain('follows another server');
  const left = 'HSETEX left EX 600 FIELDS 1 a 1';
  const lease = [left, 'LEASE GRANT lock 600000', 'LEASE ATTACH lock 5001 1 left'];
  const [own, theirs] = ['a', 'b'].map((it) => `#${HASH_START}${it.repeat(22)}$${it.repeat(43)}`);
  expect(ask(`ACL SETUSER root reset on ${own} ~* &* +@all`)).toEqual([OK]);
  const users = ['FOLLOW', 'USERS', `ann 7 on nopass ~* &* +@all\nroot 7 on ${theirs} ~* &* +@all`];
  const list = ['RPUSH l a b c', 'FOLLOW SPLICE l 1 1 x y', 'FOLLOW SPLICE l 0 1'];
  expect(apply('one 0 1 a 5000', ...lease, 'FOLLOW TOKEN lock 77', users, ...list)).not.toContain(
    '-',
  );
  expect(apply('one 1 2 b', 'FOLLOW TOKEN lock 6000')).toContain('invalid token');
  expect(apply('one 1 2 b', 'FOLLOW SPLICE l 2 2')).toContain('not in the list');
  expect(ask('ACL USERS')[0]).not.toContain('ann');
  expect(ask('FOLLOW PROMOTE 0 one 9000', 'LEASE REVOKE lock 77')).toEqual([OK, ':0\r\n']);
  expect(Number(ask('LEASE GRANT lock 600000')[0]!.slice(1))).toBeGreaterThan(9000);
  expect(ask('LRANGE l 0 -1')).toEqual(['*3\r\n$1\r\nx\r\n$1\r\ny\r\n$1\r\nc\r\n']);
  expect(ask('ACL USERS')[0]).toContain('ann');
  expect(ask('ACL LIST')[0]).toContain(`root on ${own} ${theirs} `);
  expect(ask('AUDIT READ 0 10')[0]).toContain('PROMOTE');
  scenario.finish();
});

test.each(NODE_FAULTS)(
  "etcd's keys keep their numbers, and no lease ends early, through %s",
  (_, fault) => {
    const { scenario, ask, apply } = start(
      startScenario(3, { turnWorkMax: 20_000 }, { clients: 0 }),
    );
    const etcd = () => new ScriptedEtcdClient(scenario, scenario.awaitLeader());
    const mirror = (words: string) => ask(`FOLLOW ETCDAPPLY 0 ${words}`)[0];
    // The group has a history of its own, and a lease.
    etcd().ask('LeaseGrant', { id: 9n, ttl: 600 });
    etcd().put('/old', '1');
    etcd().ask('DeleteRange', under('/'));
    ask('FOLLOW BEGIN 0 one');
    const many = Array.from({ length: 300 }, (_, n) => `PUT many${n} ${'v'.repeat(n + 1)} 2 2 1 7`);
    expect(mirror('one 20 PUT /a 1 5 9 3 0 PUT /b 1 6 6 1 0 PUT /orphan 1 6 6 1 9')).toBe(OK);
    expect(mirror(`one 20 GRANT 7 2 50 GRANT 8 600 500000 ${many.join(' ')}`)).toBe(OK);
    const watch = etcd().watch(under('/'));
    expect(mirror('one 20 PUT /a 2 5 19 4 0 DEL /b DEL /none PUT /due 1 7 7 1 7')).toBe(OK);
    expect(watch.next()).toMatchObject({ canceled: true, compactRevision: 25, events: [] });
    fault(scenario);
    scenario.converge();
    scenario.pass(500);
    // DROP spares a lease that has keys.
    const drops = 'GRANT 6 600 400000 DROP 6 DROP 8 DROP 5';
    expect(mirror(`one 30 PUT /held 1 8 8 1 8 GRANT 8 600 400000 ${drops}`)).toBe(OK);
    expect(mirror('two 40 DEL /a')).toContain('not the current one');
    expect(apply('one 0 1 a', 'FOLLOW ETCDAPPLY 0 one 40 DEL /a')).toContain(
      'cannot follow a write',
    );
    expect(etcd().list('/')).toEqual(['/a=2', '/due=1', '/held=1']);
    expect(ask('FOLLOW END 0 one')).toEqual([OK]);
    scenario.pass(500);
    expect(etcd().list('/')).toEqual(['/a=2', '/held=1']);
    expect(etcd().ask('LeaseTimeToLive', { id: 8n }).ttl).toBeLessThanOrEqual(400);
    const { prevKv, header } = etcd().ask('Put', { key: bytes('/a'), prevKv: true });
    expect(prevKv).toMatchObject({ createRevision: 5, modRevision: 19, version: 4 });
    etcd().ask('Compact', { revision: etcd().put('/a', '4') });
    expect(header!.revision).toBe(33);
    scenario.finish();
  },
);

test.each(NODE_FAULTS)(
  "a copy of an etcd has that etcd's revision and leases through %s",
  (_, fault) => {
    const { scenario, ask } = start(startScenario(3, { turnWorkMax: 20_000 }, { clients: 0 }));
    const etcd = () => new ScriptedEtcdClient(scenario, scenario.awaitLeader());
    const copy = (words: string) => ask(`FOLLOW ETCDCOPY 0 ${words}`)[0];
    etcd().ask('LeaseGrant', { id: 9n, ttl: 600 });
    etcd().put('/old', '1');
    etcd().ask('DeleteRange', under('/'));
    ask('FOLLOW BEGIN 0 one');
    expect(copy('one 9 PUT /a 1 5 9 3 0')).toContain('must begin with CLEAR');
    const many = Array.from(
      { length: 300 },
      (_, n) => `PUT many${n} ${'v'.repeat(n + 1)} 2 2 1 -7`,
    );
    expect(copy(`one 9 CLEAR PUT /a 1 5 9 3 0 PUT /b 1 6 6 1 0 ${many.join(' ')}`)).toBe(OK);
    expect(copy('one 20 PUT /held 1 8 20 2 8 PUT /orphan 1 6 6 1 6 DEL /b')).toBe(OK);
    expect(copy('one 12 GRANT 5 60 60000 GRANT 4 60 60000 DROP 4 DROP 8 DROP 3')).toBe(OK);
    fault(scenario);
    scenario.converge();
    expect(copy('two 40 DEL /a')).toContain('not the current one');
    expect(copy('one 0 GRANT 8 600 400000 GRANT -7 600 400000')).toBe(OK);
    expect(etcd().list('/')).toEqual(['/a=1', '/held=1', '/orphan=1']);
    expect(etcd().ask('Range', under('/')).header!.revision).toBe(20);
    expect(ask('FOLLOW END 0 one')).toEqual([OK]);
    scenario.pass(500);
    const watchFrom = (startRevision: number) => etcd().watch({ ...under('/'), startRevision });
    expect(watchFrom(20).next()).toMatchObject({ canceled: true, compactRevision: 21 });
    expect(watchFrom(21).next().events).toMatchObject([{ kv: { key: bytes('/orphan') } }]);
    expect(etcd().ask('LeaseLeases', {}).leases).toEqual([{ id: 5n }, { id: 8n }, { id: -7n }]);
    const { prevKv, header } = etcd().ask('Put', { key: bytes('/held'), prevKv: true });
    expect(prevKv).toMatchObject({ createRevision: 8, modRevision: 20, version: 2, lease: 8n });
    expect(header!.revision).toBe(22);
    etcd().ask('Compact', { revision: etcd().put('/a', '4') });
    scenario.finish();
  },
);

test("ending etcd's leases in a standby removes their keys, and no others", () => {
  const { scenario, ask } = start();
  const changes =
    'GRANT 1 5 5000 GRANT -1 5 5000 PUT /a 1 2 2 1 1 PUT /b 1 2 2 1 -1 PUT /c 1 2 2 1 1';
  const lines = [changes, 'PUT /c 2 2 3 2 0', 'REVOKEALL'].map(
    (it) => `FOLLOW ETCDAPPLY 0 a 3 ${it}`,
  );
  expect(ask('FOLLOW BEGIN 0 a', ...lines)).toEqual([OK, OK, OK, OK]);
  const etcd = new ScriptedEtcdClient(scenario, scenario.follower());
  expect([etcd.list('/'), etcd.ask('LeaseLeases', {}).leases]).toEqual([['/c=2'], []]);
  scenario.finish();
});

test('a sealed group follows again without opening, and only then takes reports', () => {
  const { scenario, ask, apply } = start();
  const other = expect.stringContaining('not the current one');
  expect(ask('SET a 1', 'FOLLOW REJOIN 0 back one')).toEqual([OK, other]);
  expect(ask('FOLLOW SEAL 0 one', 'FOLLOW REPORT 0 east 1 0')).toEqual([OK, other]);
  expect(ask('FOLLOW REJOIN 0 back two', 'FOLLOW REJOIN 0 back one')).toEqual([other, OK]);
  expect(ask('FOLLOW UNSEAL 0 one', 'SET a 2')).toEqual([OK, REFUSED]);
  expect(ask('FOLLOW REPORT 0 east 1 250', 'FOLLOW REPORT 0 east 0 -1')).toEqual([OK, OK]);
  for (const words of ['east 2 0', 'east 1 -2', `${'x'.repeat(257)} 1 0`]) {
    expect(ask(`FOLLOW REPORT 0 ${words}`)[0]).toContain('not valid');
  }
  expect(apply('back 0 1 p', 'INCR a')).toContain(':2');
  expect(ask('FOLLOW REJOIN 0 back one')).toEqual([OK]);
  expect(apply('back 1 2 p', 'INCR a')).toContain(':3');
  scenario.converge();
});

test('only the current attempt removes a user or changes a setting', () => {
  const { scenario, ask } = start(startWithTrail(3));
  const other = expect.stringContaining('not the current one');
  const change = (attempt: string, user: string, name: string) =>
    ask(
      `FOLLOW DELUSER 0 ${attempt} ${user}`,
      `FOLLOW SETTING 0 ${attempt} sentinel-names ${name}`,
    );
  ask(...['ann', 'bob'].map((it) => `ACL SETUSER ${it} reset on nopass ~* &* +@all`));
  ask('FOLLOW BEGIN 0 one', 'FOLLOW BEGIN 0 two');
  expect(change('two', 'ann', 'early')).toEqual([':1\r\n', OK]);
  expect(change('one', 'bob', 'late')).toEqual([other, other]);
  ask('FOLLOW PROMOTE 0 two 9');
  expect(change('two', 'bob', 'late')).toEqual([other, other]);
  expect(ask('ACL USERS', 'SETTINGS GET sentinel-names').join()).toMatch(/^\*2.*bob.*early/s);
  expect(ask('AUDIT READ 0 10')[0]).toContain('DELUSER');
  scenario.converge();
});
