/** A value of any encoding, as the small parts in which it is read and written. */

export type ValueType = 'string' | 'list' | 'set' | 'zset' | 'hash' | 'stream';

/** A stream's id: 64 bits of milliseconds, then 64 of a sequence number. */
export type StreamId = bigint;

/** A string's whole value, an element of a list, or a member of a set. */
export interface Element {
  readonly kind: 'element';
  readonly value: Uint8Array;
}

/** The score is never NaN. */
export interface Scored {
  readonly kind: 'scored';
  readonly member: Uint8Array;
  readonly score: number;
}

/** All times are Unix milliseconds from 0 to TIME_MS_MAX. */
export interface Field {
  readonly kind: 'field';
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  readonly expiresAtMs: number | null;
}

/** Ids ascend. There is at least one field. */
export interface Entry {
  readonly kind: 'entry';
  readonly id: StreamId;
  /** Fields and values, in turns. */
  readonly words: readonly Uint8Array[];
}

/** Each stream has one, after its entries. No entry is above `lastId`. */
export interface Counters {
  readonly kind: 'counters';
  readonly lastId: StreamId;
  readonly deletedId: StreamId;
  readonly added: bigint;
}

/** Its consumers and pending entries follow it. */
export interface Group {
  readonly kind: 'group';
  readonly name: Uint8Array;
  readonly lastId: StreamId;
  /** -1: unknown. */
  readonly entriesRead: bigint;
}

export interface Consumer {
  readonly kind: 'consumer';
  readonly name: Uint8Array;
  readonly seenMs: number;
  /** Null: never. */
  readonly activeMs: number | null;
}

/** It comes after its consumer, and once in its group. */
export interface Pending {
  readonly kind: 'pending';
  readonly id: StreamId;
  readonly consumer: Uint8Array;
  readonly timeMs: number;
  readonly deliveries: bigint;
}

/** A string was too long for the input, so the value is not whole. Other parts may still follow. */
export interface Gap {
  readonly kind: 'gap';
}

export type Part = Element | Scored | Field | Entry | Counters | Group | Consumer | Pending | Gap;

/** The readers keep no names, so it is the sink that finds one that occurs twice. */
export type Sink = (part: Part) => void;

/** About the year 10,889. Later times are read as this one. */
export const TIME_MS_MAX = 0xffff_ffff_fffe;

export const timeOf = (ms: bigint): number => Math.max(0, Math.min(Number(ms), TIME_MS_MAX));

export function byteLengthOf(part: Part): number {
  if (part.kind === 'element') return part.value.length;
  if (part.kind === 'scored') return part.member.length;
  if (part.kind === 'field') return part.name.length + part.value.length;
  if (part.kind === 'entry') return part.words.reduce((sum, word) => sum + word.length, 0);
  return 'name' in part ? part.name.length : 0;
}
