/**
 * durable-quorum: while a node serves, its WAL is at least as durable as the settings of group 0
 * require, whatever its flags say. A leader may ask for more. No Raft machine assumes a higher
 * level than the WAL provides.
 */
import { DURABILITIES } from '../../../src/core/settings.ts';
import { guaranteedDurability } from '../../../src/core/wal/queue.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

/** Runs after a turn of a serving node. */
export function checkDurabilityLevel({ config, groups, wal: log }: NodeState): void {
  const wanted = groups.find(({ id }) => id === 0)?.store.settings?.durability;
  if (log === null || wanted === undefined) return;
  if (DURABILITIES.indexOf(log.durability) < DURABILITIES.indexOf(wanted)) {
    violate('durable-quorum', `node ${config.id} must be ${wanted}, but is ${log.durability}`);
  }
  const kept = guaranteedDurability(log);
  for (const { raft } of groups) {
    if (raft.kept === kept || raft.kept === 'unsafe') continue;
    violate('durable-quorum', `node ${config.id} assumes ${raft.kept}, but its WAL is ${kept}`);
  }
}
