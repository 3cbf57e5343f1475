/**
 * leader-completeness: a leader holds every entry that was committed in an earlier term.
 *
 * 1. A vote goes only to a log that is at least as up to date as the voter's (§3.6.1).
 * 2. A leader counts replicas only for entries of its own term (§3.6.2).
 * 3. Once an entry is committed, no node without it could be elected. This rule reads the logs in
 *    memory; durable-quorum.ts covers crashes.
 * 4. A node remembers every configuration that a truncation could bring back into force.
 */

import { type LogIndex, NOBODY } from '../../../src/base/units.ts';
import { type Log, lastIndex, lastTerm, termAt } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { isQuorum } from '../online/quorum.ts';
import {
  configurationInForce,
  crcOf,
  type GroupRecord,
  mayVoteFor,
  nameOf,
  type Replica,
  type StoreRecord,
} from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { entriesOf } from '../online/whole-log.ts';

export function checkUpToDate({ store, stores, raft }: Replica, vote: string): void {
  const candidate = stores.get(vote)?.candidacies.get(raft.currentTerm);
  if (vote === store.name || candidate === undefined) return;
  // If this term already had a leader, the log may have grown since the vote.
  if (raft.role !== 'follower' || raft.leader !== NOBODY) return;
  const index = lastIndex(raft.log);
  const term = lastTerm(raft.log);
  if (term === raft.currentTerm) return;
  if (candidate.term > term || (candidate.term === term && candidate.index >= index)) return;
  const logs = `${candidate.index} of ${candidate.term} against ${index} of ${term}`;
  violate('leader-completeness', `a vote for a log that is behind the voter's: ${logs}`);
}

export function checkCompleteness(group: GroupRecord, log: Log, term: number): void {
  for (let index = log.baseIndex + 1; index < group.committed.length; index++) {
    const committedTerm = group.committedTerms[index]!;
    if (committedTerm === 0 || committedTerm >= term) continue;
    const entry = entriesOf(log)[index - log.baseIndex - 1];
    if (entry === undefined || crcOf(entry) !== group.committed[index]) {
      violate('leader-completeness', `the leader of term ${term} lacks entry ${index}`);
    }
  }
}

/** A leader commits entries of older terms only together with one of its own term (§3.6.2). */
export function checkCounted({ store, raft }: Replica): void {
  const { leading, commitIndex, log } = raft;
  const { lastChecked } = store;
  const isSameLeadership = leading !== null && lastChecked.leading === leading;
  lastChecked.leading = leading;
  // An installed snapshot advances the commit index without counting replicas.
  if (!isSameLeadership || commitIndex <= Math.max(store.commit, log.baseIndex)) return;
  const term = termAt(log, commitIndex);
  if (term === raft.currentTerm) return;
  violate('leader-completeness', `entry ${commitIndex} of term ${term} is committed by counting`);
}

/** Committed configurations are exempt, because they are never truncated. */
export function checkConfigurationsKept(
  { commit, configurations }: StoreRecord,
  raft: RaftState,
): void {
  const floor = Math.max(raft.log.baseIndex, commit);
  for (const { index } of configurations) {
    if (index <= floor || raft.configurations.some((known) => known.index === index)) continue;
    const self = `node ${raft.config.self.id}`;
    violate('leader-completeness', `${self} has forgotten the configuration of entry ${index}`);
  }
}

/** Call when a commit is first observed. */
export function checkElectable({ stores, raft }: Replica): void {
  const { commitIndex: index } = raft;
  const term = termAt(raft.log, index)!;
  for (const record of stores.values()) {
    if (record.raft === null || hasEntry(record.raft, index, term)) continue;
    if (!isElectable(record, record.raft, stores)) continue;
    const { id } = record.raft.config.self;
    violate('leader-completeness', `${index} is committed, and node ${id} could lead without it`);
  }
}

const hasEntry = ({ log }: RaftState, index: LogIndex, term: number): boolean =>
  index <= log.baseIndex || termAt(log, index) === term;

function isElectable(record: StoreRecord, raft: RaftState, stores: Replica['stores']): boolean {
  const configuration = configurationInForce(record);
  if (configuration === null || raft.isQuarantined) return false;
  return isQuorum(configuration, (voter) =>
    mayVoteFor(stores.get(nameOf(voter))?.raft ?? null, record),
  );
}
