/** Tells the check of evictions what a leader knew when it proposed victims. */
import { operationAt } from '../../../src/core/command.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND } from '../../../src/core/entry.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { OPERATION } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { MEMORY } from '../../../src/node/storage/memory-room.ts';
import { summedBytes, summedMaxmemory } from '../../../src/node/storage/room.ts';
import type { Choice } from '../invariants/needless-eviction.ts';

export const proposesVictims = (event: RaftEvent): boolean =>
  event.kind === 'propose' &&
  event.entryKind === ENTRY_KIND.COMMANDS &&
  event.count > 0 &&
  operationAt(event.bytes, ENTRY_HEADER_BYTES) === OPERATION.EVICT;

/** Null: the leader is in the middle of an entry, a member is short of memory, or the groups together exceed `maxmemory`. */
export function choiceOf(node: NodeState, group: Group): Choice | null {
  const { store, raft } = group;
  const evictor = node.cache.evictors.get(group);
  if (evictor === undefined || store.paused !== null) return null;
  if (node.space.memory.worstLevel !== MEMORY.AMPLE) return null;
  if (summedMaxmemory(node) > 0 && summedBytes(node) > summedMaxmemory(node)) return null;
  const { id, storeMemoryBytesMax } = node.config;
  const memoryBytes = storeMemoryBytesMax / node.groups.length;
  return {
    node: id,
    term: raft.currentTerm,
    appliedIndex: store.appliedIndex,
    evictor,
    memoryBytes,
  };
}
