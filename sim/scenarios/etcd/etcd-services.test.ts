/** etcd's services through a node's troubles: lag, lost leaders, stops, users. And its locks. */
import { expect, test } from 'vitest';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { ETCD_ERROR } from '../../../src/core/etcd/errors.ts';
import {
  CHANNEL,
  newPeerFrameView,
  nextMessage,
  readPeerFrame,
} from '../../../src/core/protocol/peer-frame.ts';
import { startScenario } from '../directed.ts';
import { bytes, pairOf, ScriptedEtcdClient, under } from '../etcd-client.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const { USER_EMPTY, PERMISSION_DENIED, INVALID_AUTH_TOKEN, AUTH_FAILED } = ETCD_ERROR;

function start(settings = {}) {
  const knobs = { electionTimeoutMs: 500, heartbeatMs: 100, requestTimeoutMs: 5000 };
  const all = { ...knobs, settings };
  const scenario = startScenario(3, all, { clients: 0 });
  scenario.converge();
  const leader = scenario.awaitLeader();
  const [follower, third] = scenario.others(leader) as number[] as [number, number];
  const at = (node: number) => new ScriptedEtcdClient(scenario, node);
  return { scenario, leader, follower, third, at };
}

test('a node has no state for etcd before its first call', () => {
  const { scenario, leader, follower, at } = start();
  at(follower).put('/a', '1');
  expect([leader, follower].map((id) => scenario.state(id).etcd !== null)).toEqual([false, true]);
});

test.each([1, 4])('every node serves the same keys (%i groups)', (groupCount) => {
  const { scenario, at } = start({ groupCount });
  const clients = scenario.world.nodes.map(at);
  const watch = clients[0]!.watch(under('/'));
  for (const [n, client] of clients.entries()) {
    expect(client.put(`/${n}`, 'v')).toBe(n + 2);
    expect(clients.at(n - 1)!.list('/')).toHaveLength(n + 1);
    expect(pairOf(watch.next().events[0]!.kv)).toBe(`/${n}=v`);
  }
  const { members, header } = clients[1]!.ask('MemberList', {});
  expect([header!.memberId, ...members.map(({ id }) => id)]).toEqual([2n, 1n, 2n, 3n]);
});

test('a follower answers a write and a linearizable read only when it has caught up', () => {
  const { scenario, follower, at } = start();
  const client = at(follower);
  client.put('/a', '1');
  scenario.stallDisk(follower, 300);
  const put = client.start('Put', { key: bytes('/a'), value: bytes('2') });
  scenario.pass(100);
  const read = client.start('Range', under('/'));
  scenario.pass(100);
  expect([put.responses, read.responses, client.list('/', true)]).toEqual([[], [], ['/a=1']]);
  put.next();
  expect([client.list('/', true), read.next().kvs.map(pairOf)]).toEqual([['/a=2'], ['/a=2']]);
});

function isForwarding(frame: Uint8Array): boolean {
  const view = newPeerFrameView();
  readPeerFrame(view, frame);
  while (nextMessage(view)) if (view.channel === CHANNEL.FORWARD) return true;
  return false;
}

test.each(['before', 'after'])('a write runs once if the leader dies %s it has got it', (when) => {
  const { scenario, leader, follower, third, at } = start();
  const client = at(follower);
  client.put('/a', '1');
  const from = when === 'before' ? follower : leader;
  scenario.world.net.drop(
    (it) =>
      it.source === from &&
      it.target !== third &&
      (from === leader || (it.target === leader && isForwarding(it.bytes))),
  );
  const put = client.start('Put', { key: bytes('/a'), value: bytes('2') });
  scenario.pass(50);
  scenario.kill(leader);
  expect(put.next().header!.revision).toBe(3);
  expect(client.ask('Range', under('/')).kvs[0]!.version).toBe(2);
});

test('without a leader, only the calls that need one end, and stale reads go on', () => {
  const { scenario, follower, at } = start();
  const [client, strict] = [at(follower), at(follower)];
  strict.headers.needsLeader = true;
  client.put('/a', '1');
  const watches = [client.watch(under('/')), strict.watch(under('/'))];
  scenario.isolate(follower);
  const { text } = ETCD_ERROR.NO_LEADER;
  expect([watches[1]!.end(), strict.start('Status', {}).end()]).toEqual([text, text]);
  expect([client.start('Range', under('/')).end(), client.list('/', true)]).toEqual([
    text,
    ['/a=1'],
  ]);
  scenario.heal();
  client.put('/b', '2');
  expect(pairOf(watches[0]!.next().events[0]!.kv)).toBe('/b=2');
});

