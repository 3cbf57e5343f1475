/** What a leader does, and leaves, while its office is on its way to somebody else (thesis §3.10). */
import { expect, test } from 'vitest';
import { asciiBytes } from '../../src/base/text.ts';
import { groupId, type NodeId } from '../../src/base/units.ts';
import { encodeCommand } from '../../src/core/command.ts';
import { earliestDeadline } from '../../src/core/store/state.ts';
import { OPERATION } from '../../src/core/types.ts';
import { startScenario } from './directed.ts';

test('a key that is due while the office changes hands in vain wakes nobody until that is over', () => {
  const LIFE_MS = 300;
  const scenario = startScenario(3, {}, { clients: 0 });
  // Log time needs everybody's clock, which comes with the first heartbeats.
  scenario.request((client) => client.put('other', 'x'));
  scenario.pass(100);
  const leader = scenario.awaitLeader();
  const deadline = scenario.state(leader).wall + LIFE_MS;
  const key = asciiBytes('k');
  const command = encodeCommand({ operation: OPERATION.PUT, key, value: key, deadline });
  scenario.propose(leader, command);
  scenario.pass(LIFE_MS - 20);
  expect(scenario.read('k')).toBe('k');
  const heir = scenario.others(leader)[0]!;
  scenario.isolate(heir);
  const transfer = { kind: 'transfer', group: groupId(0), target: heir as NodeId } as const;
  scenario.cluster.admin(leader as NodeId, transfer);
  scenario.pass(2 * scenario.cluster.config.node.electionTimeoutMs);
  expect(scenario.leader()).toBe(leader);
  expect(earliestDeadline(scenario.state(leader).groups[0]!.store)).toBe(Number.POSITIVE_INFINITY);
  scenario.finish();
});
