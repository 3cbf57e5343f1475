/** Commands other than scripts that take longer than the timeout of requests. */
import { expect, test } from 'vitest';
import { nodeId } from '../../src/base/units.ts';
import { startScenario } from './directed.ts';
import { ScriptedRedisClient } from './redis-client.ts';
import type { Scenario } from './scenario.ts';

const TIMEOUT_MS = 500;
const TURN_NS = 10_000_000;
const MEMBERS = Array.from({ length: 3_000 }, (_, n) => `${n}`);

function start(): Scenario {
  const knobs = { turnWorkMax: 25_000, requestTimeoutMs: TIMEOUT_MS };
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  new ScriptedRedisClient(scenario, scenario.leader()!).ask(['SADD', 'set', ...MEMBERS]);
  scenario.converge();
  for (const id of [1, 2, 3]) scenario.world.process(nodeId(id)).slow(TURN_NS);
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
  for (const id of [1, 2, 3]) expect(scenario.state(id).scriptCosts.patienceMs()).toBe(TIMEOUT_MS);
});
