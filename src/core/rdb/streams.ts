/**
 * Reads a stream. Its five forms each add to the one before (docs/internals/formats/rdb.md).
 *
 * It holds one block of entries, and later the pending entries of one group: their owners come last.
 */

import { getU32BE } from '../../base/bytes.ts';
import { countWhile } from '../../base/lists.ts';
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import type { Meter } from '../budget/meter.ts';
import { expect } from './format.ts';
import { type RdbInput, TOO_LONG } from './input.ts';
import { bytesOf, type Items, integerOf, listpackItems, nextOf } from './packed.ts';
import {
  type Counters,
  isDefaultWindow,
  isMessageName,
  type Sink,
  type StreamId,
  timeOf,
  WINDOW_MAX,
} from './parts.ts';

export const ID_BYTES = 16;
export const ENTRY_FLAG = { DELETED: 1, SAME_FIELDS: 2 } as const;

/** The first form that has each. */
const FORM = { COUNTERS: 2, ACTIVE_TIME: 3, PRODUCERS: 4, RELEASED: 5 } as const;
/** As many as a command can give an entry. */
const FIELDS_MAX = 0x8_0000;
const FALSE_COUNT = 'a stream has a false count';
const NO_NAME = new Uint8Array(0);

/** What the blocks so far have held. */
interface Seen {
  count: number;
  firstId: StreamId;
  /** -1 before the first entry. */
  topId: StreamId;
  hasGap: boolean;
}

export function* readStream(input: RdbInput, form: number, sink: Sink): Job {
  const seen: Seen = { count: 0, firstId: 0n, topId: -1n, hasGap: false };
  for (let left = yield* input.length(); left > 0; left--) {
    const base = yield* input.string();
    expect(base.length === ID_BYTES, 'a block of a stream has no id');
    const block = yield* input.string();
    if (block === TOO_LONG) {
      seen.hasGap = true;
      sink({ kind: 'gap' });
    } else yield* readBlock(listpackItems(block), idOf(base), { seen, sink, meter: input.meter });
    if (input.meter.isDue) yield;
  }
  const counters = yield* readCounters(input, form, seen);
  sink(counters);
  for (let left = yield* input.length(); left > 0; left--) {
    const name = yield* readName(input, sink);
    const lastId = yield* readId(input);
    const entriesRead =
      form >= FORM.COUNTERS ? yield* readSigned(input) : positionOf(lastId, counters, seen);
    sink({ kind: 'group', name, lastId, entriesRead });
    yield* readConsumers(input, form, sink);
    if (input.meter.isDue) yield;
  }
  if (form >= FORM.PRODUCERS) yield* readProducers(input, sink);
}

function idOf(bytes: Uint8Array): StreamId {
  let id = 0n;
  for (let at = 0; at < ID_BYTES; at += 4) id = (id << 32n) | BigInt(getU32BE(bytes, at));
  return id;
}

function* readId(input: RdbInput): Job<StreamId> {
  return ((yield* input.u64()) << 64n) | (yield* input.u64());
}

function* readSigned(input: RdbInput): Job<bigint> {
  return BigInt.asIntN(64, yield* input.u64());
}

function* readName(input: RdbInput, sink: Sink): Job<Uint8Array> {
  const name = yield* input.string();
  input.meter.spend(WORK.KEY);
  if (name === TOO_LONG) sink({ kind: 'gap' });
  return name;
}

const nextNumber = (items: Items): number => Number(integerOf(nextOf(items)));

function nextFieldCount(items: Items): number {
  const count = nextNumber(items);
  expect(count > 0 && count <= FIELDS_MAX, FALSE_COUNT);
  return count;
}

/** Each half of an id is stored as its difference from the block's, and wraps around. */
const nextHalf = (items: Items, base: bigint): bigint =>
  BigInt.asUintN(64, base + integerOf(nextOf(items)));

function* readBlock(
  items: Items,
  base: StreamId,
  { seen, sink, meter }: { readonly seen: Seen; readonly sink: Sink; readonly meter: Meter },
): Job {
  const counts = { live: nextNumber(items), deleted: nextNumber(items) };
  const shared: Uint8Array[] = [];
  for (let left = nextFieldCount(items); left > 0; left--) {
    shared.push(bytesOf(nextOf(items)));
    meter.spend(4 * WORK.CELL);
    if (meter.isDue) yield;
  }
  expect(nextNumber(items) === 0, FALSE_COUNT);
  for (const item of items) {
    const flags = Number(integerOf(item) & 3n);
    const id = (nextHalf(items, base >> 64n) << 64n) | nextHalf(items, base);
    const isSame = (flags & ENTRY_FLAG.SAME_FIELDS) !== 0;
    const fields = isSame ? shared.length : nextFieldCount(items);
    const words: Uint8Array[] = [];
    meter.spend(2 * WORK.KEY);
    for (let n = 0; n < fields; n++) {
      words.push(isSame ? shared[n]! : bytesOf(nextOf(items)), bytesOf(nextOf(items)));
      meter.spend(4 * WORK.CELL);
      if (meter.isDue) yield;
    }
    expect(nextNumber(items) === (isSame ? 3 + fields : 4 + 2 * fields), FALSE_COUNT);
    if ((flags & ENTRY_FLAG.DELETED) !== 0) {
      counts.deleted--;
      continue;
    }
    expect(id > seen.topId, 'the ids of a stream do not ascend');
    if (seen.count++ === 0) seen.firstId = id;
    seen.topId = id;
    counts.live--;
    sink({ kind: 'entry', id, words });
  }
  expect(counts.live === 0 && counts.deleted === 0, FALSE_COUNT);
}

