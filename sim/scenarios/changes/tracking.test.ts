/** Client tracking and keyspace notifications for writes at other nodes. */

import { expect, test } from 'vitest';
import { CLIENT_IDS_PER_NODE } from '../../../src/core/protocol/resp/directory.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { type Knobs, startThree } from '../directed.ts';
import { ScriptedRedisClient, shown } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const next = (client: ScriptedRedisClient, count = 1): string[] => client.read(count).map(shown);

function start(knobs: Knobs = {}) {
  const { scenario, leader, one, other, connect } = startThree(knobs);
  const track = (options = '', ...first: string[]) => {
    const client = connect(one);
    const replies = client.ask(...first, 'HELLO 3', `CLIENT TRACKING ON ${options}`.trim());
    expect(replies.at(-1)).toBe('+OK\r\n');
    return client;
  };
  return { scenario, leader, one, other, connect, track, writer: connect(other) };
}

test('a key that was read is invalidated once, by a write, an expiry or a flush', () => {
  const { track, writer } = start();
  const reader = track();
  reader.ask('GET a', 'MULTI', 'HGET h f', 'EXEC');
  writer.ask('SET unread 1', 'SET a 1');
  expect(next(reader)).toEqual(['invalidate a']);
  writer.ask('SET a 2', 'HSET h f v');
  expect(next(reader)).toEqual(['invalidate h']);
  writer.ask('SET t v PX 200');
  reader.ask('SET own 1');
  reader.ask('GET t');
  expect(next(reader)).toEqual(['invalidate t']);
  writer.ask('FLUSHALL');
  expect(next(reader)).toEqual(['invalidate null']);
});

test('OPTIN, OPTOUT and BCAST choose the keys, and NOLOOP leaves out own writes', () => {
  const { track, writer } = start();
  const [optIn, optOut] = [track('OPTIN'), track('OPTOUT')];
  const broadcast = track('BCAST PREFIX p NOLOOP');
  optIn.ask('GET a', 'CLIENT CACHING YES', 'MULTI', 'PTTL b', 'GET b', 'EXEC', 'GET a');
  optOut.ask('CLIENT CACHING NO', 'GET a', 'GET b');
  broadcast.ask('SET p1 own', 'MSET p2 own p3 own');
  writer.ask('SET a 1', 'SET b 1', 'SET p2 1');
  expect([optIn, optOut, broadcast].flatMap((client) => next(client))).toEqual([
    'invalidate b',
    'invalidate b',
    'invalidate p2',
  ]);
});

test('a transaction that turns tracking on for its own reads makes the client drop them', () => {
  const { one, connect, track, writer } = start();
  const [late, optIn, early] = [connect(one), track('OPTIN'), connect(one)];
  for (const client of [late, early]) client.ask('HELLO 3');
  late.send(['MULTI', 'CLIENT TRACKING ON', 'GET a', 'EXEC']);
  optIn.send(['MULTI', 'CLIENT CACHING YES', 'GET a', 'EXEC']);
  for (const client of [late, optIn]) {
    const replies = client.read(5);
    expect([replies[3]!.items.length, shown(replies[4]!)]).toEqual([2, 'invalidate null']);
  }
  early.ask('MULTI', 'GET a', 'CLIENT TRACKING ON', 'EXEC', 'GET b');
  writer.ask('SET b 1');
  expect(next(early)).toEqual(['invalidate b']);
});

test('REDIRECT sends to a subscriber, and says when that has gone', () => {
  const { scenario, one, connect, track, writer } = start();
  const listener = connect(one);
  const id = listener.ask('CLIENT ID')[0]!.slice(1, -2);
  listener.ask('SUBSCRIBE __redis__:invalidate');
  const reader = track(`REDIRECT ${id}`);
  reader.ask('MGET a b');
  writer.ask('SET a 1');
  expect(next(listener)).toEqual(['message __redis__:invalidate a']);
  listener.connection.close(false);
  scenario.until(() => scenario.state(one).connections.find(Number(id)) === null);
  writer.ask('SET b 1');
  expect(next(reader)).toEqual([`tracking-redir-broken ${id}`]);
});

