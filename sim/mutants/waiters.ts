/** Bugs that lose an element of a queue, or leave a client waiting beside one. */
import { mutantsOf } from './mutant.ts';

export const WAITER_MUTANTS = mutantsOf('cluster', [
  {
    id: 'BL1',
    tier: 'directed',
    violates: [],
    also: ['delivery'],
    note: 'what was popped for a client that has gone is not put back',
    edits: [
      {
        file: 'src/node/waiters/attempts.ts',
        find: "if (kind === 'pop') returns.add(waiter, queue.route, outcome);",
        replace: '',
      },
    ],
  },
]);
