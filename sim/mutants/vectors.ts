/** Bugs of searches that read one moment while writes go on. */
import { mutantsOf } from './mutant.ts';

export const VECTOR_MUTANTS = mutantsOf('cluster', [
  {
    id: 'VECTOR1',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a postponed search measures the newer vectors of the documents that have changed',
    edits: [
      {
        file: 'src/core/features/search/moments/moment.ts',
        find: '    this.changed.add(document);',
        replace: '',
      },
    ],
  },
]);
