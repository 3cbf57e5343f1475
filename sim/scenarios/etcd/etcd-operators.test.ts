/** etcd's users and roles, HashKV and MoveLeader. The reference store checks every change on every replica. */
import { expect, test } from 'vitest';
import { LAST_ADMIN, ONLY_CERTIFICATES } from '../../../src/core/access/last-admin.ts';
import { ETCD_ERROR } from '../../../src/core/etcd/errors.ts';
import { AUTH_ERROR } from '../../../src/core/features/etcd/auth/errors.ts';
import { startWithTrail } from '../directed.ts';
import { bytes, ScriptedEtcdClient, under } from '../etcd-client.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const { USER_EMPTY, PERMISSION_DENIED, INVALID_AUTH_TOKEN, AUTH_FAILED } = ETCD_ERROR;
const [READ, READ_WRITE] = [0, 2];
const OK = '+OK\r\n';

function start(settings = {}) {
  const knobs = { electionTimeoutMs: 500, heartbeatMs: 100, requestTimeoutMs: 5000 };
  const scenario = startWithTrail(3, { ...knobs, settings });
  scenario.converge();
  const leader = scenario.awaitLeader();
  const [follower, third] = scenario.others(leader) as number[] as [number, number];
  const at = (node: number) => new ScriptedEtcdClient(scenario, node);
  const logIn = (name: string, node = third, password = `secret-${name}`) => {
    const client = at(node);
    client.headers.token = client.ask('Authenticate', { name, password }).token;
    return client;
  };
  return { scenario, leader, follower, third, at, logIn };
}

/** The usual script, with each step at another node. */
function provision(settings = {}) {
  const it = start(settings);
  const [one, two, three] = [it.at(it.leader), it.at(it.follower), it.at(it.third)];
  expect(one.start('AuthEnable', {}).end()).toBe(AUTH_ERROR.NO_ROOT_USER.text);
  for (const name of ['root', 'app']) two.ask('UserAdd', { name, password: `secret-${name}` });
  expect(three.ask('UserList', {}).users).toEqual(['app', 'root']);
  expect(one.start('Authenticate', { name: 'root' }).end()).toBe(ETCD_ERROR.AUTH_NOT_ENABLED.text);
  expect(two.start('AuthEnable', {}).end()).toBe(AUTH_ERROR.NO_ROOT_ROLE.text);
  three.ask('RoleAdd', { name: 'app' });
  one.ask('RoleGrantPermission', {
    name: 'app',
    perm: { permType: READ_WRITE, ...under('/app/') },
  });
  for (const name of ['root', 'app']) two.ask('UserGrantRole', { user: name, role: name });
  expect(three.ask('AuthStatus', {}).enabled).toBe(false);
  one.ask('AuthEnable', {});
  const [root, app] = [it.logIn('root', it.follower), it.logIn('app')];
  const admin = new ScriptedRedisClient(it.scenario, it.leader);
  expect(admin.ask('AUTH root secret-root')).toEqual([OK]);
  const close = (): void => {
    for (const line of [
      'ACL SETUSER admin reset on >pw ~* &* +@all',
      'AUTH admin pw',
      'ACL SETUSER default off',
    ])
      expect(admin.ask(line)).toEqual([OK]);
    it.scenario.converge();
  };
  return { ...it, root, app, admin, close };
}

test.each([1, 4])('a script sets up users and roles at any node (%i groups)', (groupCount) => {
  const { at, third, root, app, admin, logIn } = provision({ groupCount });
  app.put('/app/a', '1');
  expect(root.list('/')).toEqual(['/app/a=1']);
  expect(app.ask('UserGet', { name: 'app' }).roles).toEqual(['app']);
  expect(app.ask('RoleGet', { role: 'app' }).perm).toEqual([
    { permType: READ_WRITE, ...under('/app/') },
  ]);
  const refused = [
    app.start('Range', under('/')),
    app.start('UserGet', { name: 'root' }),
    app.start('RoleList', {}),
    app.start('UserGrantRole', { user: 'app', role: 'root' }),
    app.start('AuthDisable', {}),
    app.start('HashKV', {}),
    app.start('MoveLeader', {}),
  ];
  for (const call of refused) expect(call.end(), call.name).toBe(PERMISSION_DENIED.text);

  const stranger = at(third);
  expect(stranger.start('Range', under('/')).end()).toBe(USER_EMPTY.text);
  for (const name of ['default', 'etcd-role/app'])
    expect(stranger.start('Authenticate', { name }).end()).toBe(AUTH_FAILED.text);
  stranger.headers.token = app.headers.token!.replace(/^app:\d+/, 'default:0');
  expect(stranger.start('Range', under('/')).end()).toBe(INVALID_AUTH_TOKEN.text);

  root.ask('UserChangePassword', { name: 'app', password: 'secret-new' });
  logIn('app', third, 'secret-new');
  expect(app.start('Status', {}).end()).toBe(INVALID_AUTH_TOKEN.text);
  expect(root.start('UserDelete', { name: 'root' }).end()).toBe(AUTH_ERROR.INVALID_CHANGE.text);
  root.ask('UserDelete', { name: 'app' });
  const [trail] = admin.ask('AUDIT READ 0 100 users');
  expect(trail).toContain('"root",null,["ETCDAUTH","PASSWD","app","#(redacted)"]');
  expect(trail).not.toMatch(/secret|scrypt/);
});

