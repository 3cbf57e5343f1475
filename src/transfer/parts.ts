/** A key of any type on its way into or out of a cluster. A large collection has several parts. */

import { wholeTypeNamed } from '../core/apply/data-types.ts';
import { exceedsPair } from '../core/commands/pairs.ts';
import type { WholeType } from '../core/features/data-type.ts';
import { ENTRY_SLACK_BYTES } from '../core/features/streams/public.ts';
import type { ModuleType, Produced, Window } from '../core/rdb/parts.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../core/types.ts';
import { WIDEST } from './limits.ts';

type Bytes = Uint8Array;

export type KeyType = Part['type'];

export type Part =
  | { readonly type: 'string'; readonly value: Bytes }
  | RangePart
  /** A value of a whole type has one part (core/features/data-type.ts). */
  | { readonly type: ModuleType; readonly value: Bytes }
  | { readonly type: 'list' | 'set'; readonly elements: readonly Bytes[] }
  | HashPart
  /** The elements of a sorted set alternate: a member, then its score as text. */
  | { readonly type: 'zset'; readonly elements: readonly Bytes[] }
  | StreamPart
  /** A part of a chunked type. Its chunk has been checked. */
  | { readonly type: ModuleType; readonly chunk: Bytes };

/** Some bytes of a long string. Its ranges ascend, and it has zeros between them (string-ranges.ts). */
export interface RangePart {
  readonly type: 'string';
  /** The length of the whole string. */
  readonly length: number;
  readonly offset: number;
  readonly bytes: Bytes;
}

/** Whether one part with a `value` can hold a key of this type. */
export const isOneValue = (type: string): boolean =>
  type === 'string' || wholeTypeNamed(type) !== null;

export interface HashPart {
  readonly type: 'hash';
  /** The elements alternate: a field, then its value. */
  readonly elements: readonly Bytes[];
  /**
   * Each field's expiry in Unix milliseconds, or null. The list is missing if no field of this part
   * expires.
   */
  readonly expiresAt?: readonly (number | null)[];
}

export const hasExpiringFields = (part: Part): part is Required<HashPart> =>
  part.type === 'hash' && part.expiresAt !== undefined;

/** Parts ascend by id. A pending entry is in the same part as its entry, unless that was deleted. */
export interface StreamPart {
  readonly type: 'stream';
  /** The stream's counters and consumer groups. Only the first part has them. */
  readonly head: StreamHead | null;
  readonly entries: readonly StreamEntry[];
  readonly pending: readonly PendingEntry[];
}

/**
 * A stream's counters and consumer groups. A counter is null if Redis does not tell it, as before
 * version 7.
 */
export interface StreamHead {
  readonly lastId: string;
  readonly entriesAdded: string | null;
  readonly maxDeletedId: string | null;
  readonly groups: readonly StreamGroup[];
  /** The state of idempotent XADD, which is missing if the stream has not used it. */
  readonly idempotence?: Idempotence;
}

export interface Idempotence extends Omit<Window, 'kind'> {
  /** The messages that the stream remembers. Only snapshots and RDB files have them. */
  readonly messages: readonly Omit<Produced, 'kind'>[];
}

export interface StreamGroup {
  readonly name: Bytes;
  readonly lastId: string;
  readonly entriesRead: string | null;
  readonly consumers: readonly Bytes[];
}

export interface StreamEntry {
  readonly id: string;
  /** The entry's words alternate: a field, then its value. */
  readonly fields: readonly Bytes[];
}

export interface PendingEntry {
  readonly id: string;
  readonly group: Bytes;
  readonly consumer: Bytes;
  /** When the entry was delivered, in Unix milliseconds by this machine's clock. */
  readonly deliveredAt: number;
  /** Whether `deliveredAt` is by the clocks of a cluster instead, as in a backup. */
  readonly isByCluster?: boolean;
  readonly deliveries: string;
  /** The entry's place in the order of releases, if XNACK has released it. Its consumer is then empty. */
  readonly release?: number;
}

/** A stream's id as one number. */
export function idNumber(id: string): bigint {
  const [ms, sequence] = id.split('-');
  return (BigInt(ms!) << 64n) | BigInt(sequence!);
}

export const idText = (id: bigint): string => `${id >> 64n}-${BigInt.asUintN(64, id)}`;

export const bytesIn = (words: readonly { readonly length: number }[]): number =>
  words.reduce((sum, { length }) => sum + length, 0);

export function wordsOfPart(part: Part): readonly Bytes[] {
  if (part.type === 'stream') return part.entries.flatMap(({ fields }) => fields);
  if ('elements' in part) return part.elements;
  return ['value' in part ? part.value : 'chunk' in part ? part.chunk : part.bytes];
}

/** The store adds at most this to each field and value of an entry. */
const ENTRY_WORD_BYTES = 5;

/** Returns why a cluster refuses these bytes as a value of the type, or null. */
export const whyNoValue = (type: WholeType, bytes: Bytes, { value } = WIDEST): string | null =>
  bytes.length > value.bytes ? `value over ${value.text}` : type.whyInvalid(bytes);

/** Returns how a cluster would change a part that it accepts from another server, or null. */
export const whyAltered = (part: Part): string | null =>
  (part.type !== 'string' &&
    'value' in part &&
    wholeTypeNamed(part.type)!.whyAltered?.(part.value)) ||
  null;

/** Returns which limit the key or the part exceeds, or null if a cluster with these limits can hold both. */
export function whyTooLarge(key: Bytes, part: Part, limits = WIDEST): string | null {
  const { string, value } = limits;
  if (key.length > KEY_BYTES_MAX) return 'key over 64 KiB';
  if (part.type === 'string') {
    const { length } = 'value' in part ? part.value : part;
    return length > string.bytes ? `value over ${string.text}` : null;
  }
  if ('value' in part) return whyNoValue(wholeTypeNamed(part.type)!, part.value, limits);
  if ('chunk' in part) return null;
  if (part.type === 'stream') {
    const slack = value.bytes > VALUE_BYTES_MAX ? ENTRY_SLACK_BYTES : 0;
    const isLarge = ({ fields }: StreamEntry): boolean =>
      bytesIn(fields) + ENTRY_WORD_BYTES * fields.length > value.bytes + slack ||
      fields.some(({ length }) => length > value.bytes);
    return part.entries.some(isLarge) ? `entry over ${value.text}` : null;
  }
  const { elements } = part;
  const isLongName = ({ length }: Bytes, at: number): boolean =>
    length > VALUE_BYTES_MAX && part.type !== 'list' && (part.type !== 'hash' || at % 2 === 0);
  if (elements.some(isLongName)) return 'member or field name over 8 MiB';
  if (elements.some(({ length }) => length > value.bytes)) return `element over ${value.text}`;
  const isLargePair = ({ length }: Bytes, at: number): boolean =>
    at % 2 === 1 && exceedsPair(elements[at - 1]!.length, length);
  return part.type === 'hash' && elements.some(isLargePair) ? 'field and value over 15 MiB' : null;
}

/**
 * A copy into an open cluster writes these types last, in this order. Otherwise a waiting worker would pop an id
 * before its job is there. Lists follow the other queues, because their workers record a job in sorted sets and streams.
 */
export const QUEUE_TYPES: readonly string[] = ['stream', 'zset', 'list'];
