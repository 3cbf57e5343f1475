/** An EXEC with many local commands runs them over several turns. */
import { expect, test } from 'vitest';
import { WORK } from '../../../src/core/budget/budget.ts';
import type { Settings } from '../../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const PINGS_PER_TURN = 256;
const MANY = 40 * PINGS_PER_TURN;
const PINGS: string[] = Array(MANY).fill('PING');
const PONGS = '+PONG\r\n'.repeat(MANY);

function start(settings: Partial<Settings> = {}, limits = NODE_DEFAULTS.limits) {
  const scenario = startWritten(3, { settings, limits });
  const id = scenario.follower();
  const { connections } = scenario.state(id);
  const { counts } = connections.out.call.activity;
  const callsOf = (name: string): number => counts.commands[counts.numberOf(name)]!.calls;
  const [client, other] = [1, 2].map(() => new ScriptedRedisClient(scenario, id));
  /** Sends a transaction that has the PINGs, and returns when only some of them have run. */
  const begin = (commands: readonly string[], ...later: string[]): void => {
    client!.ask('MULTI', ...commands);
    client!.send(['EXEC', ...later]);
    scenario.until(() => callsOf('ping') > 0, { stepUs: 100 });
    expect(callsOf('ping')).toBeLessThanOrEqual(PINGS_PER_TURN);
  };
  return { scenario, id, connections, client: client!, other: other!, callsOf, begin };
}

test.each([{}, { groupCount: 3 }])(
  'its commands on keys are atomic, and later commands wait for it (%j)',
  (settings) => {
    const { client, other, begin, callsOf, connections, scenario } = start(settings);
    begin(['INCR n', ...PINGS, 'INCR n', 'CLIENT SETNAME late'], 'CLIENT GETNAME');
    expect(other.ask('INCR n')).toEqual([':3\r\n']);
    expect(client.texts()).toEqual([]);
    expect(client.texts(2)).toEqual([
      `*${MANY + 3}\r\n:1\r\n${PONGS}:2\r\n+OK\r\n`,
      '$4\r\nlate\r\n',
    ]);
    expect(['ping', 'exec'].map(callsOf)).toEqual([MANY, 1]);
    scenario.pass(100);
    expect(connections.unsentBytes).toBe(0);
  },
);

test('a shorter one does not wait for its end', () => {
  const { other, begin, callsOf } = start();
  begin(PINGS);
  const replies = other.ask('MULTI', ...Array(300).fill('ECHO a'), 'EXEC');
  expect(replies.at(-1)).toBe(`*300\r\n${'$1\r\na\r\n'.repeat(300)}`);
  expect(callsOf('ping')).toBeLessThan(MANY);
});

test('it waits for an earlier reply from another group', () => {
  const { scenario, id, client, callsOf } = start({ groupCount: 3 });
  const leaderOf = (key: string) => scenario.leader(scenario.groupOf(key))!;
  const keys = [...'abcdefghij'];
  scenario.until(() => new Set(keys.map(leaderOf)).size > 1);
  const slow = keys.find((key) => leaderOf(key) !== id)!;
  const fast = keys.find((key) => leaderOf(key) !== leaderOf(slow))!;
  const rule = scenario.hold(leaderOf(slow), id);
  client.send([`INCR ${slow}`, 'MULTI', `INCRBY ${fast} 5`, ...Array(20).fill('UNWATCH'), 'EXEC']);
  scenario.until(() => callsOf('exec') === 1);
  expect(client.texts()).toEqual([]);
  scenario.release(rule);
  const replies = client.texts(24);
  expect([replies[0], replies[23]]).toEqual([':1\r\n', `*21\r\n:5\r\n${'+OK\r\n'.repeat(20)}`]);
});

test('a failed WATCH runs none of its commands', () => {
  const { client, other, callsOf } = start();
  client.ask('WATCH k');
  other.ask('SET k new');
  const replies = client.ask('MULTI', ...PINGS, 'EXEC', 'ECHO a');
  expect(replies.slice(-2)).toEqual(['*-1\r\n', '$1\r\na\r\n']);
  expect(callsOf('ping')).toBe(0);
});