function* readCounters(input: RdbInput, form: number, seen: Seen): Job<Counters> {
  const length = yield* readSigned(input);
  // Early servers with streams have counted some trimmed entries, and their files still load.
  const mayBeLonger = form < FORM.COUNTERS || seen.hasGap;
  expect(mayBeLonger ? length >= seen.count : length === BigInt(seen.count), FALSE_COUNT);
  const lastId = yield* readId(input);
  expect(lastId >= seen.topId, 'a stream has an entry above its last id');
  if (form < FORM.COUNTERS) {
    return { kind: 'counters', lastId, deletedId: 0n, added: length };
  }
  // The first id, which the entries have told already.
  yield* readId(input);
  const deletedId = yield* readId(input);
  return { kind: 'counters', lastId, deletedId, added: yield* readSigned(input) };
}

/** What Redis assumes that a group of the first form has read. */
function positionOf(id: StreamId, { lastId, added }: Counters, { firstId }: Seen): bigint {
  if (added === 0n || id === lastId) return added;
  return id < firstId ? 0n : id === firstId ? 1n : -1n;
}

interface Delivery {
  readonly id: StreamId;
  readonly timeMs: number;
  readonly deliveries: bigint;
  isOwned: boolean;
}

function* readConsumers(input: RdbInput, form: number, sink: Sink): Job {
  const pending = yield* readPending(input);
  let owned = 0;
  function* readOwned(consumer: Uint8Array | null, count: number): Job {
    for (let left = count; left > 0; left--, owned++) {
      const delivery = findIn(pending, idOf(yield* input.bytes(ID_BYTES)));
      expect(delivery?.isOwned === false, 'a consumer has an entry that is not its own');
      delivery.isOwned = true;
      const { id, timeMs, deliveries } = delivery;
      sink({ kind: 'pending', id, consumer, timeMs, deliveries });
      input.meter.spend(2 * WORK.KEY);
      if (input.meter.isDue) yield;
    }
  }
  let hasNameless = false;
  for (let left = yield* input.length(); left > 0; left--) {
    const name = yield* readName(input, sink);
    const seen = yield* input.i64();
    const active = form >= FORM.ACTIVE_TIME ? yield* input.i64() : seen;
    const activeMs = active < 0n ? null : timeOf(active);
    sink({ kind: 'consumer', name, seenMs: timeOf(seen), activeMs });
    hasNameless ||= name.length === 0;
    yield* readOwned(name, yield* input.length());
    if (input.meter.isDue) yield;
  }
  const released = form >= FORM.RELEASED ? yield* input.length() : 0;
  if (released > 0 && !hasNameless && input.isBeforeRedis8) {
    sink({ kind: 'consumer', name: NO_NAME, seenMs: 0, activeMs: null });
  }
  yield* readOwned(input.isBeforeRedis8 ? NO_NAME : null, released);
  expect(owned === pending.length, 'a pending entry has no consumer');
}

function* readPending(input: RdbInput): Job<Delivery[]> {
  const pending: Delivery[] = [];
  for (let left = yield* input.length(); left > 0; left--) {
    const id = idOf(yield* input.bytes(ID_BYTES));
    expect(id > (pending.at(-1)?.id ?? -1n), 'the ids of pending entries do not ascend');
    const timeMs = timeOf(yield* input.i64());
    pending.push({ id, timeMs, deliveries: yield* readSigned(input), isOwned: false });
    input.meter.spend(2 * WORK.KEY);
    if (input.meter.isDue) yield;
  }
  return pending;
}

/** Not a Map: V8 hashes only the low bits of a bigint, and most sequence numbers are 0. */
function findIn(pending: readonly Delivery[], id: StreamId): Delivery | null {
  const from = countWhile(pending.length, (at) => pending[at]!.id < id);
  return pending[from]?.id === id ? pending[from]! : null;
}

/** What XADD's option IDMP remembers: two settings, the ids of each producer, and two counters. */
function* readProducers(input: RdbInput, sink: Sink): Job {
  const [seconds, size] = [yield* input.length(), yield* input.length()];
  const producers = yield* input.length();
  let lacksMessages = false;
  for (let n = 0; n < producers; n++) {
    const producer = yield* input.string();
    for (let left = yield* input.length(); left > 0; left--) {
      const [message, id] = [yield* input.string(), yield* readId(input)];
      if (!input.isBeforeRedis8 && isMessageName(producer) && isMessageName(message)) {
        sink({ kind: 'produced', producer, message, id });
      } else lacksMessages = true;
      if (input.meter.isDue) yield;
    }
    if (input.meter.isDue) yield;
  }
  if (input.isBeforeRedis8) {
    yield* input.length();
    yield* input.length();
    return;
  }
  const isValid =
    seconds >= 1 && seconds <= WINDOW_MAX.seconds && size >= 1 && size <= WINDOW_MAX.size;
  expect(isValid, 'a setting of a stream is out of range');
  const settings = {
    seconds,
    size,
    added: yield* readSigned(input),
    duplicates: yield* readSigned(input),
    ...(lacksMessages && { lacksMessages }),
  };
  if (producers > 0 || !isDefaultWindow(settings)) sink({ kind: 'window', ...settings });
}
