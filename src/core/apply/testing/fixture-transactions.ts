/** Test helpers that work on a draft directly. */
import { assert } from '../../../base/assert.ts';
import { commit } from '../../engine/transactions/commit.ts';
import type { Draft } from '../../engine/transactions/draft.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import { checkWholeStore } from '../check.ts';
import { bytesOf, type Replica } from './fixture.ts';

export const find = (draft: Draft, name: string, database = 0): DraftKey =>
  draft.find(bytesOf(name), 0, name.length, database);

/** Commits `change` with `limit` units for each call. Returns what each call spent. */
export function commitInSlices(
  { state }: Replica,
  limit: number,
  change: (draft: Draft) => void,
  between = () => {},
): number[] {
  const { draft } = state.scratch.transaction;
  const spent: number[] = [];
  draft.begin(state);
  draft.logTime = state.logTime;
  change(draft);
  state.budget.limit = limit;
  for (let isDone = false; !isDone; between()) {
    state.budget.spent = 0;
    isDone = commit(state, draft);
    spent.push(state.budget.spent);
    assert(state.table === state.tables[0], 'internal', 'the commit selected another database');
  }
  draft.end();
  checkWholeStore(state);
  return spent;
}