test('a leader that stops loses no write, and ends its streams', () => {
  const { scenario, leader, follower, at } = start();
  const watch = at(leader).watch(under('/'));
  const client = at(follower);
  scenario.shutDown(leader);
  for (let n = 0; n < 50; n++) expect(client.put('/a', `${n}`)).toBe(n + 2);
  expect(watch.end()).toBe(ETCD_ERROR.STOPPED.text);
});

test('a lock passes in order, past a waiter that gave up and a holder that died', () => {
  const { scenario, leader, follower, third, at } = start();
  const name = bytes('/lock');
  const clients = [leader, follower, third, follower].map(at);
  const calls = clients.map((client, n) => {
    const { id: lease } = client.ask('LeaseGrant', { id: BigInt(n + 10), ttl: n === 0 ? 3 : 60 });
    const call = client.start('Lock', { name, lease });
    scenario.pass(100);
    return call;
  });
  expect(calls.map(({ responses }) => responses.length)).toEqual([1, 0, 0, 0]);
  calls[1]!.cancel();
  scenario.pass(100);
  expect(clients[0]!.list('/lock/')).toEqual(['/lock/a=', '/lock/c=', '/lock/d=']);
  const { key } = calls[2]!.next();
  scenario.pass(100);
  expect([latin1(key), calls[3]!.responses]).toEqual(['/lock/c', []]);
  clients[0]!.ask('LeaseRevoke', { id: 13n });
  clients[0]!.ask('Unlock', { key });
  expect(calls[3]!.end()).toBe('mutex: session is expired');
  expect(latin1(clients[0]!.ask('Lock', { name }).key)).toMatch(/^\/lock\/[0-9a-f]+$/);
});

test('an observer of an election sees each proclamation and each successor', () => {
  const { scenario, leader, follower, at } = start();
  const [one, two, name] = [at(leader), at(follower), bytes('/vote')];
  expect(one.start('Leader', { name }).end()).toBe('election: no leader');
  const observer = two.start('Observe', { name });
  scenario.pass(100);
  const won = one.ask('Campaign', { name, value: bytes('one') }).leader;
  const second = two.start('Campaign', { name, value: bytes('two') });
  for (const value of ['x', 'y']) one.start('Proclaim', { leader: won, value: bytes(value) });
  scenario.pass(100);
  expect([latin1(two.ask('Leader', { name }).kv!.value), second.responses]).toEqual(['y', []]);
  one.ask('Resign', { leader: won });
  second.next();
  expect([0, 1, 2, 3].map(() => latin1(observer.next().kv!.value))).toEqual([
    'one',
    'x',
    'y',
    'two',
  ]);
  expect(one.start('Proclaim', { leader: won }).end()).toBe('election: not leader');
});

function startClosed() {
  const it = start();
  const admin = new ScriptedRedisClient(it.scenario, it.leader);
  const change = (line: string) => {
    expect(admin.ask(line)).toEqual(['+OK\r\n']);
    it.scenario.converge();
  };
  const logIn = (name: string, password: string) => {
    const client = it.at(it.follower);
    client.headers.token = it.at(it.third).ask('Authenticate', { name, password }).token;
    return client;
  };
  expect(it.at(it.leader).start('Authenticate', {}).end()).toBe(ETCD_ERROR.AUTH_NOT_ENABLED.text);
  change('ACL SETUSER admin reset on >pw ~* &* +@all');
  change('AUTH admin pw');
  change('ACL SETUSER app reset on >one %RW:etcd~/app/* %R:etcd~/shared -@all');
  change('ACL SETUSER redis reset on >two ~* &* +@all -@admin');
  change('ACL SETUSER default off');
  return { ...it, change, logIn };
}

test("a user has only the keys that were granted for etcd's API", () => {
  const { at, follower, logIn } = startClosed();
  const [admin, app, redis] = [logIn('admin', 'pw'), logIn('app', 'one'), logIn('redis', 'two')];
  const [own, foreign] = [1n, 2n].map((id) => app.ask('LeaseGrant', { id, ttl: 60 }).id);
  app.put('/app/a', '1', own);
  admin.put('/shared', '2', foreign);
  expect(app.ask('Range', { key: bytes('/shared') }).count).toBe(1);
  const refused = [
    redis.start('Range', under('/app/')),
    redis.start('LeaseGrant', { ttl: 5 }),
    app.start('Put', { key: bytes('/shared') }),
    app.start('Range', under('/shared')),
    app.start('RangeStream', under('/')),
    app.start('Txn', {
      failure: [{ requestDeleteRange: { key: bytes('/app/'), rangeEnd: bytes('\0') } }],
    }),
    app.start('Compact', { revision: 2 }),
    app.start('LeaseRevoke', { id: foreign! }),
    app.start('LeaseLeases', {}),
    app.start('Lock', { name: bytes('/other'), lease: own! }),
    app.start('Observe', { name: bytes('/other') }),
  ];
  for (const call of refused) expect(call.end(), call.name).toBe(PERMISSION_DENIED.text);
  expect(app.start('Watch', { createRequest: under('/') }).next().cancelReason).toContain('denied');
  expect(app.start('LeaseRevoke', { id: own! }).end()).toBe('');
  expect(at(follower).start('Status', {}).end()).toBe(USER_EMPTY.text);
  expect(at(follower).start('Authenticate', { name: 'app', password: 'two' }).end()).toBe(
    AUTH_FAILED.text,
  );
});

