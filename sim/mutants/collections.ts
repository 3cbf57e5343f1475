/** Bugs of collections. */
import { mutantsOf } from './mutant.ts';

export const COLLECTION_MUTANTS = mutantsOf('cluster', [
  {
    id: 'TREE1',
    tier: 1,
    violates: ['SMS', 'LIN'],
    // The list of roots is in such a page, and then names a tree that no key owns.
    also: ['memory-bound'],
    note: 'a request that is refused keeps its changes to the pages that it found',
    edits: [
      {
        file: 'src/core/engine/collections/page-table.ts',
        find: 'this.#undo.undo();',
        replace: 'this.#undo.clear();',
      },
    ],
  },
  {
    id: 'TREE2',
    tier: 2,
    violates: ['SMS'],
    note: 'a page changes while a snapshot runs, and the snapshot gets no pre-image',
    edits: [
      {
        file: 'src/core/engine/collections/page-table.ts',
        find: 'if (this.#state.snapshot !== null && this.#locate(id)) saveLocated(',
        replace: 'if (false) saveLocated(',
      },
    ],
  },
  {
    id: 'TREE3',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'a leaf that splits gives its parent the separator of its own first cell',
    edits: [
      {
        file: 'src/core/engine/collections/reshape.ts',
        find: 'putSeparator(tree, cut, isLeaf);',
        replace: 'putSeparator(tree, 0, isLeaf);',
      },
    ],
  },
  {
    id: 'FIELD1',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'commands see a field that has expired, until an entry removes it',
    edits: [
      {
        file: 'src/core/commands/cells/expiring-fields.ts',
        find: 'return this.expiredCount > 0 && this.deadlineOf(field) < this.times.logTime;',
        replace: 'return false;',
      },
    ],
  },
  {
    id: 'FIELD2',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'an entry removes expired fields, but leaves the hash its old revision',
    edits: [
      {
        file: 'src/core/engine/expire-fields.ts',
        find: 'draft.revision = state.revision;',
        replace: 'draft.revision = state.scratch.record.revision;',
      },
    ],
  },
]);
