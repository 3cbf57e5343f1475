/** Bugs that let one client take more than its share of a turn, or that leave work out of one. */
import { mutantsOf } from './mutant.ts';

export const BUDGET_MUTANTS = mutantsOf('cluster', [
  {
    id: 'B1',
    tier: 1,
    violates: [],
    also: ['turn-budget'],
    note: 'a turn has no budget',
    edits: [
      {
        file: 'src/core/budget/budget.ts',
        find: 'return this.spent >= this.limit;',
        replace: 'return false;',
      },
    ],
  },
  {
    id: 'B2',
    tier: 2,
    violates: [],
    also: ['turn-budget'],
    note: 'a turn parses all input that has arrived',
    edits: [{ file: 'src/core/protocol/state.ts', find: 'out.credit > 0 &&', replace: '' }],
  },
  {
    id: 'B3',
    tier: 2,
    violates: ['LIVE'],
    note: 'a node sleeps although a job has paused',
    edits: [{ file: 'src/node/housekeeping.ts', find: ' || hasStoreWork(node)', replace: '' }],
  },
  {
    id: 'B4',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'changed settings and users wait for the next periodic housekeeping',
    edits: [
      { file: 'src/node/requests/store-jobs.ts', find: 'requestHousekeeping(node);', replace: ';' },
    ],
  },
  {
    id: 'B5',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a snapshot that is due waits for the next periodic housekeeping',
    edits: [{ file: 'src/node/housekeeping.ts', find: '!areGroupsSteady(node) || ', replace: '' }],
  },
]);
