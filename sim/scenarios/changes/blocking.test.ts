/** Blocking commands on a simulated cluster: who is served, when, and what survives. */
import { expect, test } from 'vitest';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { QueueClients } from '../../workloads/redis/queue-clients.ts';
import { type Knobs, startThree } from '../directed.ts';
import { bulk } from '../redis-client.ts';

const array = (...words: string[]): string => `*${words.length}\r\n${words.map(bulk).join('')}`;
const NIL = '*-1\r\n';
/** Only the waiter's node looks after a popped element then. redelivery.test.ts has the default. */
const NO_REDELIVERY = { settings: { named: { ...USUAL_NAMED, redeliverPrefixes: ['off'] } } };

function start(knobs: Knobs = {}) {
  const { scenario, leader, one, other, connect } = startThree(knobs);
  const waiters = (node: number) => scenario.state(node).waiters;
  const block = (node: number, command: string, client = connect(node)) => {
    const before = waiters(node).blocked;
    client.send([command]);
    scenario.until(() => waiters(node).blocked > before);
    return client;
  };
  /** Runs until a write of the node's waiters has left it. */
  const awaitAttempt = (node: number) =>
    scenario.until(() => waiters(node).requests.hasUnansweredWrites, { stepUs: 20 });
  const entries = () => scenario.log(scenario.awaitLeader()).lastIndex;
  return { scenario, leader, one, other, connect, waiters, block, awaitAttempt, entries };
}

test('waiters write nothing, and a follower serves them at once and in arrival order', () => {
  const { scenario, leader, one, connect, block, entries, waiters } = start();
  const before = entries();
  const commands = ['BLPOP q 0', 'BLMOVE q done LEFT LEFT 0', 'BLMPOP 0 2 p q LEFT COUNT 2'];
  const clients = [...commands, 'BRPOP p q 0'].map((command) => block(one, command));
  scenario.pass(6000);
  expect(entries()).toBe(before);
  const [info, list] = connect(one).ask('INFO clients', 'CLIENT LIST');
  expect([/blocked_clients:(\d+)/.exec(info!)![1], list!.match(/flags=b/g)!.length]).toEqual([
    '4',
    4,
  ]);
  const producer = connect(leader);
  scenario.awaitHeartbeat(leader);
  const sinceUs = scenario.nowUs();
  producer.send(['RPUSH q a b c d']);
  expect(clients.slice(0, 3).flatMap((client) => client.texts(1))).toEqual([
    array('q', 'a'),
    bulk('b'),
    `*2\r\n${bulk('q')}${array('c', 'd')}`,
  ]);
  expect(scenario.nowUs() - sinceUs).toBeLessThan(scenario.knobs.heartbeatMs * 500);
  scenario.pass(500);
  expect(entries()).toBe(before + 2);
  producer.send(['RPUSH p e']);
  expect(clients[3]!.texts(1)).toEqual([array('p', 'e')]);
  scenario.until(() => waiters(one).bytes === 0 && scenario.state(one).storeOut.changes === null);
  scenario.until(() => scenario.state(leader).feeds.listeners.isEmpty);
});

test('timeouts, errors and pipelines are as in Redis, and nothing waits in MULTI or a call', () => {
  const { scenario, one, connect } = start();
  const client = connect(one);
  const sinceUs = scenario.nowUs();
  expect(client.ask('BLPOP q 0.25', 'BRPOPLPUSH q p 0.001', 'PING')).toEqual([
    NIL,
    NIL,
    '+PONG\r\n',
  ]);
  expect(Math.floor((scenario.nowUs() - sinceUs) / 50_000)).toBe(5);
  expect(client.ask('RPUSH q a', 'BLPOP q 0.001', 'SET s 1', 'BLPOP q s 0', 'BLPOP q -1')).toEqual([
    ':1\r\n',
    array('q', 'a'),
    '+OK\r\n',
    expect.stringMatching(/^-WRONGTYPE/),
    '-ERR timeout is negative\r\n',
  ]);
  expect(client.ask('MULTI', 'BLPOP q 0', 'BLMOVE q p LEFT LEFT 0', 'EXEC').at(-1)).toBe(
    `*2\r\n${NIL}$-1\r\n`,
  );
  expect(client.ask('HELLO 3', 'SELECT 1', 'BLPOP s 0.01').at(-1)).toBe('_\r\n');
  const native = scenario.client(one);
  native.send(REQUEST.CALL, '', '', { value: encodeCommandList([{ words: ['BLPOP', 'q', '0'] }]) });
  expect(native.answer()).toMatchObject({ value: '_\r\n' });
});

