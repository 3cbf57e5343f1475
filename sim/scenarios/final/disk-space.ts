/** Disks that are full or nearly full. */

import type { NodeId } from '../../../src/base/units.ts';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import type { SimulatedDisk } from '../../world/disk.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { electionLimit, REPAIR_MS_MAX } from './recovery.ts';

const KEYS = ['t0', 't1', 't2'];
/** Long enough for a low-space report to take effect and to expire. */
const FULL_MS = 1_500;
/** Below the reserve, but twice the next segment: a log without a spare segment can still grow. */
const LOW_BYTES = 730_000;
/** By then all nodes have measured their free space and reported it to their leaders. */
const MEASURE_MS = 700;
/** A node that has been low on space for this long has reported it. */
const REPORT_MS = 550;
const TRANSFER_MS = 100;
const SOON = { ms: 5_000, stepUs: 1_000 };

/** Nodes survive full disks, and serve everything once there is free space again. */
export function fullDisks(scenario: Scenario, stream: Stream): void {
  const { world } = scenario;
  const victims = stream.shuffle([...world.nodes]).slice(0, stream.between(1, 3));
  for (const node of victims) {
    leaveFree(world.disk(node), stream.pick([0, 100_000, 600_000]));
    world.faults.count('full-disk', node);
  }
  // Snapshots that fail now must not block later ones (memory-compaction.ts).
  for (const node of victims) for (const group of scenario.groups) scenario.snapshot(node, group);
  const during = scenario.randomClient('trial');
  during.startProbing(KEYS);
  scenario.pass(FULL_MS);
  for (const node of victims) world.disk(node).occupy(0);
  const after = scenario.randomClient('trial-later');
  after.startProbing(KEYS);
  const limit = electionLimit(scenario, REPAIR_MS_MAX);
  const message = 'the disks have free space again, but clients are not served';
  scenario.until(() => during.isDone() && after.isDone(), limit, message);
}

/**
 * One node is low on space. If the others form a quorum, it serves everything. If it leads, it
 * serves at least the requests that free space. All its leaders learn of the shortage, because they
 * must refuse writes that no quorum can store.
 */
export function lowDiskSpace(scenario: Scenario, stream: Stream): void {
  const { world, groups } = scenario;
  const node = stream.pick(world.nodes);
  if (stream.permille(500)) spreadLeaders(scenario, scenario.others(node));
  const isLeader = groups.some((group) => scenario.leader(group) === node);
  if (!isLeader && !groups.every((group) => scenario.hasQuorumWithout([node], group))) return;
  const client = scenario.connect(node, 'short');
  if (isLeader) client.openSession();
  const session = isLeader ? client.answer(SOON) : null;
  leaveFree(world.disk(node), lowBytes(scenario, node));
  scenario.pass(MEASURE_MS);
  checkReported(scenario, node);
  const message = `node ${node} is low on space and refuses to`;
  if (isLeader) client.retry(() => client.remove('short'), `${message} delete`);
  else client.retry(() => client.put('short', 'x'), `${message} forward a write`);
  // The session table may have been full.
  if (session?.code === null && session.revision !== 0) {
    client.retry(() => client.closeSession(session.revision, 1), `${message} close a session`);
  }
  world.disk(node).occupy(0);
  client.close();
}

/** A node that is short takes snapshots. They must fit too, or it would be exhausted. */
function lowBytes({ cluster, knobs }: Scenario, node: NodeId): number {
  let bytes = LOW_BYTES;
  for (const { store } of cluster.node(node)?.state.groups ?? []) bytes += logicalBytes(store);
  return Math.min(bytes, knobs.diskReserveBytes - 1);
}

function leaveFree(disk: SimulatedDisk, bytes: number): void {
  disk.occupy(Math.max(0, disk.freeBytes() - bytes));
}

function spreadLeaders(scenario: Scenario, targets: readonly NodeId[]): void {
  for (const group of targets.length > 1 ? scenario.groups : []) {
    const target = targets[group % targets.length]!;
    for (const node of scenario.world.nodes) scenario.transfer(node, target, group);
  }
  scenario.pass(TRANSFER_MS);
}

function checkReported(scenario: Scenario, node: NodeId): void {
  const { cluster } = scenario;
  const state = cluster.node(node)?.state;
  if (!state?.self || state.now - state.space.ampleAt < REPORT_MS) return;
  for (const { raft } of state.groups) {
    const leader = raft.leaderMember === null ? null : cluster.node(raft.leaderMember.id);
    if (leader === null || leader.state === state) continue;
    const message = `leader ${leader.state.config.id} does not know that node ${node} is low on space`;
    scenario.check(leader.state.space.shortUntil.has(`${node}/${state.self.store}`), message);
  }
}
