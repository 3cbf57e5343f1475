/** Only the leader is low on disk space. */
import { expect, test } from 'vitest';
import { STATUS } from '../../../src/core/types.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const RESERVE_BYTES = 1_048_576;

function begin(): { readonly scenario: Scenario; readonly leader: number } {
  const scenario = startScenario(3, { diskReserveBytes: RESERVE_BYTES }, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(1_500);
  return { scenario, leader: scenario.leader()! };
}

test('a leader low on space transfers leadership if a quorum has space, and writes continue', () => {
  const { scenario, leader } = begin();
  scenario.leaveFree(leader, RESERVE_BYTES - 100_000);
  scenario.until(() => scenario.state(leader).space.level === 'short');
  scenario.until(() => scenario.leaders().some((id) => id !== leader), { ms: 3_000 });
  scenario.converge();
  const { currentTerm } = scenario.state(leader).groups[0]!.raft;
  for (const id of [1, 2, 3]) {
    const client = scenario.client(id);
    client.put('k', 'new');
    expect(client.answer()?.status).toBe(STATUS.OK);
  }
  scenario.pass(10_000);
  expect(scenario.state(leader).groups[0]!.raft.currentTerm).toBe(currentTerm);
  scenario.finish();
});

test.each([1, 2])('the leader stays if %i followers are low on space too', (count) => {
  const { scenario, leader } = begin();
  const { currentTerm } = scenario.state(leader).groups[0]!.raft;
  for (const id of [leader, ...scenario.others(leader).slice(0, count)])
    scenario.leaveFree(id, RESERVE_BYTES - 100_000);
  scenario.pass(15_000);
  expect(scenario.state(leader).groups[0]!.raft.currentTerm).toBe(currentTerm);
  scenario.finish();
});

test('a leader low on space stays while one of its two followers is gone', () => {
  const { scenario, leader } = begin();
  scenario.kill(scenario.others(leader)[0]!);
  scenario.leaveFree(leader, RESERVE_BYTES - 100_000);
  scenario.pass(10_000);
  expect(scenario.leader()).toBe(leader);
  scenario.finish();
});
