/** The model of a stream, and its ids. An id is milliseconds · 2^64 + a sequence number. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import type { Model } from '../key-space.ts';
import { CELL_OVERHEAD } from './hashed.ts';
import { ErrorReply, fail, modelAt, type Reply } from './row.ts';

export const PART = 2n ** 64n;
export const ID_MAX = PART * PART - 1n;

export interface Entry {
  readonly id: bigint;
  readonly words: readonly string[];
}

export interface Pending {
  readonly id: bigint;
  /** Null: it is released. Its time is then 0, and `release` orders it. */
  readonly consumer: string | null;
  readonly release?: number;
  readonly time: number;
  readonly deliveries: bigint;
}

export interface Consumer {
  readonly seen: number;
  /** -1: never. */
  readonly active: number;
}

export interface Group {
  last: bigint;
  read: bigint | null;
  readonly consumers: Map<string, Consumer>;
  /** By id. */
  pending: readonly Pending[];
}

export interface Message {
  readonly producer: string;
  readonly name: string;
  readonly id: bigint;
}

/** What idempotent XADD remembers. */
export interface Memory {
  readonly seconds: number;
  readonly size: number;
  readonly added: bigint;
  readonly duplicates: bigint;
  /** By id, and then by name. */
  readonly messages: readonly Message[];
}

export const releasedOf = ({ pending }: Group): Pending[] =>
  pending
    .filter((it) => it.consumer === null)
    .sort((left, right) => left.release! - right.release!);

export const oneMore = (draft: Draft, count: bigint): bigint =>
  draft.level >= SINCE.redis8 && count === 2n ** 63n - 1n ? count : BigInt.asIntN(64, count + 1n);

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
const lengthBytes = (length: number): number => Math.ceil(length.toString(2).length / 7);

const valueBytesOf = ({ words }: Entry): number =>
  lengthBytes(words.length) + sum(words.map(({ length }) => lengthBytes(length) + length));

/** A command changes a copy, and stores that. */
export class Stream implements Model {
  readonly type = 'stream';
  readonly encoding = 'stream';
  entries: readonly Entry[] = [];
  last = 0n;
  deleted = 0n;
  added = 0n;
  groups = new Map<string, Group>();
  memory: Memory | null = null;

  /** A consumer, a pending entry and a message have two cells each. */
  get #cellBytes(): number[] {
    const cells = this.entries.map((entry) => 16 + valueBytesOf(entry));
    for (const [name, { consumers, pending }] of this.groups) {
      cells.push(
        name.length + 30,
        ...pending.flatMap((it) => [42, it.consumer === null ? 34 : 28]),
      );
      for (const { length } of consumers.keys()) cells.push(length + 24, length + 12);
    }
    if (this.memory === null) return cells;
    const { messages } = this.memory;
    const named = messages.map(({ producer, name }) => 25 + producer.length + name.length);
    const producers = [...new Set(messages.map((it) => it.producer))].map((it) => 25 + it.length);
    return [...cells, 31, ...named, ...named, ...producers];
  }

  get bytes(): number {
    return sum(this.#cellBytes.map((bytes) => bytes + CELL_OVERHEAD));
  }

  get cells(): number {
    return this.#cellBytes.length;
  }

  get overhead(): number {
    return 48 + 6 * this.cells;
  }

  /** How many entries `~` removes at once. */
  get block(): number {
    const fitting = Math.floor((4096 * this.entries.length) / sum(this.entries.map(valueBytesOf)));
    return Math.min(100, fitting) || 1;
  }

  get first(): bigint {
    return this.entries[0]?.id ?? 0n;
  }

  probes(key: string): string[][] {
    return [['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0']];
  }

  entry(id: bigint): Entry | undefined {
    return this.entries.find((entry) => entry.id === id);
  }

  /** Whether XDEL has removed an entry between others, at or after this id. */
  hasGapFrom(id: bigint): boolean {
    const { entries, deleted, first } = this;
    return entries.length > 0 && deleted > 0n && first <= deleted && id <= deleted;
  }

  /** The number of entries that were added up to this id, if the counters show it. */
  addedUpTo(id: bigint): bigint | null {
    const { added, last, first, entries } = this;
    if (added === 0n) return 0n;
    if (id === last || (entries.length === 0 && id < last)) return added;
    if (id > last || id > first || this.hasGapFrom(0n)) return null;
    const count = added - BigInt(entries.length) + BigInt(id === first);
    return count === -1n ? null : count;
  }
}

/** A copy. Null: the key is missing. */
export function streamAt(draft: Draft, key: string): Stream | null {
  const stream = modelAt<Stream>(draft, key, 'stream');
  if (stream === null) return null;
  const groups = new Map<string, Group>();
  for (const [name, group] of stream.groups) {
    groups.set(name, { ...group, consumers: new Map(group.consumers) });
  }
  return Object.assign(new Stream(), stream, { groups });
}

export function failWithoutGroup(text: string): never {
  throw new ErrorReply(`NOGROUP ${text}`);
}

export const idText = (id: bigint): string => `${id / PART}-${id % PART}`;
export const entryReply = ({ id, words }: Entry): Reply => [idText(id), words];

/** Null: it is no id. It ends at a zero byte. It does not know the odd forms that C's `strtoull` takes. */
export function idOf(word: string, sequence = 0n): bigint | null {
  const match = /^(\d+)(?:-(\d+))?(?:\0|$)/.exec(word);
  if (match === null) return null;
  const [ms, second] = [BigInt(match[1]!), BigInt(match[2] ?? sequence)];
  return ms < PART && second < PART ? ms * PART + second : null;
}

export const idIn = (word: string, sequence = 0n): bigint =>
  idOf(word, sequence) ?? fail('Invalid stream ID specified as stream command argument');

export const anyIdIn = (word: string, sequence = 0n): bigint =>
  word === '-' ? 0n : word === '+' ? ID_MAX : idIn(word, sequence);

export function startIn(word: string): bigint {
  const id = word[0] === '(' ? idIn(word.slice(1)) + 1n : anyIdIn(word);
  return id > ID_MAX ? fail('invalid start ID for the interval') : id;
}

export function endIn(word: string): bigint {
  const id = word[0] === '(' ? idIn(word.slice(1), PART - 1n) - 1n : anyIdIn(word, PART - 1n);
  return id < 0n ? fail('invalid end ID for the interval') : id;
}

/** 0 is no limit. */
export const firstOf = <Item>(items: readonly Item[], most: number): Item[] =>
  items.slice(0, most || undefined);
