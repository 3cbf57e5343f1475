/**
 * A scan of several groups goes through one after the other, so a page costs what it does with one.
 *
 * 1. The upper 5 bits of a cursor are the group's id less 1, and the rest is the upper part of the
 *    group's own cursor. Rounding down skips no key.
 * 2. If all wanted keys lie in one group, only that group is read.
 * 3. A scan of only the home group's keys does not come here. It has that group's own cursor, which
 *    is also valid in a transaction or a script.
 */

import { getU32BE, putU32BE } from '../../base/bytes.ts';
import { asciiBytes, decodeUtf8 } from '../../base/text.ts';
import type { GroupId } from '../../base/units.ts';
import { readCursor } from '../../core/commands/cursors.ts';
import { repliesIn } from '../../core/commands/result-reader.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import type { Ring } from '../../core/router/ring.ts';
import { TX_ROW_BYTES } from '../../core/transaction.ts';
import { commandOf, type RoutedRequest } from '../group-state/batch.ts';
import { prefixOfScan, type Summary } from '../requests/summary.ts';
import type { Result, Spread } from './spread.ts';

const GROUP_BITS = 5n;
/** The width of a native cursor, and of a Redis client's. */
const STEP_BITS = 64n;
const WORD_BITS = 53n;
/** A page gets past two keys whose hashes differ only in the bits that a cursor has lost. */
const KEYS_MIN = 2;
const COUNT_LOW_AT = 12;

interface Page {
  readonly group: GroupId;
  /** The group's own cursor. */
  readonly from: bigint;
  /** Turns the group's next cursor into the client's. */
  next(own: bigint): bigint;
}

function pageAt(ring: Ring, cursor: bigint, bits: bigint, prefix: Uint8Array): Page {
  const shift = bits - GROUP_BITS;
  const only = ring.groupOfPrefix(prefix);
  const named = Number(cursor >> shift) + 1;
  const last = only ?? ring.groups - 1;
  const group = (only ?? Math.min(named, last)) as GroupId;
  return {
    group,
    from: group === named ? BigInt.asUintN(Number(bits), cursor << GROUP_BITS) : 0n,
    next(own) {
      if (own === 0n) return group === last ? 0n : BigInt(group) << shift;
      return (BigInt(group - 1) << shift) | (own >> GROUP_BITS || 1n);
    },
  };
}

const getCursor = (bytes: Uint8Array, at: number): bigint =>
  (BigInt(getU32BE(bytes, at)) << 32n) | BigInt(getU32BE(bytes, at + 4));

function putCursor(bytes: Uint8Array, at: number, cursor: bigint): void {
  putU32BE(bytes, at, Number(cursor >> 32n));
  putU32BE(bytes, at + 4, Number(BigInt.asUintN(32, cursor)));
}

export function scanStep(ring: Ring, request: RoutedRequest, { step }: Summary): Spread {
  const { bytes, numberAt } = step;
  const page = pageAt(ring, getCursor(bytes, numberAt), STEP_BITS, prefixOfScan(step));
  const command = commandOf(request);
  putCursor(command, numberAt - request.at, page.from);
  if (step.second < KEYS_MIN) putU32BE(command, numberAt - request.at + COUNT_LOW_AT, KEYS_MIN);
  const merge = ([result]: readonly Result[]): Result => {
    putCursor(result!.value, TX_ROW_BYTES, page.next(getCursor(result!.value, TX_ROW_BYTES)));
    return result!;
  };
  return { parts: [{ group: page.group, command }], errands: [], merge };
}

/** Sends a SCAN to the group that its cursor names. That group reports any error in the words. */
export function scanWords(ring: Ring, summary: Summary): Spread {
  const { args } = summary;
  const words = Array.from({ length: args.count }, (_, word) => args.view(word));
  const cursor = readCursor(args.quoted(1));
  const [prefix] = summary.command!.keyPrefixes!(args);
  const page = pageAt(ring, BigInt(cursor ?? 0), WORD_BITS, prefix!);
  if (cursor !== null) words[1] = asciiBytes(`${page.from}`);
  const parts = [{ group: page.group, command: summary.withWords(words) }];
  return { parts, errands: [], merge: ([result]) => withNextCursor(result!, page) };
}

function withNextCursor({ status, revision, value }: Result, page: Page): Result {
  const reader = repliesIn(value);
  reader.nextInteger();
  const out = new RespWriter();
  out.copy(value, 0, reader.at);
  out.string(`${page.next(BigInt(decodeUtf8(reader.nextBulk()!)))}`);
  out.copy(value, reader.at, value.length - reader.at);
  return { status, revision, value: out.arena.take() };
}
