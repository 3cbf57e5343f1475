/** Why a node is not a serving member of its cluster. */

import { NOBODY, type NodeId } from '../../base/units.ts';
import { includesMember } from '../../core/members.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Group } from '../../node/group.ts';
import { claimant, foreignCaller, suspectedPeers } from '../../node/membership/callers.ts';
import type { CallersView } from '../../node/membership/view.ts';
import { shellWord } from '../../terminal/quoting.ts';

/** The remedy for the warning ADDRESS_OUTDATED. */
export const ADDRESS_REMEDY =
  'Record the address at which the node runs with `kv member move`, or restart it at the recorded one.';

const HOW_TO_RETURN =
  "`--join MEMBER` and the members' flags for TLS or an admin's login (docs/operate/members.md#replace-a-node)";
const HOW_TO_SEPARATE = 'stop the callers or remove this node there, and then restart it';

const callersText = (ids: readonly NodeId[]): string =>
  ids.map((id) => (id === NOBODY ? 'a node with TLS' : `node ${id}`)).join(', ');

/** Why an empty node forms no cluster although its list may allow it. Null: nobody else has called. */
export function calledText(node: CallersView): string | null {
  const callers = suspectedPeers(node);
  if (callers.length === 0) return null;
  return (
    `FORMATION_REFUSED: this node is empty and was called by ${callersText(callers)}, which ` +
    `--peers does not list, so it forms no second cluster. To return it to their cluster, start it ` +
    `with ${HOW_TO_RETURN}. To form a new one, ${HOW_TO_SEPARATE}`
  );
}

const secondClusterText = ({ config }: CallersView, caller: NodeId, effect: string): string =>
  `WRONG_CLUSTER: ${callersText([caller])} calls this node as a member of another cluster${effect}. ` +
  'If it has lost its directory, it has formed a second cluster by mistake: ' +
  `stop it, move apex-${config.id} aside, and start it with ${HOW_TO_RETURN}. ` +
  'The moved directory has the writes that it took meanwhile. ' +
  `To keep this cluster instead, ${HOW_TO_SEPARATE}`;

/** The warning of a node that goes on serving although another cluster calls it. Null: none does. */
export function foreignCallerText(node: CallersView): string | null {
  const caller = foreignCaller(node);
  return caller === null ? null : secondClusterText(node, caller, '');
}

/** Null: it is a member. */
export function standingText(node: CallersView): string | null {
  const { roster, config } = node;
  const { id } = config;
  switch (roster.standing) {
    case 'member':
      return null;
    case 'joining': {
      // This node cannot take the command itself, and does not know the members' client ports yet.
      const add = `kv member add ${id} ${shellWord(`${roster.addressOf(id)}`)} --to MEMBER`;
      return `NOT_A_MEMBER: node ${id} waits until it is added, with \`${add}\`. MEMBER is the address of any member`;
    }
    case 'claimed':
      return secondClusterText(node, claimant(node) ?? NOBODY, ', so it serves nothing');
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
export function isLearnerForGood({ roster, groups, self }: CallersView): boolean {
  const isLearner = ({ raft }: Group): boolean =>
    includesMember(currentConfiguration(raft).learners, self!);
  return groups.length > 0 && roster.wishFor(self!) === 'learner' && groups.every(isLearner);
}
