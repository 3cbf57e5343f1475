/** Why a node is not a serving member of its cluster. */
import { includesMember } from '../../core/members.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Group } from '../../node/group.ts';
import type { NodeState } from '../../node/state.ts';
import { shellWord } from '../../terminal/quoting.ts';

/** The remedy for the warning ADDRESS_OUTDATED. */
export const ADDRESS_REMEDY =
  'Record the address at which the node runs with `kv member move`, or restart it at the recorded one.';

/** Null: it is a member. */
export function standingText({ roster, config }: NodeState): string | null {
  const { id } = config;
  switch (roster.standing) {
    case 'member':
      return null;
    case 'joining': {
      // This node cannot take the command itself, and does not know the members' client ports yet.
      const add = `kv member add ${id} ${shellWord(`${roster.addressOf(id)}`)} --to MEMBER`;
      return `NOT_A_MEMBER: node ${id} waits until it is added, with \`${add}\`. MEMBER is the address of any member`;
    }
    case 'leaving':
      return `NOT_A_MEMBER: node ${id} is being removed from the cluster, and takes no requests`;
    case 'removed':
      return (
        `NOT_A_MEMBER: node ${id} was removed from the cluster, and serves nothing. ` +
        'Stop it. Its id can return with an empty directory and `kv member add`'
      );
  }
}

/** Whether it is a learner for good, and in every group. */
export function isLearnerForGood({ roster, groups, self }: NodeState): boolean {
  const isLearner = ({ raft }: Group): boolean =>
    includesMember(currentConfiguration(raft).learners, self!);
  return groups.length > 0 && roster.wishFor(self!) === 'learner' && groups.every(isLearner);
}
