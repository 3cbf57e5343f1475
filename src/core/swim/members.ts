/**
 * The member table, and the rule for merging a claim into it.
 *
 * 1. A claim is accepted exactly when its (incarnation, rank) is above the current record's, with
 *    alive < suspect < dead < left. So the table is a join semilattice: members that received the
 *    same claims have the same records, regardless of order and duplicates.
 *    - alive needs a higher incarnation to override anything;
 *    - suspect, dead and left override alive at the same incarnation;
 *    - dead needs at least the current incarnation. The paper lets "confirm" override
 *      everything, but then a stale claim would kill a member that has returned.
 * 2. Only `alive` above incarnation 0 adds an unknown member. A late suspicion about a forgotten
 *    member does not, nor does an entry of another node's address list.
 * 3. An id stays bound to its address while the member is live, and for a grace period after it
 *    dies. A member that left may rejoin from any address at once. An address list binds no id.
 * 4. Dead and left records stay as tombstones, so old gossip cannot revive them. Tombstones expire.
 *    A full table evicts the oldest one early.
 * 5. Once the host has named the members, no claim adds another, and rule 3 ends: the host then
 *    decides where an id is.
 */
import { assert } from '../../base/assert.ts';
import { nextBelow } from '../../base/prng.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import { spread } from './gossip.ts';
import type { Peer, SwimOut, SwimState, Update } from './state.ts';
import { changeOf, isLive, liveCount, type Member, type MemberState } from './state.ts';
import { armSuspicion, confirmSuspicion } from './suspicion.ts';

export const RANK: Readonly<Record<MemberState, number>> = {
  alive: 0,
  suspect: 1,
  dead: 2,
  left: 3,
};

/** Rule 1. */
export function supersedes(claim: Update, held: Member): boolean {
  if (claim.incarnation !== held.incarnation) return claim.incarnation > held.incarnation;
  return RANK[claim.state] > RANK[held.state];
}

/** Merges a claim about another member. If the record changes, broadcasts it and returns true. */
export function learn(state: SwimState, claim: Update, now: number, out: SwimOut): boolean {
  assert(claim.id !== state.config.id, 'internal', 'our own record is not learned');
  const held = state.members.get(claim.id);
  if (held === undefined) {
    if (isStranger(state, claim.id)) return false;
    if (!introduces(claim) || !admit(state, claim, now, out)) return false;
  } else {
    if (!supersedes(claim, held)) {
      if (confirms(state, claim, held, now)) spread(state, claim.id);
      return false;
    }
    if (!mayHoldAddress(state, claim, held, now)) {
      state.counters.addressConflicts++;
      return false;
    }
    overwrite(state, held, claim, now);
  }
  if (claim.state === 'suspect') armSuspicion(state, claim, now);
  spread(state, claim.id);
  out.changes.push(changeOf(claim));
  return true;
}

function confirms(state: SwimState, claim: Update, held: Member, now: number): boolean {
  if (claim.state !== 'suspect' || held.state !== 'suspect') return false;
  return confirmSuspicion(state, claim, now);
}

/** Rule 2. */
const introduces = (claim: Update): boolean => claim.state === 'alive' && claim.incarnation > 0;

/** Rule 3. */
export function mayHoldAddress(
  state: SwimState,
  claim: Update,
  held: Member,
  now: number,
): boolean {
  if (claim.address === held.address || held.incarnation === 0) return true;
  if (state.isClosed) return true;
  if (held.state === 'left') return true;
  return held.state === 'dead' && now - held.sinceMs >= state.config.reclaimAfterMs;
}

export const isStranger = ({ isClosed, peers }: SwimState, id: NodeId): boolean =>
  isClosed && !peers.has(id);