test("etcd's root gets no Redis key, and takes over no other user", () => {
  const { scenario, follower, root, admin, close } = provision();
  close();
  const others = { monitor: '-@all', app: '%etcd-managed ~* &* +@all' };
  for (const [name, rules] of Object.entries(others))
    expect(admin.ask(`ACL SETUSER ${name} reset on >pw ${rules}`)).toEqual([OK]);
  for (const name of ['admin', 'monitor', 'app', 'default', 'etcd-role/app']) {
    expect(root.start('UserChangePassword', { name, password: 'mine' }).end()).toMatch(
      /kv user|not found/,
    );
    expect(root.start('UserDelete', { name }).end()).toMatch(/kv user|not found/);
  }
  expect(root.start('UserAdd', { name: 'admin' }).end()).toBe(AUTH_ERROR.USER_EXISTS.text);
  expect(root.ask('UserList', {}).users).toEqual(['app', 'root']);
  const redis = new ScriptedRedisClient(scenario, follower);
  expect(redis.ask('AUTH root secret-root')).toEqual([OK]);
  for (const line of ['GET a', 'ACL LIST', 'ETCDAUTH DISABLE'])
    expect(redis.ask(line)[0]).toMatch(/^-NOPERM/);
});

test("auth disable leaves a password in force, but an admin can open etcd's keys", () => {
  const { scenario, follower, at, root, admin, close } = provision();
  close();
  expect(root.start('AuthDisable', {}).end()).toBe(AUTH_ERROR.HAS_PASSWORD.text);
  expect(admin.ask('ACL SETUSER default %etcd-auth=open')).toEqual([OK]);
  scenario.converge();
  const guest = at(follower);
  guest.put('/a', '1');
  expect(new ScriptedRedisClient(scenario, follower).ask('GET a')[0]).toMatch(/^-NOAUTH/);
  const watch = guest.watch(under('/'));
  guest.ask('AuthEnable', {});
  expect(watch.end()).toContain('the user has changed');
});

test('auth enable closes every protocol and makes root the admin, until auth disable', () => {
  const { scenario, follower, root } = provision();
  const redis = new ScriptedRedisClient(scenario, follower);
  for (const line of ['GET a', 'INFO', 'ACL SETUSER guest on nopass +@all'])
    expect(redis.ask(line)[0]).toMatch(/^-NOAUTH/);
  for (const line of ['AUTH any', 'AUTH default any'])
    expect(redis.ask(line)[0]).toMatch(/^-WRONGPASS/);
  expect(redis.ask('AUTH app secret-app', 'GET a')[1]).toMatch(/^-NOPERM/);
  expect(redis.ask('AUTH root secret-root', 'SET a 1')).toEqual([OK, OK]);
  expect(redis.ask('ACL DELUSER root')[0]).toContain(LAST_ADMIN);
  const emptied = root.start('UserChangePassword', { name: 'root', password: '' });
  expect(emptied.end()).toBe(AUTH_ERROR.LAST_ADMIN.text);
  root.ask('AuthDisable', {});
  expect(redis.ask('GET a')[0]).toMatch(/^-NOPERM/);
  expect(new ScriptedRedisClient(scenario, follower).ask('GET a')).toEqual(['$1\r\n1\r\n']);
});

test('the last admin stays, and one that a pipeline adds counts', () => {
  const { scenario, follower } = start();
  const redis = new ScriptedRedisClient(scenario, follower);
  expect(
    redis.ask('ACL SETUSER app reset on nopass ~* -@all +@read', 'ACL SETUSER default off'),
  ).toEqual([OK, `-ERR ${LAST_ADMIN}\r\n`]);
  const lines = ['admin reset off nopass ~* &* +@all', 'admin on', 'default off'].map(
    (it) => `ACL SETUSER ${it}`,
  );
  expect(redis.ask(...lines)).toEqual([OK, OK, OK]);
  scenario.converge();
  expect(redis.ask('AUTH admin any', 'ACL DELUSER admin')[1]).toContain(LAST_ADMIN);
});

