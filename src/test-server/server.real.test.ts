import { once } from 'node:events';
import http2 from 'node:http2';
import net from 'node:net';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { METHOD } from '../core/protocol/grpc/methods.ts';
import { encodeMessage } from '../core/protocol/grpc/objects.ts';
import { testCluster, withCluster } from './library.ts';
import { ask, CLOSED, Redis, until } from './testing/redis.ts';

const cluster = await testCluster();
beforeEach(async () => void (await cluster.reset()));
afterAll(() => cluster.close());

const untilTold = (text: string) => until(() => cluster.story().includes(text));
const http = (path: string, init: RequestInit = {}) => fetch(`${cluster.httpUrl}${path}`, init);
const post = (path: string, body: object = {}) =>
  http(path, { method: 'POST', body: JSON.stringify(body) });
const PATIENT = { timeoutMs: 100_000, stallTimeoutMs: 100_000, connectTimeoutMs: 100_000 };

describe('time', () => {
  test('does not run, and then moves exactly as far as asked', async () => {
    using redis = new Redis(cluster.address);
    await redis.pipeline('SET brief 1 PX 500', 'SET long 1 EX 31536000');
    expect(await redis.pipeline('PTTL brief', 'TIME')).toEqual(['500', '[1735689600, 0]']);
    await cluster.advance(499);
    expect(await redis.call('PTTL brief')).toBe('1');
    await cluster.advance('364d23h59m59s');
    expect(await redis.pipeline('GET brief', 'PTTL long')).toEqual(['nil', '501']);
    await cluster.advance(501);
    expect(await redis.call('GET long')).toBe('nil');
    expect(cluster.status().leader).toBe(1);
  });

  test('ages a lease by the whole span', async () => {
    using redis = new Redis(cluster.address);
    await redis.call('LEASE GRANT lease 60000');
    await cluster.advance('45s');
    expect(await redis.call('PTTL lease')).toBe('15000');
    for (const ms of [1, 1299, 1301, 2500, 3200, 3333]) await cluster.advance(ms);
    expect(await redis.call('PTTL lease')).toBe('3366');
    await cluster.advance(3366);
    expect(await redis.call('LEASE INFO lease')).toBe('nil');
  });

  test('ends a blocking command at its timeout, and not before', async () => {
    using redis = new Redis(cluster.address);
    const popped = redis.pipeline('BLPOP queue 10', 'SET after 1');
    await untilTold('BLPOP');
    await cluster.advance('9s');
    expect(await ask(cluster, 'GET after')).toBe('nil');
    await cluster.advance('1h');
    expect(await popped).toEqual(['nil', 'OK']);
  });

  test('is not needed for queues, messages and mirrors', async () => {
    await using client = new ApexClient(cluster.address, PATIENT);
    await using subscription = await client.subscribe({ channels: ['news'] });
    await using mirror = await client.mirror('app/');
    const popped = ask(cluster, 'BLPOP queue 0');
    await untilTold('BLPOP');
    await client.call(['RPUSH', 'queue', 'job']);
    await client.publish('news', 'hello');
    await client.put('app/mode', 'fast');
    while (mirror.get('app/mode') !== 'fast') await mirror.changed();
    expect(await popped).toBe('[queue, job]');
    expect((await subscription.next()).value).toMatchObject({ channel: 'news' });
    expect(cluster.status().timeMs).toBe(Date.UTC(2025, 0, 1));
  });

  test('passes by itself while the clock runs', async () => {
    await cluster.reset({ clock: 'running' });
    expect(await ask(cluster, 'BLPOP queue 0.05')).toBe('nil');
    expect(cluster.status().timeMs).toBeGreaterThan(Date.UTC(2025, 1));
  });
});

