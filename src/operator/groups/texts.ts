/** Words about groups that the log, the command line and the dashboard share. */
import { exactDurationText } from '../../base/quantities.ts';
import type { Move } from '../../core/placement/record.ts';
import type { GroupsView, NodePlace } from './types.ts';

export const listText = (noun: string, ids: readonly number[]): string =>
  `${noun}${ids.length === 1 ? '' : 's'} ${ids.join(', ')}`;

const MOVE_REASONS: Readonly<Record<Move['reason'], string>> = {
  heal: 'to replace a dead replica',
  drain: 'to empty a node',
  zone: 'to keep its replicas in different zones',
  replicas: 'to have the wanted number of replicas',
  balance: 'to even out the nodes',
};

/** Group 0 is on every node, so only its votes move. */
export function moveText({ group, from, to, reason }: Move): string {
  if (group === 0) {
    if (from === 0) return `node ${to} gets a vote in group 0`;
    if (to === 0) return `node ${from} gives up its vote in group 0`;
    return `a vote in group 0 moves from node ${from} to node ${to}`;
  }
  const why = MOVE_REASONS[reason];
  if (from === 0) return `group ${group} gets a replica on node ${to}, ${why}`;
  if (to === 0) return `group ${group} drops its replica on node ${from}, ${why}`;
  return `group ${group} moves from node ${from} to node ${to}, ${why}`;
}

export const movesLeftText = (count: number): string =>
  `${count} move${count === 1 ? '' : 's'} left`;

/** The dead nodes that still vote in some group. */
export const deadHolders = ({ nodes }: GroupsView): NodePlace[] =>
  nodes.filter(({ deadMs, groups }) => deadMs !== null && groups.length > 0);

/** It does not change as time passes, so that equal reports can be merged. */
export function healingText(view: GroupsView): string {
  const ids = deadHolders(view).map(({ id }) => id);
  const dead = `${listText('node', ids)} ${ids.length === 1 ? 'is' : 'are'} dead`;
  const after = exactDurationText(view.healAfterMs ?? 0);
  switch (view.healing) {
    case 'off':
      return 'every node holds the only group';
    case 'idle':
      return `a node that is dead for ${after} loses its groups to the others`;
    case 'waiting':
      return `${dead}; healing starts after ${after}`;
    case 'healing':
      return `${ids.length === 0 ? '' : `${dead}; `}groups get new replicas`;
    case 'paused':
      return `${ids.length === 0 ? '' : `${dead}, and `}healing is paused`;
    case 'several-dead':
      return `${dead}, so healing has stopped`;
    case 'no-room':
      return `${dead}, and no node of a free zone has the memory for another group`;
    case 'no-quorum':
      return `${dead}, and a group that needs a new replica has no quorum`;
  }
}
