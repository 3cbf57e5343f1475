import { expect, test } from 'vitest';
import { newPrng, nextBelow } from '../../../base/prng.ts';
import type { LogIndex } from '../../../base/units.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { bytesOf, Replica } from '../../apply/testing/fixture.ts';
import { find } from '../../apply/testing/fixture-transactions.ts';
import { latin1 } from '../../commands/arguments.ts';
import { type Cells, ORDER, type Span, spanOf, viewOf } from '../../commands/collection.ts';
import { HASH, LIST, ZSET } from '../../commands/value-types.ts';
import { logicalBytes, recordsDigest } from '../totals.ts';
import { commit } from '../transactions/commit.ts';
import { endEntry, hasGarbage } from './garbage.ts';

type Cell = readonly [key: string, value: string];

const span = (text: string): Span => spanOf(bytesOf(text));
const textOf = (part: Span): string => latin1(viewOf(part));
const cellOf = ({ key, value }: Cells): Cell => [textOf(key), textOf(value)];
const quotaOf = (cells: readonly Cell[]): number =>
  cells.reduce((sum, [key, value]) => sum + key.length + value.length + 24, 0);

const SHAPES = {
  position: { type: LIST, sequence: 0, order: ORDER.POSITION },
  hash: { type: HASH, sequence: 0, order: ORDER.HASH },
  bytes: { type: ZSET, sequence: 1, order: ORDER.BYTES },
};

/** Changes a sequence and an array alike. */
class Trial {
  readonly replica = Replica.formed({}, { regionBytes: 4 * 1024 * 1024 });
  model: Cell[] = [];
  readonly #shape;
  readonly #prng;

  constructor(shape: keyof typeof SHAPES, seed: number) {
    this.#shape = SHAPES[shape];
    this.#prng = newPrng([seed]);
  }