describe('nodes', () => {
  test.each(['stop', 'restart', 'isolate'] as const)('%s leaves a new leader', async (control) => {
    await ask(cluster, 'SET key value');
    const { leader, nodes } = await cluster[control]();
    expect([2, 3]).toContain(leader);
    expect(nodes[0]!.state).toBe(
      { stop: 'stopped', restart: 'running', isolate: 'isolated' }[control],
    );
    expect(await ask(cluster, 'APPEND key s')).toBe('6');
    await cluster.heal();
    expect(await ask(nodes[0]!, 'GET key')).toBe('values');
  });

  test('without a quorum they refuse, and they keep their data through a stop of all', async () => {
    await ask(cluster, 'SET key value');
    for (const node of [1, 2]) await cluster.stop(node);
    expect(await ask(cluster, 'GET key')).toMatch(/^error LOADING/);
    await expect(cluster.stop()).rejects.toMatchObject({ code: 'NO_LEADER' });
    await cluster.stop(3);
    expect(await ask(cluster, 'GET key')).toBe(CLOSED);
    await cluster.start();
    expect(await ask(cluster, 'GET key')).toBe('value');
  });

  test('a write at a follower that was just isolated gets an answer on a stopped clock', async () => {
    const { nodes } = await cluster.isolate(2);
    expect(await ask(nodes[1]!, 'SET key value')).toMatch(/^error UNCERTAIN/);
  });

  test('full disks refuse growth, but not deletes', async () => {
    using redis = new Redis(cluster.address);
    await redis.call('SET old 1');
    await cluster.fillDisk();
    expect(await redis.call('SET new 1')).toMatch(/^error MISCONF/);
    expect(await redis.call('DEL old')).toBe('1');
    await cluster.heal();
    expect(await redis.call('SET new 1')).toBe('OK');
  });

  test("full disks take a Txn of etcd's API without a put, such as an Unlock", async () => {
    const { key } = (await (await post('/v3/lock/lock', { name: btoa('lock') })).json()) as {
      key: string;
    };
    await cluster.fillDisk();
    const success = [{ request_delete_range: { key } }];
    const failure = [{ request_txn: { failure: [{ request_put: { key } }] } }];
    expect((await post('/v3/kv/txn', { success, failure })).status).toBe(429);
    expect((await post('/v3/lock/unlock', { key })).status).toBe(200);
    expect(await (await post('/v3/kv/range', { key })).json()).not.toHaveProperty('kvs');
  });

  test.each([{ nodes: 1 }, { nodes: 5, groups: 3 }])('%o survive their faults', async (shape) => {
    await withCluster(shape, async (own) => {
      await using client = new ApexClient(own.address, PATIENT);
      await own.loseLeader({ times: 3 });
      for (const key of ['a', 'b', 'c', 'd']) expect(await client.increment(key)).toBe(1);
      await client.call(['LEASE', 'GRANT', 'lease', 10_000]);
      await own.advance('10s');
      expect(await client.holder('lease')).toBeNull();
    });
  });

  test('spread prefixes leave the other keys together, also after a reset', async () => {
    await using own = await testCluster({ nodes: 1, groups: 4, spreadPrefixes: 'cache:*,s:' });
    await own.reset();
    expect(await ask(own, 'MSET a 1 b 2 c 3 d 4 e 5')).toBe('OK');
    expect(await ask(own, 'MSET a 1 cache:1 2')).toContain('CROSSSLOT');
    await expect(testCluster({ spreadPrefixes: 'a*b' })).rejects.toThrow(/prefixes like cache:/);
  });
});

