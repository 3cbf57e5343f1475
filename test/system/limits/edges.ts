/**
 * Draws sizes, counts and numbers at, just below and just above the limits of
 * docs/reference/limits.md.
 */

import type { Stream } from '../../../sim/world/streams.ts';
import { CHANNEL_BYTES_MAX, PATTERN_BYTES_MAX } from '../../../src/core/access/channels.ts';
import { COMMAND_WORDS_MAX } from '../../../src/core/commands/arguments.ts';
import { CELL_PART_BYTES_MAX } from '../../../src/core/commands/collection.ts';
import {
  PAGED_KEY_BYTES_MAX,
  PAGED_PARTS_BYTES_MAX,
} from '../../../src/core/engine/collections/page.ts';
import { HISTORY_VALUE_BYTES_MAX } from '../../../src/core/engine/history.ts';
import { ETCD_KEY_BYTES_MAX, REQUEST_BYTES_MAX } from '../../../src/core/etcd/checks.ts';
import { TXN_PARTS_MAX } from '../../../src/core/etcd/requests.ts';
import { LEASE_KEYS_MAX, LEASE_NAME_BYTES_MAX } from '../../../src/core/features/leases/leases.ts';
import { INDEX_PREFIX_BYTES_MAX, INDEXES_MAX } from '../../../src/core/features/ranges/declared.ts';
import { RANGE_LIMIT_MAX } from '../../../src/core/features/ranges/range.ts';
import { SOURCE_BYTES_MAX } from '../../../src/core/features/scripts/forms.ts';
import { LIBRARIES_MAX } from '../../../src/core/features/scripts/functions/libraries.ts';
import { MESSAGE_NAME_BYTES_MAX } from '../../../src/core/rdb/parts.ts';
import {
  SCAN_KEYS_MAX,
  TX_BYTES_MAX,
  TX_RESULT_BYTES_MAX,
  TX_WORK_BYTES_MAX,
} from '../../../src/core/transaction.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../src/core/types.ts';

const FLOAT_BYTES_MAX = 5119;
/** The slab stores a larger record in another way. */
const PAGED_RECORD_BYTES = 16 * 1024;

/** A limit that stands twice is drawn twice as often. */
const KEY_SIZES = [
  PAGED_KEY_BYTES_MAX,
  PATTERN_BYTES_MAX,
  CHANNEL_BYTES_MAX,
  KEY_BYTES_MAX,
  KEY_BYTES_MAX,
];
const SIZES = [
  ...[...KEY_SIZES, 1, PAGED_PARTS_BYTES_MAX, INDEX_PREFIX_BYTES_MAX, HISTORY_VALUE_BYTES_MAX],
  ...[FLOAT_BYTES_MAX, PAGED_RECORD_BYTES, ETCD_KEY_BYTES_MAX, LEASE_NAME_BYTES_MAX],
  ...[SOURCE_BYTES_MAX, REQUEST_BYTES_MAX, VALUE_BYTES_MAX, VALUE_BYTES_MAX, VALUE_BYTES_MAX],
  ...[CELL_PART_BYTES_MAX, TX_RESULT_BYTES_MAX, TX_BYTES_MAX, MESSAGE_NAME_BYTES_MAX],
];
const COUNTS = [
  ...[2, INDEXES_MAX, 128, 256, LIBRARIES_MAX, LEASE_KEYS_MAX, TXN_PARTS_MAX],
  ...[RANGE_LIMIT_MAX, SCAN_KEYS_MAX],
];
const HUGE_COUNTS = [128_000, COMMAND_WORDS_MAX / 2, 1_000_000, 1_000_000, COMMAND_WORDS_MAX];
/** These limit the sum of many words. */
const TOTALS = [
  LEASE_NAME_BYTES_MAX,
  SOURCE_BYTES_MAX,
  VALUE_BYTES_MAX,
  TX_RESULT_BYTES_MAX,
  TX_BYTES_MAX,
  TX_WORK_BYTES_MAX,
];
/** The widths of offsets, counts, times and ids. */
const BITS = [0n, 4n, 16n, 20n, 23n, 26n, 31n, 32n, 48n, 52n, 53n, 63n, 64n];

/** Headers take a part of some limits, and a missing check may show only well above its limit. */
export function near(stream: Stream, limit: number): number {
  const steps = [-1, 0, 1, -stream.below(128), stream.below(limit), limit + stream.below(3)];
  return Math.max(0, limit + steps[stream.weighted([3, 5, 3, 4, 1, 2])]!);
}

const upTo = (limits: readonly number[], most: number) => limits.filter((it) => it <= most);

export const drawSize = (stream: Stream, limitMax = TX_BYTES_MAX): number =>
  near(stream, stream.pick(upTo(SIZES, limitMax)));

export const drawKeySize = (stream: Stream): number =>
  stream.permille(850) ? near(stream, stream.pick(KEY_SIZES)) : drawSize(stream);

/** How often something of `bytes` repeats. The count or the sum is near a limit. */
export function drawCount(stream: Stream, bytes: number, totalMax: number): number {
  // The larger counts cost much more time, so they are drawn less often.
  const count = near(
    stream,
    stream.pick(upTo(COUNTS, stream.permille(400) ? Infinity : TXN_PARTS_MAX)),
  );
  const fitting = Math.floor(stream.pick(upTo(TOTALS, totalMax)) / Math.max(1, bytes));
  return Math.max(1, Math.min(count, fitting + stream.between(-1, 1)));
}

/** Such a count costs seconds, so a run has few. The words of a command's head also count. */
export const drawHugeCount = (stream: Stream): number =>
  stream.pick(HUGE_COUNTS) + stream.between(-3, 1);

export function drawNumber(stream: Stream): string {
  const number = 2n ** stream.pick(BITS) + BigInt(stream.between(-2, 1));
  const forms = [
    `${number}`,
    `${-number}`,
    `${number}-${number}`,
    stream.pick(['inf', '1e308', '5e-324']),
  ];
  return forms[stream.weighted([12, 4, 1, 1])]!;
}
