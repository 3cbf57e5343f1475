/** Chooses the target of a leadership transfer. */

import { isVoter, sameMember } from '../../core/members.ts';
import { currentConfiguration, type Progress } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import type { CommonView } from '../common.ts';
import type { Group } from '../group.ts';

/**
 * Returns the most up-to-date eligible voter. It prefers voters with recent contact: a dead one may
 * have the whole log, but the transfer would time out. Returns null if we do not lead or no other
 * voter is eligible.
 */
export function chooseTransferTarget(
  { now, config }: CommonView,
  group: Group,
  isEligible: (member: Member) => boolean = () => true,
): Progress | null {
  const { leading, config: own } = group.raft;
  if (leading === null) return null;
  const configuration = currentConfiguration(group.raft);
  const voters = leading.progress.filter(
    ({ member }) =>
      !sameMember(member, own.self) && isVoter(configuration, member) && isEligible(member),
  );
  const responsive = voters.filter(
    ({ lastContact }) => now - lastContact <= config.electionTimeoutMs,
  );
  let best: Progress | null = null;
  for (const progress of responsive.length > 0 ? responsive : voters) {
    if (best === null || isBetter(progress, best)) best = progress;
  }
  return best;
}

/** Fewer failed transfers win, because a voter that failed one may be unable to lead. */
const isBetter = (one: Progress, other: Progress): boolean =>
  one.transferAttempts === other.transferAttempts
    ? one.matchIndex > other.matchIndex
    : one.transferAttempts < other.transferAttempts;
