import { WORK } from '../../budget/budget.ts';
import { EMPTY } from '../../commands/collection.ts';
import type { StoreState } from '../state.ts';
import type { Workspace } from './cursor.ts';

/** For a cursor outside a draft, in ORDER.BYTES. It can change only a tree. */
export const storedSpace = (state: StoreState): Workspace => ({
  unread: null,
  pages: state.pages,
  budget: state.budget,
  hash: state.table.hash,
  visit(cells) {
    state.budget.spent += WORK.CELL * cells;
  },
  reserve: () => 0,
  buffer: EMPTY.source,
});
