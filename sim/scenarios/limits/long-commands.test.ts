/** Commands other than scripts that take longer than the timeout of requests. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const TIMEOUT_MS = 500;
const TURN_NS = 10_000_000;
const MEMBERS = Array.from({ length: 3_000 }, (_, n) => `${n}`);

function start(nodes = 3, groupCount = 1): Scenario {
  const settings = { groupCount };
  const knobs = { settings, turnWorkMax: 25_000, requestTimeoutMs: TIMEOUT_MS };
  const scenario = startScenario(nodes, knobs, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  new ScriptedRedisClient(scenario, scenario.leader()!).ask(['SADD', 'set', ...MEMBERS]);
  scenario.converge();
  for (let id = 1; id <= nodes; id++) scenario.world.process(nodeId(id)).slow(TURN_NS);
  return scenario;
}

test('a follower waits for the result of a long write', () => {
  const scenario = start();
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  const since = scenario.nowUs();
  expect(client.ask('ZUNIONSTORE copy 1 set')).toEqual([`:${MEMBERS.length}\r\n`]);
  expect(scenario.nowUs() - since).toBeGreaterThan(1_000 * TIMEOUT_MS);
});

test.each([
  ['leader', 'ZUNIONSTORE copy 1 set'],
  ['leader', 'ZUNION 3 set set set'],
  ['follower', 'ZUNIONSTORE copy 1 set'],
  ['follower', 'ZUNION 3 set set set'],
] as const)('a write at the %s does not time out behind %s', (place, command) => {
  const scenario = start();
  const leader = scenario.leader()!;
  const light = scenario.client(scenario[place]()!);
  new ScriptedRedisClient(scenario, leader).send([command]);
  scenario.until(() => scenario.state(leader).pausedJob !== null);
  const since = scenario.nowUs();
  light.put('k', 'v');
  expect(light.answer()?.code).toBe(null);
  expect(scenario.nowUs() - since).toBeGreaterThan(1_000 * TIMEOUT_MS);
});

test('the usual timeout holds again after a long command', () => {
  const scenario = start();
  new ScriptedRedisClient(scenario, scenario.follower()).ask('ZUNIONSTORE copy 1 set');
  scenario.pass(4 * TIMEOUT_MS);
  for (const id of [1, 2, 3])
    expect(scenario.state(id).requestTimeout.patienceMs()).toBe(TIMEOUT_MS);
});

test('a new BLPOP at a node without the group waits for the long command that the node has forwarded', () => {
  const scenario = start(5, 4);
  const group = scenario.groupOf('set');
  const leader = scenario.leader(group)!;
  const outside = [1, 2, 3, 4, 5].find((id) => scenario.replica(id, group) === null)!;
  const heavy = new ScriptedRedisClient(scenario, outside);
  const light = new ScriptedRedisClient(scenario, outside);
  heavy.ask('RPUSH {set}list job');
  heavy.send(['ZUNIONSTORE {set}copy 1 set']);
  scenario.until(() => scenario.state(leader).pausedJob !== null);
  expect(light.ask('BLPOP {set}list 0')).toEqual([expect.stringContaining('job')]);
});
