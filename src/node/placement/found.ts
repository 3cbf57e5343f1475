/**
 * Starts the groups with keys of a new cluster.
 *
 * Entry 1 of a group follows from the record alone, so any of its first members may write it. One
 * begins. The others do the same if it does not reach them. The record names stores, so a node that
 * has lost its disk starts nothing again.
 */
import { NOBODY } from '../../base/units.ts';
import { includesMember } from '../../core/members.ts';
import { firstLeaders } from '../../core/placement/leaders.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { formGroup } from '../membership/bootstrap.ts';
import { replicaToFill } from './drop.ts';
import type { PlacementView } from './view.ts';

const DEPUTY_TIMEOUTS = 4;

export function foundGroups(node: PlacementView): void {
  const { placement, config, now } = node;
  const { record } = placement;
  if (record === null || record.founding === null) return;
  const { settings, members } = record.founding;
  const leaders = firstLeaders(record.homes);
  const isLate = now - placement.recordSince >= DEPUTY_TIMEOUTS * config.electionTimeoutMs;
  for (const { id, heard } of node.routes) {
    const voters = members.filter((member) => record.homes[id]!.includes(member.id));
    if (id === CATALOG_GROUP || !includesMember(voters, node.self!)) continue;
    if (!isLate && (leaders[id] !== config.id || heard !== null)) continue;
    const group = replicaToFill(node, id, null);
    if (group === null || lastIndex(group.raft.log) > 0 || group.raft.leader !== NOBODY) continue;
    formGroup(node, group, { settings, configuration: { voters, outgoing: [], learners: [] } });
  }
}