test('a key of another type wakes nobody, and RENAME does', () => {
  const { scenario, one, other, connect, block } = start();
  const waiter = block(one, 'BLPOP q 0');
  const writer = connect(other);
  writer.ask('SET q text', 'SELECT 1', 'RPUSH q elsewhere', 'SELECT 0', 'RPUSH p a');
  scenario.pass(200);
  expect(waiter.texts()).toEqual([]);
  writer.ask('RENAME p q');
  expect(waiter.texts(1)).toEqual([array('q', 'a')]);
});

test('sorted sets wake their waiters too', () => {
  const { one, other, connect, block } = start();
  const clients = ['BZPOPMAX z 0', 'BZMPOP 0 1 z MIN'].map((command) => block(one, command));
  connect(other).ask('ZADD z 1 a 2 b 3 c');
  expect(clients.flatMap((client) => client.texts(1))).toEqual([
    array('z', 'c', '3'),
    `*2\r\n${bulk('z')}*1\r\n${array('a', '1')}`,
  ]);
});

const entryOf = (id: string): string =>
  `*1\r\n*2\r\n${bulk('s')}*1\r\n*2\r\n${bulk(id)}${array('f', 'v')}`;

test('every XREAD gets a new entry, and `$` keeps its meaning', () => {
  const { scenario, leader, one, other, connect, block } = start();
  const writer = connect(other);
  writer.ask('XADD s 1 f v');
  const readers = [leader, one].map((node) => block(node, 'XREAD BLOCK 0 STREAMS t s $ $'));
  const far = block(one, 'XREAD BLOCK 0 STREAMS s 2');
  writer.ask('XADD s 2 f v');
  for (const reader of readers) expect(reader.texts(1)).toEqual([entryOf('2-0')]);
  scenario.pass(200);
  expect(writer.ask('XREAD BLOCK 0 STREAMS t s $ 1', 'XREAD BLOCK 5 STREAMS s $')).toEqual([
    entryOf('2-0'),
    NIL,
  ]);
  writer.ask('DEL s', 'XADD s 3 f v');
  expect(far.texts(1)).toEqual([entryOf('3-0')]);
});

test('one consumer of each group gets an entry, and the others write nothing', () => {
  const { scenario, one, other, connect, block, entries } = start();
  const writer = connect(other);
  writer.ask('XGROUP CREATE s g $ MKSTREAM', 'XGROUP CREATE s h $');
  const [first, second, third] = ['g a', 'g b', 'h a'].map((names) =>
    block(one, `XREADGROUP GROUP ${names} COUNT 1 BLOCK 0 STREAMS s >`),
  );
  const before = entries();
  writer.ask('XADD s 1 f v');
  for (const client of [first!, third!]) expect(client.texts(1)).toEqual([entryOf('1-0')]);
  writer.ask('XACK s g 1');
  scenario.pass(1000);
  expect([entries() - before, second!.texts()]).toEqual([3, []]);
  writer.ask('DEL s');
  expect(second!.texts(1)[0]).toMatch(/^-NOGROUP/);
});

test('XREAD + waits only while the stream is empty', () => {
  const { one, other, connect, block } = start();
  const waiting = block(one, 'XREAD BLOCK 0 STREAMS s +');
  connect(other).ask('MULTI', 'XADD s 1 f v', 'XADD s 2 f v', 'EXEC');
  expect(waiting.texts(1)).toEqual([entryOf('2-0')]);
  expect(connect(one).ask('XREAD BLOCK 0 STREAMS s +')).toEqual([entryOf('2-0')]);
});

