/** How an outage and an orderly stop look to Redis clients (ADR 0033). */
import { describe, expect, test } from 'vitest';
import { INITIAL_NAMED } from '../../../src/core/named-settings.ts';
import { type Knobs, startThree } from '../directed.ts';
import { bulk } from '../redis-client.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const error = (start: string): unknown => expect.stringMatching(new RegExp(`^-${start} `));
const TIMEOUT_MS = 600;
const NEW = { settings: { named: INITIAL_NAMED }, requestTimeoutMs: TIMEOUT_MS };
const PONG = '+PONG\r\n';

/** `near` is a follower that has lost its quorum a while ago. */
function startCutOff(knobs: Knobs = NEW) {
  const started = startThree(knobs);
  started.scenario.isolate(started.one);
  started.scenario.pass(started.scenario.timeouts(3));
  return { ...started, near: started.one };
}

describe('without a quorum', () => {
  test('every kind of request gets LOADING', () => {
    const { connect, near } = startCutOff();
    const client = connect(near);
    const loading = error('LOADING NO_LEADER');
    expect(client.ask('GET n', 'INCR n', 'EVAL return 0')).toEqual([loading, loading, loading]);
    expect(client.ask('MULTI', 'INCR n', 'EXEC')).toEqual(['+OK\r\n', '+QUEUED\r\n', loading]);
    expect(client.ask('BRPOP list 0')).toEqual([loading]);
    expect(client.ask('PING')).toEqual([PONG]);
    expect(client.ask('SUBSCRIBE news')).toEqual([error('LOADING')]);
  });

  test('the reply to an EXEC that has run holds no LOADING', () => {
    const { scenario, connect, near } = startCutOff();
    scenario.pass(scenario.timeouts(10));
    expect(connect(near).ask('MULTI', 'SUBSCRIBE news', 'EXEC')[2]).toMatch(
      /^\*1\r\n-CLUSTERDOWN /,
    );
  });

  test.each([
    ['outage-reply clusterdown', { outageReply: 'clusterdown' }],
    ['cluster mode', { clusterMode: 'on' }],
  ] as const)('%s keeps CLUSTERDOWN', (_, changes) => {
    const { connect, near } = startCutOff({
      ...NEW,
      settings: { named: { ...INITIAL_NAMED, ...changes } },
    });
    expect(connect(near).ask('INCR n')).toEqual([error('CLUSTERDOWN')]);
  });

  test('a connection that opens as those of a released kv do keeps CLUSTERDOWN', () => {
    const { connect, near } = startCutOff();
    const client = connect(near);
    client.sendRaw('ECHO ""\r\n');
    expect(client.texts(1)).toEqual(['$0\r\n\r\n']);
    expect(client.ask('GET n')).toEqual([error('CLUSTERDOWN')]);
  });

  test('a write before the outage belongs to an earlier pipeline', () => {
    const { scenario, one, connect } = startThree(NEW);
    const client = connect(one);
    client.ask('INCR n');
    scenario.isolate(one);
    scenario.pass(scenario.timeouts(3));
    expect(client.ask('INCR n')).toEqual([error('LOADING')]);
  });
});

test('a pipeline gets no LOADING after one of its writes has run', () => {
  const { scenario, one, connect } = startThree(NEW);
  const client = connect(one);
  client.sendRaw('INCR n\r\nINC');
  expect(client.texts(1)).toEqual([':1\r\n']);
  scenario.isolate(one);
  scenario.pass(scenario.timeouts(3));
  client.sendRaw('R n\r\n');
  expect(client.texts(1)).toEqual([error('CLUSTERDOWN')]);
});

test.each([
  [true, error('LOADING'), 'loading:1'],
  [false, PONG, 'loading:0'],
])('a node that starts alone keeps the word of its last run: %s', (saysLoading, pong, info) => {
  const { scenario, connect } = startThree({ ...NEW, saysLoadingAtStart: saysLoading });
  for (const id of [1, 2, 3]) scenario.kill(id);
  scenario.start(1);
  scenario.pass(scenario.timeouts(4));
  const client = connect(1);
  expect(client.ask('PING')).toEqual([pong]);
  expect(client.ask('INFO persistence')[0]).toContain(info);
  expect(client.ask('GET n')).toEqual([error(saysLoading ? 'LOADING' : 'CLUSTERDOWN')]);
  const tool = connect(1);
  tool.sendRaw('ECHO ""\r\nPING\r\n');
  expect(tool.texts(2)[1]).toBe(PONG);
  for (const id of [2, 3]) scenario.start(id);
  scenario.converge();
  expect(client.ask('PING')).toEqual([PONG]);
});

