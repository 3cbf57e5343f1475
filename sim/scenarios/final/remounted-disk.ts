/**
 * A node starts without its disk, as after a failed mount, and a new store begins to replace the old
 * one. Then the disk returns. The old store stays a member, and the new one must be removed.
 * Otherwise its group would send to it, and keep the log for it, forever.
 */
import type { GroupId } from '../../../src/base/units.ts';
import { allMembers } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { mayWipe } from '../../run/membership.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

/** A store must be silent for a while before the leader replaces or removes it. */
const ADDED = { ms: 30_000, stepUs: 300 };
const REMOVED = { ms: 60_000, stepUs: 20_000 };

export function remountedDisk(scenario: Scenario, stream: Stream): void {
  const { cluster, world, groups } = scenario;
  const node = stream.pick(world.nodes);
  if (!stream.permille(500) || cluster.atlas.isBusy || !mayWipe(cluster)) return;
  const storesIn = (group: GroupId): string[] => {
    const leader = scenario.leaderState(group);
    const members = leader === null ? [] : allMembers(currentConfiguration(leader));
    return members.filter(({ id }) => id === node).map(({ store }) => store);
  };
  world.faults.count('unmounted', node);
  const remount = cluster.wipe(node);
  scenario.start(node);
  scenario.wait(() => groups.some((group) => storesIn(group).length > 1), ADDED);
  scenario.powerOff(node);
  remount();
  scenario.start(node);
  const isOnlyStore = (): boolean =>
    groups.map(storesIn).every((it) => it.length === 1 && it[0] === cluster.stores.get(node));
  scenario.until(
    isOnlyStore,
    REMOVED,
    `node ${node} has its disk back, but its other store stays a member`,
  );
}
