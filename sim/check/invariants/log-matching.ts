/**
 * log-matching: logs that share an index and term are identical up to that entry.
 *
 * 1. Each entry, and the term before it, equals the first copy seen on any node. The rest follows
 *    by induction.
 * 2. A store never truncates an entry that it knew to be committed (committed-immutable).
 * 3. Truncated entries never come back from the disk.
 *
 * Entries are compared by identity from the end, so a check costs only what has changed.
 */

import { fromHex } from '../../../src/base/bytes.ts';
import type { LogIndex } from '../../../src/base/units.ts';
import { entryTerm } from '../../../src/core/entry.ts';
import { configurationOf } from '../../../src/core/raft/configurations.ts';
import { comparePositions, readFlushHeader, segmentSalt } from '../../../src/core/wal/flush.ts';
import { readFlushRecords } from '../../../src/core/wal/payload.ts';
import type { WalState } from '../../../src/core/wal/state.ts';
import {
  crcOf,
  type GroupRecord,
  type RecoveredLog,
  type Replica,
  type StoreRecord,
} from '../online/records.ts';
import type { SyncedFile } from '../online/recovery.ts';
import { violate } from '../online/violate.ts';
import { entriesOf } from '../online/whole-log.ts';
import { noteMembers } from './placement.ts';
import { checkBase } from './quorum-overlap.ts';
import { checkUnchanged } from './state-machine-safety.ts';

/** Updates the store's record from its log and checks the new entries. */
export function checkLog(replica: Replica): void {
  const { store, raft } = replica;
  const { log } = raft;
  if (store.seenBase !== log.baseIndex) rebase(replica);
  const { seen } = store;
  const entries = entriesOf(log);
  let agreed = Math.min(seen.length, entries.length);
  while (agreed > 0 && seen[agreed - 1] !== entries[agreed - 1]) agreed--;
  if (agreed < seen.length) forgetFrom(store, agreed);
  checkUnchanged(store);
  for (let at = agreed; at < entries.length; at++) {
    const before = at === 0 ? log.baseTerm : entryTerm(entries[at - 1]!);
    recordEntry(replica, entries[at]!, log.baseIndex + at + 1, before);
  }
}

/** Handles a new log base after compaction or an installed snapshot. */
function rebase({ store, group, raft }: Replica): void {
  const { baseIndex } = raft.log;
  const dropped = baseIndex - store.seenBase;
  if (dropped > 0 && dropped < store.seen.length) {
    store.seen.splice(0, dropped);
    store.seenCrcs.splice(0, dropped);
  } else {
    store.seen = [];
    store.seenCrcs = [];
  }
  store.seenBase = baseIndex;
  const kept = store.seen.length > 0 ? store.configurations : [];
  const above = kept.filter(({ index }) => index > baseIndex);
  const base = group.configurations.findLast(({ index }) => index <= baseIndex);
  store.configurations = base === undefined ? above : [base, ...above];
  if (base !== undefined) checkBase(raft, base.configuration);
}

function forgetFrom(store: StoreRecord, count: number): void {
  const from = store.seenBase + count + 1;
  if (from <= store.commit) violate('committed-immutable', `committed entry ${from} was truncated`);
  store.seen.length = count;
  store.seenCrcs.length = count;
  while ((store.configurations.at(-1)?.index ?? 0) >= from) store.configurations.pop();
}

function recordEntry(replica: Replica, entry: Uint8Array, index: number, before: number): void {
  const { store, group } = replica;
  if (index === 1 && isBeforeBootstrap(replica))
    group.entries.delete(entryKey(1, entryTerm(entry)));
  store.seen.push(entry);
  store.seenCrcs.push(crcOf(entry));
  checkMatching(group, entry, index, before);
  const configuration = configurationOf(entry);
  if (configuration === null) return;
  store.configurations.push({ index: index as LogIndex, configuration });
  noteMembers(replica, configuration, { index, term: entryTerm(entry) });
}

/** Whether entry 1 was never durable anywhere. A node may then bootstrap again with another. */
function isBeforeBootstrap({ stores, store }: Replica): boolean {
  return [...stores.values()].every(
    ({ claimBase, claims, seen, name }) =>
      claimBase + claims.length === 0 && (name === store.name || seen.length === 0),
  );
}

/** More than the entries of any run. Terms take up to 33 bits. */
const INDICES = 2 ** 20;

/** A numeric key avoids building and hashing a string per entry and node. */
const entryKey = (index: number, term: number): number => term * INDICES + index;

function checkMatching(
  group: GroupRecord,
  entry: Uint8Array,
  index: number,
  previousTerm: number,
): void {
  const term = entryTerm(entry);
  const key = entryKey(index, term);
  const crc = crcOf(entry);
  const known = group.entries.get(key);
  if (known === undefined) group.entries.set(key, { crc, previousTerm });
  else if (known.crc !== crc) violate('log-matching', `two entries at ${index} of term ${term}`);
  else if (known.previousTerm !== previousTerm) {
    violate('log-matching', `before entry ${index} of term ${term} logs differ`);
  }
}

/** Checks recovered entries beyond the durable claims: none may follow a different history. */
export function checkUnclaimed(group: GroupRecord, store: StoreRecord, held: RecoveredLog): void {
  const { claimBase, claims } = store;
  const first = Math.max(claimBase + claims.length, held.baseIndex) + 1;
  for (let index = first; index <= held.lastIndex; index++) {
    const term = held.termAt(index);
    const before = held.termAt(index - 1);
    if (term === null || before === null) continue;
    const known = group.entries.get(entryKey(index, term))?.previousTerm ?? before;
    if (known === before && before <= term) continue;
    violate('log-matching', `recovered entry ${index} of term ${term} follows term ${before}`);
  }
}

/** Call while the WAL is running. `end` is the position of its next flush. */
export function checkTruncatedTail(
  files: readonly SyncedFile[],
  { config, segments, end }: WalState,
): void {
  const segment = segments.find(({ sequence }) => sequence === end.sequence);
  const bytes = files.find(({ name }) => name === segment?.file)?.bytes;
  if (bytes === undefined) return;
  const header = readFlushHeader(bytes, end.offset, fromHex(config.storeId), end.sequence);
  if (header === null || comparePositions(header.previousEnd, end) !== 0) return;
  if (readFlushRecords(bytes, header, segmentSalt(config.storeId, end.sequence)) === null) return;
  violate('log-matching', 'a truncated flush is still readable after the end of the WAL');
}
