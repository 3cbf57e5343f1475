/**
 * Transfers leadership so that Redis clients see no error (ADR 0083).
 *
 * 1. Their new requests wait from the start: here (routing/route-requests.ts), or at the node that forwards
 *    them (forwarding/leader.ts).
 * 2. The leader first *drains*: it answers the requests that it has accepted. Once it has stepped
 *    down it cannot confirm their reads, and no other node can run a read that a write has overtaken.
 * 3. Raft's transfer starts after that, or after an election timeout.
 */

import { millis } from '../../base/units.ts';
import { isVoter } from '../../core/members.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import { requestHousekeeping } from '../common.ts';
import { type Drain, type Group, isDraining } from '../group.ts';
import { proposeGroup } from '../proposals/propose.ts';
import type { ProposingView } from '../proposals/view.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { LeadershipView } from './view.ts';

export function transferLeadership(node: ProposingView, group: Group, target: Member): void {
  // These requests are accepted already.
  proposeGroup(node, group);
  requestHousekeeping(node);
  const { raft, readRounds } = group;
  group.drain = isDraining(group)
    ? { ...group.drain!, target }
    : {
        target,
        term: raft.currentTerm,
        lastIndex: lastIndex(raft.log),
        nextRound: readRounds.nextId,
        until: millis(node.now + node.config.electionTimeoutMs),
      };
  continueTransfer(node, group, group.drain);
}

/** Transfers leadership without draining, for a leader that cannot answer what it has accepted. */
export function transferAtOnce(node: ProposingView, group: Group, target: Member): void {
  proposeGroup(node, group);
  group.drain = null;
  stepRaft(node, group, { kind: 'transfer', target });
}

/** Every turn, while a group drains. A group with open requests is awake, and its heartbeats cause turns. */
export function continueTransfers(node: LeadershipView): void {
  for (const group of node.awake) {
    if (group.drain !== null) continueTransfer(node, group, group.drain);
  }
}

function continueTransfer(node: ProposingView, group: Group, drain: Drain): void {
  // The target may have lost its vote meanwhile (seed 146).
  const isPossible = isVoter(currentConfiguration(group.raft), drain.target);
  if (!isDraining(group) || !isPossible) group.drain = null;
  else if (node.now >= drain.until || isDrained(group, drain)) {
    transferAtOnce(node, group, drain.target);
  }
}

/** Later requests do not count. They are from clients that retry by themselves, and may never end. */
function isDrained({ proposals, readRounds }: Group, drain: Drain): boolean {
  const { requested, safe, expiring } = readRounds;
  return (
    proposals.waiting.every(({ index }) => index > drain.lastIndex) &&
    requested.every(({ id }) => id >= drain.nextRound) &&
    [...safe, ...expiring].every(({ arrival }) => arrival.lastIndex > drain.lastIndex)
  );
}

/** Where the running transfer goes. Null: there is none. */
export const transferTarget = (group: Group): Member | null =>
  isDraining(group) ? group.drain!.target : (group.raft.leading?.transfer?.target ?? null);
