/**
 * Entries leave memory, and come back from disk.
 *
 * 1. memory-bound: after unloading, applied entries are within their limit, and durable ones within
 *    theirs. At most two reads of a group wait to be applied.
 * 2. liveness: a read is running for each member that waits for an unloaded entry.
 * 3. effect-order: a segment keeps its file while it is being read.
 */
import { sameMember } from '../../../src/core/members.ts';
import { checkReads } from '../../../src/core/wal/check.ts';
import { UNAPPLIED_FACTOR } from '../../../src/node/entries/unload.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';
import { isFull, needsRead } from '../steps/leader.ts';

export class EntryMemoryCheck {
  #unloadAt = 0;

  afterTurn(node: NodeState): void {
    if (node.phase !== 'serving') return;
    if (node.wal!.runningReads > 0) checkReads(node.wal!);
    for (const group of node.groups) checkGroup(node, group);
    if (node.entries.unloadAt !== this.#unloadAt) checkUnloaded(node);
    this.#unloadAt = node.entries.unloadAt;
  }
}

function checkGroup({ config, now }: NodeState, { raft, logReads, sleep }: Group): void {
  if (logReads.ahead.length > 2) violate('memory-bound', `node ${config.id} reads too far ahead`);
  if (raft.leading === null || now < logReads.retryAt) return;
  // After a failed read, a sleeping group tries again with its next heartbeat.
  if (sleep !== null && logReads.retryAt > 0) return;
  for (const progress of raft.leading.progress) {
    const { member } = progress;
    if (!needsRead(raft, progress) || isFull(progress, raft.config)) continue;
    if (sameMember(member, raft.config.self) || logReads.members.has(member.store)) continue;
    violate('liveness', `node ${member.id} lacks entries, but they are not being read`);
  }
}

function checkUnloaded({ config, groups }: NodeState): void {
  let appliedBytes = 0;
  let durableBytes = 0;
  for (const { raft, store } of groups) {
    const { log, durableIndex } = raft;
    // Small logs are not worth the count.
    if (log.loadedBytes * groups.length * 4 < config.entryMemoryBytes) continue;
    for (let index = log.unloadedIndex + 1; index <= durableIndex; index++) {
      const { length } = log.entries[index - log.unloadedIndex - 1]!;
      durableBytes += length;
      if (index <= store.appliedIndex) appliedBytes += length;
    }
  }
  const bytesMax = config.entryMemoryBytes;
  if (appliedBytes <= bytesMax && durableBytes <= bytesMax * UNAPPLIED_FACTOR) return;
  violate('memory-bound', `node ${config.id} keeps ${durableBytes} bytes of durable entries`);
}
