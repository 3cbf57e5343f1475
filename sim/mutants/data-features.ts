/** Bugs of one line in the cache, cold values, blocking pops, WATCH and search. */
import { mutantsOf } from './mutant.ts';

export const DATA_FEATURE_MUTANTS = mutantsOf('dense', [
  {
    id: 'DATA1',
    tier: 1,
    violates: ['SMS'],
    note: 'a cache at its size evicts again for an excess whose victims are still in flight',
    edits: [
      {
        file: 'src/node/cache/evictor.ts',
        find: 'census.meteredBytes - evictor.freedBytes;',
        replace: 'census.meteredBytes;',
      },
    ],
  },
  {
    id: 'DATA2',
    tier: 1,
    violates: ['SMS'],
    note: 'a cache evicts its most used keys first',
    edits: [
      {
        file: 'src/core/features/eviction/sweep.ts',
        find: ': counts.rankOf(id);',
        replace: ': -counts.rankOf(id);',
      },
    ],
  },
  {
    id: 'DATA3',
    tier: 1,
    violates: ['SMS'],
    note: 'a key that gets the same value again while that leaves memory keeps its old revision',
    edits: [
      {
        file: 'src/core/engine/cold/spill.ts',
        find: '    record.revision === item.revision &&\n',
        replace: '',
      },
    ],
  },
  {
    id: 'DATA4',
    tier: 1,
    violates: ['LIN'],
    note: 'a request overtakes an earlier one of its connection that waits for a cold value',
    edits: [
      {
        file: 'src/node/requests/queues.ts',
        find: 'routing.queues.has(keyOf(request, side));',
        replace: '(routing.queues.get(keyOf(request, side))?.[0]?.parkedAt ?? null) !== null;',
      },
    ],
  },
  {
    id: 'DATA5',
    tier: 1,
    violates: ['LIN'],
    note: 'a blocking pop takes from the last of its keys that get elements at once',
    edits: [
      {
        file: 'src/node/waiters/wake.ts',
        find: 'queues.indexOf(queue) < queues.indexOf(wanted)',
        replace: 'queues.indexOf(queue) > queues.indexOf(wanted)',
      },
    ],
  },
  {
    id: 'DATA6',
    tier: 1,
    violates: ['LIN'],
    note: 'what was popped for a client that has gone returns to the other end of its list',
    edits: [
      {
        file: 'src/node/waiters/words.ts',
        find: "isLeft ? 'LPUSH' : 'RPUSH'",
        replace: "isLeft ? 'RPUSH' : 'LPUSH'",
      },
    ],
  },
  {
    id: 'DATA7',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'WATCH misses a key that came and went, if that key was removed once before',
    edits: [
      {
        file: 'src/core/engine/removals.ts',
        find: '        if (revisions[at]! < revision) revisions[at] = revision;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'DATA8',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'a word that stays in a changed document keeps its old frequency and positions',
    edits: [
      {
        file: 'src/core/features/search/index/update.ts',
        find: "if (value !== '' || !oldTerms.has(term))",
        replace: 'if (!oldTerms.has(term))',
      },
    ],
  },
]);
