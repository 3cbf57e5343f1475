/** A script gets the true numbers of subscribers on every replica, or an error. */
import { expect, test } from 'vitest';
import { encodeCommand, newCommandView, readCommand } from '../../../src/core/command.ts';
import {
  CONDITION_BYTES,
  encodeCommandList,
  LIST_HEAD_BYTES,
} from '../../../src/core/commands/payload.ts';
import { COUNTED, decodeCounts } from '../../../src/core/features/pubsub/subscriber-counts.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { withSubscriberCounts } from '../../../src/node/pubsub/script-counts.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startThree } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const inScript = (line: string) => ['EVAL', FAMILY.call.source, '0', ...line.split(' ')];

function start() {
  const { scenario, leader, one, other } = startThree();
  const connect = (at: typeof one) => new ScriptedRedisClient(scenario, at);
  for (const command of ['SUBSCRIBE news', 'SSUBSCRIBE news', 'PSUBSCRIBE n*'])
    for (const at of [leader, other]) connect(at).ask(command);
  return { scenario, atLeader: connect(leader), atFollower: connect(one) };
}

const LINES = [
  'PUBSUB NUMSUB news',
  'PUBSUB CHANNELS',
  'PUBLISH news a',
  'PUBLISH none a',
  'SPUBLISH news a',
];

test('a script counts as the same command does outside it, alone, in a pipeline and in MULTI', () => {
  const { scenario, atLeader, atFollower } = start();
  for (const client of [atLeader, atFollower]) {
    const outside = client.ask(...LINES);
    expect(outside.slice(2)).toEqual([':4\r\n', ':2\r\n', ':2\r\n']);
    expect(client.ask('SET a 1', ...LINES.map(inScript)).slice(1)).toEqual(outside);
    for (const commands of [LINES, LINES.map(inScript)])
      expect(client.ask('MULTI', ...commands, 'EXEC').at(-1)).toBe(`*5\r\n${outside.join('')}`);
  }
  scenario.finish();
});

test('the counts do not disturb the conditions of WATCH', () => {
  const { scenario, atFollower } = start();
  atFollower.ask('WATCH a', 'MULTI', inScript('PUBLISH news a'), 'SET a 1', 'EXEC');
  expect(atFollower.ask('GET a')).toEqual(['$1\r\n1\r\n']);
  scenario.finish();
});

/** The counts that a script's request gets. The reference store has no Lua, so the script does not run. */
function startCounting(rooms: number, before: readonly string[][] = []) {
  const { scenario } = start();
  const leader = scenario.awaitLeader();
  const names = Array.from({ length: rooms }, (_, room) => `room:${room}`);
  new ScriptedRedisClient(scenario, leader).ask(['SUBSCRIBE', ...names]);
  const node = scenario.state(leader);
  return (...script: string[]) => {
    const operation = OPERATION.COMMANDS;
    const value = encodeCommandList([...before, script].map((it) => ({ words: ['EVAL', ...it] })));
    const source = encodeCommand({ operation, value });
    const { requester } = [...node.connections.all()][0]!;
    const request = { requester, slot: 0, operation, source, at: 0, bytes: source.length };
    const counted = withSubscriberCounts(node, node.routes[0]!, request)!.source;
    if (counted === source) return null;
    const head = newCommandView();
    readCommand(counted, 0, counted.length, head);
    const at = head.valueAt + LIST_HEAD_BYTES + CONDITION_BYTES;
    return decodeCounts(
      counted.subarray(at, at + head.valueBytes - value.length - CONDITION_BYTES),
    );
  };
}

test.each([1000, 6000])('a script that shows its channel gets only that one of %d', (rooms) => {
  const countsOf = startCounting(rooms);
  const source = "return redis.call('publish', KEYS[1] .. ':' .. ARGV[2], ARGV[1])";
  const counts = countsOf(source, '1', 'room', 'hello', '7')!;
  expect([...counts.byKind[COUNTED.CHANNEL]!]).toEqual([['room:7', 1]]);
  expect(countsOf(source.replace('return', ''), '1', 'room', 'hello', '7')).toBeNull();
});

test.each([
  [1, 2],
  [1000, null],
])(
  'a script that computes the name PUBSUB gets the count or an error, with %d rooms',
  (rooms, count) => {
    const counts = startCounting(rooms)(
      "return redis.call('PUB' .. 'SUB', 'NUMSUB', 'news')",
      '0',
    )!;
    expect(counts.countOf(COUNTED.CHANNEL, 'news')).toBe(count);
  },
);

test('a computed PUBSUB gets its count also beside a PUBLISH whose reply is ignored', () => {
  const source =
    "redis.call('PUBLISH', 'room:1', 'a') return redis.call('PUB' .. 'SUB', 'NUMSUB', 'news')";
  expect(startCounting(1000)(source, '0')!.countOf(COUNTED.CHANNEL, 'news')).toBe(2);
});

test('among too many channels, a PUBLISH whose reply is ignored gets its count beside another script', () => {
  const countsOf = startCounting(6000, [["return redis.call(ARGV[1], 'a')", '0', 'GET']]);
  const counts = countsOf("redis.call('PUBLISH', 'news', 'a')", '0')!;
  expect(counts.countOf(COUNTED.CHANNEL, 'news')).toBe(2);
});
