/** Bugs that make a subscriber miss a message, or get a wrong one. */
import { mutantsOf } from './mutant.ts';

export const PUBSUB_MUTANTS = mutantsOf('cluster', [
  {
    id: 'PS1',
    tier: 'directed',
    violates: [],
    also: ['delivery'],
    note: 'subscribers stay connected although a snapshot has replaced entries',
    edits: [
      {
        file: 'src/node/feeds/entries.ts',
        find: "subscribers.closeAll('gap');",
        replace: '',
      },
    ],
  },
  {
    id: 'PS2',
    tier: 2,
    violates: [],
    also: ['delivery'],
    note: 'a subscription starts before its node has applied the earlier messages',
    edits: [
      {
        file: 'src/node/pubsub/changes.ts',
        find: ' && barrier.isPassed(route);',
        replace: ';',
      },
    ],
  },
]);
