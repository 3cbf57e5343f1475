/**
 * Moves log entries out of memory, and back from disk for those who wait for them.
 *
 *   unload.ts       which entries leave memory
 *   reads.ts        reading, and what a failure means
 *   read-ahead.ts   reading for the store
 *
 * Each turn finds the needed reads from the state alone, so no request can be lost.
 */
import { wantedFromDisk } from '../../core/raft/replicate.ts';
import type { Progress } from '../../core/raft/state.ts';
import { findGroup, requestHousekeeping } from '../common.ts';
import type { Group } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { readAhead } from './read-ahead.ts';
import { deliverReads, readUnloaded } from './reads.ts';
import { unloadEntries } from './unload.ts';
import type { EntriesView } from './view.ts';

/** Entries are unloaded each time that this fraction of their limit has been appended. */
const UNLOADS_PER_LIMIT = 8;

/** Hands out what the disk has read. The next reads then run while the turn applies these entries. */
export function takeReads(node: EntriesView): void {
  // A failed read asks for a snapshot.
  requestHousekeeping(node);
  deliverReads(node);
  if (node.phase === 'serving') readAhead(node);
}

export function moveEntries(node: EntriesView): void {
  if (node.phase !== 'serving') return;
  const { entries, config } = node;
  const hasGrown = node.appendedBytes * UNLOADS_PER_LIMIT > config.entryMemoryBytes;
  if (hasGrown || node.now >= entries.unloadAt) unloadEntries(node);
  let isAnyBehind = false;
  for (const group of node.awake) {
    const {
      log,
      leading,
      config: { self },
    } = group.raft;
    isAnyBehind ||= group.store.appliedIndex < log.unloadedIndex || group.logReads.ahead.length > 0;
    if (leading === null) continue;
    for (const progress of leading.progress) {
      if (progress.nextIndex > log.unloadedIndex || progress.member.store === self.store) continue;
      readForMember(node, group, progress);
    }
  }
  if (isAnyBehind) readAhead(node);
}

function readForMember(node: EntriesView, group: Group, progress: Progress): void {
  const { member, nextIndex: first } = progress;
  const { members, retryAt } = group.logReads;
  if (members.has(member.store) || node.now < retryAt) return;
  const wanted = wantedFromDisk(group.raft, progress);
  if (wanted === null) return;
  members.add(member.store);
  readUnloaded(node, group, { first, ...wanted }, (entries) => {
    members.delete(member.store);
    if (findGroup(node, group.id) !== group) return;
    stepRaft(node, group, { kind: 'entries-read', member, entries });
  });
}
