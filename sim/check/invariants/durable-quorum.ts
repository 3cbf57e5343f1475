/**
 * durable-quorum: a committed entry is durable on a quorum.
 *
 * 1. When a node first commits an index, a quorum of its configuration holds the entry durably.
 * 2. A match index never exceeds what the follower holds, or what it acknowledged in this term.
 *    It does not decrease within a term (monotonic).
 * 3. Every entry that a store claimed to be durable survives a restart.
 */
import type { LogIndex } from '../../../src/base/units.ts';
import { entryTerm } from '../../../src/core/entry.ts';
import { entryAt, termAt } from '../../../src/core/raft/log.ts';
import type { LeaderState, RaftState } from '../../../src/core/raft/state.ts';
import { isQuorum } from '../online/quorum.ts';
import {
  configurationInForce,
  type GroupRecord,
  type Held,
  holds,
  nameOf,
  type Scene,
  type StoreRecord,
} from '../online/records.ts';
import { violate } from '../online/violate.ts';

/**
 * What the store says is durable now: the record follows its log, from the end. To be called while
 * the record still shows the log of the last look.
 */
export function noteClaims({ store, raft }: Scene): void {
  const { log, durableIndex } = raft;
  const { claims } = store;
  const isBaseDurable = log.baseTicket <= raft.durableTicket;
  // Until the mark of a new base is durable, what was there before stands for it.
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
    // Behind a leader's snapshot that is not durable yet: its log held what the snapshot covers, or
    // nothing behind that could be durable before the mark is.
    const isCovered = !isBaseDurable && durableIndex > log.baseIndex;
    if (term === null && !isCovered) break;
    claims.push(term ?? ANY_TERM);
  }
}

/** Of an entry that is durable in whatever form: memory does not tell any more which it is. */
const ANY_TERM = 0;

/** Of an entry that the log holds, or has given up for a snapshot of its own since the last look. */
function termOf(store: StoreRecord, { log }: RaftState, index: number): number | null {
  if (index > log.baseIndex) return termAt(log, index as LogIndex);
  // What a snapshot of its own covers has been applied, so it was durable before.
  if (index > store.durable) return null;
  const { seen, seenBase } = store;
  const last = seen[log.baseIndex - seenBase - 1];
  if (last === undefined || entryTerm(last) !== log.baseTerm) return null;
  const entry = seen[index - seenBase - 1];
  return entry === undefined ? null : entryTerm(entry);
}

/** What was found of a store must hold what it had claimed to hold. */
export function checkClaims({ claimBase, claims, isUnsafe }: StoreRecord, held: Held): void {
  // What is not synced may go with the power, and is said to.
  if (isUnsafe) return;
  if (held.lastIndex < claimBase) violate('durable-quorum', `nothing is left up to ${claimBase}`);
  for (let at = 0; at < claims.length; at++) {
    const index = claimBase + 1 + at;
    if (index <= held.baseIndex) continue;
    const term = held.termAt(index);
    if (term === null) violate('durable-quorum', `entry ${index} was durable and is lost`);
    if (claims[at] === ANY_TERM) continue;
    // A newer entry may have replaced it since the last look.
    if (term < claims[at]!) violate('durable-quorum', `entry ${index} went back in time`);
    if (term > claims[at]!) break;
  }
}

/** To be called when a commit is first seen. */
export function checkDurable({ store, stores, raft }: Scene): void {
  const { commitIndex: index } = raft;
  const term = entryTerm(entryAt(raft.log, index));
  const configuration = configurationInForce(store);
  if (configuration === null) violate('durable-quorum', `${index} is committed by nobody`);
  const isHeld = isQuorum(configuration, (voter) => holds(stores.get(nameOf(voter)), index, term));
  if (!isHeld) violate('durable-quorum', `no quorum holds entry ${index} of term ${term}`);
}

function matchesIn({ matches }: GroupRecord, office: LeaderState): Map<string, number> {
  let known = matches.get(office);
  if (known === undefined) {
    known = new Map();
    matches.set(office, known);
  }
  return known;
}

/** Of a member that has left nothing counts any more: it may come back with less. */
function forgetGone(group: GroupRecord, leading: LeaderState): void {
  group.rowsSeen.add(leading.progress);
  const matches = matchesIn(group, leading);
  const names = new Set(leading.progress.map(({ member }) => nameOf(member)));
  for (const name of matches.keys()) if (!names.has(name)) matches.delete(name);
}

/** What the leader takes the others to hold. */
export function checkMatches({ group, store, stores, raft }: Scene): void {
  const { leading, log } = raft;
  store.isUnsafe = raft.kept === 'unsafe';
  store.wasUnsafe ||= raft.durability === 'unsafe';
  if (leading === null) return;
  if (!group.rowsSeen.has(leading.progress)) forgetGone(group, leading);
  for (const progress of leading.progress) {
    const { member, matchIndex } = progress;
    if (group.matchesSeen.get(progress) === matchIndex) continue;
    group.matchesSeen.set(progress, matchIndex);
    const name = nameOf(member);
    const matches = matchesIn(group, leading);
    const known = matches.get(name) ?? 0;
    if (matchIndex === known) continue;
    const isForgotten = matchIndex === 0 && store.wasUnsafe;
    if (matchIndex < known && !isForgotten)
      violate('monotonic', `the match of node ${member.id} fell`);
    matches.set(name, matchIndex);
    const told = group.acknowledged.get(`${raft.currentTerm} ${store.name} ${name}`) ?? 0;
    if (matchIndex > told && name !== store.name) {
      violate(
        'durable-quorum',
        `node ${member.id} acknowledged ${told} in this term, not ${matchIndex}`,
      );
    }
    const other = stores.get(name);
    const term = termAt(log, matchIndex);
    // A store that serves a later term may have given up what it held.
    if (name === store.name || term === null || (other?.term ?? 0) > raft.currentTerm) continue;
    if (!holds(other, matchIndex, term)) {
      violate('durable-quorum', `node ${member.id} is taken to hold entry ${matchIndex}`);
    }
  }
}
