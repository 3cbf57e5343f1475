/** A leader proposes one entry of its own at a time. A later leader may truncate that entry. */
import { expect, test } from 'vitest';
import { type GroupId, groupId, nodeId } from '../../../src/base/units.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

function handOver(scenario: Scenario, group: GroupId, id: number): void {
  if (scenario.leader(group) !== id) scenario.transfer(scenario.leader(group)!, id, group);
  scenario.until(() => scenario.leader(group) === id);
  scenario.converge();
}

function setQuota(scenario: Scenario, bytes: number): void {
  scenario.proposeAtLeader([encodeSetting({ name: 'quotaBytes', value: bytes })]);
}

test('a leader whose own entry was truncated copies settings when it leads the idle group again', () => {
  const settings = { groupCount: groupCountFor(2) };
  const scenario = startScenario(3, { settings, balanceMs: 0 }, { clients: 0 });
  scenario.converge();
  const [group, id] = [groupId(1), scenario.follower()];
  const lastOfGroup = (): number => lastIndex(scenario.replica(id, group)!.raft.log);
  handOver(scenario, group, id);
  scenario.pass(scenario.timeouts(1));

  // The node still hears the catalog, so it appends the new quota behind writes that reach nobody.
  for (const other of scenario.others(id)) scenario.world.net.cut(nodeId(id), other, true);
  const writes = 10;
  const truncated = lastOfGroup() + writes + 1;
  for (let n = 0; n < writes; n++) scenario.appendEntry('unused', group);
  setQuota(scenario, 123_456);
  scenario.until(() => lastOfGroup() === truncated);
  scenario.until(() => ![null, id].includes(scenario.leader(group)));
  scenario.heal();
  scenario.converge();

  handOver(scenario, group, id);
  expect(lastOfGroup()).toBeLessThan(truncated);
  setQuota(scenario, 234_567);
  scenario.until(() =>
    scenario.replicas().every((it) => it.store.settings!.quotaBytes === 234_567),
  );
  expect(scenario.leader(group)).toBe(id);
});