test('a waiting CLAIM gets an entry that becomes idle or is released, and writes nothing until then', () => {
  const { scenario, one, other, connect, block, entries } = start();
  const writer = connect(other);
  writer.ask('XADD s 1 f v', 'XADD s 2 f v', 'XGROUP CREATE s g 0');
  // The deleted entry stays pending, and must wake nobody.
  writer.ask('XREADGROUP GROUP g dead STREAMS s >', 'XDEL s 1');
  const [patient, eager] = [60_000, 3000].map((ms) =>
    block(one, `XREADGROUP GROUP g c${ms} BLOCK 0 CLAIM ${ms} STREAMS s >`),
  );
  const before = entries();
  scenario.pass(2500);
  expect([entries() - before, eager!.texts()]).toEqual([0, []]);
  expect(eager!.texts(1)[0]).toMatch(/2-0.*:3[01]\d\d\r\n:1\r\n$/s);
  expect(patient!.texts()).toEqual([]);
  writer.ask('XNACK s g FAIL IDS 1 2');
  scenario.pass(200);
  expect(patient!.texts()[0]).toMatch(/2-0.*:2\r\n$/s);
  writer.ask('XACK s g 2');
  block(one, 'XREADGROUP GROUP g c BLOCK 0 CLAIM 0 STREAMS s >');
  const settled = entries();
  scenario.pass(2000);
  expect(entries()).toBe(settled);
});

test('CLIENT UNBLOCK and a lost right end a wait', () => {
  const { scenario, leader, one, connect, block } = start();
  const admin = connect(one);
  const client = connect(one);
  const id = client.ask('CLIENT ID')[0]!.slice(1, -2);
  const unblock = (rest = '') => admin.ask(`CLIENT UNBLOCK ${id}${rest}`)[0];
  expect(unblock()).toBe(':0\r\n');
  block(one, 'BLPOP q 0', client);
  expect([unblock(), ...client.texts(1)]).toEqual([':1\r\n', NIL]);
  block(one, 'BLPOP q 0', client);
  expect([unblock(' ERROR'), client.texts(1)[0]!.split(' ')[0]]).toEqual([':1\r\n', '-UNBLOCKED']);
  block(one, 'BLPOP q 0', client);
  const kept = block(one, 'BLPOP app:q 0');
  connect(leader).ask('ACL SETUSER default reset on nopass ~app:* &* +@all');
  expect(client.texts(1)).toEqual(['-NOPERM No permissions to access a key\r\n']);
  scenario.converge();
  admin.ask('RPUSH app:q a');
  expect(kept.texts(1)).toEqual([array('app:q', 'a')]);
});

test.each(['close', 'half-close'])('a pop is undone after a %s', (how) => {
  const { scenario, leader, one, connect, block, awaitAttempt, waiters } = start(NO_REDELIVERY);
  const client = block(one, 'BLMPOP 0 1 q RIGHT COUNT 2');
  const producer = connect(leader);
  producer.send(['RPUSH q a b c']);
  awaitAttempt(one);
  const rule = scenario.hold(leader, one);
  if (how === 'close') client.connection.close(false);
  else client.connection.halfClose();
  scenario.until(() => waiters(one).all.size === 0);
  scenario.until(() => connect(leader).ask('LLEN q')[0] === ':1\r\n');
  scenario.release(rule);
  scenario.until(() => !waiters(one).mayHoldElements);
  expect(connect(one).ask('LRANGE q 0 -1')).toEqual([array('a', 'b', 'c')]);
  expect(client.texts()).toEqual([]);
});

test.each([
  ['has run', true],
  ['has not run', false],
])('an attempt that %s outlasts its timeout and a long outage', (_, hasRun) => {
  const { scenario, leader, one, connect, block, awaitAttempt } = start(NO_REDELIVERY);
  const client = block(one, 'BLPOP q 1');
  if (!hasRun) scenario.until(() => !scenario.state(leader).feeds.listeners.isEmpty);
  connect(leader).send(['RPUSH q a']);
  awaitAttempt(one);
  if (hasRun)
    scenario.until(() => scenario.log(leader).lastIndex > scenario.log(one).lastIndex, {
      stepUs: 20,
    });
  scenario.isolate(one);
  scenario.pass(12_000);
  expect(client.texts()).toEqual([]);
  scenario.heal();
  expect([...client.texts(1), ...client.ask('LLEN q')]).toEqual(
    hasRun ? [array('q', 'a'), ':0\r\n'] : [NIL, ':1\r\n'],
  );
});

