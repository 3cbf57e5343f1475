/** Bugs of vector search. */
import { mutantsOf } from './mutant.ts';

export const VECTOR_MUTANTS = mutantsOf('cluster', [
  {
    id: 'VECTOR1',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a row keeps its stamp when it is written, so a postponed search uses an old distance',
    edits: [
      {
        file: 'src/core/features/search/index/vectors/column.ts',
        find: 'this.stamps[row] = this.#stamp;',
        replace: 'this.stamps[row] ||= this.#stamp;',
      },
    ],
  },
]);
