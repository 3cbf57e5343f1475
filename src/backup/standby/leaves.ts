/**
 * Finds what has changed in a large sequence of cells. An image has the text of each leaf of its tree.
 * A change touches few leaves, so only their cells are decoded and compared.
 */
import { getU16, getU32 } from '../../base/bytes.ts';
import type { Cells, Span } from '../../core/commands/collection.ts';
import { newPart, type Part } from '../../core/engine/collections/cursor.ts';
import { KEY_IS_BLOB, KEY_LENGTH, VALUE_IS_BLOB } from '../../core/engine/collections/page.ts';
import type { Sequence } from '../../core/engine/collections/sequence.ts';
import { recordRevision } from '../../core/engine/table/record.ts';

export interface Leaf {
  /** The version of its page. It is empty for a small sequence, which has no page. */
  readonly version: string;
  readonly count: number;
  /**
   * The size of each cell's header in `text`, which holds the cells' bytes. If it is 0, `text`
   * holds the cells as JSON.
   */
  readonly headBytes: number;
  readonly text: string;
}

/** A cell's key and value, with one character for each byte. A long value is replaced by its version. */
type Cell = readonly [key: string, value: string];

export const textOf = ({ source, at, bytes }: Span): string =>
  Buffer.from(source.buffer, source.byteOffset + at, bytes).toString('latin1');

/** The leaves that hold the first `wanted` cells. Those of `before` whose page has not changed are reused. */
export function leavesOf(cells: Cells, before: readonly Leaf[] = [], wanted = cells.count): Leaf[] {
  const cursor = cells as Sequence;
  const known = new Map(before.map((leaf) => [leaf.version, leaf]));
  const leaves: Leaf[] = [];
  for (let rank = 0; rank < wanted; rank += leaves.at(-1)!.count) {
    cursor.moveTo(rank);
    const version = cursor.isSmall ? '' : versionAt(cursor, cursor.addresses[cursor.depth]!);
    leaves.push((version && known.get(version)) || leafAt(cursor, version));
  }
  return leaves;
}

function leafAt(cursor: Sequence, version: string): Leaf {
  const { leaf, start, end, headBytes } = cursor;
  let [count, flags] = [0, 0];
  for (let at = start; at < end; at += getU16(leaf, at), count++) flags |= getU16(leaf, at + 2);
  if ((flags & (KEY_IS_BLOB | VALUE_IS_BLOB)) !== 0)
    return { version, count, headBytes: 0, text: JSON.stringify(read(cursor)) };
  const text = textOf({ source: leaf, at: start, bytes: end - start });
  return { version, count, headBytes, text };
}

/** The cells of the cursor's leaf. It reads no value that is a blob, because that may lie in a file. */
function read(cursor: Sequence): Cell[] {
  const { leaf, start, end, headBytes, space } = cursor;
  const [cells, key]: [Cell[], Part] = [[], newPart()];
  for (let at = start; at < end; at += getU16(leaf, at)) {
    const flags = getU16(leaf, at + 2);
    const valueAt = at + headBytes + (flags & KEY_LENGTH);
    cursor.readKey(key, leaf, at);
    // No value in a leaf has a character above 255.
    const value =
      (flags & VALUE_IS_BLOB) === 0
        ? textOf({ source: leaf, at: valueAt, bytes: at + getU16(leaf, at) - valueAt })
        : `∑${versionAt(cursor, space.pages.addressOf(getU32(leaf, valueAt)))}`;
    cells.push([textOf(key), value]);
  }
  return cells;
}

/** Names the content of a page or a blob. Ids are reused, but each entry that writes one gives it a new revision. */
function versionAt({ space: { pages } }: Sequence, address: number): string {
  const { slab } = pages;
  return `${pages.idAt(address)}:${recordRevision(slab.blocks.viewAt(address), slab.offsetAt(address))}`;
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
