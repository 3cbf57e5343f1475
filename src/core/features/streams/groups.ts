/**
 * The cells of a stream's consumer groups. Big-endian. Each group and each consumer has a number of
 * six bytes, which the stream gives out once. So what belongs to one is a range of cells.
 *
 *   1 groups      name → group · last delivered id · i64 entries read (-1: unknown)
 *   2 consumers   group · name → consumer · u48 time seen · u48 time active, plus one (0: never)
 *   3 pending     group · id → consumer · u48 time of delivery · i64 deliveries
 *   4 owned       group · consumer → name, and then group · consumer · id → nothing
 *
 * An entry that XNACK has released belongs to the consumer 0. It has a number in place of its time,
 * which orders the releases, and its cell in `owned` is group · 0 · that number · id.
 * The group 0 of `owned` belongs to producers.ts.
 */

import { getU16BE, getU32BE, joinU64, putU16BE, putU32BE } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { I64_MAX } from '../../../base/text.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { eachCell } from '../../commands/cells/words.ts';
import {
  type Cells,
  type Collection,
  EMPTY,
  type Ranks,
  type Span,
  spanOf,
} from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { STREAM_SEQUENCE } from '../../commands/value-types.ts';
import { getId, ID_BYTES, ID_MAX, type Id, idIn, putId } from './ids.ts';
import { META } from './stream.ts';

const U48 = 6;
const I64 = 8;
const TWO_32 = 0x1_0000_0000;
/** It holds nothing between calls. */
const BITS = new DataView(new ArrayBuffer(I64));

export const UNKNOWN = -1n;
export const NEVER = -1;
/** The consumer of a released entry. */
export const NOBODY = 0;

const getU48 = (bytes: Uint8Array, at: number): number =>
  joinU64(getU16BE(bytes, at), getU32BE(bytes, at + 2));

function putU48(bytes: Uint8Array, at: number, value: number): void {
  putU16BE(bytes, at, Math.floor(value / TWO_32));
  putU32BE(bytes, at + 2, value >>> 0);
}

function getI64(bytes: Uint8Array, at: number): bigint {
  for (let n = 0; n < I64; n += 4) BITS.setUint32(n, getU32BE(bytes, at + n));
  return BITS.getBigInt64(0);
}

function putI64(bytes: Uint8Array, at: number, value: bigint): void {
  BITS.setBigInt64(0, value);
  for (let n = 0; n < I64; n += 4) putU32BE(bytes, at + n, BITS.getInt32(n));
}

/** Numbers, and then room for `more` bytes. */
function packed(numbers: readonly number[], more = 0): Span {
  const bytes = new Uint8Array(U48 * numbers.length + more);
  for (let n = 0; n < numbers.length; n++) putU48(bytes, U48 * n, numbers[n]!);
  return spanOf(bytes);
}

function keyOf(numbers: readonly number[], id: Id): Span {
  const key = packed(numbers, ID_BYTES);
  putId(key.source, key.bytes - ID_BYTES, id);
  return key;
}

function nextNumber({ meta }: Collection): number {
  const number = meta.getBigUint64(META.LAST_NUMBER) + 1n;
  meta.setBigUint64(META.LAST_NUMBER, number);
  return Number(number);
}

export interface Consumer {
  readonly number: number;
  readonly name: Span;
  /** Times are milliseconds by the clocks. */
  seenMs: number;
  activeMs: number;
}

/** An entry that was delivered and not acknowledged. */
export interface Delivery {
  readonly consumer: number;
  /** It is 0 for a released entry. */
  readonly timeMs: number;
  readonly count: bigint;
}

/** The count after another delivery. XNACK FATAL marks an entry with the highest count, which stays. */
export const oneMore = (count: bigint, { level }: KeySpace): bigint =>
  count === I64_MAX && level >= SINCE.redis8 ? count : count + 1n;

export const groupsOf = (stream: Collection): Cells => stream.sequences[STREAM_SEQUENCE.GROUPS]!;