test('a message does not overtake the reply that confirms its subscription', () => {
  const { scenario, client, other, begin, callsOf } = start();
  begin(['SUBSCRIBE news', ...PINGS]);
  other.ask('PUBLISH news hello');
  scenario.pass(10);
  expect(callsOf('ping')).toBeLessThan(MANY);
  expect(client.read(2).map(({ items }) => items.length)).toEqual([MANY + 1, 3]);
});

test.each(['SUBSCRIBE news', 'PSUBSCRIBE n*'])(
  'one in which %s could miss a message is refused, and runs nothing',
  (subscribe) => {
    const { client, other } = start();
    const commands = [subscribe, 'INCR n', 'PUBLISH news own'];
    expect(client.ask('MULTI', ...commands, ...PINGS.slice(0, 256), 'EXEC').at(-1)).toMatch(
      /^-EXECABORT .*SUBSCRIBE/,
    );
    expect(other.ask('EXISTS n', 'PUBLISH news hello')).toEqual([':0\r\n', ':0\r\n']);
  },
);

test('a message that overtakes it has the protocol from before its HELLO', () => {
  const { client, other, begin } = start();
  client.ask('HELLO 3', 'SUBSCRIBE news');
  begin(['HELLO 2', ...PINGS]);
  other.ask('PUBLISH news early');
  expect(client.read(2).map(({ kind }) => kind)).toEqual(['>', '*']);
  other.ask('PUBLISH news late');
  expect(client.read(1)[0]!.kind).toBe('*');
});

test('an invalidation does not overtake the reply that has turned tracking on', () => {
  const { client, other, begin } = start();
  begin(['HELLO 3', 'CLIENT TRACKING ON BCAST', ...PINGS]);
  other.ask('SET k new');
  expect(client.read(2).map(({ kind }) => kind)).toEqual(['*', '>']);
});

test('the reports of a short one count as work of its connection', () => {
  const { scenario, client, connections } = start();
  client.ask('MULTI', 'INCR n', 'INFO', 'CLIENT KILL ID 999', 'PING');
  client.send(['EXEC']);
  scenario.until(() => connections.intake.openWork > 0, { stepUs: 10 });
  expect(Math.floor(connections.intake.openWork / WORK.REPORT)).toBe(2);
});

test('an invalidation does not overtake the value that it has read', () => {
  const { client, other, begin } = start();
  client.ask('HELLO 3', 'CLIENT TRACKING ON');
  begin(['GET k', ...PINGS]);
  other.ask('SET k new');
  expect(client.texts(2)).toEqual([
    `*${MANY + 1}\r\n$3\r\nold\r\n${PONGS}`,
    '>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n',
  ]);
});

test('CLIENT REPLY OFF silences it', () => {
  const { client, callsOf } = start();
  client.send(['CLIENT REPLY OFF', 'MULTI', ...PINGS, 'EXEC', 'CLIENT REPLY ON']);
  expect(client.texts(1)).toEqual(['+OK\r\n']);
  expect(callsOf('ping')).toBe(MANY);
});

test('a node that stops sends its reply first', () => {
  const { scenario, id, client, other, callsOf } = start();
  // At the usual pace, these would outlast the stop.
  for (const own of [client, other]) own.ask('MULTI', ...Array(MANY).fill('TIME'));
  for (const own of [client, other]) own.send(['EXEC']);
  scenario.until(() => callsOf('exec') === 2);
  scenario.shutDown(id);
  for (const own of [client, other]) expect(own.read(1)[0]!.items.length).toBe(MANY);
});

test('it ends when its reply exceeds the limit on unsent bytes', () => {
  const limits = { ...NODE_DEFAULTS.limits, unsentTotalBytesMax: 100_000 };
  const { scenario, client, connections, callsOf } = start({}, limits);
  client.ask('MULTI', ...Array(1_000).fill('COMMAND LIST'), 'EXEC');
  scenario.pass(500);
  expect([client.isClosed, connections.evicted, connections.unsentBytes]).toEqual([true, 1, 0]);
  expect(callsOf('command|list')).toBeLessThan(100);
});
