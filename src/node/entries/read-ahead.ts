/**
 * Reads the committed entries that a store has yet to apply, and that are only on disk. That is the
 * whole log after a start, and the backlog of a replica that has fallen far behind.
 *
 * 1. The next read runs while the store applies the last one.
 * 2. The groups share the limit. A single entry may exceed a share, and then other groups wait.
 * 3. An entry is checked against the log just before it is applied.
 */
import { assert } from '../../base/assert.ts';
import { logIndex } from '../../base/units.ts';
import { bytesBetween, isInLog } from '../../core/raft/log.ts';
import { findGroup, wake } from '../common.ts';
import type { Group } from '../group.ts';
import { readUnloaded } from './reads.ts';
import type { EntriesView } from './view.ts';

/** The entries that wait, and the reads that run, take about as much as this many full reads. */
const READS_AHEAD = 4;

/** The unloaded entry that the store must apply next, or null if it has not been read yet. */
export function nextFromDisk({ logReads: { ahead }, raft, store }: Group): Uint8Array | null {
  for (; ahead.length > 0; ahead.shift()) {
    const { first, entries } = ahead[0]!;
    const entry = entries[store.appliedIndex + 1 - first];
    if (entry !== undefined && isInLog(raft.log, entry)) return entry;
  }
  return null;
}

/** The memory that is set aside for the group's batches and its running read. */
export const aheadBytes = ({ logReads: reads }: Group): number =>
  reads.ahead.reduce((sum, { bytes }) => sum + bytes, reads.awaitedBytes);

/** Starts a read for each group that needs one, beginning with another group each time. */
export function readAhead(node: EntriesView): void {
  const { awake, config, entries } = node;
  let freeBytes = READS_AHEAD * config.entryReadBytesMax;
  for (const group of awake) {
    if (!isBehind(group) || nextFromDisk(group) === null) group.logReads.ahead.length = 0;
    freeBytes -= aheadBytes(group);
  }
  const behind = awake.filter(isBehind);
  const shareBytes = Math.ceil(config.entryReadBytesMax / behind.length);
  const start = entries.nextReadId;
  for (let n = 0; n < behind.length && freeBytes > 0; n++) {
    const group = behind[(start + n) % behind.length]!;
    if (group.logReads.awaitedBytes > 0 || group.logReads.ahead.length > 1) continue;
    readNext(node, group, shareBytes);
    freeBytes -= group.logReads.awaitedBytes;
  }
}

const lastToRead = ({ applyThrough, raft }: Group): number =>
  Math.min(applyThrough, raft.log.unloadedIndex);

const isBehind = (group: Group): boolean =>
  group.rebuild === null && group.store.appliedIndex < lastToRead(group);

function readNext(node: EntriesView, group: Group, bytes: number): void {
  const { logReads: reads, store, raft } = group;
  const [batch] = reads.ahead;
  const after =
    batch === undefined ? store.appliedIndex : logIndex(batch.first + batch.entries.length - 1);
  const range = { first: logIndex(after + 1), entries: lastToRead(group) - after, bytes };
  if (range.entries <= 0) return;
  assert(
    after >= raft.log.baseIndex,
    'state-machine-safety',
    'the store is older than the start of its log',
  );
  reads.awaitedBytes = Math.max(bytes, bytesBetween(raft.log, after, range.first));
  readUnloaded(node, group, range, (entries) => {
    reads.ahead.push({ first: range.first, entries, bytes: reads.awaitedBytes });
    reads.awaitedBytes = 0;
    if (findGroup(node, group.id) === group) wake(node, group);
  });
}