test('an invalidation waits for the reply to a read that is under way', () => {
  const { scenario, leader, one, track, writer } = start();
  const reader = track();
  const held = scenario.hold(one, leader);
  reader.send(['GET k']);
  const { trackers } = scenario.state(one).watch;
  scenario.until(() => trackers.names.has('k'));
  writer.ask('SET k 1');
  scenario.until(() => !trackers.names.has('k'));
  scenario.release(held);
  expect(next(reader, 2)).toEqual(['1', 'invalidate k']);
});

const script = (source: string): string[] => ['EVAL_RO', source, '1', 'declared'];
const logged = (line: string): string[] => ['EVAL', FAMILY.call.source, '0', ...line.split(' ')];

test('the keys that a script reads are tracked, and no others', () => {
  const { one, connect, track, writer } = start();
  const reader = track();
  connect(one).ask('SUBSCRIBE news');
  const queued = [logged('INCR written'), logged('HLEN {a}h'), 'PUBLISH news x'];
  expect(reader.ask(script("return redis.call('get', 'a')"))).toEqual(['_\r\n']);
  expect(reader.ask('MULTI', ...queued, 'EXEC')[4]).toBe('*3\r\n:1\r\n:0\r\n:1\r\n');
  writer.ask('SET declared 1', 'SET written 1', 'SET a 1');
  expect(next(reader)).toEqual(['invalidate a']);
  writer.ask('HSET {a}h f v');
  expect(next(reader)).toEqual(['invalidate {a}h']);
  reader.send([script("for n = 1, 300 do redis.call('get', string.rep('k', 1000)) end return 7")]);
  expect(next(reader, 2)).toEqual(['7', 'invalidate null']);
});

test("a change that the node sees before a script's reply is not missed", () => {
  const { scenario, one } = start();
  const { trackers } = scenario.state(one).watch;
  const reader = new ScriptedRedisClient(scenario, one);
  const id = Number(reader.ask('CLIENT ID', 'HELLO 3', 'CLIENT TRACKING ON')[0]!.slice(1, -2));
  const { protocol, slots } = scenario.state(one).connections.find(id % CLIENT_IDS_PER_NODE)!;
  const writer = new ScriptedRedisClient(scenario, one);
  writer.ask('SET before 1');
  scenario.converge();
  const reply = trackers.noteScripts(protocol.resp!, slots);
  writer.ask('SET during 1');
  scenario.converge();
  reply(['before', 'during']);
  expect(next(reader)).toEqual(['invalidate during']);
  expect([...trackers.names.keys()]).toEqual(['before']);
});

test('a full table invalidates its oldest keys', () => {
  const reader = start({ trackingBytesMax: 1000 }).track();
  reader.ask('GET a', 'GET b', 'GET c', 'GET d');
  expect(next(reader)).toEqual(['invalidate a']);
});

test('a node that is cut off has the whole cache dropped', () => {
  const { scenario, one, track } = start();
  const reader = track();
  reader.ask('GET k');
  scenario.isolate(one);
  expect(next(reader)).toEqual(['invalidate null']);
});

test('a user hears only of its keys, and drops its cache when its rights change', () => {
  const { scenario, one, connect, track, writer } = start();
  writer.ask(
    'ACL SETUSER u reset on nopass ~app/* &* +@all',
    'CONFIG SET notify-keyspace-events EA',
  );
  scenario.converge();
  const reader = track('BCAST', 'AUTH u any');
  const subscriber = connect(one);
  subscriber.ask('AUTH u any', 'SUBSCRIBE __keyevent@0__:set');
  writer.ask('SET secret 1', 'SET app/a 1');
  expect(next(reader)).toEqual(['invalidate app/a']);
  expect(next(subscriber)).toEqual(['message __keyevent@0__:set app/a']);
  const foreign = connect(one).ask('CLIENT ID')[0]!.slice(1, -2);
  expect(reader.ask(`CLIENT TRACKING ON BCAST REDIRECT ${foreign}`)[0]).toMatch(/does not exist/);
  writer.ask('ACL SETUSER u reset on nopass +@all');
  expect(next(reader)).toEqual(['invalidate null']);
});

