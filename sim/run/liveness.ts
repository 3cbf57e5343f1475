/** Whether a healed cluster has converged. */

import type { NodeId } from '../../src/base/units.ts';
import { hasPagesToTidy } from '../../src/core/engine/collections/garbage.ts';
import { earliestDeadline } from '../../src/core/engine/databases.ts';
import { indexesOf } from '../../src/core/features/ranges/key-indexes.ts';
import { hasSearchWork } from '../../src/core/features/search/index/background.ts';
import { isJoint } from '../../src/core/members.ts';
import { lastIndex } from '../../src/core/raft/log.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import type { Configuration } from '../../src/core/types.ts';
import { type Group, isLeading } from '../../src/node/group.ts';
import { stampOf } from '../../src/node/replication/log-clock.ts';
import type { NodeState } from '../../src/node/state.ts';
import { isQuorum } from '../check/online/quorum.ts';
import { isAtRest } from '../faults/ring.ts';
import type { Cluster } from './cluster.ts';
import { isRing } from './membership.ts';

/**
 * Convergence waits for keys that expire this soon: the leader must remove them without any
 * traffic.
 */
const DUE_SOON_MS = 5_000;

/**
 * Whether a leader holds garbage, an incomplete index, or a key that has expired by its own clock or
 * soon will. After a clock step, log time may stall. Then only keys that have already expired count.
 */
function isKeyDue(node: NodeState, group: Group): boolean {
  if (!isLeading(group)) return false;
  const hasPageWork =
    hasPagesToTidy(group.store) || indexesOf(group.store).isBuilding || hasSearchWork(group.store);
  if (hasPageWork && node.space.level !== 'exhausted') return true;
  const stamp = stampOf(node, group);
  const soonMs = stamp > group.store.logTime ? DUE_SOON_MS : 0;
  return earliestDeadline(group.store) < stamp + soonMs;
}

/** Log time must not wait longer than this for the clocks of a quorum. */
const STALL_MS_MAX = 5_000;

function isTimeStalled(nodes: readonly NodeState[], group: Group): boolean {
  const { settings, logTime, clockOffset } = group.store;
  if (!isLeading(group) || settings === null) return false;
  const behind = nodes.filter(({ wall }) => wall + clockOffset < logTime - STALL_MS_MAX);
  return isQuorum(currentConfiguration(group.raft), ({ id }) =>
    behind.some(({ config }) => config.id === id),
  );
}

/** Whether a replacement store in the core still waits for its vote. */
function awaitsPromotion({ voters, learners }: Configuration, core: readonly NodeId[]): boolean {
  return learners.some(({ id }) => core.includes(id) && voters.some((voter) => voter.id === id));
}

/**
 * Every node of the core serves, and each group has one leader there. All have applied its whole
 * log, no state is being rebuilt, no key is due to expire, log time runs, and replacement stores
 * vote. No store that was put back awaits its replacement. Several groups are at rest (ring.ts).
 * Nodes outside the core are ignored.
 */
export function hasConverged(cluster: Cluster, core: readonly NodeId[]): boolean {
  const nodes = core.flatMap((id) => cluster.node(id) ?? []);
  if (nodes.length < core.length) return false;
  if (!nodes.every(({ state }) => state.phase === 'serving')) return false;
  if (core.some((id) => cluster.setBacks.isOpen(id))) return false;
  const isDue = nodes.some(({ state }) => state.groups.some((group) => isKeyDue(state, group)));
  const states = nodes.map(({ state }) => state);
  const isStalled = states.some(({ groups }) => groups.some((it) => isTimeStalled(states, it)));
  if (isDue || isStalled) return false;
  for (let id = 0; id < cluster.config.node.settings.groupCount; id++) {
    const homes = id === 0 ? core : (states[0]!.placement.record?.homes[id] ?? core);
    const holders = nodes.filter(({ state }) => homes.includes(state.config.id));
    const rafts = holders.flatMap(({ state }) => {
      const group = state.groups.find((candidate) => candidate.id === id);
      if (group === undefined || group.rebuild !== null) return [];
      const { awaited, isChecking } = group.store.slab.cold;
      return awaited !== null || isChecking ? [] : [group.raft];
    });
    const leaders = rafts.filter(({ role }) => role === 'leader');
    const leader = leaders[0];
    if (rafts.length < holders.length || leaders.length !== 1 || leader === undefined) return false;
    const configuration = currentConfiguration(leader);
    if (isJoint(configuration) || awaitsPromotion(configuration, core)) return false;
    const last = lastIndex(leader.log);
    if (!rafts.every((raft) => raft.appliedIndex === last && lastIndex(raft.log) === last)) {
      return false;
    }
  }
  return !isRing(cluster) || isAtRest(cluster, states);
}
