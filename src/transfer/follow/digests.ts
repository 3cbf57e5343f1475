/** Short forms of keys, which are equal if a client cannot tell the keys apart. */

import { createHash, type Hash, hash } from 'node:crypto';
import { chunkedTypeNamed, wholeTypeNamed } from '../../core/apply/data-types.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { KeyChanged } from '../pages.ts';
import { type Part, type StreamPart, whyAltered } from '../parts.ts';
import { type Batch, CHANGED, type Expiry, type KeyReader } from '../reader.ts';
import { RANGE_BYTES, ZEROS } from '../string-ranges.ts';

/** Redis before 7 tells only the remaining time. */
const REMAINING_TOLERANCE_MS = 2000;
const EXPIRY_MAX = BigInt(Number.MAX_SAFE_INTEGER);
/** The header of a HyperLogLog ends with a count that a read may update. */
const SKETCH = { MAGIC: 'HYLL', CACHE_AT: 8, HEADER_BYTES: 16 };
const PLAIN_BYTES_MAX = 256;

const NEVER = (_key: string): boolean => false;

type Word = Uint8Array | string | number | null;

export interface Digest {
  readonly type: string;
  readonly value: string;
  readonly expiry: Expiry | null;
  /** How a cluster would change the value, as by rounding a number. No copy is then equal to it. */
  readonly altered?: string | null;
}

/** The digests by key, with one character for each byte. */
export type Digests = Map<string, Digest>;

/** Describes how `got` differs from `wanted`, or returns null if they are equal. */
export function differenceOf(wanted: Digest | undefined, got: Digest | undefined): string | null {
  if (wanted === undefined) return got === undefined ? null : 'only in the cluster';
  if (got === undefined) return 'missing in the cluster';
  if (wanted.type !== got.type) return 'another type';
  if (wanted.value !== got.value) return 'another value';
  if (wanted.altered && !got.altered) return wanted.altered;
  return isSameExpiry(wanted.expiry, got.expiry) ? null : 'another expiry';
}

function isSameExpiry(one: Expiry | null, other: Expiry | null): boolean {
  if (one === null || other === null) return one === other;
  const clamped = (ms: bigint): bigint => (ms < EXPIRY_MAX ? ms : EXPIRY_MAX);
  if (one.at !== null && other.at !== null) return clamped(one.at) === clamped(other.at);
  const endOf = ({ leftMs, readAt }: Expiry): number =>
    Math.min(Number(leftMs) + readAt + performance.timeOrigin, Number.MAX_SAFE_INTEGER);
  return Math.abs(endOf(one) - endOf(other)) <= REMAINING_TOLERANCE_MS;
}

/** Reading a large key ends early once `isStale` says that it has changed. */
export async function digestsOf(
  reader: KeyReader,
  keys: Iterable<string>,
  isStale = NEVER,
): Promise<Digests> {
  const digests: Digests = new Map();
  const names = [...keys].map((key) => Buffer.from(key, 'latin1'));
  for await (const batch of reader.batchesOf(names))
    await addDigests(digests, reader, batch, isStale);
  return digests;
}

export async function addDigests(
  digests: Digests,
  reader: KeyReader,
  batch: Batch,
  isStale = NEVER,
): Promise<void> {
  for (const { key, parts, expiry } of batch.items) {
    const [{ type }, altered] = [parts[0]!, whyAltered(parts[0]!)];
    digests.set(latin1(key), { type, value: digestOf(parts), expiry, altered });
  }
  const unread = (key: Uint8Array, type: string, reason: string): void => {
    // A key that was changing equals nothing.
    const value = reason === CHANGED ? `${performance.now()}` : reason;
    digests.set(latin1(key), { type, value, expiry: null });
  };
  for (const { key, type, reason } of batch.skipped) unread(key, type, reason);
  for (const { key, type, parts } of batch.large) {
    const sum = new Sum();
    try {
      for await (const part of parts) {
        if (isStale(latin1(key))) throw new KeyChanged();
        sum.add(part);
      }
      const expiry = await reader.expiryOf(key);
      if (expiry !== 'gone') digests.set(latin1(key), { type, value: sum.end(), expiry });
    } catch (error) {
      if (!(error instanceof KeyChanged)) throw error;
      unread(key, type, CHANGED);
    }
  }
}

