/**
 * The cluster detects a replica whose state differs, even a leader, and replaces that state. The
 * scenario changes only the hash chain, as if an earlier entry had had another effect. So clients
 * still get correct replies.
 */

import type { GroupId, NodeId } from '../../../src/base/units.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Group } from '../../../src/node/group.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { ACTION_INTERVAL_MS, awaitRepair } from './recovery.ts';

const KEY = 'trial';

export function divergedState(scenario: Scenario, stream: Stream): void {
  const { cluster, world } = scenario;
  const id = stream.pick(scenario.groups);
  const anyNode = stream.pick(world.nodes);
  const victim = stream.permille(500) ? scenario.leader(id) : anyNode;
  if (victim === null || !canOutvote(scenario, victim, id)) return;
  const group = scenario.replica(victim, id);
  if (group === null || group.store.appliedIndex === 0) return;
  cluster.corrupted.add(victim);
  group.store.chainLow = (group.store.chainLow ^ 1) >>> 0;
  world.faults.count('falsified', victim);
  const state = scenario.state(victim);
  const { stateHashMismatches } = state.counters;
  isolateAnother(scenario, stream, victim, id);
  // Nodes compare hashes only after new entries. A snapshot of the wrong state may be nearly
  // complete when they detect the mismatch.
  const write = (): void => {
    scenario.appendEntry(KEY, id);
    if (stream.permille(500)) scenario.snapshot(victim, id);
  };
  // A repair between two polls shows only in the counter. A lagging node may get a snapshot first.
  // A node that is in the middle of an entry has counted the mismatch, but begins the repair later.
  const isDetected = (): boolean =>
    group.rebuild !== null ||
    (state.counters.stateHashMismatches > stateHashMismatches && state.pausedJob === null) ||
    matchesAnother(scenario, victim, group);
  const subject = `the diverged state of node ${victim}`;
  awaitRepair(scenario, isDetected, write, `${subject} is not detected`);
  awaitRepair(scenario, () => group.rebuild === null, write, `${subject} is not replaced`);
  cluster.corrupted.delete(victim);
}

const canOutvote = (scenario: Scenario, node: NodeId, group: GroupId): boolean =>
  scenario.hasQuorumWithout([node], group) &&
  currentConfiguration(scenario.leaderState(group)!).voters.length > 1;

/** Whether another node has the same hash at the same index. */
function matchesAnother(scenario: Scenario, node: NodeId, { id, store }: Group): boolean {
  return scenario.others(node).some((other) => {
    const held = scenario.replica(other, id)?.store;
    if (held?.appliedIndex !== store.appliedIndex) return false;
    return held.chainHigh === store.chainHigh && held.chainLow === store.chainLow;
  });
}

/** Sometimes isolates another node for a while, so that the two states may be tied. */
function isolateAnother(scenario: Scenario, stream: Stream, victim: NodeId, group: GroupId): void {
  const [node] = stream.shuffle(scenario.others(victim));
  if (node === undefined || !canOutvote(scenario, node, group) || stream.permille(500)) return;
  scenario.isolate(node);
  for (let ms = 0; ms < 3 * scenario.knobs.hashMs; ms += ACTION_INTERVAL_MS) {
    scenario.appendEntry(KEY, group);
    scenario.pass(ACTION_INTERVAL_MS);
  }
  scenario.heal();
}
