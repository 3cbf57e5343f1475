/** Quorums as the thesis defines them (§4.3), independent of the code under test. */
import { sameMember } from '../../../src/core/members.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';

export function isQuorum(
  { voters, outgoing }: Configuration,
  holds: (member: Member) => boolean,
): boolean {
  return isMajority(voters, holds) && (outgoing.length === 0 || isMajority(outgoing, holds));
}

/** Whether the member's vote counts in either half. */
export const hasVote = ({ voters, outgoing }: Configuration, member: Member): boolean =>
  voters.some((voter) => sameMember(voter, member)) ||
  outgoing.some((voter) => sameMember(voter, member));

/** All members that receive the log. A voter in both halves appears twice. */
export const membersOf = ({ voters, outgoing, learners }: Configuration): readonly Member[] => [
  ...voters,
  ...outgoing,
  ...learners,
];

function isMajority(voters: readonly Member[], holds: (member: Member) => boolean): boolean {
  return voters.filter(holds).length * 2 > voters.length;
}
