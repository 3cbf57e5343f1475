/** Bugs in keeping values on disk. */
import { mutantsOf } from './mutant.ts';

export const VALUE_FILE_MUTANTS = mutantsOf('cluster', [
  {
    id: 'COLD1',
    tier: 2,
    violates: ['DUR'],
    note: 'a dead value file is removed although a snapshot names it',
    edits: [
      {
        file: 'src/node/values/garbage.ts',
        find: '!named.has(file) && ',
        replace: '',
      },
    ],
  },
  {
    id: 'COLD2',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a cold value is used without a check of its CRC',
    edits: [
      {
        file: 'src/core/engine/cold/values.ts',
        find: 'end <= item.length && crc32c(item, valueAt, end) === stub.valueCrc;',
        replace: 'end <= item.length;',
      },
    ],
  },
  {
    id: 'COLD3',
    tier: 2,
    violates: ['SMS'],
    note: 'the wait for a cold value counts as work, which then differs between replicas',
    edits: [
      {
        file: 'src/core/engine/state.ts',
        find: 'budget.limit = Math.max(1, budget.spent, budget.limit - work);',
        replace: 'budget.spent += work;',
      },
    ],
  },
  {
    id: 'COLD4',
    tier: 2,
    violates: ['DUR', 'SMS'],
    note: 'a leader declares a damaged value lost without asking the members for it',
    edits: [
      {
        file: 'src/node/values/repair.ts',
        find: 'hasCapability(store, SINCE.valueRepair) ? peersOf(node, group) : null;',
        replace: 'hasCapability(store, SINCE.valueRepair) ? [] : null;',
      },
    ],
  },
  {
    id: 'COLD5',
    tier: 2,
    violates: ['LIVE'],
    note: 'the scrub does not look for the stubs whose items it has not found',
    edits: [
      {
        file: 'src/core/engine/cold/sweep.ts',
        find: 'if (this.#foundBytes >= this.file.liveBytes) return;',
        replace: 'if (this.#foundBytes > 0) return;',
      },
    ],
  },
]);
