/**
 * The metadata and the entries of a stream. Big-endian.
 *
 *   meta    0 last id · 16 greatest deleted id · 32 i64 entries ever added · 40 u64 last number of a
 *           group or consumer
 *   entry   id → the number of words, then each word's length and bytes. Numbers are LEB128
 */
import { copyBytes } from '../../../base/copy.ts';
import { WORK } from '../../budget/budget.ts';
import { complete, type Job } from '../../budget/job.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { copyPieces, eachCell } from '../../commands/cells/words.ts';
import { type Cells, type Collection, type Span, spanOf } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { ID_BYTES, ID_MAX, type Id, idIn, idInView, putId, writeIdIn } from './ids.ts';

export const META = { LAST_ID: 0, DELETED_ID: 16, ADDED: 32, LAST_NUMBER: 40 } as const;

/** An entry may have so many bytes of other fields beside a value at its limit. */
export const ENTRY_SLACK_BYTES = 64 * 1024;

/** It holds nothing between commands. */
const SHORT_VALUE = new Uint8Array(4096);
const ENTRY_WORK = WORK.KEY / 2;
const WORD_WORK = 8 * WORK.STEP;

export const lastIdOf = ({ meta }: Collection): Id => idInView(meta, META.LAST_ID);
export const deletedIdOf = ({ meta }: Collection): Id => idInView(meta, META.DELETED_ID);
export const addedOf = ({ meta }: Collection): bigint => meta.getBigInt64(META.ADDED);

/** The id of the first entry, or 0 for an empty stream. */
export const firstIdOf = ({ cells }: Collection): Id => (cells.seek(0) ? idIn(cells.key) : 0n);
/** That of the last entry that is still there, or 0. */
export const topIdOf = ({ cells }: Collection): Id =>
  cells.seek(cells.count - 1) ? idIn(cells.key) : 0n;

export function entryKey(id: Id): Span {
  const key = new Uint8Array(ID_BYTES);
  putId(key, 0, id);
  return spanOf(key);
}

/** The number of entries with a smaller id. It may be ID_MAX + 1. */
export const rankOf = (entries: Cells, id: Id): number =>
  id > ID_MAX ? entries.count : id === 0n ? 0 : entries.seekFrom(entryKey(id));

const numberBytes = (value: number): number =>
  value < 0x80 ? 1 : ((38 - Math.clz32(value)) / 7) | 0;

function putNumber(bytes: Uint8Array, from: number, value: number): number {
  let at = from;
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) bytes[at++] = rest | 0x80;
  bytes[at] = rest;
  return at + 1;
}

function getNumber(bytes: Uint8Array, from: number): number {
  let value = 0;
  for (let at = from, shift = 0; ; at++, shift += 7) {
    value |= (bytes[at]! & 0x7f) << shift;
    if (bytes[at]! < 0x80) return value;
  }
}

/** The value of an entry with the words from `first` on. It is valid until the next call. */
export function encodeFields(args: Arguments, first: number, keys: KeySpace): Span {
  const { source, at, bytes, count } = args;
  let size = numberBytes(count - first);
  for (let word = first; word < count; word++) size += numberBytes(bytes[word]!) + bytes[word]!;
  keys.spend(size + WORD_WORK * count);
  const value = size <= SHORT_VALUE.length ? SHORT_VALUE : new Uint8Array(size);
  for (let word = first, to = putNumber(value, 0, count - first); word < count; word++) {
    to = putNumber(value, to, bytes[word]!);
    copyBytes(value, to, source, at[word]!, bytes[word]!);
    to += bytes[word]!;
  }
  return { source: value, at: 0, bytes: size };
}

/** The size of the value of an entry with these words. */
export const entryBytesOf = (words: readonly Uint8Array[]): number =>
  words.reduce((sum, { length }) => sum + numberBytes(length) + length, numberBytes(words.length));

/** The fields and values of an entry, in turns. */
export function wordsOfEntry({ source, at: start }: Span): Uint8Array[] {
  const count = getNumber(source, start);
  let at = start + numberBytes(count);
  return Array.from({ length: count }, () => {
    const length = getNumber(source, at);
    at += numberBytes(length) + length;
    return source.subarray(at - length, at);
  });
}

/** Writes the current entry. The caller adds its `more` items. */
export function writeEntry(entries: Cells, keys: KeySpace, out: RespWriter, more = 0): void {
  const { key, value } = entries;
  if (value.pieces !== undefined) {
    complete(writeLongEntry(entries, keys, out, more));
    return;
  }
  const { source } = value;
  const words = getNumber(source, value.at);
  keys.spend(ENTRY_WORK + WORD_WORK * words);
  out.array(2 + more);
  writeIdIn(out, key);
  out.array(words);
  for (let left = words, at = value.at + numberBytes(words); left > 0; left--) {
    const length = getNumber(source, at);
    at += numberBytes(length);
    out.bulk(source, at, length);
    at += length;
  }
}

/** The same for an entry that has pieces. It makes no copy of them, and can pause. */
export function* writeLongEntry({ key, value }: Cells, keys: KeySpace, out: RespWriter, more = 0) {
  const pieces = value.pieces!;
  let at = 0;
  const nextNumber = (): number => {
    for (let number = 0, shift = 0; ; shift += 7) {
      const piece = pieces.read(Math.floor(at / pieces.pieceBytes));
      const byte = piece.source[piece.at + (at++ % pieces.pieceBytes)]!;
      number |= (byte & 0x7f) << shift;
      if (byte < 0x80) return number;
    }
  };
  const words = nextNumber();
  keys.spend(ENTRY_WORK + WORD_WORK * words);
  out.array(2 + more);
  writeIdIn(out, key);
  out.array(words);
  for (let left = words; left > 0; left--) {
    const length = nextNumber();
    at += length;
    out.beginPieces(length);
    yield* copyPieces(pieces, { from: at - length, to: at }, keys, out);
    out.endPieces();
    if (keys.isDue) yield;
  }
}

/** Writes an array of entries that exist. */
export function writeEntries(
  entries: Cells,
  part: Parameters<typeof eachCell>[2],
  keys: KeySpace,
  out: RespWriter,
): Job {
  out.array(part.count);
  return eachCell(entries, keys, part, () =>
    (entries.value.pieces === undefined ? writeEntry : writeLongEntry)(entries, keys, out),
  );
}

/** `most` is 0 for no limit. */
export const atMost = (count: number, most: number): number =>
  most === 0 ? count : Math.min(count, most);
