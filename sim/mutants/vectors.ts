/** Bugs of searches that read one moment while writes go on. */
import { mutantsOf } from './mutant.ts';

export const VECTOR_MUTANTS = mutantsOf('cluster', [
  {
    id: 'VECTOR1',
    tier: 2,
    violates: ['LIN'],
    note: 'a postponed search measures the newer vectors of the documents that have changed',
    edits: [
      {
        file: 'src/core/features/search/moments/sliced-read.ts',
        find: '    this.changed.add(document);',
        replace: '',
      },
    ],
  },
  {
    id: 'MOMENT1',
    tier: 2,
    violates: ['LIN'],
    also: ['internal'],
    note: 'a postponed search reads a page as a later write has left it',
    edits: [
      {
        file: 'src/core/engine/moments/moment.ts',
        find: 'const kept = this.keptPage(id);',
        replace: 'const kept = pages.addressOf(id) === 0 ? this.keptPage(id) : null;',
      },
    ],
  },
  {
    id: 'MOMENT2',
    tier: 2,
    violates: ['LIN'],
    note: 'a postponed search returns the newer fields of the documents that still exist',
    edits: [
      {
        file: 'src/core/features/search/moments/sliced-read.ts',
        find: 'const kept = moment.keptKey(0, name);',
        replace:
          'const old = moment.keptKey(0, name); const kept = key.exists && old !== null && key.type === old.source[moment.headOf(old).valueAt] ? null : old;',
      },
    ],
  },
]);