test('notifications are set once for all nodes, and follow only committed requests', () => {
  const settings = { quotaBytes: 10_000 };
  const { scenario, leader, one, connect, writer } = start({ settings });
  expect(writer.ask('CONFIG SET notify-keyspace-events AKn')).toEqual(['+OK\r\n']);
  scenario.kill(one);
  scenario.start(one);
  scenario.converge();
  const subscriber = connect(one);
  subscriber.send(['CONFIG GET notify-keyspace-events', 'PSUBSCRIBE __keyspace@0__:*']);
  expect(next(subscriber, 2)[0]).toBe('notify-keyspace-events AnK');
  const tooLarge = writer.ask('MULTI', 'SET never 1', 'SETRANGE large 20000 v', 'EXEC');
  expect(tooLarge.at(-1)).toMatch(/^-OOM/);
  connect(leader).ask('SET a 1', 'RPUSH l x', 'LMOVE l m LEFT RIGHT', 'RENAME a b', 'PEXPIRE b 50');
  const events = next(subscriber, 13).map((text) => text.split('__:').at(-1));
  expect(events.join(', ')).toBe(
    'a new, a set, l new, l rpush, m new, m rpush, l lpop, l del, ' +
      'b new, a rename_from, b rename_to, b expire, b expired',
  );
});

/** Returns once the leader has proposed `write`. */
function propose(scenario: Scenario, writer: ScriptedRedisClient, write: string): void {
  const { counters } = scenario.state(scenario.awaitLeader());
  const { proposals } = counters;
  writer.send([write]);
  scenario.until(() => counters.proposals > proposals);
}

/** A follower's client sends `pipeline` while `write` is on its way from the leader to that follower. */
function raceWith(write: string, first: string[], pipeline: string[]) {
  const { scenario, leader, one, connect } = start();
  const [client, writer] = [connect(one), connect(leader)];
  client.ask(...first);
  propose(scenario, writer, write);
  client.send(pipeline);
  return { client, writer };
}

test('the first invalidation follows the reply to CLIENT TRACKING', () => {
  const pipeline = ['SET own 1', 'CLIENT TRACKING ON BCAST PREFIX k'];
  const { client } = raceWith('SET k 1', ['HELLO 3'], pipeline);
  expect(next(client, 3)).toEqual(['OK', 'OK', 'invalidate k']);
});

test("a subscriber's messages keep their protocol until the reply to a pipelined HELLO", () => {
  const first = ['HELLO 3', 'SUBSCRIBE news'];
  const { client, writer } = raceWith('PUBLISH news early', first, ['SET own 1', 'HELLO 2']);
  const message = '3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n';
  expect(client.texts(3)).toEqual([
    `>${message}$5\r\nearly\r\n`,
    '+OK\r\n',
    expect.stringMatching(/^\*14\r\n/),
  ]);
  writer.send(['PUBLISH news late']);
  expect(client.texts(1)).toEqual([`*${message}$4\r\nlate\r\n`]);
});

test('an invalidation outlasts a pipeline that leaves RESP3 and returns to it', () => {
  const { leader, connect } = start();
  const client = connect(leader);
  client.ask('HELLO 3', 'CLIENT TRACKING ON', 'GET k');
  client.ask('SET k 1', 'HELLO 2', 'HELLO 3');
  expect(next(client)).toEqual(['invalidate k']);
});

test('a client that has missed an invalidation in RESP2 drops its cache in RESP3', () => {
  const client = start().track();
  client.ask('GET k', 'SET k 1', 'HELLO 2', 'BLPOP empty 0.5', 'HELLO 3');
  expect(next(client)).toEqual(['invalidate null']);
});

