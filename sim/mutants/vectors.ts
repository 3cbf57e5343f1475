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
        file: 'src/core/features/search/moments/moment.ts',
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
        file: 'src/core/features/search/moments/moment.ts',
        find: 'this.#keptPages.get(id) ?? this.#readUnchanged(id)',
        replace:
          '(this.#store.pages.addressOf(id) === 0 ? this.#keptPages.get(id)! : this.#readUnchanged(id))',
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
        file: 'src/core/features/search/moments/moment.ts',
        find: 'const kept = this.#keptValues.get(name);',
        replace:
          'const old = this.#keptValues.get(name); const kept = key.exists && key.type === old?.value.source[old.value.at] ? undefined : old;',
      },
    ],
  },
]);
