/**
 * Reads entries from the log's files, and decides what an entry that cannot be read means.
 *
 * 1. If a snapshot covers it, the log now begins after it. Members that need it get the snapshot.
 * 2. If it is applied or still in memory, the node takes a snapshot, which replaces it.
 * 3. Otherwise the node stops. Its next start finds the damage, and repairs the log from its peers.
 */
import { failure } from '../../base/errors.ts';
import { type LogIndex, millis } from '../../base/units.ts';
import { isInLog, type LogSize } from '../../core/raft/log.ts';
import type { ReadRequest, ReadResult } from '../../core/wal/reads.ts';
import { failNode, findGroup, wake } from '../common.ts';
import type { AdminRequest, OnRead } from '../contract.ts';
import type { Group } from '../group.ts';
import { stepWal } from '../replication/persist.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { EntriesView } from './view.ts';

/** `onRead` runs later, from `deliverReads`. */
export function readFromWal(
  node: EntriesView,
  range: Omit<ReadRequest, 'id'>,
  onRead: OnRead,
): void {
  const id = node.entries.nextReadId++;
  node.entries.readers.set(id, onRead);
  stepWal(node, { kind: 'read', request: { id, ...range } });
}

/** Reads unloaded entries. They may have left the log by the time that `onRead` gets them. */
export function readUnloaded(
  node: EntriesView,
  group: Group,
  { first, entries, bytes }: LogSize & { readonly first: LogIndex },
  onRead: OnRead,
): void {
  const countMax = Math.min(entries, group.raft.log.unloadedIndex - first + 1);
  const bytesMax = Math.min(bytes, node.config.entryReadBytesMax);
  readFromWal(node, { group: group.id, first, countMax, bytesMax }, onRead);
}

/** Reads for an archive, which gets only entries that are still in the log. */
export function readForArchive(
  node: EntriesView,
  { group: id, range, onRead }: Extract<AdminRequest, { kind: 'read-log' }>,
): void {
  const group = findGroup(node, id);
  if (group === null || range.first > group.raft.log.unloadedIndex) {
    onRead([]);
    return;
  }
  readUnloaded(node, group, range, (entries) => {
    onRead(entries.every((entry) => isInLog(group.raft.log, entry)) ? entries : []);
  });
}

export function deliverReads(node: EntriesView): void {
  const { walReads } = node;
  const { readers } = node.entries;
  while (walReads.length > 0 && node.failure === null && node.phase !== 'stopped') {
    const result = walReads.shift()!;
    if (result.entries.length === 0) noteMissing(node, result);
    const onRead = readers.get(result.request.id);
    readers.delete(result.request.id);
    if (node.failure === null) onRead?.(result.entries);
  }
}

function noteMissing(node: EntriesView, { request, fault }: ReadResult): void {
  if (fault !== null) node.entries.lastFault = fault;
  const group = findGroup(node, request.group);
  if (group === null) return;
  const { raft, store, saving, logReads } = group;
  const index = request.first;
  if (index <= raft.snapshotIndex) {
    stepRaft(node, group, { kind: 'entry-lost', index });
    return;
  }
  // Without a fault, the entry was truncated before the read began.
  if (fault === null) return;
  if (index > store.appliedIndex && index <= raft.log.unloadedIndex) {
    failNode(node, failure('DISK_FAILED', fault));
    return;
  }
  wake(node, group);
  saving.isWanted = true;
  logReads.retryAt = millis(node.now + node.config.electionTimeoutMs);
}
