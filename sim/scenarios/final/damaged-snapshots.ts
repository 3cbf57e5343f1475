/** Snapshots are damaged in an idle cluster, where no writes trigger new ones. */
import type { GroupId, NodeId } from '../../../src/base/units.ts';
import { damageFile } from '../../faults/damage-faults.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { SNAPSHOTS_SENT } from './recovery.ts';

const SAVED = { ms: 5_000, stepUs: 20_000 };
/** Polls often enough to stop between a snapshot's sync and its verification. */
const SYNCED = { ms: 1_000, stepUs: 5 };

/** A node with an empty disk needs the leader's damaged snapshot. The leader takes a new one. */
export function damagedLeaderSnapshot(scenario: Scenario, stream: Stream): void {
  const id = stream.pick(scenario.groups);
  const leader = scenario.leader(id);
  if (leader === null || !damageNewest(scenario, stream, leader, id)) return;
  const node = stream.pick(scenario.others(leader));
  scenario.replaceDisk(node);
  scenario.converge(
    SNAPSHOTS_SENT,
    `node ${node} waits for a snapshot that node ${leader} cannot read`,
  );
  // Only a restart reads the whole disk.
  scenario.kill(leader);
  scenario.start(leader);
}

/** A follower restarts with a damaged snapshot newer than the leader's. The leader takes a new one. */
export function damagedFollowerSnapshot(scenario: Scenario, stream: Stream): void {
  const id = stream.pick(scenario.groups);
  const leader = scenario.leaderState(id);
  if (leader === null || scenario.world.nodes.length < 2) return;
  const node = stream.pick(scenario.others(leader.config.self.id));
  if (!startSnapshot(scenario, node, id, () => leader.snapshotIndex)) return;
  if (!scenario.wait(() => scenario.snapshotIndex(node, id) > leader.snapshotIndex, SAVED)) return;
  if (!damageNewest(scenario, stream, node, id)) return;
  scenario.kill(node);
  scenario.start(node);
  scenario.converge(SNAPSHOTS_SENT, `node ${node} gets no replacement for its damaged snapshot`);
}

/** A misdirected write damages a new snapshot. The node notices before it truncates its log. */
export function damagedNewSnapshot(scenario: Scenario, stream: Stream): void {
  const { world } = scenario;
  const id = stream.pick(scenario.groups);
  const node = stream.pick(world.nodes);
  const group = scenario.replica(node, id);
  if (scenario.leader(id) === null || group === null) return;
  const { appliedIndex } = group.store;
  if (!startSnapshot(scenario, node, id, () => appliedIndex)) return;
  const { own } = group.files;
  if (!scenario.wait(() => own.tempFile?.stage === 'verify', SYNCED)) return;
  const file = world.disk(node).find(own.file);
  if (file === null) return;
  file.damage(stream.below(file.size()), 1, (byte) => byte.set([byte[0]! ^ 0x10]));
  world.faults.count('snapshot-astray', node);
  const message = `node ${node} does not retry a snapshot that failed verification`;
  scenario.until(() => group.raft.snapshotIndex > appliedIndex, SNAPSHOTS_SENT, message);
  scenario.kill(node);
  scenario.start(node);
}

/** Requests a snapshot beyond `index()`. False: the node did not get that far in time. */
function startSnapshot(
  scenario: Scenario,
  node: NodeId,
  id: GroupId,
  index: () => number,
): boolean {
  const group = scenario.replica(node, id);
  scenario.appendEntry('rot', id);
  const isReady = (): boolean =>
    group !== null && group.store.appliedIndex > index() && group.files.save === null;
  if (!scenario.wait(isReady, SAVED)) return false;
  scenario.snapshot(node, id);
  return true;
}

/** False: there is no snapshot, or the cluster might not survive the damage. */
function damageNewest(scenario: Scenario, stream: Stream, node: NodeId, id: GroupId): boolean {
  const { atlas, world } = scenario.cluster;
  const claim = atlas.claim(node);
  if (claim === 0) return false;
  const newest = scenario.replica(node, id)?.files.files.at(-1)?.name;
  if (newest !== undefined && atlas.open(claim, null)) {
    if (damageFile(world.disk(node), stream, newest)) return true;
  }
  atlas.release(claim);
  return false;
}