/** A short string is its own digest, because hashing would take most of a comparison's time. */
export function digestOf(parts: Iterable<Part>): string {
  const sum = new Sum();
  for (const part of parts) {
    if (part.type === 'string' && 'value' in part && part.value.length <= PLAIN_BYTES_MAX)
      return joined(withoutCache(part.value));
    sum.add(part);
  }
  return sum.end();
}

/** Each word has its length before it, so other words give another text. A long word gives way to its hash. */
function joined(words: readonly Word[]): string {
  let text = '';
  for (const word of words) {
    const isLong = word instanceof Uint8Array && word.length > RANGE_BYTES;
    const own = isLong
      ? hash('sha256', word)
      : word instanceof Uint8Array
        ? latin1(word)
        : `${word}`;
    text += `${isLong ? word.length : own.length}:${own}`;
  }
  return text;
}

/**
 * Adds up the hashes of a value's items, so that their order and their pages do not matter. The items of
 * a list or a stream have an order, and go into one running hash, which is several times faster.
 */
class Sum {
  #sum = 0n;
  #sequence: Hash | null = null;
  #chunks = 0;
  /** The length of a string that comes in ranges, and how much of it `#sequence` has. */
  #length = 0;
  #offset = 0;

  add(part: Part): void {
    if ('offset' in part) {
      this.#fillTo(part.offset).update(part.bytes);
      [this.#length, this.#offset] = [part.length, part.offset + part.bytes.length];
    } else if (part.type === 'string')
      for (const it of withoutCache(part.value)) this.#fillTo(0).update(it);
    else if ('value' in part)
      this.#item(wholeTypeNamed(part.type)!.comparable?.(part.value) ?? part.value);
    else if ('chunk' in part) this.#addChunk(part.type, part.chunk);
    else if (part.type === 'stream') this.#addStream(part);
    else if (part.type === 'list') this.#append(part.elements);
    else if (part.type === 'set') for (const member of part.elements) this.#item(member);
    else {
      for (let at = 0; at < part.elements.length; at += 2) {
        const [name, value] = [part.elements[at]!, part.elements[at + 1]!];
        if (part.type === 'hash') this.#item(name, value, part.expiresAt?.[at / 2] ?? null);
        else this.#item(name, Number(latin1(value).replace('inf', 'Infinity')));
      }
    }
  }

  end(): string {
    if (this.#length > 0) this.#fillTo(this.#length);
    return this.#sum.toString(36) + (this.#sequence?.digest('base64') ?? '');
  }

  /** A string's hash has all its zeros, so it does not depend on how the string is cut. */
  #fillTo(offset: number): Hash {
    this.#sequence ??= createHash('sha256');
    for (let at = this.#offset; at < offset; at += ZEROS.length)
      this.#sequence.update(ZEROS.subarray(0, offset - at));
    return this.#sequence;
  }

  #addChunk(type: string, chunk: Uint8Array): void {
    const { head, cells } = chunkedTypeNamed(type)!.contentOf(chunk);
    if (this.#chunks++ === 0) this.#item(head);
    for (const cell of cells) this.#item(cell);
  }

  /** A stream's digest leaves out idle times and counters, which Redis does not replicate exactly. */
  #addStream({ head, entries, pending }: StreamPart): void {
    if (head !== null) this.#item('last', head.lastId);
    for (const { name, lastId } of head?.groups ?? []) this.#item('group', name, lastId);
    this.#append(entries.flatMap(({ id, fields }) => [id, fields.length, ...fields]));
    for (const { id, group, consumer } of pending) this.#item('pending', id, group, consumer);
  }

  #append(words: readonly Word[]): void {
    this.#sequence ??= createHash('sha256');
    this.#sequence.update(joined(words), 'latin1');
  }

  #item(...words: readonly Word[]): void {
    this.#sum += BigInt(`0x${hash('sha256', joined(words)).slice(0, 16)}`);
  }
}

function withoutCache(value: Uint8Array): Uint8Array[] {
  const { MAGIC, CACHE_AT, HEADER_BYTES } = SKETCH;
  const isSketch =
    value.length >= HEADER_BYTES &&
    value.length <= RANGE_BYTES &&
    latin1(value.subarray(0, 4)) === MAGIC;
  return isSketch ? [value.subarray(0, CACHE_AT), value.subarray(HEADER_BYTES)] : [value];
}