test('a plain handshake does not hold up the commands behind it', () => {
  const { scenario, leader, connect } = start();
  const client = connect(leader);
  const { counters } = scenario.state(leader);
  const { proposals } = counters;
  client.ask('SET a 1', 'HELLO 3', 'SET b 1');
  expect(counters.proposals).toBe(proposals + 1);
});

test.each([
  ['HELLO 3', 'proto 3', 'invalidate k'],
  ['SUBSCRIBE __redis__:invalidate', 'subscribe', 'message __redis__:invalidate k'],
])('the target of REDIRECT gets an invalidation after the reply to %s', (command, reply, push) => {
  const { scenario, leader, one, connect, track } = start();
  const target = connect(one);
  track(`BCAST PREFIX k REDIRECT ${target.ask('CLIENT ID')[0]!.slice(1, -2)}`);
  propose(scenario, connect(leader), 'SET k 1');
  target.send(['SET own 1', command]);
  expect(next(target, 3)).toEqual(['OK', expect.stringContaining(reply), push]);
});

test.each([10, 5000])('a waiting message of %i bytes follows HELLO in the new protocol', (size) => {
  // With this budget, a turn encodes the message for all subscribers, and sends it to a few.
  const { leader, connect } = start({ turnWorkMax: 20_000 });
  const clients = Array.from({ length: 30 }, () => connect(leader));
  for (const client of clients) client.ask('HELLO 3', 'SUBSCRIBE news');
  const [switching, staying] = clients.slice(-2);
  // The payload begins like a push, and must stay as it is.
  const payload = '>'.repeat(size);
  // PUBSUB NUMPAT puts HELLO off until the next turn.
  switching!.ask(`PUBLISH news ${payload}`, 'PUBSUB NUMPAT', 'HELLO 2');
  const message = `3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$${size}\r\n${payload}\r\n`;
  expect(switching!.texts(1)).toEqual([`*${message}`]);
  expect(staying!.texts(1)).toEqual([`>${message}`]);
});

test('a connection that becomes a target during HELLO 3 gets that reply first', () => {
  const { scenario, leader, one, connect, track, writer } = start();
  const [target, reader] = [connect(one), track()];
  const id = target.ask('CLIENT ID')[0]!.slice(1, -2);
  reader.ask('GET k');
  const { connections, watch } = scenario.state(one);
  const { resp } = connections.find(Number(id) % CLIENT_IDS_PER_NODE)!.protocol;
  const held = scenario.hold(one, leader);
  target.send(['SET own 1', 'HELLO 3']);
  scenario.until(() => resp!.isResp3);
  reader.ask(`CLIENT TRACKING ON REDIRECT ${id}`);
  writer.ask('SET k 1');
  scenario.until(() => !watch.trackers.names.has('k'));
  scenario.release(held);
  expect(next(target, 3)).toEqual(['OK', expect.stringContaining('proto 3'), 'invalidate k']);
});

test('a target that logs in again after RESET is told to drop the cache', () => {
  const { scenario, one, connect, track, writer } = start();
  writer.ask('ACL SETUSER u reset on nopass ~* &* +@all');
  scenario.converge();
  const target = connect(one);
  const id = target.ask('AUTH u any', 'CLIENT ID')[1]!.slice(1, -2);
  const reader = track(`REDIRECT ${id}`, 'AUTH u any');
  reader.ask('GET k');
  target.ask('RESET', 'HELLO 3');
  writer.ask('SET k 1');
  expect(next(reader)).toEqual([`tracking-redir-broken ${id}`]);
  // Neither connection gets a push while the target has another user.
  expect(target.ask('BLPOP empty 1', 'AUTH u any')).toEqual(['_\r\n', '+OK\r\n']);
  expect(next(target)).toEqual(['invalidate null']);
  reader.send(['CLIENT TRACKINGINFO']);
  expect(next(reader)[0]).toContain(`flags on redirect ${id}`);
});