describe('an ordered fault', () => {
  test('loses the answer after the write, or the request before it', async () => {
    await cluster.loseAnswer();
    expect(await ask(cluster, 'GET count')).toBe('nil');
    expect(await ask(cluster, 'INCR count')).toBe(CLOSED);
    await cluster.loseRequest({ on: 'count', times: 2 });
    expect(await ask(cluster, 'INCR other')).toBe('1');
    expect([await ask(cluster, 'INCR count'), await ask(cluster, 'GET count')]).toEqual([
      CLOSED,
      CLOSED,
    ]);
    expect(await ask(cluster, 'GET count')).toBe('1');
  });

  test('loses the leader between the log and the commit of an EXEC', async () => {
    using redis = new Redis(cluster.address);
    await cluster.loseLeader();
    expect(await redis.pipeline('MULTI', 'INCR a', 'INCR b')).toEqual(['OK', 'QUEUED', 'QUEUED']);
    expect(await redis.call('EXEC')).toBe(CLOSED);
    expect(await ask(cluster, 'MGET a b')).toBe('[1, 1]');
    expect(cluster.status().leader).not.toBe(1);
  });

  test.each(['EXEC', 'INCR b'])('that refuses %s leaves no part of its transaction', async (on) => {
    using redis = new Redis(cluster.address);
    await cluster.refuse({ on });
    const answers = await redis.pipeline('MULTI', 'INCR a', 'INCR b', 'EXEC', 'MGET a b');
    expect(answers.join()).toContain('error REFUSED');
    expect(answers[4]).toBe('[nil, nil]');
  });

  test('never refuses MULTI, which would let its commands run alone', async () => {
    await cluster.refuse({ on: 'MULTI' });
    expect(await ask(cluster, 'MULTI')).toBe('OK');
  });

  test('meets a write after RESET has ended a MULTI', async () => {
    using redis = new Redis(cluster.address);
    await redis.pipeline('MULTI', 'RESET');
    await cluster.loseAnswer();
    expect(await redis.call('INCR a')).toBe(CLOSED);
  });

  test('delays a write, which arrives although its client has left', async () => {
    await cluster.delay('5s');
    {
      using redis = new Redis(cluster.address);
      void redis.call('SET key late PX 2000');
      await untilTold('delayed');
    }
    await cluster.advance('4s');
    expect(await ask(cluster, 'GET key')).toBe('nil');
    await cluster.advance('2s');
    expect(await ask(cluster, 'PTTL key')).toBe('1000');
  });

  test('expires only a lock that its connection holds', async () => {
    using holder = new Redis(cluster.address);
    await holder.pipeline('SELECT 2', 'SET cache 1 EX 1', 'SET lock me NX EX 60 GET');
    await cluster.expireLock();
    {
      using other = new Redis(cluster.address);
      await other.pipeline('SELECT 2', 'SET lock you NX EX 60 GET', 'INCR tries');
      expect(cluster.status().waitingFaults).toBe(1);
    }
    const answers = await holder.pipeline('SET data 1', 'GET lock', 'GET cache');
    expect(answers).toEqual(['OK', 'nil', '1']);
  });
});

