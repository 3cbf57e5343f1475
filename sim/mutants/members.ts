/** Bugs in adding and removing members. */
import { mutantsOf } from './mutant.ts';

export const MEMBER_MUTANTS = mutantsOf('cluster', [
  {
    id: 'MEM1',
    tier: 2,
    violates: [],
    also: ['membership'],
    note: 'a new member gets its vote before it has caught up',
    edits: [
      {
        file: 'src/node/membership/steer.ts',
        find: 'learner.id === id && hasCaughtUp(node, group, learner)',
        replace: 'learner.id === id && isResponsive(node, group, learner)',
      },
    ],
  },
  {
    id: 'MEM2',
    tier: 2,
    violates: [],
    also: ['membership'],
    note: 'a removed node still serves stale reads',
    edits: [
      {
        file: 'src/node/routing/route-requests.ts',
        find: "const isMember = node.roster.standing === 'member';",
        replace:
          "const isMember = node.roster.standing === 'member' || (node.roster.standing === 'removed' && isRead(operation));",
      },
    ],
  },
  {
    id: 'GROUPS1',
    tier: 1,
    violates: [],
    also: ['one-vote', 'monotonic'],
    note: 'a dropped replica forgets its vote',
    edits: [
      {
        file: 'src/node/placement/drop.ts',
        find: 'const kept = { term: raft.currentTerm, votedFor: raft.votedFor };',
        replace: 'const kept = { term: raft.currentTerm, votedFor: null };',
      },
    ],
  },
  {
    id: 'GROUPS2',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a leader waits for its own entry of an earlier term, which another leader has truncated',
    edits: [
      {
        file: 'src/node/proposals/own-entries.ts',
        find: 'ownEntry?.term === raft.currentTerm',
        replace: 'ownEntry !== null && ownEntry.index > raft.leading.noopIndex',
      },
    ],
  },
]);
