/** The leader refuses a configuration without voters, and one with two stores of the same node. */

import type { StoreId } from '../../../src/base/units.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const UNKNOWN_STORE = 'f'.repeat(32) as StoreId;
const ARRIVAL_MS = 20;

export function invalidMembership(scenario: Scenario, stream: Stream): void {
  const group = stream.pick(scenario.groups);
  const leader = scenario.leaderState(group);
  if (leader === null) return;
  const { voters, learners } = currentConfiguration(leader);
  for (const invalid of [[], [...voters, { ...voters[0]!, store: UNKNOWN_STORE }]]) {
    scenario.reconfigure(leader.config.self.id, invalid, learners, group);
    scenario.pass(ARRIVAL_MS);
  }
  const after = scenario.leaderState(group);
  if (after === null) return;
  const ids = currentConfiguration(after).voters.map(({ id }) => id);
  const isValid = ids.length > 0 && new Set(ids).size === ids.length;
  scenario.check(isValid, `group ${group} has invalid voters: ${ids.join(' ')}`);
}
