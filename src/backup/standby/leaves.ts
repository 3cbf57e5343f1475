/**
 * Finds what has changed in a large sequence of cells. An image has the text of each leaf of its tree.
 * A change touches few leaves, so only their cells are decoded and compared.
 */
import { createHash } from 'node:crypto';
import { getU16 } from '../../base/bytes.ts';
import { type Cells, type Span, viewOf } from '../../core/commands/collection.ts';
import {
  KEY_IS_BLOB,
  KEY_LENGTH,
  PAGED_PARTS_BYTES_MAX,
  VALUE_IS_BLOB,
} from '../../core/engine/collections/page.ts';
import type { Sequence } from '../../core/engine/collections/sequence.ts';

export interface Leaf {
  readonly count: number;
  /**
   * The size of each cell's header in `text`, which holds the cells' bytes. If it is 0, `text`
   * holds the cells as JSON.
   */
  readonly headBytes: number;
  readonly text: string;
}

/** A cell's key and value, with one character for each byte. A long value is replaced by its hash. */
type Cell = readonly [key: string, value: string];

export const textOf = ({ source, at, bytes }: Span): string =>
  Buffer.from(source.buffer, source.byteOffset + at, bytes).toString('latin1');

/** The leaves that hold the first `wanted` cells. */
export function leavesOf(cells: Cells, wanted = cells.count): Leaf[] {
  const cursor = cells as Sequence;
  const leaves: Leaf[] = [];
  for (let rank = 0; rank < wanted && cursor.seek(rank); rank += leaves.at(-1)!.count) {
    const { leaf, start, end, headBytes } = cursor;
    let [count, flags] = [0, 0];
    for (let at = start; at < end; at += getU16(leaf, at), count++) flags |= getU16(leaf, at + 2);
    // A blob can change although the leaf that names it does not.
    if ((flags & (KEY_IS_BLOB | VALUE_IS_BLOB)) === 0) {
      const text = textOf({ source: leaf, at: start, bytes: end - start });
      leaves.push({ count, headBytes, text });
    } else leaves.push({ count, headBytes: 0, text: JSON.stringify(read(cursor, count)) });
  }
  return leaves;
}

function read(cells: Cells, count: number): Cell[] {
  return Array.from({ length: count }, (_, n) => {
    if (n > 0) cells.next();
    const { key, value } = cells;
    if (value.bytes <= PAGED_PARTS_BYTES_MAX) return [textOf(key), textOf(value)];
    // No value in a leaf has such a character.
    return [textOf(key), `∑${createHash('sha256').update(viewOf(value)).digest('base64')}`];
  });
}

function cellsIn({ headBytes, text }: Leaf): Cell[] {
  if (headBytes === 0) return JSON.parse(text);
  const u16 = (at: number): number => text.charCodeAt(at) | (text.charCodeAt(at + 1) << 8);
  const cells: Cell[] = [];
  for (let at = 0; at < text.length; at += u16(at)) {
    const valueAt = at + headBytes + (u16(at + 2) & KEY_LENGTH);
    cells.push([text.slice(at + headBytes, valueAt), text.slice(valueAt, at + u16(at))]);
  }
  return cells;
}

export type CellChange = 'added' | 'changed' | 'removed';

/** Returns how each cell has changed, by key. The cells that exist now come first, in their order. */
export function changedCells(before: readonly Leaf[], after: readonly Leaf[]) {
  const only = (leaves: readonly Leaf[], others: readonly Leaf[]): Cell[] => {
    const shared = new Set(others.map(({ text }) => text));
    return leaves.filter(({ text }) => !shared.has(text)).flatMap(cellsIn);
  };
  const old = new Map(only(before, after));
  const changes = new Map<string, CellChange>();
  for (const [key, value] of only(after, before)) {
    if (old.get(key) !== value) changes.set(key, old.has(key) ? 'changed' : 'added');
    old.delete(key);
  }
  for (const key of old.keys()) changes.set(key, 'removed');
  return changes;
}

/** At the rank `at` of the new list, `added` cells take the place of `removed` ones. */
export interface Splice {
  readonly at: number;
  readonly removed: number;
  readonly added: number;
}

/** Yields the splices that, applied in order, turn the list `before` into the list `after`. */
export function* splicesOf(before: readonly Leaf[], after: readonly Leaf[]): Generator<Splice> {
  const texts = (leaves: readonly Leaf[]): string[] => leaves.map(({ text }) => text);
  const values = (leaves: readonly Leaf[]): string[] => leaves.flatMap(cellsIn).map((it) => it[1]);
  let [leaf, rank] = [0, 0];
  for (const { from, at, removed, added } of gapsOf(texts(before), texts(after))) {
    while (leaf < at) rank += after[leaf++]!.count;
    const [old, now] = [before.slice(from, from + removed), after.slice(at, at + added)];
    for (const gap of gapsOf(values(old), values(now))) yield { ...gap, at: rank + gap.at };
  }
}

/** Pairs each new item with the next equal old one. `from` is a gap's place among the old ones. */
function* gapsOf(before: readonly string[], after: readonly string[]) {
  const places = Map.groupBy([...before.keys()].reverse(), (place) => before[place]!);
  let [from, at] = [0, 0];
  for (let next = 0; next <= after.length; next++) {
    const candidates = next === after.length ? [before.length] : (places.get(after[next]!) ?? []);
    while (candidates.length > 0 && candidates.at(-1)! < from) candidates.pop();
    const place = candidates.pop();
    if (place === undefined) continue;
    if (place > from || next > at) yield { from, at, removed: place - from, added: next - at };
    [from, at] = [place + 1, next + 1];
  }
}
