/**
 * A *held pop* has the elements that one pop has taken, until their reply has reached the client
 * (ADR 0033). Its *ticket* names it: the node that has sent the pop, that node's run, and a number.
 *
 *    0  u64 revision of the pop     12  u8 database, u8 end, u16 zero
 *    8  u32 elements                16  str(key), then str(element) or str(member) str(score) for each
 *
 * From feature level 8 on, str(u64 expiry) follows if the key had one.
 * Numbers are big-endian, and the elements are in the order of the reply. See
 * docs/internals/formats/catalog.md#held-pops.
 */

import { getU32BE, getU64BE, putU32BE, putU64BE } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { parseDouble } from '../../../base/double.ts';
import { type Span, viewOf } from '../../commands/collection.ts';
import type { PopEnd } from '../../commands/row.ts';
import {
  DATABASES,
  HELD_ELEMENTS_AT,
  HELD_MARK,
  HELD_NAME_BYTES,
  KEY_BYTES_MAX,
  VALUE_BYTES_MAX,
} from '../../types.ts';

export const TICKET_BYTES = 16;
/** The first bytes of a ticket name the run of a node. */
export const HOLDER_BYTES = 8;
/** A record of exactly this size may be continued by another, whose name ends in the part's number. */
export const PART_BYTES = 128 * 1024;
/** The parts of a longer pop do not fit into one request. */
const SHORT_POP_BYTES_MAX = 15 * 1024 * 1024;
export const DATABASE_AT = 12;
const HEAD_BYTES = 16;
const EXPIRY_BYTES = 8;
/** A u64 whose first half is below this is a safe integer. */
const SAFE_HIGH = 0x20_0000;

/** Where the elements go back to. The position in this list is part of the format. */
export const POP_ENDS = ['LEFT', 'RIGHT', 'SCORE'] as const satisfies readonly PopEnd[];

export interface HeldPop {
  readonly revision: number;
  readonly database: number;
  readonly end: PopEnd;
  readonly key: Span;
  /** The elements of a list. For a sorted set, each member is followed by the text of its score. */
  readonly words: readonly Span[];
  /** The key's expiry by the clocks, in milliseconds, so that it means the same in another cluster. */
  readonly expiresAt: number | null;
}

export const wordsPerElement = (end: PopEnd): number => (end === 'SCORE' ? 2 : 1);

export const scoreOfWord = ({ source, at, bytes }: Span): number =>
  parseDouble(source, at, at + bytes, 'round');

/** The name of one of a held pop's records. */
export function recordName({ source, at }: Span, part: number): Uint8Array {
  const name = new Uint8Array(HELD_NAME_BYTES + Math.sign(part) + Number(part > 0xff));
  name[0] = HELD_MARK;
  copyBytes(name, 1, source, at, TICKET_BYTES);
  if (part > 0) name[HELD_NAME_BYTES] = part;
  if (part > 0xff) name[HELD_NAME_BYTES + 1] = part >>> 8;
  return name;
}

export function sizeOfHeldPop({ key, words, expiresAt }: HeldPop): number {
  let size = HEAD_BYTES + 4 + key.bytes + (expiresAt === null ? 0 : 4 + EXPIRY_BYTES);
  for (const { bytes } of words) size += 4 + bytes;
  return size;
}

/** Fills `target`, which has the size that `sizeOfHeldPop` returns. */
export function writeHeldPop(target: Uint8Array, pop: HeldPop): Uint8Array {
  putU64BE(target, 0, pop.revision);
  putU32BE(target, HELD_ELEMENTS_AT, pop.words.length / wordsPerElement(pop.end));
  putU32BE(target, 12, (pop.database << 24) | (POP_ENDS.indexOf(pop.end) << 16));
  let at = putWord(target, HEAD_BYTES, pop.key);
  for (const word of pop.words) at = putWord(target, at, word);
  if (pop.expiresAt !== null) {
    putU32BE(target, at, EXPIRY_BYTES);
    putU64BE(target, at + 4, pop.expiresAt);
  }
  return target;
}

