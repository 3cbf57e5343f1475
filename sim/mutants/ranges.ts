/** Bugs of indexes and leases. */
import { type Mutant, type MutantRow, newMutant } from './mutant.ts';

const rows: readonly MutantRow[] = [
  {
    id: 'INDEX1',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a complete index does not get new keys',
    edits: [
      {
        file: 'src/core/store/changes.ts',
        find: 'if (isNew && indexes.isUsed)',
        replace: 'if (isNew && indexes.isBuilding)',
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
        file: 'src/core/commands/leases.ts',
        find: 'lease?.exists === true && tokenOf(lease) === token',
        replace: 'lease?.exists === true',
      },
    ],
  },
];

export const RANGE_MUTANTS: readonly Mutant[] = rows.map((row) => newMutant(row, 'cluster'));
