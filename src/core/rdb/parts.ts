/** A value of any encoding, as the small parts in which it is read and written. */

/**
 * What TYPE replies for a type that a feature adds (features/data-type.ts). As in Redis' modules, it has
 * nine characters. One of them is a hyphen, by which the compiler tells it from the other types.
 */
export type ModuleType = `${string}-${string}`;

export type ValueType = 'string' | 'list' | 'set' | 'zset' | 'hash' | 'stream' | ModuleType;

/** A stream's id: 64 bits of milliseconds, then 64 of a sequence number. */
export type StreamId = bigint;

/** A string's whole value, an element of a list, a member of a set, or one string of a module's value. */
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
  /** Null: XNACK has released it. These come last, in the order of their release. */
  readonly consumer: Uint8Array | null;
  readonly timeMs: number;
  readonly deliveries: bigint;
}

/** A message that idempotent XADD remembers, and its entry. They follow the groups. */
export interface Produced {
  readonly kind: 'produced';
  readonly producer: Uint8Array;
  readonly message: Uint8Array;
  readonly id: StreamId;
}

/** The settings and counters of idempotent XADD. It is the last part of a stream that has used them. */
export interface Window {
  readonly kind: 'window';
  /** How long a message is remembered, and how many of each producer. */
  readonly seconds: number;
  readonly size: number;
  readonly added: bigint;
  readonly duplicates: bigint;
  /** The reader has left out messages, because their names are too long. */
  readonly lacksMessages?: boolean;
}

export const DEFAULT_WINDOW = { seconds: 100, size: 100, added: 0n, duplicates: 0n } as const;
export const WINDOW_MAX = { seconds: 86_400, size: 10_000 } as const;
/** The limit on the name of a producer, and on that of a message. */
export const MESSAGE_NAME_BYTES_MAX = 4096;

export const isMessageName = ({ length }: Uint8Array): boolean =>
  length > 0 && length <= MESSAGE_NAME_BYTES_MAX;

export const isDefaultWindow = ({
  seconds,
  size,
  added,
  duplicates,
}: Omit<Window, 'kind'>): boolean =>
  seconds === DEFAULT_WINDOW.seconds && size === DEFAULT_WINDOW.size && (added | duplicates) === 0n;

/** A string was too long for the input, so the value is not whole. Other parts may still follow. */
export interface Gap {
  readonly kind: 'gap';
}

export type Part =
  | Element
  | Scored
  | Field
  | Entry
  | Counters
  | Group
  | Consumer
  | Pending
  | Produced
  | Window
  | Gap;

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
  if (part.kind === 'produced') return part.producer.length + part.message.length;
  return 'name' in part ? part.name.length : 0;
}