test('a deposed leader finds out that its attempt has not run, and tries again', () => {
  const { scenario, leader, one, connect, block, awaitAttempt } = start();
  const client = block(leader, 'BLPOP q 0');
  // The pop would share the entry of a push to its own key.
  connect(leader).send(['RPUSH p a', 'RENAME p q']);
  awaitAttempt(leader);
  scenario.isolate(leader);
  scenario.awaitNewLeader(leader);
  scenario.pass(7000);
  scenario.heal();
  expect([...client.texts(1), ...connect(one).ask('LLEN q')]).toEqual([array('q', 'a'), ':0\r\n']);
});

test('a waiter survives a change of leader and a snapshot', () => {
  const { scenario, leader, one, other, connect, block } = start({ trailingEntries: 0 });
  const [first, second] = [block(one, 'BLPOP q 0'), block(one, 'BLPOP q 0')];
  scenario.kill(leader);
  connect(other).ask('RPUSH q a');
  expect(first.texts(1)).toEqual([array('q', 'a')]);
  scenario.start(leader);
  scenario.converge();
  scenario.isolate(one);
  scenario.pass(scenario.timeouts(6));
  expect(connect(other).ask('RPUSH q b')).toEqual([':1\r\n']);
  scenario.pass(scenario.timeouts(3));
  for (const id of scenario.others(one)) scenario.snapshot(id);
  scenario.until(() =>
    scenario.others(one).every((id) => scenario.log(id).baseIndex > scenario.log(one).lastIndex),
  );
  scenario.heal();
  expect(second.texts(1)).toEqual([array('q', 'b')]);
});

test('a node without a leader refuses a new waiter, and a stopping one hangs up', () => {
  const { scenario, one, other, connect, block } = start();
  const idle = block(other, 'BLPOP q 0');
  scenario.isolate(one);
  expect(connect(one).ask('BLPOP q 0')).toEqual([expect.stringMatching(/^-CLUSTERDOWN/)]);
  scenario.heal();
  scenario.converge();
  scenario.shutDown(other);
  expect([idle.texts(1), idle.isClosed]).toEqual([[], true]);
});

test('waiters have a limit on their memory, and take turns', () => {
  const { leader, connect, block, waiters } = start({
    waitingBytesMax: 30_000,
    turnWorkMax: 20_000,
  });
  const crowd = Array.from({ length: 20 }, () => block(leader, 'BLPOP q 0'));
  expect(connect(leader).ask('BLPOP a b c d e f g h 0')).toEqual([
    expect.stringMatching(/OVERLOADED/),
  ]);
  connect(leader).ask(['RPUSH', 'q', ...crowd.map((_, n) => `${n}`)]);
  for (const [n, client] of crowd.entries()) expect(client.texts(1)).toEqual([array('q', `${n}`)]);
  expect(waiters(leader).bytes).toBe(0);
});

test('a pop may span groups and prefers its first key, but a move may not', () => {
  const { scenario, one, other, connect, block } = start({
    settings: { groupCount: 3 },
  });
  const far = ['b', 'c', 'd', 'e', 'f'].find(
    (key) => scenario.groupOf(key) !== scenario.groupOf('a'),
  )!;
  const waiter = block(one, `BLMPOP 0 2 a ${far} LEFT`);
  const client = connect(other);
  client.ask(`RPUSH ${far} 1 2`);
  expect(waiter.texts(1)).toEqual([`*2\r\n${bulk(far)}${array('1')}`]);
  const pop = `BLPOP a ${far} 0.01`;
  expect(client.ask('RPUSH a 3', pop, pop, pop, `BRPOPLPUSH a ${far} 0`).slice(1)).toEqual([
    array('a', '3'),
    array(far, '2'),
    NIL,
    expect.stringMatching(/^-CROSSSLOT/),
  ]);
});

test('random consumers lose nothing while frames are lost and leaders fail', () => {
  const { scenario } = start();
  const clients = new QueueClients(scenario);
  clients.start(5);
  scenario.loseFrames(30);
  for (let round = 0; round < 3; round++) {
    scenario.pass(700);
    scenario.powerCycle([scenario.awaitLeader()]);
  }
  clients.end();
  scenario.finish();
  clients.finish(true);
  expect(clients.check.pushed).toBeGreaterThan(50);
});