/** Rule 5. A new member counts as alive until a probe fails. */
export function setMembers(
  state: SwimState,
  peers: readonly Peer[],
  now: number,
  out: SwimOut,
): void {
  state.isClosed = true;
  state.peers.clear();
  for (const { id, address } of peers) if (id !== state.config.id) state.peers.set(id, address);
  for (const member of membersWhere(state, ({ id }) => !state.peers.has(id))) {
    if (isLive(member.state)) quitRound(state, member.id);
    member.state = 'left';
    forget(state, member, out);
  }
  for (const { id, address } of peers) {
    if (id === state.config.id || state.members.has(id)) continue;
    admit(state, { id, address, state: 'alive', incarnation: 0, accuser: NOBODY }, now, out);
  }
}

/** Adds an unknown member, unless the table is full of live members. */
function admit(state: SwimState, claim: Update, now: number, out: SwimOut): boolean {
  if (state.members.size >= state.config.membersMax) {
    const oldest = oldestTombstone(state);
    if (oldest === null) {
      state.counters.tableFull++;
      return false;
    }
    forget(state, oldest, out);
  }
  const member: Member = {
    id: claim.id,
    address: claim.address,
    state: claim.state,
    incarnation: claim.incarnation,
    sinceMs: now,
    probeByPeriod: 0,
  };
  state.members.set(claim.id, member);
  enterRound(state, member);
  return true;
}

function overwrite(state: SwimState, member: Member, claim: Update, now: number): void {
  const rises = claim.incarnation > member.incarnation;
  const worsens = RANK[claim.state] > RANK[member.state];
  assert(rises || worsens, 'swim-incarnation', 'a record went back');
  assert(rises || claim.incarnation === member.incarnation, 'swim-incarnation', 'a stale claim');
  const wasLive = isLive(member.state);
  // A dead claim at a higher incarnation restarts the tombstone's timer.
  member.sinceMs = now;
  member.state = claim.state;
  member.incarnation = claim.incarnation;
  member.address = claim.address;
  if (wasLive && !isLive(claim.state)) quitRound(state, member.id);
  if (!wasLive && isLive(claim.state)) enterRound(state, member);
}

/** Inserts a member at a random position in the round, so the probe order is unpredictable. */
function enterRound(state: SwimState, member: Member): void {
  const place = nextBelow(state.prng, state.round.length + 1);
  state.round.splice(place, 0, member.id);
  // If inserted before the cursor, it is probed in the next round.
  if (place < state.cursor) state.cursor++;
  // The new member may delay each other member by one period in this round and one in the next.
  for (const id of state.round) state.members.get(id)!.probeByPeriod += 2;
  member.probeByPeriod = state.period + 2 * liveCount(state);
}

function quitRound(state: SwimState, id: NodeId): void {
  const place = state.round.indexOf(id);
  assert(place >= 0, 'swim-bounds', 'a live member was not in the round');
  state.round.splice(place, 1);
  if (place < state.cursor) state.cursor--;
}

function oldestTombstone(state: SwimState): Member | null {
  const tombstones = membersWhere(state, (member) => !isLive(member.state));
  let oldest: Member | null = null;
  for (const member of tombstones) {
    if (oldest === null || member.sinceMs < oldest.sinceMs) oldest = member;
  }
  return oldest;
}

/** Removes expired tombstones. */
export function forgetExpired(state: SwimState, now: number, out: SwimOut): void {
  const { forgetAfterMs } = state.config;
  const expired = membersWhere(state, (member) => {
    const isDown = member.state === 'dead' || member.state === 'left';
    return isDown && now - member.sinceMs >= forgetAfterMs;
  });
  for (const member of expired) forget(state, member, out);
}

function forget(state: SwimState, member: Member, out: SwimOut): void {
  assert(!isLive(member.state), 'swim-accuracy', 'a live member is forgotten');
  state.members.delete(member.id);
  state.broadcasts.delete(member.id);
  state.suspicions.delete(member.id);
  const { id, incarnation, address } = member;
  out.changes.push({ id, state: 'forgotten', incarnation, address });
}

/** Matching members sorted by id, because the table's own order depends on insertion. */
export function membersWhere(state: SwimState, isWanted: (member: Member) => boolean): Member[] {
  const wanted: Member[] = [];
  for (const member of state.members.values()) if (isWanted(member)) wanted.push(member);
  return wanted.sort((left, right) => left.id - right.id);
}
