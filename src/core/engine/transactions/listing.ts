/**
 * SCAN, RANDOM_KEY and COUNT. The first two go through the keys in hash order.
 *
 * 1. A cursor is the next hash to visit. The order depends only on the table seed, so a cursor is
 *    valid across resizes, restarts and nodes. Keys with equal hashes stay on one page.
 * 2. A page is bounded by the keys that it visits, not by those that it returns. In a long script,
 *    the page of KEYS has no bound but the size of a result.
 * 3. Each returns false when it pauses for the budget. Call it again, with nothing else run on the
 *    store in between, until it returns true. Every call makes progress.
 */

import { putU32BE } from '../../../base/bytes.ts';
import { Glob } from '../../../base/glob.ts';
import { splitPattern } from '../../access/rights.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { shownType } from '../../commands/collection.ts';
import { SCAN_BYTES_MAX, SCAN_KEYS_MAX } from '../../transaction.ts';
import type { TxReader } from '../../transaction-reader.ts';
import { KEY_BYTES_MAX, KEY_OVERHEAD_BYTES, STATUS } from '../../types.ts';
import type { Hashed } from '../table/iterator.ts';
import { hasPassed } from '../table/record.ts';
import { SHARDS } from '../table/shard.ts';
import type { TxContext } from './context.ts';
import { countUnexpired, KeyWalk } from './key-walk.ts';

/** The most that the expired keys before a random key add to a transaction's work. */
const EXPIRED_WORK_BYTES_MAX = 1024 * 1024;
/** A fair choice cuts the hashes into ranges with so many keys on average, and hardly ever more. */
const RANGE_KEYS = { MEAN: 4, MAX: 12 } as const;
/** One of three draws finds a key, unless most have expired. */
const DRAWS_MAX = 32;
const START: Hashed = { hashHigh: 0, hashLow: 0 };

export const scan = (context: TxContext): boolean => resume(context, writePage);
export const randomKey = (context: TxContext): boolean => resume(context, writeRandomKey);
export const count = (context: TxContext): boolean => resume(context, writeCount);

function resume(context: TxContext, start: (context: TxContext) => Job): boolean {
  context.listing ??= start(context);
  if (context.listing.next().done !== true) return false;
  context.listing = null;
  return true;
}

const positionOf = ({ numberHigh, numberLow }: TxReader): Hashed => ({
  hashHigh: numberHigh >>> 0,
  hashLow: numberLow >>> 0,
});

const patternOf = ({ valueSource, valueAt, valueBytes }: TxReader): Uint8Array =>
  valueSource.subarray(valueAt, valueAt + valueBytes);

/** The row's value: u64 next cursor, u32 keys, then a u32 length and the bytes of each key. */
function* writePage(context: TxContext): Job {
  const { budget, call, command, draft, rows } = context;
  const { wantedType } = call;
  const glob = new Glob(patternOf(command));
  budget.spent += WORK.STEP * glob.takeSteps();
  rows.push(STATUS.VALUE, 0);
  const headAt = rows.used;
  for (let word = 0; word < 3; word++) rows.appendU32(0);
  const from = positionOf(command);
  let keysLeft = Math.min(command.second, SCAN_KEYS_MAX);
  const { prefixRecords } = draft.store.hooks;
  const records =
    prefixRecords === null ? null : yield* prefixRecords(draft, prefixOf(command), from, keysLeft);
  const walk = new KeyWalk(draft, from, records);
  let bytesLeft = SCAN_BYTES_MAX;
  const isWhole = draft.isInLongScript && call.isPaged;
  let found = 0;
  for (;;) {
    if (budget.isSpent) yield;
    // Hashes matter only from the last key of the page on.
    walk.needsHash = keysLeft <= 1 || bytesLeft <= KEY_BYTES_MAX;
    if (!walk.step()) continue;
    if (walk.isAtEnd || ((keysLeft <= 0 || bytesLeft <= 0) && !walk.hasSameHash)) break;
    const { keyAt, keyBytes } = walk;
    if (!isWhole) {
      keysLeft--;
      bytesLeft -= keyBytes;
    } else if (rows.isTooLarge) return;
    if (!draft.isInLongScript) draft.workBytes += KEY_OVERHEAD_BYTES + keyBytes;
    const isWanted = walk.exists && (wantedType === null || shownType(walk.type) === wantedType);
    const isFound =
      isWanted && hasPrefix(command, walk) && glob.matches(walk.bytes, keyAt, keyAt + keyBytes);
    budget.spent += WORK.STEP * glob.takeSteps() + Math.min(command.expectedBytes, keyBytes);
    if (!isFound) continue;
    rows.appendU32(keyBytes);
    rows.append(walk.bytes, keyAt, keyBytes);
    found++;
  }
  if (rows.isTooLarge) return;
  const cursor = walk.isAtEnd ? START : walk;
  putU32BE(rows.bytes, headAt, cursor.hashHigh);
  putU32BE(rows.bytes, headAt + 4, cursor.hashLow);
  putU32BE(rows.bytes, headAt + 8, found);
}

