/**
 * Limits the memory of log entries, for all groups together.
 *
 * 1. Above `entryMemoryBytes`, the oldest applied entries leave memory.
 * 2. Above eight times as much, durable entries leave although they are not applied. That bounds a
 *    replica that applies slowly, or not at all. The WAL's queue bounds those that are not durable.
 * 3. A group may always keep its equal share, so a busy group does not displace the others.
 */
import { type LogIndex, millis } from '../../base/units.ts';
import { ENTRY_OVERHEAD_BYTES, type Log } from '../../core/raft/log.ts';
import type { Group } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { aheadBytes } from './read-ahead.ts';
import type { EntriesView } from './view.ts';

export const UNAPPLIED_FACTOR = 8;
const UNLOAD_MS = 100;

const loadedBytes = (log: Log): number =>
  log.loadedBytes + log.entries.length * ENTRY_OVERHEAD_BYTES;

/** The memory of the node's log: its entries in memory, and the indexes of those on disk. */
export function logMemoryBytes({ groups, wal }: Pick<EntriesView, 'groups' | 'wal'>): number {
  let bytes = wal?.fetchedBytes ?? 0;
  for (const row of wal?.ledger.groups.values() ?? []) bytes += row.entries.memoryBytes;
  for (const group of groups) {
    const { log } = group.raft;
    bytes += loadedBytes(log) + log.outline.memoryBytes + aheadBytes(group);
  }
  return bytes;
}

export function unloadEntries(node: EntriesView): void {
  const { entries, config, now } = node;
  node.appendedBytes = 0;
  entries.unloadAt = millis(now + UNLOAD_MS);
  unloadAbove(node, config.entryMemoryBytes, lastApplied);
  unloadAbove(node, config.entryMemoryBytes * UNAPPLIED_FACTOR, lastDurable);
}

const lastDurable = ({ raft }: Group): number => raft.durableIndex;

/** A state that waits for its rebuild may be ahead of the log. */
const lastApplied = ({ raft, store }: Group): number =>
  Math.min(store.appliedIndex, raft.durableIndex);

function unloadAbove(node: EntriesView, bytesMax: number, lastOf: (group: Group) => number): void {
  let excessBytes = -bytesMax;
  for (const { raft } of node.groups) excessBytes += loadedBytes(raft.log);
  for (const group of node.groups) {
    if (excessBytes <= 0) return;
    const { log } = group.raft;
    const wantedBytes = Math.min(excessBytes, loadedBytes(log) - bytesMax / node.groups.length);
    const countMax = lastOf(group) - log.unloadedIndex;
    let count = 0;
    let bytes = 0;
    while (count < countMax && bytes < wantedBytes)
      bytes += log.entries[count++]!.length + ENTRY_OVERHEAD_BYTES;
    if (count === 0) continue;
    excessBytes -= bytes;
    stepRaft(node, group, { kind: 'unload', index: (log.unloadedIndex + count) as LogIndex });
  }
}
