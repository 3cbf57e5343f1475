/** Scripts that take longer than an election and than the timeout of requests. */

import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { scriptingOf } from '../../../src/core/features/scripts/services.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { type Knobs, startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const STOPPED = expect.stringMatching(/^-ERR SCRIPT_WORK_LIMIT /);
const TIMEOUT_MS = 500;
/** A turn takes 10 ms, and an endless script about 100 turns. */
const TURN_US = 10_000;

function start(knobs: Knobs = {}, scriptBudget = 20_000): Scenario {
  const settings = { scriptBudget };
  const own = { settings, turnWorkMax: 25_000, requestTimeoutMs: TIMEOUT_MS };
  const scenario = startWritten(3, { ...own, ...knobs }, 'first', '');
  for (const id of [1, 2, 3]) slow(scenario, id, TURN_US);
  return scenario;
}

const slow = (scenario: Scenario, id: number, turnUs: number): void =>
  scenario.world.process(nodeId(id)).slow(1_000 * turnUs);

const isInScript = (scenario: Scenario, id: number): boolean =>
  scriptingOf(scenario.replica(id)!.store).runner?.isPaused === true;

test.each([
  ['leader', 'EVAL'],
  ['leader', 'EVAL_RO'],
  ['follower', 'EVAL'],
] as const)('a client of the %s gets a turn between two endless %s', (place, command) => {
  const scenario = start();
  const { currentTerm } = scenario.leaderState()!;
  const heavy = new ScriptedRedisClient(scenario, scenario.leader()!);
  const light = new ScriptedRedisClient(scenario, scenario[place]()!);
  heavy.send(Array(3).fill([command, FAMILY.readLoop.source, '0']));
  for (const round of [1, 2, 3]) {
    scenario.until(() => isInScript(scenario, scenario.leader()!));
    const since = scenario.nowUs();
    expect(light.ask('INCR n')).toEqual([`:${round}\r\n`]);
    expect(scenario.nowUs() - since).toBeGreaterThan(1_000 * TIMEOUT_MS);
    expect(heavy.texts()).toEqual([STOPPED]);
  }
  expect(scenario.leaderState()!.currentTerm).toBe(currentTerm);
});

test("a follower's requests do not time out while the leader runs a long read", () => {
  const scenario = start();
  const leader = scenario.leader()!;
  const client = scenario.client(scenario.follower());
  new ScriptedRedisClient(scenario, leader).send([['EVAL_RO', FAMILY.readLoop.source, '0']]);
  scenario.until(() => isInScript(scenario, leader));
  const since = scenario.nowUs();
  client.put('k', 'v');
  expect(client.answer()?.code).toBe(null);
  expect(scenario.nowUs() - since).toBeGreaterThan(1_000 * TIMEOUT_MS);
});

test('a script runs once if its leader dies in it', () => {
  const scenario = start({ requestTimeoutMs: 5_000 }, 100_000);
  const leader = scenario.leader()!;
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  client.send([['EVAL', FAMILY.longBetween.source, '2', 'a', 'b', 'x']]);
  scenario.until(() => isInScript(scenario, leader));
  scenario.kill(leader);
  expect(client.texts(1)).toEqual(['*2\r\n:1\r\n:1\r\n']);
  scenario.start(leader);
  scenario.converge();
  const replies = new ScriptedRedisClient(scenario, leader).ask('GET a', 'GET b');
  expect(replies).toEqual(['$1\r\nx\r\n', '$1\r\nx\r\n']);
});

test("a leader's snapshot waits for the script that a follower is in", () => {
  const scenario = start({ trailingEntries: 0 });
  const leader = scenario.leader()!;
  const late = scenario.follower();
  for (const id of scenario.others(nodeId(late))) slow(scenario, id, 1);
  slow(scenario, late, 3 * TURN_US);
  const client = new ScriptedRedisClient(scenario, leader);
  client.send([['EVAL', FAMILY.commandLoop.source, '1', 'k']]);
  scenario.until(() => isInScript(scenario, late));
  scenario.isolate(late);
  client.send(['SET after 1']);
  expect(client.texts(2)).toEqual([STOPPED, '+OK\r\n']);
  scenario.takeFirstSnapshot(leader);
  scenario.heal();
  const { install, files } = scenario.replica(late)!;
  scenario.until(() => install.incoming !== null && files.load === null);
  expect(isInScript(scenario, late)).toBe(true);
  scenario.converge();
  expect(install.lastIndex).toBe(scenario.snapshotIndex(leader));
});
