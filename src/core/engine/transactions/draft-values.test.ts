/** Compares edits of large values with a store that is given each whole value. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes, equalBytes } from '../../../base/bytes.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { put, Replica, textOf } from '../../apply/testing/fixture.ts';
import { commitInSlices, find } from '../../apply/testing/fixture-transactions.ts';
import { ChangeLane } from '../change-lane.ts';
import { LARGE_VALUE_BYTES } from '../table/record.ts';
import { contentDigest } from '../totals.ts';
import { commit } from './commit.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';
import { beginEdit, hasValue, lengthOf, readRange, writeAt } from './draft-values.ts';

const NAMES = ['a', 'b'.repeat(21), 'c'.repeat(120), 'd'.repeat(700)];
const LENGTHS = [5, LARGE_VALUE_BYTES - 1, LARGE_VALUE_BYTES, 20_000, 70_000];
const KINDS = [
  ...['set', 'append', 'append', 'write', 'write', 'rename', 'rename', 'rename'],
  ...['copy', 'expire', 'persist', 'remove', 'flush'],
];

const keys = fc.tuple(fc.constantFrom(...NAMES), fc.constantFrom(0, 0, 0, 1));
const steps = fc.record({
  kind: fc.constantFrom(...KINDS),
  key: keys,
  target: keys,
  number: fc.nat(30_000),
  count: fc.constantFrom(0, 1, 400, 1_024, 3_000, 9_000),
});
type Step = typeof steps extends fc.Arbitrary<infer Value> ? Value : never;

const PATTERN = Uint8Array.from({ length: 100_000 }, (_, at) => 1 + ((at * 7) % 251));
const pattern = (seed: number, count: number) => PATTERN.subarray(seed, seed + count);
const whole = (key: DraftKey) => readRange(key, 0, lengthOf(key));

function setWhole(draft: Draft, key: DraftKey, value: Uint8Array): void {
  draft.setValue(key, value, 0, value.length);
}

function write(draft: Draft, key: DraftKey, step: Step, isPlain: boolean): void {
  const offset = step.kind === 'append' ? lengthOf(key) : step.number;
  const bytes = pattern(step.number, step.count);
  if (isPlain) {
    const value = new Uint8Array(Math.max(lengthOf(key), offset + bytes.length));
    value.set(whole(key));
    value.set(bytes, offset);
    setWhole(draft, key, value);
  } else {
    beginEdit(draft, key, offset + bytes.length, bytes.length);
    writeAt(draft, key, offset, bytes);
  }
}

function move(draft: Draft, key: DraftKey, { kind, target: name }: Step, isPlain: boolean): void {
  const target = find(draft, ...name);
  if (target === key) return;
  if (isPlain) {
    setWhole(draft, target, whole(key).slice());
    target.deadline = key.deadline;
    if (kind === 'rename') draft.remove(key);
  } else if (kind === 'rename') draft.rename(key, target);
  else draft.copy(key, target);
}

/** Returns the key's value afterwards. */
function runStep(draft: Draft, step: Step, isPlain: boolean): Uint8Array {
  const { kind, number } = step;
  const key = find(draft, ...step.key);
  if (kind === 'append' || kind === 'write') write(draft, key, step, isPlain);
  else if (kind === 'set' || !key.exists) {
    setWhole(draft, key, pattern(number, LENGTHS[number % LENGTHS.length]!));
  } else if (kind === 'rename' || kind === 'copy') move(draft, key, step, isPlain);
  else if (kind === 'remove') draft.remove(key);
  else if (kind === 'flush') draft.flush(step.target[1]);
  else {
    if (isPlain) setWhole(draft, key, whole(key).slice());
    draft.setDeadline(key, kind === 'expire' ? 1 + number : Number.POSITIVE_INFINITY);
  }
  const value = whole(key).slice();
  expect(hasValue(draft, key, value, 0, value.length)).toBe(key.exists);
  return value;
}

function filled(): Replica {
  const replica = Replica.formed();
  replica.run(NAMES.map((name) => put(name, 'x'.repeat(20_000))));
  replica.state.changes = new ChangeLane();
  return replica;
}

function changesOf({ state }: Replica): string[] {
  const lane = state.changes!;
  const row = (n: number) => [
    lane.kind[n],
    lane.revision[n],
    lane.database[n],
    textOf(lane.key(n)),
  ];
  return Array.from({ length: lane.count }, (_, n) => row(n).join(' '));
}

test('edits in slices, beside a snapshot, give the store that whole values give', async () => {
  const transactions = fc.array(fc.array(steps, { minLength: 1, maxLength: 8 }), { maxLength: 8 });
  const property = fc.property(transactions, fc.nat(3), (list, snapshotAt) => {
    const [edited, plain] = [filled(), filled()];
    const slices: Uint8Array[] = [];
    const takeSlice = (): void => {
      if (edited.state.snapshot === null) return;
      slices.push(edited.step({ kind: 'snapshot-slice', bytesMax: 9_000 }).snapshot!);
      checkWholeStore(edited.state);
    };
    for (const [n, transaction] of list.entries()) {
      if (n === snapshotAt) edited.step({ kind: 'snapshot-begin', meta: edited.meta() });
      let seen: Uint8Array[] = [];
      commitInSlices(plain, Number.POSITIVE_INFINITY, (draft) => {
        seen = transaction.map((step) => runStep(draft, step, true));
      });
      const change = (draft: Draft): void => {
        const values = transaction.map((step) => runStep(draft, step, false));
        expect(equalBytes(concatBytes(values), concatBytes(seen))).toBe(true);
      };
      commitInSlices(edited, 0, change, takeSlice);
      expect(contentDigest(edited.state)).toEqual(contentDigest(plain.state));
    }
    expect(changesOf(edited)).toEqual(changesOf(plain));
    while (edited.state.snapshot !== null) takeSlice();
    // A load compares the records with the digest at the start of the snapshot.
    if (slices.length > 0) expect(new Replica().load(concatBytes(slices)).failed).toBeNull();
  });
  await fc.assert(property, { numRuns: 50 });
});

test('an abandoned commit frees the records that it took', () => {
  const { state } = filled();
  const { draft } = state.scratch.transaction;
  draft.begin(state);
  draft.rename(find(draft, 'a'), find(draft, 'b'));
  state.budget.limit = 0;
  expect(commit(state, draft)).toBe(false);
  expect(draft.taken.size).toBe(1);
  draft.end();
  checkWholeStore(state);
});
