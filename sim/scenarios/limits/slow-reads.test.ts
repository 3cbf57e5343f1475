/** Slow reads of small inputs share a turn, and those of large ones do not. */
import { expect, test, vi } from 'vitest';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { TurnBudgetCheck } from '../../check/invariants/turn-budget.ts';
import { LIBRARIES } from '../../check/reference/scripts/known-libraries.ts';
import { startScenario } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';

const READS = 32;
const LOAD = ['FUNCTION', 'LOAD', LIBRARIES[0]!.source];

test.each<[string, RedisCommand, number]>([
  ['LCS a b LEN', ['SET', 'a', 'x'.repeat(10_000)], NODE_DEFAULTS.limits.openWorkMax],
  ['FUNCTION LIST', LOAD, 40_000],
  ['FUNCTION DUMP', LOAD, 40_000],
])('a pipeline of %s takes a turn for each only if its input is large', (read, grow, most) => {
  const limits = { ...NODE_DEFAULTS.limits, openWorkMax: most };
  const scenario = startScenario(1, { limits }, { clients: 0 });
  scenario.request((client) => client.put('b', 'x'));
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  const countTurns = (): number => {
    using turns = vi.spyOn(TurnBudgetCheck.prototype, 'afterTurn');
    const replies = client.ask(...Array<string>(READS).fill(read));
    expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
    return turns.mock.calls.length;
  };
  expect(countTurns()).toBeLessThan(READS / 2);
  client.ask(grow);
  scenario.pass(3_000);
  expect(countTurns()).toBeGreaterThanOrEqual(READS);
});