describe('the port', () => {
  test('takes controls as commands, in their order, on a connection that outlives them', async () => {
    using redis = new Redis(cluster.address);
    const answers = await redis.pipeline('SET key 1 EX 60', 'TEST ADVANCE 1m', 'GET key');
    expect([answers[0], answers[2]]).toEqual(['OK', 'nil']);
    using controls = new Redis(cluster.address);
    await controls.pipeline('TEST STOP', 'TEST CLOSE', 'TEST RESET SEED 9');
    expect(await controls.call('TEST STATUS')).toContain('seed\\":\\"9');
    expect(await redis.call('PING')).toBe(CLOSED);
    await using client = new ApexClient(cluster.address, PATIENT);
    expect(await client.call(['TEST', 'STORY'])).toMatch(/^seed 9/);
  });

  test.each([
    'TEST',
    'TEST constructor',
    'TEST ADVANCE',
    'TEST ADVANCE -1s',
    'TEST ADVANCE 1s 2s',
    'TEST STOP 4',
    'TEST REFUSE TIMES 0',
    'TEST RESET FAULTS fire',
  ])('refuses %s, and changes nothing', async (line) => {
    const before = cluster.status();
    expect(await ask(cluster, line)).toMatch(/^error ERR (MALFORMED|UNKNOWN_COMMAND) /);
    expect(cluster.status()).toEqual(before);
  });

  test('takes controls over HTTP, but not from a web page', async () => {
    const answer = await post('/test/delay/2s?on=INCR&times=3');
    expect(await answer.json()).toMatchObject({ waitingFaults: 3 });
    expect(await (await http('/test/story')).text()).toBe(cluster.story());
    const headers = { origin: 'http://example.com' };
    const refused = [
      http('/test/reset'),
      http('/test/reset', { method: 'POST', headers }),
      post('/test/x'),
    ];
    expect((await Promise.all(refused)).map(({ status }) => status)).toEqual([405, 403, 400]);
  });

  test("serves a node's HTTP routes and etcd's gateway", async () => {
    const change = { method: 'PUT', body: 'hello', headers: { 'x-apex-kv': '1' } };
    expect((await http('/api/v1/kv/greeting', change)).ok).toBe(true);
    expect(await ask(cluster, 'GET greeting')).toBe('hello');
    await cluster.loseAnswer();
    await expect(post('/v3/kv/put', { key: btoa('k'), value: btoa('v') })).rejects.toThrow();
    const range = await post('/v3/kv/range', { key: btoa('k') });
    expect(await range.json()).toMatchObject({ kvs: [{ value: btoa('v') }] });
    for (const path of ['/readyz', '/metrics', '/version'])
      expect((await http(path)).status).toBe(200);
    expect(await (await http('/api/v1/cluster')).json()).toMatchObject({ nodes: { length: 3 } });
  });

  test("serves etcd's gRPC, with faults", async () => {
    const session = http2.connect(cluster.httpUrl).on('error', () => {});
    const put = async (key: string): Promise<string> => {
      const message = encodeMessage('PutRequest', { key: Buffer.from(key) });
      const head = {
        ':method': 'POST',
        ':path': METHOD.Put.path,
        'content-type': 'application/grpc',
      };
      const call = session.request(head).on('error', () => {});
      let status = 'none';
      call.on('trailers', (trailers) => (status = `${trailers['grpc-status']}`)).resume();
      call.end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]));
      await new Promise((resolve) => call.on('close', resolve));
      return status;
    };
    await cluster.refuse({ on: 'second' });
    await cluster.loseAnswer({ on: 'fourth' });
    const statuses = [];
    for (const key of ['first', 'second', 'third', 'fourth']) statuses.push(await put(key));
    session.destroy();
    expect(statuses).toEqual(['0', 'none', '0', 'none']);
    const all = await post('/v3/kv/range', { key: btoa('a'), range_end: btoa('z') });
    expect(await all.json()).toMatchObject({ count: '3' });
  });

  test('knows users and their passwords', async () => {
    await ask(cluster, 'ACL SETUSER ann on >a-long-secret-of-anns ~* +@all');
    expect(await ask(cluster, 'AUTH ann b-long-secret-of-anns')).toMatch(/^error WRONGPASS/);
    expect(await ask(cluster, 'AUTH ann a-long-secret-of-anns')).toBe('OK');
    const headers = { authorization: `Basic ${btoa('ann:a-long-secret-of-anns')}` };
    expect((await http('/api/v1/keys', { headers })).status).toBe(200);
  });

  test.each([
    ['SET key 1\r\nGET key\r\n', /^\+OK\r\n\$1\r\n1\r\n$/],
    ['*1\r\n?', /^$/],
    ['*1\r\n?\r\n', /^-ERR Protocol error/],
    ['\xa9 is no frame at all', /BAD_FRAME/],
  ])('answers %j and a half-close as a node does', async (input, expected) => {
    const socket = net.connect(cluster.port, '127.0.0.1').setEncoding('latin1');
    let output = '';
    socket.on('data', (text) => (output += text)).end(input, 'latin1');
    await once(socket, 'close');
    expect(output).toMatch(expected);
  });
});

describe('a seed', () => {
  async function storyOf(seed: number): Promise<string> {
    await cluster.reset({ seed, faults: 'all' });
    for (let round = 0; round < 15; round++) {
      using redis = new Redis(cluster.address);
      await redis.pipeline('XADD log * a b', 'SADD set a b c d', 'SPOP set', 'RANDOMKEY');
    }
    return cluster.story();
  }

  test('gives the same faults and answers each time, and another seed others', async () => {
    const [first, other, again] = [await storyOf(4), await storyOf(2), await storyOf(4)];
    expect(again).toBe(first);
    expect(first).toContain('closes');
    expect(other.replace(/.*/, '')).not.toBe(first.replace(/.*/, ''));
  });

  test('is in the error of a failing test, with the story', async () => {
    const counting = withCluster({ seeds: 50 }, async (own) => {
      for (let count = 1; count <= 5; count++) {
        let answer = CLOSED;
        while (answer === CLOSED) answer = await ask(own, 'INCR count');
        expect(answer).toBe(`${count}`);
      }
    });
    await expect(counting).rejects.toThrow(/seed \d+.*INCR count.*APEX_SEEDS=\d+/s);
  });
});
