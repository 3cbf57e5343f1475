import { expect, test } from 'vitest';
import { bytesOf, dump, put, Replica } from '../../apply/testing/fixture.ts';
import { commitInSlices, find } from '../../apply/testing/fixture-transactions.ts';
import { WORK } from '../../budget/budget.ts';
import { contentDigest } from '../totals.ts';
import type { Draft } from './draft.ts';

const KEYS = 3_000;

function filled(): Replica {
  const replica = Replica.formed();
  replica.run(Array.from({ length: KEYS }, (_, n) => put(`key${n}`, `value${n}`)));
  return replica;
}

function changeMany(draft: Draft): void {
  for (let n = 0; n < KEYS; n += 3) {
    draft.copy(find(draft, `key${n}`), find(draft, `copy${n}`, n % 2));
    draft.setValue(find(draft, `key${n}`), bytesOf('new'), 0, 3);
    draft.setDeadline(find(draft, `key${n + 1}`), 1_000);
    draft.remove(find(draft, `key${n + 2}`));
    if (n === KEYS / 2) draft.flush(1);
  }
}

test.each([0, 20 * WORK.KEY])('a commit in slices of %d units has the same result', (limit) => {
  const [whole, sliced] = [filled(), filled()];
  expect(commitInSlices(whole, Number.POSITIVE_INFINITY, changeMany)).toHaveLength(1);
  const spent = commitInSlices(sliced, limit, changeMany);
  expect(spent.length).toBeGreaterThan(KEYS / 20);
  // The one exception is the slice with the flush.
  expect(spent.filter((units) => units > limit + 3 * WORK.KEY)).toHaveLength(1);
  expect(dump(sliced.state)).toEqual(dump(whole.state));
  expect(contentDigest(sliced.state)).toEqual(contentDigest(whole.state));
});

test('a snapshot that runs between the slices of a commit has the state before it', () => {
  const replica = filled();
  const before = dump(replica.state);
  const loader = new Replica();
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  loader.step({ kind: 'load-begin', rebuild: false });
  commitInSlices(replica, 5 * WORK.KEY, changeMany, () => {
    if (replica.state.snapshot === null) return;
    const bytes = replica.step({ kind: 'snapshot-slice', bytesMax: 200 }).snapshot!;
    loader.step({ kind: 'load', bytes });
  });
  loader.step({ kind: 'load-end' });
  expect(dump(loader.state)).toEqual(before);
});

test('a draft finds its keys after it has grown and after a flush', () => {
  const { state } = filled();
  const { draft } = state.scratch.transaction;
  draft.begin(state);
  const keys = Array.from({ length: KEYS }, (_, n) => find(draft, `key${n}`, n % 3));
  for (const key of keys) draft.setValue(key, bytesOf('new'), 0, 3);
  draft.flush(0);
  const isSame = keys.map((key, n) => find(draft, `key${n}`, n % 3) === key);
  expect(isSame).toEqual(keys.map((_, n) => n % 3 !== 0));
  expect(draft.changedCount).toBe((2 * KEYS) / 3);
  draft.flushAll();
  expect(draft.changedCount).toBe(0);
  expect(draft.addedBytes).toBe(-state.table.logicalBytes);
});