export class Group {
  readonly stream: Collection;
  readonly name: Span;
  readonly consumers: Cells;
  readonly pending: Cells;
  readonly owned: Cells;
  lastId: Id = 0n;
  entriesRead = UNKNOWN;
  readonly #number: number;

  private constructor(stream: Collection, name: Span, number: number) {
    this.stream = stream;
    this.name = name;
    this.consumers = stream.sequences[STREAM_SEQUENCE.CONSUMERS]!;
    this.pending = stream.sequences[STREAM_SEQUENCE.PENDING]!;
    this.owned = stream.sequences[STREAM_SEQUENCE.OWNED]!;
    this.#number = number;
  }

  /** It is stored by its first `save`. */
  static create(stream: Collection, name: Span): Group {
    return new Group(stream, name, nextNumber(stream));
  }

  static find(stream: Collection, name: Span): Group | null {
    return groupsOf(stream).find(name) ? Group.current(stream, name) : null;
  }

  /** That of the current cell of `groupsOf(stream)`. */
  static current(stream: Collection, name: Span): Group {
    const { source, at } = groupsOf(stream).value;
    const group = new Group(stream, name, getU48(source, at));
    group.lastId = getId(source, at + U48);
    group.entriesRead = getI64(source, at + U48 + ID_BYTES);
    return group;
  }

