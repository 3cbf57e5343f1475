/** Bugs of indexes and leases. */
import { mutantsOf } from './mutant.ts';

export const RANGE_MUTANTS = mutantsOf('cluster', [
  {
    id: 'INDEX1',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a complete index does not get new keys',
    edits: [
      {
        file: 'src/core/features/ranges/key-indexes.ts',
        find: 'if (isNew) this.tree.add(index, name);',
        replace: 'if (isNew) this.isBuilding && this.tree.add(index, name);',
      },
    ],
  },
  {
    id: 'SEARCH1',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a search index keeps the terms that a document has lost',
    edits: [
      {
        file: 'src/core/features/search/index/update.ts',
        find: 'if (!terms.has(term)) put(term, null)',
        replace: 'if (terms.size === 0) put(term, null)',
      },
    ],
  },
  {
    id: 'SEARCH2',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a search index does not follow the expiry of fields',
    edits: [
      {
        file: 'src/core/features/search/index/search-indexes.ts',
        find: 'progress.phase === PHASE.COMMIT)',
        replace: 'progress.phase === PHASE.COMMIT || !this.isBusy)',
      },
    ],
  },
  {
    id: 'LEASE1',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a command on a lease accepts any token',
    edits: [
      {
        file: 'src/core/features/leases/leases.ts',
        find: 'lease?.exists === true && tokenOf(lease) === token',
        replace: 'lease?.exists === true',
      },
    ],
  },
  {
    id: 'LEASE2',
    tier: 'directed',
    violates: ['SMS', 'LIN'],
    note: 'time without a leader counts against a lease',
    edits: [
      {
        file: 'src/core/engine/lease-clock.ts',
        find: 'return isNewTerm || this.isStopped ? 0 : LEASE_STEP_MS_MAX;',
        replace: 'return isNewTerm || this.isStopped ? Infinity : LEASE_STEP_MS_MAX;',
      },
    ],
  },
]);