describe('a write in doubt', () => {
  /** The other two nodes die before they hear of the write. */
  function loseQuorum(at: 'leader' | 'one') {
    const started = startThree(NEW);
    const { scenario, connect } = started;
    const [client, native] = [connect(started[at]), scenario.client(started[at])];
    const others = scenario.others(started[at]);
    for (const id of others) scenario.kill(id);
    client.send(['INCR n']);
    native.put('k', 'v');
    scenario.pass(5 * TIMEOUT_MS);
    expect(native.reply?.outcome).toBe('unknown');
    expect(client.texts()).toEqual([]);
    return { ...started, client, others };
  }

  test('a write at the leader waits through a long outage, and runs once', () => {
    const { scenario, client, others } = loseQuorum('leader');
    scenario.start(others[0]!);
    expect(client.ask('GET n').concat(client.texts(1))).toEqual([':1\r\n', bulk(1)]);
  });

  test('gets LOADING at a former leader once another has replaced its entry', () => {
    const { scenario, leader, client, others } = loseQuorum('leader');
    scenario.isolate(leader);
    for (const id of others) scenario.start(id);
    scenario.awaitNewLeader(leader);
    scenario.heal();
    expect(client.texts(1)).toEqual([error('LOADING')]);
    expect(client.ask('GET n')).toEqual(['$-1\r\n']);
  });

  test('gets LOADING at a follower once its log shows that it has not run', () => {
    const { scenario, client, others } = loseQuorum('one');
    for (const id of others) scenario.start(id);
    expect(client.texts(1)).toEqual([error('LOADING')]);
    expect(client.ask('GET n')).toEqual(['$-1\r\n']);
  });

  test('a write that stays in doubt is UNCERTAIN in the end', () => {
    for (const at of ['leader', 'one'] as const)
      expect(loseQuorum(at).client.texts(1)).toEqual([error('UNCERTAIN')]);
  });

  test('only loses its connection if its node stops', () => {
    const { scenario, one, client } = loseQuorum('one');
    scenario.shutDown(one);
    expect(client.texts(1)).toEqual([]);
  });
});

describe('an orderly stop', () => {
  test.each(['leader', 'one'] as const)('of node %s lets a worker finish its job', (role) => {
    const started = startThree(NEW);
    const { scenario, other, connect } = started;
    const node = started[role];
    const [pool, subscriber, near, far] = [
      connect(node),
      connect(node),
      connect(node),
      connect(other),
    ];
    subscriber.ask('SUBSCRIBE orders');
    for (const worker of [near, far]) worker.send(['BRPOP jobs 0']);
    pool.ask('SET unacked 1');
    scenario.shutDown(node);
    for (let count = 1; count <= 4; count++) {
      scenario.pass(30);
      expect(pool.ask('MULTI', 'INCR acks', 'EXEC')[2]).toBe(`*1\r\n:${count}\r\n`);
    }
    connect(other).ask('LPUSH jobs a');
    scenario.until(() => pool.isClosed);
    expect([subscriber.isClosed, near.isClosed]).toEqual([false, false]);
    scenario.until(() => subscriber.isClosed && near.isClosed);
    expect([near.texts(), far.texts()]).toEqual([[], []]);
    expect(far.texts(1)).toEqual([`*2\r\n${bulk('jobs')}${bulk('a')}`]);
  });

  test('refuses a client that never pauses before it closes its connection', () => {
    const { scenario, one, other, connect } = startThree(NEW);
    const client = connect(one);
    client.ask('PING');
    scenario.shutDown(one);
    let [count, reply] = [0, client.ask('INCR n')[0]!];
    for (; reply.startsWith(':'); count++) {
      scenario.pass(20);
      reply = client.ask('INCR n')[0]!;
    }
    expect([reply, ...connect(other).ask('GET n')]).toEqual([error('LOADING'), bulk(`${count}`)]);
  });

  test('refuses a write at once if no other node can lead', () => {
    const { scenario, connect, near } = startCutOff();
    const client = connect(near);
    client.ask('PING');
    scenario.shutDown(near);
    expect(client.ask('INCR n')).toEqual([error('LOADING')]);
  });

  test('finds the outcome of a write whose leader changes meanwhile', () => {
    const { scenario, leader, one, other, connect } = startThree();
    const client = connect(one);
    const rule = scenario.hold(one, leader);
    client.send(['INCR n']);
    scenario.pass(1);
    scenario.shutDown(one);
    scenario.transfer(leader, other);
    expect(client.texts(1)).toEqual([':1\r\n']);
    scenario.release(rule);
  });

  test('lets a split write end that has run in one group', () => {
    const cluster = new SpreadCluster({ balanceMs: 0 });
    const { scenario, leader, group, outsider } = cluster;
    const client = cluster.connect(leader);
    const keys = cluster.keysOfAll();
    for (const key of keys) client.ask(`SET ${key} v`);
    scenario.slowSyncs(20);
    scenario.transfer(leader, scenario.others(leader).find((id) => id !== outsider)!, group);
    client.send([`DEL ${keys.join(' ')}`]);
    scenario.pass(1);
    scenario.shutDown(leader);
    expect(client.texts(1)).toEqual([`:${keys.length}\r\n`]);
  });

  test('a slow transfer gives no TRYAGAIN to the clients of a follower', () => {
    const { scenario, leader, one, other, connect } = startThree({ forwardsMax: 8 });
    const client = connect(one);
    scenario.pause(other);
    scenario.transfer(leader, other);
    for (let n = 0; n < 30; n++) {
      client.send(['INCR n']);
      scenario.pass(1);
    }
    scenario.resume(other);
    expect(client.texts(30)).toEqual(Array.from({ length: 30 }, (_, n) => `:${n + 1}\r\n`));
  });
});
