/** Bugs of eviction. */
import { mutantsOf } from './mutant.ts';

export const EVICTION_MUTANTS = mutantsOf('cluster', [
  {
    id: 'EVICT1',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'keys outside the prefixes of the scope are evicted',
    edits: [
      {
        file: 'src/core/features/eviction/scope.ts',
        find: 'return this.#prefixes.length === 0;',
        replace: 'return true;',
      },
    ],
  },
  {
    id: 'CACHESIZE1',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'cache-size counts the keys that must stay too',
    edits: [
      {
        file: 'src/core/features/eviction/census.ts',
        find: '    if (!mayEvict(this.#cache.eviction!, table, this.#record)) return;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'EVICT2',
    tier: 'directed',
    violates: ['SMS'],
    note: 'the leader does not learn of keys that are attached to a lease',
    edits: [
      {
        file: 'src/core/features/leases/leases.ts',
        find: 'keys.noteAttached();',
        replace: '',
      },
    ],
  },
]);