/** What all keys of the page start with: its prefix, or else the start of its pattern. */
function prefixOf(step: TxReader): Uint8Array {
  const { bytes, expectedAt, expectedBytes } = step;
  if (expectedBytes > 0) return bytes.subarray(expectedAt, expectedAt + expectedBytes);
  return latin1Bytes(splitPattern(latin1(patternOf(step))).start);
}

function hasPrefix({ bytes, expectedAt, expectedBytes }: TxReader, walk: KeyWalk): boolean {
  if (walk.keyBytes < expectedBytes) return false;
  for (let offset = 0; offset < expectedBytes; offset++) {
    if (walk.bytes[walk.keyAt + offset] !== bytes[expectedAt + offset]) return false;
  }
  return true;
}

/**
 * Draws a range of hashes and a place in it, until a key has that place. So a key behind a wide gap
 * is no more likely than another. It does not use the slots, whose layout differs among replicas.
 */
function* drawKey({ budget, call, draft }: TxContext): Job<KeyWalk | null> {
  const keys = (draft.isFlushed(draft.database) ? 0 : draft.table.keys) + draft.changedCount;
  const ranges = Math.ceil(keys / RANGE_KEYS.MEAN);
  const width = Math.ceil(2 ** 32 / ranges);
  for (let draws = 0; keys > 0 && draws < DRAWS_MAX; draws++) {
    const hashHigh = call.sample(Math.ceil(2 ** 32 / width)) * width;
    const walk = new KeyWalk(draft, { hashHigh, hashLow: 0 });
    for (let place = call.sample(Math.min(keys, RANGE_KEYS.MAX)); ;) {
      if (budget.isSpent) yield;
      if (!walk.step()) continue;
      if (walk.isAtEnd || walk.hashHigh >= hashHigh + width) break;
      if (place-- > 0) continue;
      if (walk.exists) return walk;
      break;
    }
  }
  return null;
}

function* writeRandomKey(context: TxContext): Job {
  const { call, progress, rows } = context;
  const drawn =
    progress.isWords && call.level >= SINCE.uniformSamples ? yield* drawKey(context) : null;
  const walk = drawn ?? (yield* nextKey(context));
  rows.push(walk === null ? STATUS.NOT_FOUND : STATUS.VALUE, 0);
  if (walk !== null) rows.append(walk.bytes, walk.keyAt, walk.keyBytes);
}

/** The first key at or after the client's position, or else the first key of all. */
function* nextKey(context: TxContext): Job<KeyWalk | null> {
  const { budget, command, draft } = context;
  // Versions without feature level 4 count every expired key, and replicas must agree with them.
  const countsAll = context.isLogged && !context.hasDatabases;
  let workLeft = countsAll ? Number.POSITIVE_INFINITY : EXPIRED_WORK_BYTES_MAX;
  for (const from of [positionOf(command), START]) {
    const walk = new KeyWalk(draft, from);
    for (;;) {
      if (budget.isSpent) yield;
      if (workLeft === 0) walk.skipExpiredShard();
      if (!walk.step()) continue;
      if (walk.isAtEnd || walk.exists) break;
      const work = Math.min(KEY_OVERHEAD_BYTES + walk.keyBytes, workLeft);
      draft.workBytes += work;
      workLeft -= work;
    }
    if (!walk.isAtEnd) return walk;
  }
  return null;
}

function* writeCount({ budget, draft, rows }: TxContext): Job {
  if (!draft.isCounted) {
    const { table } = draft;
    const leastWork = WORK.STEP * SHARDS;
    const mayHaveExpired =
      table.expiringLeases > 0 || hasPassed(table.earliestDeadline(), draft.logTime);
    // The loop would then find the table's count, with the least work and without a pause.
    const isKnown = !mayHaveExpired && budget.spent + leastWork < budget.limit;
    if (isKnown) budget.spent += leastWork;
    let keys = isKnown ? table.keys : 0;
    for (let shard = 0; shard < SHARDS && !isKnown; shard++) {
      if (budget.isSpent) yield;
      keys += countUnexpired(draft, shard);
    }
    draft.noteTableKeys(keys);
  }
  rows.pushNumber(0, draft.count());
}