  save(): void {
    const value = packed([this.#number], ID_BYTES + I64);
    putId(value.source, U48, this.lastId);
    putI64(value.source, U48 + ID_BYTES, this.entriesRead);
    groupsOf(this.stream).put(this.name, value);
  }

  /** Removes the group with its consumers and pending entries, at a logarithmic cost. */
  destroy(): void {
    for (const cells of [this.consumers, this.pending, this.owned]) {
      const { from, to } = this.ranksIn(cells);
      cells.removeRange(from, to);
    }
    groupsOf(this.stream).find(this.name);
    groupsOf(this.stream).remove();
  }

  /** The group's part of `consumers`, `pending` or `owned`. */
  ranksIn(cells: Cells): Ranks {
    const to = cells.seekFrom(packed([this.#number + 1]));
    return { from: cells.seekFrom(packed([this.#number])), to };
  }

  findConsumer(name: Span): Consumer | null {
    return this.consumers.find(this.#consumerKey(name)) ? this.#consumerHere(name) : null;
  }

  /** Its name is valid until `consumers` moves. */
  consumerAt(rank: number): Consumer {
    this.consumers.seek(rank);
    const { source, at, bytes } = this.consumers.key;
    return this.#consumerHere({ source, at: at + U48, bytes: bytes - U48 });
  }

  /** Finds or creates a consumer that is seen now. The caller must save it. */
  meet(name: Span, nowMs: number): Consumer {
    const known = this.findConsumer(name);
    if (known !== null) return { ...known, seenMs: nowMs };
    const number = nextNumber(this.stream);
    this.owned.add(packed([this.#number, number]), name);
    this.stream.notify('xgroup-createconsumer');
    return { number, name, seenMs: nowMs, activeMs: NEVER };
  }

  saveConsumer({ number, name, seenMs, activeMs }: Consumer): void {
    this.consumers.put(this.#consumerKey(name), packed([number, seenMs, activeMs + 1]));
  }

  /** Its pending entries go with it. Returns their number. */
  *removeConsumer(consumer: Consumer, keys: KeySpace): Job<number> {
    const { owned, pending, consumers } = this;
    const { from, to } = this.ownedRanks(consumer.number);
    yield* eachCell(owned, keys, { rank: from, count: to - from }, () => {
      pending.find(keyOf([this.#number], idIn(owned.key)));
      pending.remove();
    });
    owned.removeRange(from - 1, to);
    consumers.find(this.#consumerKey(consumer.name));
    consumers.remove();
    return to - from;
  }

  /** It moves `owned`, and is valid until that moves again. */
  nameOf(consumer: number): Span {
    if (consumer === NOBODY) return EMPTY;
    this.owned.find(packed([this.#number, consumer]));
    return this.owned.value;
  }

  /** The cells of `pending` with ids from `first` through `last`. */
  pendingRanks(first = 0n, last = ID_MAX): Ranks {
    return between(this.pending, [this.#number], first, last);
  }

  /** The cells of `owned` with that consumer's ids from `first` through `last`. */
  ownedRanks(consumer: number, first = 0n, last = ID_MAX): Ranks {
    return between(this.owned, [this.#number, consumer], first, last);
  }

  /** The cells of `owned` with the released entries, in the order of their release. */
  releasedRanks(): Ranks {
    const to = this.owned.seekFrom(packed([this.#number, NOBODY + 1]));
    return { from: this.owned.seekFrom(packed([this.#number, NOBODY])), to };
  }

  /** The current cell of `pending` has its time of delivery here, or the number of its release. */
  get currentStamp(): number {
    const { source, at } = this.pending.value;
    return getU48(source, at + U48);
  }

  get isCurrentReleased(): boolean {
    const { source, at } = this.pending.value;
    return getU48(source, at) === NOBODY;
  }

  deliveryOf(id: Id): Delivery | null {
    return this.pending.find(keyOf([this.#number], id)) ? this.currentDelivery() : null;
  }

  /** The delivery that the current cell of `pending` records. */
  currentDelivery(): Delivery {
    const { source, at } = this.pending.value;
    const count = getI64(source, at + 2 * U48);
    const consumer = getU48(source, at);
    return { consumer, timeMs: consumer === NOBODY ? 0 : getU48(source, at + U48), count };
  }

  /** Makes the entry pending, whether or not it was. */
  deliver(id: Id, { consumer, timeMs, count }: Delivery): void {
    const value = packed([consumer, timeMs], I64);
    putI64(value.source, 2 * U48, count);
    if (!this.pending.add(keyOf([this.#number], id), value)) {
      const previous = this.currentDelivery().consumer;
      const release = previous === NOBODY ? this.currentStamp : 0;
      this.pending.setValue(value);
      if (previous === consumer) return;
      this.#disown(previous, release, id);
    }
    this.owned.add(keyOf([this.#number, consumer], id), EMPTY);
  }

  /** Makes the entry pending without a consumer, after all that were released before. */
  release(id: Id, count: bigint): void {
    this.acknowledge(id);
    const number = nextNumber(this.stream);
    const value = packed([NOBODY, number], I64);
    putI64(value.source, 2 * U48, count);
    this.pending.add(keyOf([this.#number], id), value);
    this.owned.add(keyOf([this.#number, NOBODY, number], id), EMPTY);
  }

  /** Returns whether the entry was pending. */
  acknowledge(id: Id): boolean {
    const delivery = this.deliveryOf(id);
    if (delivery === null) return false;
    const release = delivery.consumer === NOBODY ? this.currentStamp : 0;
    this.pending.remove();
    this.#disown(delivery.consumer, release, id);
    return true;
  }

  #disown(consumer: number, release: number, id: Id): void {
    const group = this.#number;
    this.owned.find(keyOf(consumer === NOBODY ? [group, NOBODY, release] : [group, consumer], id));
    this.owned.remove();
  }

  #consumerKey({ source, at, bytes }: Span): Span {
    const key = packed([this.#number], bytes);
    copyBytes(key.source, U48, source, at, bytes);
    return key;
  }

  #consumerHere(name: Span): Consumer {
    const { source, at } = this.consumers.value;
    const activeMs = getU48(source, at + 2 * U48) - 1;
    return { number: getU48(source, at), name, seenMs: getU48(source, at + U48), activeMs };
  }
}

function between(cells: Cells, numbers: readonly number[], first: Id, last: Id): Ranks {
  if (first > last) return { from: 0, to: 0 };
  // One more byte makes it the smallest key above `last`.
  const above = packed(numbers, ID_BYTES + 1);
  putId(above.source, U48 * numbers.length, last);
  return { from: cells.seekFrom(keyOf(numbers, first)), to: cells.seekFrom(above) };
}