test('a user needs the right to write all keys of a lease that it renews or puts a key on', () => {
  const { logIn } = startClosed();
  const [admin, app] = [logIn('admin', 'pw'), logIn('app', 'one')];
  const [own, shared, hidden] = [1n, 2n, 3n].map(
    (id) => app.ask('LeaseGrant', { id, ttl: 600 }).id,
  ) as [bigint, bigint, bigint];
  admin.put('/shared', '', shared);
  admin.put('/hidden', '', hidden);
  const put = (lease: bigint, key = '/app/a') => ({ key: bytes(key), value: bytes('v'), lease });
  const refused = [
    app.start('Put', put(shared)),
    app.start('Txn', {
      success: [{ requestPut: put(own) }],
      failure: [{ requestTxn: { success: [{ requestPut: put(shared, '/app/b') }] } }],
    }),
    app.start('LeaseKeepAlive', { id: shared }),
    app.start('LeaseTimeToLive', { id: hidden, keys: true }),
    app.start('Lock', { name: bytes('/app/lock'), lease: shared }),
  ];
  for (const call of refused) expect(call.end(), call.name).toBe(PERMISSION_DENIED.text);
  expect(admin.list('/app/')).toEqual([]);
  for (const key of ['/app/a', '/app/b']) app.ask('Put', put(own, key));
  expect(admin.list('/app/')).toEqual(['/app/a=v', '/app/b=v']);
  expect(app.start('LeaseKeepAlive', { id: own }).next().ttl).toBe(600);
  expect(app.ask('LeaseTimeToLive', { id: shared, keys: true }).keys.map(latin1)).toEqual([
    '/shared',
  ]);
  expect(app.ask('LeaseTimeToLive', { id: hidden }).grantedTtl).toBe(600);
  expect(app.start('Put', put(9n)).end()).toBe(ETCD_ERROR.LEASE_NOT_FOUND.text);
});

test('a token outlasts a restart of each node in turn, but not of all at once', () => {
  const { scenario, at, logIn } = startClosed();
  const { token } = logIn('app', 'one').headers;
  const answerAt = (node: number): string => {
    const client = at(node);
    client.headers.token = token!;
    return client.start('Status', {}).end();
  };
  const restart = (nodes: readonly number[]): void => {
    for (const node of nodes) scenario.kill(node);
    for (const node of nodes) scenario.start(node);
    scenario.converge();
  };
  for (const node of scenario.world.nodes) {
    restart([node]);
    expect(answerAt(node)).toBe('');
  }
  restart(scenario.world.nodes);
  expect(answerAt(1)).toBe(INVALID_AUTH_TOKEN.text);
});

test('a token ends with its password, and a stream with a change of its user', () => {
  const { change, logIn } = startClosed();
  const app = logIn('app', 'one');
  const { token } = app.headers;
  const watch = app.watch(under('/app/'));
  // A reader of a backup has the hash, but no node's key.
  const withOwnKey = token!.replace(/:[0-9a-f]{64}/, `:${'0'.repeat(64)}`);
  const withUnknownKey = token!.replace(/:[0-9a-f]{16}:/g, `:${'0'.repeat(16)}:`);
  for (const other of [token!.replace('app', 'admin'), withOwnKey, withUnknownKey]) {
    app.headers.token = other;
    expect(app.start('Status', {}).end()).toBe(INVALID_AUTH_TOKEN.text);
  }
  app.headers.token = token!;
  change('ACL SETUSER redis off');
  expect([app.start('Status', {}).end(), watch.error]).toEqual(['', null]);
  change('ACL SETUSER app reset on >new %RW:etcd~/app/* -@all');
  expect(app.start('Status', {}).end()).toBe(INVALID_AUTH_TOKEN.text);
  expect(watch.end()).toContain('the user has changed');
});
