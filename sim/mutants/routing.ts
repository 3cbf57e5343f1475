/** Bugs in serving a key of any group at any node. */
import { mutantsOf } from './mutant.ts';

export const ROUTING_MUTANTS = mutantsOf('cluster', [
  {
    id: 'ROUTE1',
    tier: 1,
    violates: ['LIN'],
    note: 'a scan skips a group',
    edits: [
      {
        file: 'src/node/spreading/scans.ts',
        find: 'return group === last ? 0n : BigInt(group) << shift;',
        replace: 'return group + 1 >= last ? 0n : BigInt(group + 1) << shift;',
      },
    ],
  },
  {
    id: 'ROUTE2',
    tier: 2,
    violates: ['LIN'],
    note: 'a new leader forgets the results that a node without the log asks for',
    edits: [
      {
        file: 'src/node/group-state/kept-results.ts',
        find: 'sender.runs.push({ sequence, row: origin.row, rows });',
        replace: '',
      },
    ],
  },
  {
    id: 'ROUTE3',
    tier: 2,
    violates: [],
    also: ['delivery'],
    note: 'subscribers stay after their feed has missed entries',
    edits: [
      {
        file: 'src/node/feeds/deliver.ts',
        find: "if ((broken & KIND.MESSAGES) !== 0) subscribers.closeAll('gap');",
        replace: '',
      },
    ],
  },
]);