export const encodeHeldPop = (pop: HeldPop): Uint8Array =>
  writeHeldPop(new Uint8Array(sizeOfHeldPop(pop)), pop);

/** Cuts the bytes of a held pop into the words of REDELIVER COPY. Those of a long pop are long, so a node takes them in pieces. */
export function cutIntoParts(bytes: Uint8Array): Uint8Array[] {
  const longWords = Math.ceil(bytes.length / (2 * VALUE_BYTES_MAX));
  const size =
    bytes.length > SHORT_POP_BYTES_MAX ? Math.ceil(bytes.length / longWords) : PART_BYTES;
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, part) =>
    bytes.subarray(part * size, (part + 1) * size),
  );
}

function putWord(target: Uint8Array, to: number, { source, at, bytes }: Span): number {
  putU32BE(target, to, bytes);
  copyBytes(target, to + 4, source, at, bytes);
  return to + 4 + bytes;
}

/** The revision of the pop, from its first record. */
export const revisionOfHeldPop = (first: Uint8Array): number => getU64BE(first, 0);

/** Returns null if the bytes are malformed. The spans refer to `source`. Only a list's element may be long. */
export function readHeldPop(source: Uint8Array, allowsLong = true): HeldPop | null {
  if (source.length < HEAD_BYTES) return null;
  const isLong = allowsLong && POP_ENDS[source[13]!] !== 'SCORE';
  const wordBytesMax = isLong ? source.length : VALUE_BYTES_MAX;
  const words: Span[] = [];
  for (let at = HEAD_BYTES; at < source.length;) {
    const bytes = source.length - at < 4 ? -1 : getU32BE(source, at);
    if (bytes < 0 || bytes > Math.min(wordBytesMax, source.length - at - 4)) return null;
    words.push({ source, at: at + 4, bytes });
    at += 4 + bytes;
  }
  const [key, database, end] = [words.shift(), source[DATABASE_AT]!, POP_ENDS[source[13]!]];
  if (key === undefined || key.bytes > KEY_BYTES_MAX || end === undefined) return null;
  const count = getU32BE(source, HELD_ELEMENTS_AT) * wordsPerElement(end);
  const expiry = words.length === count + 1 ? words.pop()! : null;
  if (
    expiry !== null &&
    (expiry.bytes !== EXPIRY_BYTES || getU32BE(source, expiry.at) >= SAFE_HIGH)
  )
    return null;
  const isWhole = count > 0 && words.length === count;
  if (!isWhole || database >= DATABASES || getU32BE(source, 0) >= SAFE_HIGH) return null;
  const isNoScore = (word: Span, at: number): boolean =>
    at % 2 === 1 && Number.isNaN(scoreOfWord(word));
  if (end === 'SCORE' && words.some(isNoScore)) return null;
  const expiresAt = expiry === null ? null : getU64BE(source, expiry.at);
  return { revision: revisionOfHeldPop(source), database, end, key, words, expiresAt };
}

/** Returns the records of a held pop in order, for a reader that finds a record by its name. */
export function partsOf(ticket: Span, find: (name: Uint8Array) => Uint8Array | null): Uint8Array[] {
  const parts: Uint8Array[] = [];
  do {
    const part = find(recordName(ticket, parts.length));
    if (part === null) break;
    parts.push(part);
  } while (parts.at(-1)!.length === PART_BYTES);
  return parts;
}

/** The ticket in the name of a record of the catalog, or null if it is no first record of a held pop. */
export const ticketIn = ({ source, at, bytes }: Span): Uint8Array | null =>
  bytes === HELD_NAME_BYTES && source[at] === HELD_MARK
    ? viewOf({ source, at: at + 1, bytes: TICKET_BYTES })
    : null;
