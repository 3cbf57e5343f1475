/** One bug for each protocol of src/node that has a file in sim/check/protocols. That file catches it. */
import { mutantsOf } from './mutant.ts';

export const PROTOCOL_MUTANTS = mutantsOf('cluster', [
  {
    id: 'PLACE1',
    tier: 1,
    violates: ['DUR'],
    note: 'the files of a dropped replica are removed before the drop is durable',
    edits: [
      {
        file: 'src/node/placement/drop.ts',
        find: 'vacancy.files !== null || vacancy.ticket > node.wal!.durableTicket',
        replace: 'vacancy.files !== null',
      },
    ],
  },
  {
    id: 'PS3',
    tier: 1,
    violates: [],
    also: ['delivery'],
    note: 'a subscriber stays among the receivers of a topic that others keep',
    edits: [
      {
        file: 'src/node/pubsub/subscribers.ts',
        find: '} else subscribers.delete(subscriber);',
        replace: '}',
      },
    ],
  },
  {
    id: 'FEED1',
    tier: 1,
    violates: [],
    also: ['delivery'],
    note: 'a feed that returns to its replica keeps its open PULL',
    edits: [
      {
        file: 'src/node/feeds/pull.ts',
        find: '{ isRemote: false, pull: null, answer: null, pieces: [] }',
        replace: '{ isRemote: false }',
      },
    ],
  },
  {
    id: 'BL2',
    tier: 1,
    violates: ['LIVE'],
    note: 'an element counts as taken for ever if the replica shows the pop before the reply comes',
    edits: [
      {
        file: 'src/node/waiters/requests.ts',
        find: 'write.handlers.applied?.();',
        replace: 'else write.handlers.applied?.();',
      },
    ],
  },
  {
    id: 'WATCH4',
    tier: 1,
    violates: [],
    also: ['watch'],
    note: 'SYNC does not wake an idle watcher',
    edits: [
      {
        file: 'src/node/watch/rounds.ts',
        find: 'node.watch.watchers.rouse(watcher);',
        replace: '',
      },
    ],
  },
]);
