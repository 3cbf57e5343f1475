/**
 * linearizable: a permit, a mandate or a ticket is right for every read that the reader could run
 * under it, whether or not a client sends one.
 *
 * 1. Until a permit ends, its node is a quorum by itself, or holds a read lease that the settings allow.
 * 2. Any set of nodes that confirms a round under a leader's mandate is a quorum.
 * 3. A horizon is at least the log time at which a read runs. For a permit or a mandate, the latest
 *    such time is its last millisecond, with the wall clock as far ahead as the reader accepts.
 */
import { millis } from '../../../src/base/units.ts';
import { sameMember } from '../../../src/core/members.ts';
import { holdsLease } from '../../../src/core/raft/lease.ts';
import { currentConfiguration, type RaftState } from '../../../src/core/raft/state.ts';
import { nextStamp } from '../../../src/core/raft/time.ts';
import { type Group, isTied } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { Mandate, Quorum } from '../../../src/ports/mandate.ts';
import type { Permit } from '../../../src/ports/reader.ts';
import { CLOCKS_APART_MS_MAX } from '../../world/reader-rounds.ts';
import { isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';

function wrong({ config }: RaftState, what: string): never {
  violate('linearizable', `node ${config.self.id} ${what}`);
}

/** Runs when a permit is published. */
export function checkPermitGrounds({ raft, store }: Group, permit: Permit): void {
  const { end, wallOffset, horizon } = permit;
  if (end === 0) return;
  if (raft.leading === null || store.appliedIndex < raft.leading.noopIndex) {
    wrong(raft, 'has a permit before it has applied a no-op of its own');
  }
  const last = millis(end - 1);
  const isAlone = isQuorum(currentConfiguration(raft), (it) => sameMember(it, raft.config.self));
  if (!isAlone && !(store.settings!.readLeases && holdsLease(raft, last + wallOffset, last))) {
    wrong(raft, 'has a permit that no read lease covers');
  }
  const shortMs = lastStamp(raft, permit) - horizon;
  if (shortMs > 0) wrong(raft, `has a permit whose horizon is ${shortMs} ms short`);
}

function lastStamp(raft: RaftState, { end, wallOffset }: Mandate | Permit): number {
  const last = millis(end - 1);
  return nextStamp(raft, raft.leading!, last + wallOffset + CLOCKS_APART_MS_MAX, last);
}

/** Runs when a leader's mandate is given or extended. */
export function checkMandateStamp(raft: RaftState, mandate: Mandate): void {
  const shortMs = lastStamp(raft, mandate) - (mandate.end - 1 + mandate.stampOffset);
  if (shortMs > 0) wrong(raft, `has a mandate whose stamps are ${shortMs} ms short`);
}

/** Runs after each turn that leaves a leader's mandate. */
export function checkMandateQuorum(group: Group, { peers, needed }: Quorum): void {
  const { raft } = group;
  if (isTied(group)) wrong(raft, 'confirms reads although no state has a majority');
  const { voters, outgoing } = currentConfiguration(raft);
  const asked = peers.filter(({ isVoter }) => isVoter).map(({ address }) => address.to);
  for (const half of outgoing.length === 0 ? [voters] : [voters, outgoing]) {
    const isIn = (id: number): boolean => half.some((voter) => voter.id === id);
    // In the worst case, the peers without a vote in this half answer first.
    const others = Math.max(0, needed - asked.filter((id) => !isIn(id)).length);
    const votes = others + Number(isIn(raft.config.self.id));
    if (2 * votes > half.length) continue;
    wrong(raft, `has a mandate under which ${votes} of ${half.length} voters confirm a read`);
  }
}

/** The log time of a leader at the end of a turn, linked to the next such turn of any leader. */
export interface LeaderTurn {
  readonly stamp: number;
  next: LeaderTurn | null;
}

/**
 * A ticket has the stamp of some leader's turn after its reads arrived. Log time is an estimate that
 * can step back until an entry records it, so only the lowest of those stamps is certain.
 */
export class LeaderTurns {
  last: LeaderTurn = { stamp: 0, next: null };
  readonly #leading = new WeakSet<RaftState>();

  afterTurn({ wall, now }: NodeState, raft: RaftState): void {
    const { leading } = raft;
    if (leading !== null) this.#leading.add(raft);
    else if (!this.#leading.delete(raft)) return;
    // A leader may have given a stamp in the turn in which it stepped down.
    const turn = { stamp: leading === null ? 0 : nextStamp(raft, leading, wall, now), next: null };
    this.last.next = turn;
    this.last = turn;
  }
}

/** `since` was the last turn of a leader when the read arrived. */
export function checkTicketHorizon(node: NodeState, since: LeaderTurn, horizon: number): void {
  const { raft } = node.groups[0]!;
  // The leader's current turn is not in the list yet.
  let lowest = raft.leading === null ? null : nextStamp(raft, raft.leading, node.wall, node.now);
  for (let turn = since.next; turn !== null; turn = turn.next) {
    lowest = Math.min(lowest ?? turn.stamp, turn.stamp);
  }
  if (lowest === null || horizon >= lowest) return;
  wrong(raft, `reads under a ticket whose horizon is ${lowest - horizon} ms short`);
}
