/**
 * The cluster switches to `unsafe` and back.
 *
 * 1. While it is unsafe, a power loss may cost a node its last entries. It gets them from its peers.
 * 2. Once the leader promises durability again, committed entries survive a power loss of all nodes.
 */

import { asciiBytes } from '../../../src/base/text.ts';
import type { NodeId } from '../../../src/base/units.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { isCommitHeld } from '../../../src/core/raft/commit.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { DURABILITIES, encodeChanges } from '../../../src/core/settings.ts';
import { type Durability, OPERATION } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const CHANGE_MS_MAX = 20_000;
const RETRY_MS = 5;
/** Together they fill a small segment. */
const PUTS = 4;
const VALUE_BYTES = 4_200;
const WRITTEN = { ms: 1_000 };

export function durabilityChange(scenario: Scenario, stream: Stream): void {
  const before = leadingReplica(scenario)?.store.settings?.durability;
  if (before === undefined) return;
  change(scenario, 'unsafe', () =>
    scenario.cluster.running().every(({ state }) => state.wal?.durability === 'unsafe'),
  );
  loseUnsyncedEntries(scenario, stream.pick(scenario.world.nodes));
  change(scenario, before, () => isPromised(scenario, before));
  scenario.powerCycle(scenario.world.nodes);
}

function leadingReplica(scenario: Scenario): Group | null {
  const leader = scenario.leader();
  return leader === null ? null : scenario.replica(leader);
}

/** A new leader syncs its log whatever the setting is, until it has applied its first entry. */
function isPromised(scenario: Scenario, durability: Durability): boolean {
  const replica = leadingReplica(scenario);
  if (replica === null) return false;
  const { raft, store } = replica;
  const isCurrent = store.appliedIndex >= raft.leading!.noopIndex;
  const isSet = isCurrent && store.settings?.durability === durability;
  return isSet && raft.durability === durability && isCommitHeld(raft);
}

/**
 * Repeats the command, because the leader may change. It does so often: the leader syncs its log
 * with the next entry, but followers sync only after they learn of the change.
 */
function change(scenario: Scenario, to: Durability, isDone: () => boolean): void {
  const value = encodeChanges([{ name: 'durability', value: DURABILITIES.indexOf(to) }]);
  const command = encodeCommand({ operation: OPERATION.SETTINGS, value });
  for (let ms = 0; ; ms += RETRY_MS) {
    scenario.check(ms < CHANGE_MS_MAX, `durability does not change to ${to}`);
    scenario.proposeAtLeader([command]);
    if (scenario.wait(isDone, { ms: RETRY_MS })) return;
  }
}

/** `node` loses power right after a commit that the other nodes hold too. */
function loseUnsyncedEntries(scenario: Scenario, node: NodeId): void {
  const commitIndex = (): number => scenario.leaderState()?.commitIndex ?? 0;
  for (let n = 0; n < PUTS; n++) {
    const before = commitIndex();
    const [key, value] = [asciiBytes(`loose${n}`), new Uint8Array(VALUE_BYTES).fill(67)];
    scenario.proposeAtLeader([encodeCommand({ operation: OPERATION.PUT, key, value })]);
    scenario.wait(() => commitIndex() > before, WRITTEN);
  }
  const leader = scenario.leaderState();
  if (leader === null || !scenario.hasQuorumWithout([node])) return;
  const isReplicated = (): boolean =>
    scenario
      .replicas()
      .every(({ id, raft }) => id > 0 || raft.durableIndex >= lastIndex(leader.log));
  if (!scenario.wait(isReplicated, WRITTEN)) return;
  scenario.powerCycle([node]);
  scenario.converge({}, `node ${node} does not get its unsynced entries back`);
}
