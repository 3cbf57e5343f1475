/** A leader builds an entry before it knows whether it can accept it. */
import { expect, test } from 'vitest';
import { checkRetainedBuffers } from '../../check/invariants/memory-bounds.ts';
import { startScenario } from '../directed.ts';

const ROUNDS = 16;
const WRITES_PER_ROUND = 16;

test('the entries in the log do not keep the memory of refused writes', () => {
  const settings = { durability: 'strict' } as const;
  const scenario = startScenario(3, { settings, uncommittedBytesMax: 2_048 }, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const leader = scenario.awaitLeader();
  const client = scenario.client(leader);
  for (let round = 1; round <= ROUNDS; round++) {
    for (let n = 0; n < WRITES_PER_ROUND; n++) client.put('k', 'v'.repeat(1_000));
    scenario.until(() => client.replies.length === round * WRITES_PER_ROUND);
  }
  const refused = client.replies.filter(({ code }) => code === 'OVERLOADED');
  expect(refused.length).toBeGreaterThan(0.8 * client.replies.length);
  expect(() => checkRetainedBuffers(scenario.state(leader))).not.toThrow();
  scenario.finish();
});