test('auth enable needs a root who can log in', () => {
  const { at, leader } = start();
  const client = at(leader);
  client.ask('UserAdd', { name: 'root', options: { noPassword: true } });
  client.ask('UserGrantRole', { user: 'root', role: 'root' });
  expect(client.start('AuthEnable', {}).end()).toContain(ONLY_CERTIFICATES);
});

test("closing an open cluster also closes etcd's keys after auth disable", () => {
  const { follower, at, root, admin, close } = provision();
  root.ask('AuthDisable', {});
  at(follower).put('/a', '1');
  expect(admin.ask('AUTH default any')).toEqual([OK]);
  close();
  expect(at(follower).start('Range', under('/')).end()).toBe(USER_EMPTY.text);
});

test('a right that a role loses ends the watches of its users, and no others', () => {
  const { scenario, root, app } = provision();
  const own = root.watch(under('/'));
  for (const revoke of [
    () => root.ask('RoleRevokePermission', { role: 'app', ...under('/app/') }),
    () => root.ask('UserRevokeRole', { name: 'app', role: 'app' }),
    () => root.ask('RoleDelete', { role: 'app' }),
  ]) {
    root.ask('RoleGrantPermission', { name: 'app', perm: { permType: READ, ...under('/app/') } });
    root.ask('UserGrantRole', { user: 'app', role: 'app' });
    scenario.converge();
    expect(app.start('Put', { key: bytes('/app/a') }).end()).toBe(PERMISSION_DENIED.text);
    const watch = app.watch(under('/app/'));
    revoke();
    root.put('/app/a', 'hidden');
    scenario.pass(300);
    expect([watch.error, watch.responses]).toEqual([expect.stringContaining('has changed'), []]);
  }
  expect([own.error, own.responses.length]).toEqual([null, 3]);
});

test('HashKV is equal at all nodes, and shows any change', () => {
  const { scenario, leader, at } = start();
  const client = at(leader);
  const success = Array.from({ length: 100 }, (_, n) => ({ requestPut: { key: bytes(`/${n}`) } }));
  const { revision } = client.ask('Txn', { success }).header!;
  const { hash, hashRevision, compactRevision } = client.ask('HashKV', {});
  expect([hashRevision, compactRevision]).toEqual([revision, -1]);
  const later = client.put('/99', 'other');
  for (const other of scenario.world.nodes.map(at)) {
    expect(other.ask('HashKV', { revision }).hash).toBe(hash);
    expect(other.ask('HashKV', {}).hash).not.toBe(hash);
  }
  client.ask('Compact', { revision: later });
  expect(client.start('HashKV', { revision }).end()).toBe(ETCD_ERROR.COMPACTED.text);
  expect(client.start('HashKV', { revision: later + 1 }).end()).toBe(
    ETCD_ERROR.FUTURE_REVISION.text,
  );
});

test.each([1, 4])('MoveLeader answers once the target leads (%i groups)', (groupCount) => {
  const { leader, follower, third, at } = start({ groupCount });
  const [client, writer, targetId] = [at(leader), at(third), BigInt(follower)];
  expect(writer.start('MoveLeader', { targetId }).end()).toBe('etcdserver: not leader');
  expect(client.start('MoveLeader', { targetId: 9n }).end()).toBe(
    'etcdserver: bad leader transferee',
  );
  client.ask('MoveLeader', { targetId: BigInt(leader) });
  const put = writer.start('Put', { key: bytes('/a') });
  client.ask('MoveLeader', { targetId });
  expect([client.ask('Status', {}).leader, put.end()]).toEqual([targetId, '']);
});

test('MoveLeader replaces a transfer to a member that does not answer', () => {
  const { scenario, leader, follower, third, at } = start();
  const client = at(leader);
  scenario.hold(leader, follower);
  const stuck = client.start('MoveLeader', { targetId: BigInt(follower) });
  scenario.pass(50);
  expect(client.start('MoveLeader', { targetId: BigInt(third) }).end()).toBe('');
  expect(client.ask('Status', {}).leader).toBe(BigInt(third));
  expect(stuck.end()).toBe(ETCD_ERROR.TIMEOUT.text);
});
