/** A script gets the true numbers of subscribers on every replica, or an error. */
import { expect, test } from 'vitest';
import { SINCE } from '../../../src/core/capabilities.ts';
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
