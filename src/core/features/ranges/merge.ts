/** Makes one reply of those that several groups gave to RANGE or INDEX LIST. */

import { compareBytes } from '../../../base/bytes.ts';
import { type Arguments, latin1 } from '../../commands/arguments.ts';
import { RESULT_HEAD_BYTES, type Rows, repliesIn } from '../../commands/result-reader.ts';
import type { Command } from '../../commands/row.ts';
import { RespWriter } from '../../commands/writer.ts';
import { RANGE_BYTES_MAX, type RangeQuery, readRange, writePageEnd } from './range.ts';
import { type IndexState, writeIndex } from './table.ts';

/** Takes and returns results with their head. None is an error. */
export type Merge = (results: readonly Uint8Array[]) => Uint8Array;

/** Null: any group's reply will do. */
export function mergeOf(merge: Command['merge'], args: Arguments, isResp3: boolean): Merge | null {
  const query = merge === 'pages' ? readRange(args) : null;
  if (query === null ? merge !== 'indexes' : typeof query === 'string') return null;
  return (results) => {
    const out = new RespWriter();
    out.isResp3 = isResp3;
    out.copy(results[0]!, 0, RESULT_HEAD_BYTES);
    const readers = results.map((result) => repliesIn(result));
    if (query === null) mergeIndexes(readers, out);
    else mergePages(readers.map(readPage), query as RangeQuery, out);
    return out.arena.take();
  };
}

const INTEGER = 0x3a;

/** Moves past a field of a map, whose value is an integer or null. */
function nextField(reader: Rows): number | null {
  reader.skipReply();
  const isInteger = reader.source[reader.at] === INTEGER;
  const number = reader.nextInteger();
  return isInteger ? number : null;
}

interface Page {
  /** Those that are not merged yet, the next one last. */
  readonly rows: { readonly name: Uint8Array; readonly encoded: Uint8Array }[];
  readonly hasMore: boolean;
  readonly count: number | null;
  readonly revision: readonly [group: number, revision: number];
}

function readPage(reader: Rows): Page {
  reader.nextInteger();
  reader.skipReply();
  const rows = Array.from({ length: reader.nextInteger() }, () => {
    const { at } = reader;
    reader.nextInteger();
    const name = reader.nextBulk()!;
    for (let rest = 3; rest > 0; rest--) reader.skipReply();
    return { name, encoded: reader.source.subarray(at, reader.at) };
  }).reverse();
  const hasMore = nextField(reader) === 1;
  const count = nextField(reader);
  nextField(reader);
  return { rows, hasMore, count, revision: [reader.nextInteger(), reader.nextInteger()] };
}

/** The page whose key comes next. Null: there is none, or a group has not sent its next key. */
function nextOf(pages: readonly Page[], isReverse: boolean): Page | null {
  let next: Page | null = null;
  for (const page of pages) {
    const row = page.rows.at(-1);
    if (row === undefined && page.hasMore) return null;
    if (row === undefined) continue;
    const isBefore = next !== null && compareBytes(row.name, next.rows.at(-1)!.name) < 0;
    if (next === null || isBefore !== isReverse) next = page;
  }
  return next;
}

function mergePages(pages: readonly Page[], query: RangeQuery, out: RespWriter): void {
  out.map(4);
  out.string('keys');
  const { mark } = out;
  let rows = 0;
  for (; rows < query.limit && out.mark - mark < RANGE_BYTES_MAX; rows++) {
    const encoded = nextOf(pages, query.isReverse)?.rows.pop()?.encoded;
    if (encoded === undefined) break;
    out.copy(encoded, 0, encoded.length);
  }
  out.insertHeader(mark, 'array', rows);
  const hasMore = pages.some((page) => page.hasMore || page.rows.length > 0);
  const count = query.hasCount ? pages.reduce((sum, page) => sum + page.count!, 0) : null;
  const revisions = pages.map(({ revision }) => revision).sort((a, b) => a[0] - b[0]);
  writePageEnd(out, hasMore, count, revisions.flat());
}

function readIndex(reader: Rows): IndexState {
  reader.nextInteger();
  reader.skipReply();
  const prefix = reader.nextBulk()!;
  const database = nextField(reader)!;
  return { prefix, database, percent: nextField(reader)!, keys: nextField(reader) };
}

/** A group that lacks an index counts as having built none of it. */
function mergeIndexes(readers: readonly Rows[], out: RespWriter): void {
  const byName = new Map<string, IndexState[]>();
  for (const reader of readers) {
    for (let left = reader.nextInteger(); left > 0; left--) {
      const index = readIndex(reader);
      const name = `${index.database} ${latin1(index.prefix)}`;
      byName.getOrInsert(name, []).push(index);
    }
  }
  out.array(byName.size);
  for (const name of [...byName.keys()].sort()) {
    const parts = byName.get(name)!;
    const percent = Math.floor(parts.reduce((sum, it) => sum + it.percent, 0) / readers.length);
    const keys = percent < 100 ? null : parts.reduce((sum, it) => sum + it.keys!, 0);
    writeIndex(out, { ...parts[0]!, percent, keys });
  }
}
