/** A script gets the true numbers of subscribers on every replica, or an error. */
import { expect, test } from 'vitest';
import { SINCE } from '../../../src/core/capabilities.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { withSubscriberCounts } from '../../../src/node/pubsub/script-counts.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startThree } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const inScript = (line: string) => ['EVAL', FAMILY.call.source, '0', ...line.split(' ')];

function start(featureLevel = SINCE.fullerScripts) {
  const { scenario, leader, one, other } = startThree({ settings: { featureLevel } });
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

test('below level 8 a script sees no subscriber', () => {
  expect(start(SINCE.redelivery).atFollower.ask(inScript('PUBLISH news a'))).toEqual([':0\r\n']);
});

test('a script that names its channel does not bring all other channels into the log', () => {
  const { scenario } = start();
  const rooms = Array.from({ length: 1000 }, (_, room) => `room-${room}`);
  const leader = scenario.awaitLeader();
  new ScriptedRedisClient(scenario, leader).ask(['SUBSCRIBE', ...rooms]);
  const node = scenario.state(leader);
  const publish = (channel: string): number => {
    const words = ['EVAL', `return redis.call('publish', ${channel}, 'a')`, '1', 'news'];
    const operation = OPERATION.COMMANDS;
    const source = encodeCommand({ operation, value: encodeCommandList([{ words }]) });
    const { requester } = [...node.connections.all()][0]!;
    const request = { requester, slot: 0, operation, source, at: 0, bytes: source.length };
    return withSubscriberCounts(node, node.routes[0]!, request)!.bytes;
  };
  expect(publish("KEYS[1] .. ''")).toBeGreaterThan(10_000);
  expect(publish('KEYS[1]')).toBeLessThan(300);
});
