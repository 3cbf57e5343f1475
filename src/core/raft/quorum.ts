/**
 * Majorities, in one configuration or in two at once (thesis §4.3).
 *
 * A joint configuration decides only what a majority of each half decides. Learners never count.
 */
import type { LogIndex } from '../../base/units.ts';
import type { Configuration, Member } from '../types.ts';

export const majorityOf = (count: number): number => Math.floor(count / 2) + 1;

/** `context` spares the frequent callers a closure. */
type Ask<Answer, Context> = (member: Member, context: Context) => Answer;

function hasMajority<Context>(
  voters: readonly Member[],
  holds: Ask<boolean, Context>,
  context: Context,
): boolean {
  if (voters.length === 0) return false;
  let count = 0;
  for (const voter of voters) if (holds(voter, context)) count++;
  return count >= majorityOf(voters.length);
}

/** Whether the members that satisfy `holds` form a quorum. An empty set never does. */
export function hasQuorum<Context = undefined>(
  { voters, outgoing }: Configuration,
  holds: Ask<boolean, Context>,
  context?: Context,
): boolean {
  if (!hasMajority(voters, holds, context!)) return false;
  return outgoing.length === 0 || hasMajority(outgoing, holds, context!);
}

/** Whether an election with these denials can no longer be won. */
export function isLost(configuration: Configuration, denies: (member: Member) => boolean): boolean {
  return !hasQuorum(configuration, (member) => !denies(member));
}

/** Scratch: the voters' indexes, highest first. `sort` would allocate about 1 KB. */
const sorted: LogIndex[] = [];

function majorityIndex<Context>(
  voters: readonly Member[],
  indexOf: Ask<LogIndex, Context>,
  context: Context,
): LogIndex {
  if (voters.length === 0) return 0 as LogIndex;
  for (let count = 0; count < voters.length; count++) {
    const index = indexOf(voters[count]!, context);
    let at = count;
    for (; at > 0 && sorted[at - 1]! < index; at--) sorted[at] = sorted[at - 1]!;
    sorted[at] = index;
  }
  return sorted[majorityOf(voters.length) - 1]!;
}

/** The largest value that a quorum has reached. */
export function quorumIndex<Context = undefined>(
  configuration: Configuration,
  indexOf: Ask<LogIndex, Context>,
  context?: Context,
): LogIndex {
  const incoming = majorityIndex(configuration.voters, indexOf, context!);
  if (configuration.outgoing.length === 0) return incoming;
  return Math.min(incoming, majorityIndex(configuration.outgoing, indexOf, context!)) as LogIndex;
}
