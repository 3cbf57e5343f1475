/**
 * state-machine-safety: all nodes commit the same entry at an index, and its bytes do not change
 * in memory before it is applied.
 */

import type { LogIndex } from '../../../src/base/units.ts';
import { configurationOf } from '../../../src/core/raft/configurations.ts';
import { crcOf, type GroupRecord, type Replica, type StoreRecord } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { entriesOf } from '../online/whole-log.ts';
import { checkCounted } from './leader-completeness.ts';

/** Records committed entries. Returns true if this node is the first to commit an index. */
export function checkCommitted(replica: Replica): boolean {
  const { group, store, raft } = replica;
  const { commitIndex, log } = raft;
  checkCounted(replica);
  const newest = group.committed.length - 1;
  for (let index = Math.max(log.baseIndex, store.commit) + 1; index <= commitIndex; index++) {
    noteCommitted(group, index, entriesOf(log)[index - log.baseIndex - 1]!, raft.currentTerm);
  }
  return commitIndex > newest && commitIndex > log.baseIndex;
}

function noteCommitted(group: GroupRecord, index: number, entry: Uint8Array, term: number): void {
  const crc = crcOf(entry);
  const { committed, committedTerms } = group;
  const known = committed[index] ?? 0;
  if (known === crc) return;
  if (known !== 0) violate('state-machine-safety', `two entries are committed at ${index}`);
  while (committed.length <= index) {
    committed.push(0);
    committedTerms.push(0);
  }
  committed[index] = crc;
  committedTerms[index] = term;
  group.reference.committed(index, entry);
  const configuration = configurationOf(entry);
  if (configuration === null) return;
  group.configurations.push({ index: index as LogIndex, configuration });
  group.configurations.sort((left, right) => left.index - right.index);
}

const WATCHED_ENTRIES = 8;

/** Checks the newest entries, which may still have to be sent, written or applied. */
export function checkUnchanged({ seen, seenCrcs, seenBase }: StoreRecord): void {
  for (let at = Math.max(0, seen.length - WATCHED_ENTRIES); at < seen.length; at++) {
    if (crcOf(seen[at]!) === seenCrcs[at]) continue;
    violate('state-machine-safety', `entry ${seenBase + at + 1} has changed in memory`);
  }
}
