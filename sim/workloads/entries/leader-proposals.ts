/** Proposes drawn commands at a group's leader, without a client. */
import type { GroupId } from '../../../src/base/units.ts';
import type { Group } from '../../../src/node/group.ts';
import type { Cluster } from '../../run/cluster.ts';
import { newestLeader } from '../../run/membership.ts';
import type { Stream } from '../../world/streams.ts';

/** With several groups, no key can get into the catalog's. */
export function drawDataGroup(cluster: Cluster, stream: Stream): GroupId {
  const { groupCount } = cluster.config.node.settings;
  return (stream.below(Math.max(1, groupCount - 1)) + Number(groupCount > 1)) as GroupId;
}

/** Returns whether the group has a leader. */
export function proposeDrawn(
  cluster: Cluster,
  group: GroupId,
  commandsFor: (led: Group, wall: number) => Uint8Array[],
): boolean {
  const leader = newestLeader(cluster, group)?.config.self.id ?? null;
  const node = leader === null ? null : cluster.node(leader);
  const led = node?.state.groups.find(({ id }) => id === group);
  if (node === null || led === undefined) return false;
  const commands = commandsFor(led, node.state.wall);
  cluster.admin(leader!, { kind: 'propose', group, commands });
  return true;
}
