/** A leader's behaviour during a leadership transfer (thesis §3.10). */

import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { groupId, type NodeId } from '../../../src/base/units.ts';
import { earliestDeadline } from '../../../src/core/engine/databases.ts';
import { putUntil } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';

test('a key that expires during a failing transfer does not wake the leader until the transfer ends', () => {
  const TTL_MS = 300;
  const scenario = startScenario(3, {}, { clients: 0 });
  // Log time needs every node's clock, which arrives with the first heartbeats.
  scenario.request((client) => client.put('other', 'x'));
  scenario.pass(100);
  const leader = scenario.awaitLeader();
  const deadline = scenario.state(leader).wall + TTL_MS;
  const key = asciiBytes('k');
  scenario.propose(leader, putUntil(key, key, deadline));
  scenario.pass(TTL_MS - 20);
  expect(scenario.read('k')).toBe('k');
  const target = scenario.others(leader)[0]!;
  scenario.isolate(target);
  const transfer = { kind: 'transfer', group: groupId(0), target: target as NodeId } as const;
  scenario.cluster.admin(leader as NodeId, transfer);
  scenario.pass(2 * scenario.cluster.config.node.electionTimeoutMs);
  expect(scenario.leader()).toBe(leader);
  expect(earliestDeadline(scenario.state(leader).groups[0]!.store)).toBe(Number.POSITIVE_INFINITY);
  scenario.finish();
});
