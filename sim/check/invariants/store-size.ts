/**
 * memory-bound: no store grows beyond its node's limit and the workers' reserve.
 *
 * 1. The entries with ceilings that a node has proposed itself keep its store within its own limit. A store
 *    that was larger when the node began to lead, or when its limit was lowered, counts from that size.
 *    What the simulator proposes past the leader's checks does not count.
 * 2. A node whose disk takes no values stops applying once its stores have also used the memory of one request.
 * 3. No ceiling refuses a request for memory before a node has had a limit. The reference takes such refusals as they come.
 *
 * A store counts as too large only if both its reckoned size and its real memory are.
 */

import { ceilingsAt } from '../../../src/core/ceilings.ts';
import { memoryBytesOf } from '../../../src/core/engine/table/footprint.ts';
import { hotBytes, pinnedBytes } from '../../../src/core/engine/totals.ts';
import { entryIndex, entryTerm } from '../../../src/core/entry.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { isDiskFull } from '../../../src/node/storage/memory-room.ts';
import { violate } from '../online/violate.ts';

/** The reserve is an eighth of the limit, and so is what a cache may have before it evicts. Free slots make up the rest. */
const RESERVE_SHARE = 1 / 3;
/** The catalog, the scripts and the indexes of names grow without a ceiling. */
const SLACK_BYTES = 64 * 1024;

interface Leadership {
  readonly term: number;
  readonly limitBytes: number;
  /** The entries up to this index were proposed before the node knew that limit. */
  readonly earlierIndex: number;
  /** The size from which the store counts, and its size after the last entry. */
  floorBytes: number;
  bytes: number;
}

export class StoreSizeCheck {
  #hasSeenLimit = false;
  readonly #leaderships = new WeakMap<Group, Leadership>();
  /** Since when each node has been beyond rule 2, and its applied entries once it must have noticed. */
  readonly #blocked = new WeakMap<NodeState, { readonly since: number; applied: number | null }>();

  /** Rules 1 and 3. Call it when the group has applied the entry. */
  applied(node: NodeState, group: Group, entry: Uint8Array): void {
    const { raft, store } = group;
    const limitBytes = node.space.memory.fullBytes;
    const term = entryTerm(entry);
    this.#hasSeenLimit ||= limitBytes < Number.MAX_SAFE_INTEGER;
    if (store.ceilings.memoryRefusals > 0 && !this.#hasSeenLimit)
      violate(
        'memory-bound',
        `group ${group.id} has refused a write for memory, which no node limits`,
      );
    if (raft.leading === null || term !== raft.currentTerm) return;
    if (limitBytes === Number.MAX_SAFE_INTEGER) return void this.#leaderships.delete(group);
    const bytes = pinnedBytes(store);
    let known = this.#leaderships.get(group);
    if (known?.term !== term || known.limitBytes !== limitBytes) {
      known = {
        term,
        limitBytes,
        earlierIndex: lastIndex(raft.log),
        floorBytes: limitBytes,
        bytes,
      };
      this.#leaderships.set(group, known);
    }
    const grownBytes = bytes - known.bytes;
    known.bytes = bytes;
    if (entryIndex(entry) <= known.earlierIndex)
      known.floorBytes = Math.max(known.floorBytes, bytes);
    else if (ceilingsAt(entry) === 0) known.floorBytes += Math.max(0, grownBytes);
    const bytesMax = known.floorBytes + limitBytes * RESERVE_SHARE + SLACK_BYTES;
    if (grownBytes <= 0 || bytes <= bytesMax) return;
    if (memoryBytesOf(store) - hotBytes(store) <= bytesMax) return;
    const grown = `group ${group.id} has grown to ${bytes} bytes at node ${node.config.id}`;
    violate('memory-bound', `${grown}, whose stores may have ${limitBytes}`);
  }

  /** Rule 2. */
  afterTurn(node: NodeState): void {
    const { config, groups, now, space } = node;
    const { fullBytes } = space.memory;
    this.#hasSeenLimit ||= fullBytes < Number.MAX_SAFE_INTEGER;
    const bytesMax = fullBytes + Math.min(fullBytes, config.requestMemoryBytes) + SLACK_BYTES;
    const bytes = isDiskFull(space.memory)
      ? groups.reduce((sum, { store }) => sum + memoryBytesOf(store), 0)
      : 0;
    if (bytes <= bytesMax) return void this.#blocked.delete(node);
    const known = this.#blocked.getOrInsert(node, { since: now, applied: null });
    if (now - known.since <= 2 * config.reclaimMs) return;
    const applied = groups.reduce((sum, { store }) => sum + store.appliedIndex, 0);
    // The entry that is running may still end.
    known.applied ??= applied + 1;
    if (applied <= known.applied || groups.some(({ install }) => install.lastIndex > 0)) return;
    const full = `node ${config.id} has a full disk, and ${bytes} bytes in stores that may have ${fullBytes}`;
    violate('memory-bound', `${full}, but goes on applying`);
  }
}