  below(bound: number): number {
    return nextBelow(this.#prng, bound);
  }

  /** Runs `change` as one request. */
  request(change: (cells: Cells) => void, isKept = true): void {
    const { state } = this.replica;
    const { draft } = state.scratch.transaction;
    const before = [...this.model];
    draft.begin(state);
    const collection = draft.collections.ofType(find(draft, 'k'), this.#shape.type)!;
    if (this.#shape.sequence > 0) collection.cells.add(span(''), span(''));
    change(collection.sequences[this.#shape.sequence]!);
    draft.endCommand();
    if (isKept && draft.isChanged) commit(state, draft);
    draft.end();
    if (!isKept) this.model = before;
  }

  endEntry(): void {
    const { state } = this.replica;
    endEntry(state).next();
    state.appliedIndex = (state.appliedIndex + 1) as LogIndex;
  }

  /** Long common prefixes make separators equal, and some parts become blobs. */
  #key(): string {
    const prefix = ['', '', 'p'.repeat(30), 'q'.repeat(100), 'r'.repeat(400)][this.below(5)];
    return `${prefix}${this.below(20_000)}${'\0'.repeat(this.below(2))}`;
  }

  #value(): string {
    const length = this.below([3, 3, 40, 240, 240, 600][this.below(6)]!);
    return this.below(500) === 0 ? 'L'.repeat(17_000) : `${this.below(99)}`.padEnd(length, 'v');
  }

  /** Mostly at an end, as a queue does. */
  #rank(bound: number): number {
    return [0, bound - 1, this.below(bound)][this.below(3)]!;
  }

  add(cells: Cells): void {
    const { model } = this;
    const value = this.#value();
    if (this.#shape.order === ORDER.POSITION) {
      const rank = this.#rank(model.length + 1);
      cells.insert(rank, span(value));
      model.splice(rank, 0, ['', value]);
      return;
    }
    const key = this.#key();
    const at = model.findIndex(([other]) => other === key);
    expect(cells.put(span(key), span(value))).toBe(at < 0);
    if (at >= 0) model[at] = [key, value];
    else if (this.#shape.order === ORDER.HASH) model.push([key, value]);
    else {
      const rank = model.findLastIndex(([other]) => other < key) + 1;
      model.splice(rank, 0, [key, value]);
      expect(cells.seekFrom(span(key))).toBe(rank);
      expect(cells.seekFrom(span(`${key}\0`))).toBe(rank + 1);
    }
  }

  /** In ORDER.HASH the model has its own order. */
  #indexOf(cells: Cells, rank: number): number {
    cells.seek(rank);
    const [key] = cellOf(cells);
    return this.#shape.order === ORDER.HASH ? this.model.findIndex(([it]) => it === key) : rank;
  }

  changeOne(cells: Cells, isRemoving: boolean): void {
    if (cells.count === 0) return;
    const at = this.#indexOf(cells, this.#rank(cells.count));
    const [key] = this.model[at]!;
    if (this.#shape.order !== ORDER.POSITION) expect(cells.find(span(key))).toBe(true);
    const value = this.#value();
    if (isRemoving) cells.remove();
    else cells.setValue(span(value));
    this.model.splice(at, 1, ...(isRemoving ? [] : [[key, value] as const]));
  }

  removeRange(cells: Cells): void {
    const from = this.#rank(cells.count + 1) * this.below(2);
    const to = from + this.below(cells.count - from + 1);
    const gone = new Set(
      Array.from({ length: to - from }, (_, n) => this.#indexOf(cells, from + n)),
    );
    cells.removeRange(from, to);
    this.model = this.model.filter((_, at) => !gone.has(at));
  }

  compare(cells: Cells): void {
    const forward: Cell[] = [];
    const backward: Cell[] = [];
    for (let has = cells.seek(0); has; has = cells.next()) forward.push(cellOf(cells));
    for (let has = cells.seek(cells.count - 1); has; has = cells.previous()) {
      if (cells.rank !== cells.count - 1 - backward.length) expect.fail('a wrong rank');
      backward.push(cellOf(cells));
    }
    const shown = (list: Cell[]) => `${this.#shape.order === ORDER.HASH ? list.toSorted() : list}`;
    expect(`${backward.reverse()}` === `${forward}`).toBe(true);
    expect(shown(forward) === shown(this.model)).toBe(true);
    expect([cells.count, cells.bytes]).toEqual([this.model.length, quotaOf(this.model)]);
  }
}

const SEEDS = 1;
const CASES = (['position', 'hash', 'bytes'] as const).flatMap((shape) =>
  Array.from({ length: SEEDS }, (_, seed) => [shape, seed] as const),
);

test.each(CASES)('a sequence by %s equals an array, seed %i', (shape, seed) => {
  const trial = new Trial(shape, seed);
  const { state } = trial.replica;
  // It grows to three levels, shrinks, and then stays near the size at which it leaves its record.
  for (const [adding, entries, most] of [
    [90, 14, 150],
    [20, 14, 150],
    [50, 40, 15],
  ] as const) {
    for (let entry = 0; entry < entries; entry++) {
      for (let request = 0; request < 3; request++) {
        const isKept = trial.below(5) > 0;
        trial.request((cells) => {
          for (let left = trial.below(most); left >= 0; left--) {
            if (trial.below(100) < adding) trial.add(cells);
            else trial.changeOne(cells, trial.below(3) > 0);
          }
          if (!isKept || (adding < 90 && trial.below(8) === 0)) trial.removeRange(cells);
        }, isKept);
      }
      trial.endEntry();
      if (entry % 3 > 0) continue;
      trial.request((cells) => trial.compare(cells), false);
      checkWholeStore(state);
    }
  }
  expect(recordsDigest(trial.replica.restored().state)).toEqual(recordsDigest(state));
  const others = shape === 'bytes' ? 65 + 24 : trial.model.length > 0 ? 65 : 0;
  // Level 5 counts the flat bytes.
  state.table.setLevel(5);
  expect(logicalBytes(state)).toBe(others + quotaOf(trial.model));
  state.table.setLevel(6);
  trial.request((cells) => cells.removeRange(0, cells.count));
  do trial.endEntry();
  while (hasGarbage(state));
  expect(state.tables.at(-1)!.keys).toBe(1);
});

test('long keys are sorted by their first difference, and a search counts the equal bytes', () => {
  const keyOf = (same: number): Span => span(`${'a'.repeat(same)}b`.padEnd(13_000, 'a'));
  const trial = new Trial('bytes', 1);
  const { budget } = trial.replica.state.scratch.transaction.draft;
  trial.request((cells) => {
    cells.put(keyOf(12_500), span(''));
    const otherWork = [100, 4095, 4096, 8193, 12_499, 12_999].map((same) => {
      const before = budget.spent;
      expect(cells.find(keyOf(same))).toBe(false);
      const work = budget.spent - before;
      expect(cells.seekFrom(keyOf(same))).toBe(same < 12_500 ? 1 : 0);
      return work - Math.min(same, 12_500);
    });
    expect(new Set(otherWork).size).toBe(1);
    expect(cells.find(keyOf(12_500))).toBe(true);
  }, false);
});
