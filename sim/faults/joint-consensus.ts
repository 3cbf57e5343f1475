/**
 * Actions during joint consensus. It lasts only milliseconds, so they poll for it.
 *
 * 1. Nodes take snapshots, which must record the joint configuration.
 * 2. The leader is asked to stop. Its transfer target may vote only in the outgoing half, and be
 *    the last to learn that it has lost its vote.
 */
import type { GroupId, NodeId } from '../../src/base/units.ts';
import { isJoint } from '../../src/core/members.ts';
import { configurationIndex, currentConfiguration } from '../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../src/core/types.ts';
import type { Cluster } from '../run/cluster.ts';
import { newestLeader } from '../run/membership.ts';
import { eventKind } from '../world/trace.ts';

const POLL_EVENT = eventKind('mid-change');
const POLL_US = 300;
const POLLS_MAX = 300;
/** By then the others have committed the change. */
const SLOW_US = 60_000;

/**
 * A node takes a snapshot while it has applied a joint configuration that is still current. The
 * leader takes one at once, so its hash check involves both halves.
 */
export function snapshotMidChange(cluster: Cluster, group: GroupId, polls = POLLS_MAX): void {
  for (const { state } of cluster.running()) {
    const led = state.groups.find(({ id }) => id === group);
    if (led === undefined || !isJoint(currentConfiguration(led.raft))) continue;
    const isApplied = led.store.appliedIndex >= configurationIndex(led.raft);
    const isTaken = led.raft.snapshotIndex >= configurationIndex(led.raft);
    const isDue = isApplied || led.raft.role === 'leader';
    if (isDue && !isTaken) cluster.admin(state.config.id, { kind: 'snapshot', group });
  }
  if (polls === 0) return;
  const again = (): void => snapshotMidChange(cluster, group, polls - 1);
  cluster.world.scheduler.after(POLL_US, POLL_EVENT, 0, again);
}

export function stopMidChange(cluster: Cluster, group: GroupId, polls = POLLS_MAX): void {
  const leader = newestLeader(cluster, group);
  if (leader !== null && isJoint(currentConfiguration(leader))) {
    const { id } = leader.config.self;
    cluster.world.faults.count('stopped-mid-change', id);
    cluster.admin(id, { kind: 'stop' });
    slowDown(cluster, currentConfiguration(leader), id);
    return;
  }
  if (polls === 0) return;
  const again = (): void => stopMidChange(cluster, group, polls - 1);
  cluster.world.scheduler.after(POLL_US, POLL_EVENT, 0, again);
}

function slowDown({ world }: Cluster, { voters, outgoing }: Configuration, leader: NodeId): void {
  const isLeaving = ({ id }: Member): boolean => voters.every((voter) => voter.id !== id);
  for (const member of outgoing.filter(isLeaving)) {
    if (member.id === leader) continue;
    world.net.clog(leader, member.id);
    const unclog = (): void => world.net.unclog(leader, member.id);
    world.scheduler.after(SLOW_US, POLL_EVENT, 0, unclog);
  }
}
