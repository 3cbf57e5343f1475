/**
 * durable-quorum: a committed entry is durable on a quorum.
 *
 * 1. When a node first commits an index, a quorum of its configuration holds the entry durably.
 * 2. A match index never exceeds what the follower holds, or what it acknowledged in this term.
 *    It does not decrease within a term (monotonic). A store whose disk was put back may lack what it
 *    had acknowledged, but only in the terms that it had reached by then.
 * 3. Every entry that a store claimed to be durable survives a restart.
 */
import type { LogIndex } from '../../../src/base/units.ts';
import { entryTerm } from '../../../src/core/entry.ts';
import { termAt } from '../../../src/core/raft/log.ts';
import {
  configurationIndex,
  type LeaderState,
  type RaftState,
} from '../../../src/core/raft/state.ts';
import type { Configuration } from '../../../src/core/types.ts';
import { isQuorum } from '../online/quorum.ts';
import {
  configurationInForce,
  type GroupRecord,
  holds,
  nameOf,
  type RecoveredLog,
  type Replica,
  type StoreRecord,
} from '../online/records.ts';
import { violate } from '../online/violate.ts';

/**
 * Records which entries the store now claims to be durable. Call before checkLog, while the record
 * still holds the log of the previous check.
 */
export function noteClaims({ store, raft }: Replica): void {
  const { log, durableIndex } = raft;
  const { claims } = store;
  const isBaseDurable = log.baseTicket <= raft.durableTicket;
  // The old entries count until the mark of the new base is durable.
  if (isBaseDurable && store.claimBase !== log.baseIndex) {
    claims.splice(0, Math.max(0, log.baseIndex - store.claimBase));
    store.claimBase = log.baseIndex;
  }
  const count = Math.max(0, durableIndex - store.claimBase);
  if (claims.length > count) claims.length = count;
  let index = store.claimBase + claims.length;
  while (index > Math.max(log.baseIndex, store.claimBase)) {
    if (claims.at(-1) === termAt(log, index as LogIndex)) break;
    claims.pop();
    index--;
  }
  for (; index < durableIndex; index++) {
    const term = termOf(store, raft, index + 1);
    // Entries after an installed snapshot can be durable before its mark only if the log already
    // held the entries that the snapshot covers.
    const isCovered = !isBaseDurable && durableIndex > log.baseIndex;
    if (term === null && !isCovered) break;
    claims.push(term ?? ANY_TERM);
  }
}

/** Marks a durable entry whose term is no longer in memory. */
const ANY_TERM = 0;

/** The term of an entry in the log, or of one compacted locally since the last check. */
function termOf(store: StoreRecord, { log }: RaftState, index: number): number | null {
  if (index > log.baseIndex) return termAt(log, index as LogIndex);
  // A local snapshot covers only applied entries, so they were already durable.
  if (index > store.durable) return null;
  const { seen, seenBase } = store;
  const last = seen[log.baseIndex - seenBase - 1];
  if (last === undefined || entryTerm(last) !== log.baseTerm) return null;
  const entry = seen[index - seenBase - 1];
  return entry === undefined ? null : entryTerm(entry);
}

/** A recovered log must hold every entry that the store claimed to be durable. */
export function checkClaims(
  { claimBase, claims, isUnsafe }: StoreRecord,
  held: RecoveredLog,
): void {
  // The `unsafe` level may lose unsynced entries in a power loss.
  if (isUnsafe) return;
  if (held.lastIndex < claimBase) violate('durable-quorum', `the log ends before ${claimBase}`);
  for (let at = 0; at < claims.length; at++) {
    const index = claimBase + 1 + at;
    if (index <= held.baseIndex) continue;
    const term = held.termAt(index);
    if (term === null) violate('durable-quorum', `entry ${index} was durable and is lost`);
    if (claims[at] === ANY_TERM) continue;
    // A newer entry may have replaced it since the last check.
    if (term < claims[at]!) violate('durable-quorum', `entry ${index} reverted to an older term`);
    if (term > claims[at]!) break;
  }
}

/**
 * Call when a commit is first observed. `before` was in force when the turn began. It counts if
 * the turn has committed first, and then started a change.
 */
export function checkDurable({ store, stores, raft }: Replica, before: Configuration | null): void {
  const { commitIndex: index } = raft;
  const term = termAt(raft.log, index)!;
  const configuration = configurationInForce(store);
  if (configuration === null) violate('durable-quorum', `${index} is committed without voters`);
  const isHeldBy = (voters: Configuration): boolean =>
    isQuorum(voters, (voter) => holds(stores.get(nameOf(voter)), index, term));
  const isChanging = before !== null && configurationIndex(raft) > index;
  const isHeld = isHeldBy(configuration) || (isChanging && isHeldBy(before));
  if (!isHeld) violate('durable-quorum', `no quorum holds entry ${index} of term ${term}`);
}

function matchesIn({ matches }: GroupRecord, leadership: LeaderState): Map<string, number> {
  let known = matches.get(leadership);
  if (known === undefined) {
    known = new Map();
    matches.set(leadership, known);
  }
  return known;
}

/** Forgets the match index of removed members. They may rejoin with a shorter log. */
function forgetRemoved(group: GroupRecord, leading: LeaderState): void {
  group.progressSeen.add(leading.progress);
  const matches = matchesIn(group, leading);
  const names = new Set(leading.progress.map(({ member }) => nameOf(member)));
  for (const name of matches.keys()) if (!names.has(name)) matches.delete(name);
}

/** Checks a leader's match indices against what the followers acknowledged and hold. */
export function checkMatches({ group, store, stores, raft }: Replica): void {
  const { leading, log } = raft;
  store.isUnsafe = raft.kept === 'unsafe';
  store.wasUnsafe ||= raft.durability === 'unsafe';
  if (leading === null) return;
  if (!group.progressSeen.has(leading.progress)) forgetRemoved(group, leading);
  for (const progress of leading.progress) {
    const { member, matchIndex } = progress;
    if (group.matchesSeen.get(progress) === matchIndex) continue;
    group.matchesSeen.set(progress, matchIndex);
    const name = nameOf(member);
    const matches = matchesIn(group, leading);
    const known = matches.get(name) ?? 0;
    if (matchIndex === known) continue;
    const other = stores.get(name);
    const wasPutBack = raft.currentTerm <= (other?.putBackInTerm ?? 0);
    const isForgotten = matchIndex === 0 && (store.wasUnsafe || wasPutBack);
    if (matchIndex < known && !isForgotten)
      violate('monotonic', `the match index of node ${member.id} decreased`);
    matches.set(name, matchIndex);
    const acknowledged = group.acknowledged.get(`${raft.currentTerm} ${store.name} ${name}`) ?? 0;
    if (matchIndex > acknowledged && name !== store.name) {
      violate(
        'durable-quorum',
        `node ${member.id} acknowledged ${acknowledged} in this term, not ${matchIndex}`,
      );
    }
    const term = termAt(log, matchIndex);
    // A store in a later term may have truncated the entry.
    if (name === store.name || term === null || (other?.term ?? 0) > raft.currentTerm) continue;
    if (!wasPutBack && !holds(other, matchIndex, term)) {
      violate(
        'durable-quorum',
        `node ${member.id} lacks the entry at its match index ${matchIndex}`,
      );
    }
  }
}
