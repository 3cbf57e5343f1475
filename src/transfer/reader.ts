/**
 * Reads the keys of one database from Redis or from a cluster. It sends only commands that read.
 *
 * The result is no snapshot. A string or a small collection is read at one moment, but a large one in pages.
 */

import { chunkedTypeNamed, lookalikeNamed } from '../core/apply/data-types.ts';
import { DATA_TYPES } from '../core/apply/features.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../core/types.ts';
import type { Progress } from '../terminal/progress.ts';
import type { Commands } from './connection.ts';
import { FieldTimes } from './field-times.ts';
import { type Limits, WIDEST } from './limits.ts';
import {
  askAboutKeys,
  hasChanged,
  isKeyRefused,
  KeyChanged,
  PAGE_BYTES,
  PAGE_ELEMENTS,
  type PagedType,
  Pages,
  type Server,
  scannedKeys,
  valuesOf,
} from './pages.ts';
import { type HashPart, isOneValue, type KeyType, type Part, whyTooLarge } from './parts.ts';

const STAR = 0x2a;
const PAGE_KEYS = 1000;
/** Bounds the values in memory, and in flight to the cluster. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** The guess for an element, if the server does not tell a key's memory. */
const ELEMENT_BYTES = 16 * 1024;

export const CHANGED = 'changed while it was read';

export interface Expiry {
  /** The remaining time at `readAt`, which is a value of `performance.now()`. */
  readonly leftMs: bigint;
  readonly readAt: number;
  /** The time of expiry in Unix milliseconds by the server's clock, or null before Redis 7. */
  readonly at: bigint | null;
}

export interface Item {
  readonly key: Uint8Array;
  readonly parts: readonly Part[];
  readonly expiry: Expiry | null;
}

export interface LargeKey {
  readonly key: Uint8Array;
  readonly type: KeyType;
  /** The number of elements that the key had when it was found. */
  readonly length: number;
  /** The key's parts, which are read on demand. Iterating may throw KeyChanged. */
  readonly parts: AsyncIterable<Part>;
}

export interface Skipped {
  readonly key: Uint8Array;
  readonly type: string;
  readonly reason: string;
}

export interface Batch {
  readonly items: Item[];
  readonly large: LargeKey[];
  readonly skipped: Skipped[];
}

export interface ReaderOptions {
  /** Whether the user may call PTTL and PEXPIRETIME. One is enough. */
  readonly tells: { readonly remaining: boolean; readonly exact: boolean };
  /** A key that exceeds these is left out. By default they are the widest. */
  readonly limits?: Limits;
  /** Why collections are left out. Without it they are read. */
  readonly whyNoCollections?: string | null;
  /** A comparison notices a change by its own means. So it need not stall a server to read a list at one moment. */
  readonly isForComparison?: boolean;
  /** Is told if the user may not read the expiry of fields. Without it, that refusal is thrown. */
  readonly note?: (text: string) => void;
}

interface Found {
  readonly key: Uint8Array;
  readonly type: KeyType;
  readonly length: number;
  readonly bytes: number;
}

const LENGTHS: ReadonlyMap<string, string> = new Map([
  ['hash', 'HLEN'],
  ['list', 'LLEN'],
  ['set', 'SCARD'],
  ['zset', 'ZCARD'],
  ['stream', 'XLEN'],
  // A value of a type that a feature adds counts as one element.
  ...DATA_TYPES.map(({ shape }) => [shape.name, 'EXISTS'] as const),
]);

/** The command that reads a whole key, for each type that has one. */
const READS: Readonly<Record<string, (key: Uint8Array) => Word[]>> = {
  string: (key) => ['GET', key],
  hash: (key) => ['HGETALL', key],
  list: (key) => ['LRANGE', key, '0', '-1'],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  ...Object.fromEntries(
    DATA_TYPES.filter((type) => type.form === 'whole').map(({ shape, readCommand }) => [
      shape.name,
      (key: Uint8Array) => [readCommand, key],
    ]),
  ),
};

export class KeyReader {
  readonly #server: Server;
  readonly #options: ReaderOptions;
  readonly #fieldTimes: FieldTimes;
  readonly #limits: Limits;

  constructor(server: Server, options: ReaderOptions) {
    this.#server = server;
    this.#options = options;
    this.#limits = options.limits ?? WIDEST;
    this.#fieldTimes = new FieldTimes(server, options.note);
  }

  /** Read a batch's large keys before you ask for the next batch. */
  async *batches(
    pattern: Uint8Array,
    isWanted: (key: Uint8Array) => boolean = () => true,
    postpones?: (type: KeyType) => boolean,
  ): AsyncGenerator<Batch> {
    for await (const keys of this.#names(pattern))
      yield* this.batchesOf(keys.filter(isWanted), postpones);
  }

  /** Reads the matching keys of one type. Before Redis 6, SCAN cannot select them. */
  async *batchesOfType(pattern: Uint8Array, type: string): AsyncGenerator<Batch> {
    const [probe] = await this.#server.send([['SCAN', '0', 'COUNT', '1', 'TYPE', type]]);
    for await (const keys of this.#names(pattern, probe!.kind === '-' ? [] : ['TYPE', type])) {
      const types = await askAboutKeys(
        this.#server,
        keys.map((key) => ['TYPE', key]),
      );
      yield* this.batchesOf(keys.filter((_, at) => textOf(types[at]!) === type));
    }
  }

  /** How many keys match, by the server's own count or by a scan of only the names. */
  async count(pattern: Uint8Array, progress: Progress): Promise<number> {
    if (pattern.length === 1 && pattern[0] === STAR) {
      const [size] = await this.#server.send([['DBSIZE']]);
      if (size!.kind === ':') return Number(textOf(size!));
    }
    let count = 0;
    for await (const keys of this.#names(pattern)) {
      count += keys.length;
      progress.show(`counting the keys that match: ${count}`, 0, 0);
    }
    return count;
  }

  async *#names(pattern: Uint8Array, options: string[] = []): AsyncGenerator<Uint8Array[]> {
    const words = ['MATCH', pattern, 'COUNT', `${PAGE_KEYS}`, ...options];
    yield* scannedKeys((commands) => askAboutKeys(this.#server, commands), words);
  }

  /** Keys that are missing are left out, and so is each for which `postpones` returns true. */
  async *batchesOf(
    keys: readonly Uint8Array[],
    postpones = (_: KeyType) => false,
  ): AsyncGenerator<Batch> {
    let batch: Batch = { items: [], large: [], skipped: [] };
    let small: Found[] = [];
    let bytes = 0;
    for (const found of await this.#measure(keys, batch.skipped)) {
      const { key, type, length } = found;
      if (postpones(type)) continue;
      const isPaged = !isOneValue(type) && (length > PAGE_ELEMENTS || found.bytes > PAGE_BYTES);
      if (isPaged || (type === 'string' && found.bytes > VALUE_BYTES_MAX)) {
        batch.large.push({ key, type, length, parts: this.#pagesOf(found) });
        continue;
      }
      small.push(found);
      bytes += found.bytes;
      if (bytes < BATCH_BYTES_MAX) continue;
      yield await this.#fill(batch, small);
      [batch, small, bytes] = [{ items: [], large: [], skipped: [] }, [], 0];
    }
    yield await this.#fill(batch, small);
  }

  /** Returns those of the keys that do not exist. Another master of a Redis Cluster answers with MOVED. */
  async missing(keys: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const replies = await this.#server.send(keys.map((key) => ['EXISTS', key]));
    return keys.filter((_, at) => textOf(replies[at]!) === '0');
  }

  /** Reads a key's expiry. For a large key, call it after the last part. */
  async expiryOf(key: Uint8Array): Promise<Expiry | null | 'gone'> {
    return this.#expiryIn(await askAboutKeys(this.#server, this.#askingExpiry(key)));
  }

  async #measure(keys: readonly Uint8Array[], skipped: Skipped[]): Promise<Found[]> {
    const lengths = await askAboutKeys(
      this.#server,
      keys.map((key) => ['STRLEN', key]),
    );
    const strings: Found[] = [];
    const others: number[] = [];
    for (const [at, key] of keys.entries()) {
      const bytes = Number(textOf(lengths[at]!));
      const fits = bytes <= this.#limits.string.bytes && key.length <= KEY_BYTES_MAX;
      if (fits) strings.push({ key, type: 'string', length: 1, bytes });
      else others.push(at);
    }
    const types = (
      await askAboutKeys(
        this.#server,
        others.map((at) => ['TYPE', keys[at]!]),
      )
    ).map((reply) => (isKeyRefused(reply) ? 'key' : textOf(reply)));
    const collections: { key: Uint8Array; type: KeyType }[] = [];
    for (const [row, at] of others.entries()) {
      const [key, type] = [keys[at]!, types[row]!];
      if (type === 'none') continue;
      const reason = await this.#whySkipped(key, type, lengths[at]!);
      if (reason === null) collections.push({ key, type: type as KeyType });
      else skipped.push({ key, type, reason });
    }
    return [...strings, ...(await this.#measureCollections(collections))];
  }

  async #whySkipped(key: Uint8Array, type: string, length: RespReply): Promise<string | null> {
    if (key.length > KEY_BYTES_MAX) return 'key over 64 KiB';
    if (type === 'string')
      return length.kind === '-' ? CHANGED : `value over ${this.#limits.string.text}`;
    if (type === 'lease') return 'a lease ends with its holder';
    const foreign = await this.#whyForeign(key, type);
    if (foreign !== null) return foreign;
    return LENGTHS.has(type) ? (this.#options.whyNoCollections ?? null) : 'type of a module';
  }

  /** A lookalike in Redis may have the name of a cluster's type. Then only its first chunk tells them apart. */
  async #whyForeign(key: Uint8Array, name: string): Promise<string | null> {
    const [foreign, type] = [lookalikeNamed(name)?.whyNotImported ?? null, chunkedTypeNamed(name)];
    if (foreign === null || type === null) return foreign;
    const [reply] = await this.#server.send([[type.scanCommand, key, '0']]);
    if (reply!.kind === '-')
      return hasChanged(reply!) ? CHANGED : `${type.scanCommand} was refused`;
    return type.isChunk(reply!.items[1]?.value ?? new Uint8Array(0)) ? null : foreign;
  }

  /** Some hosted servers refuse MEMORY. */
  async #measureCollections(keys: readonly Pick<Found, 'key' | 'type'>[]): Promise<Found[]> {
    if (keys.length === 0) return [];
    const lengths = await askAboutKeys(
      this.#server,
      keys.map(({ key, type }) => [LENGTHS.get(type)!, key]),
    );
    const memory = await this.#server.send(keys.map(({ key }) => ['MEMORY', 'USAGE', key]));
    return keys.map(({ key, type }, at) => {
      const length = Number(textOf(lengths[at]!)) || 0;
      const isTold = memory[at]!.kind === ':';
      const bytes = isTold ? Number(textOf(memory[at]!)) : length * ELEMENT_BYTES;
      return { key, type, length, bytes };
    });
  }

  async *#pagesOf({ key, type, length, bytes }: Found): AsyncGenerator<Part> {
    const pages = new Pages(this.#server, key, bytes / Math.max(1, length));
    for await (const part of pages.of(type as PagedType, this.#options.isForComparison)) {
      if (part.type !== 'hash') yield part;
      else yield* (await this.#fieldTimes.addTo([{ key, part }])).filter(hasFields);
    }
  }

  async #fill(batch: Batch, keys: readonly Found[]): Promise<Batch> {
    const simple = keys.filter(({ type }) => type in READS);
    const commands = simple.flatMap(({ key, type }) => [
      READS[type]!(key),
      ...this.#askingExpiry(key),
    ]);
    const replies = await askAboutKeys(this.#server, commands);
    const width = commands.length / simple.length;
    const hashes: (Found & { part: HashPart; expiry: Expiry | null | 'gone' })[] = [];
    for (const [row, found] of simple.entries()) {
      const [got, ...times] = replies.slice(row * width, (row + 1) * width);
      const { key, type } = found;
      if (got!.kind === '-') batch.skipped.push({ key, type, reason: CHANGED });
      else if (got!.value !== null || got!.items.length > 0) {
        const part = isOneValue(type) ? { value: got!.value! } : { elements: valuesOf(got!) };
        const whole = { type, ...part } as Part;
        const expiry = this.#expiryIn(times);
        if (whole.type === 'hash') hashes.push({ ...found, part: whole, expiry });
        else this.#addTo(batch, found, [whole], expiry);
      }
    }
    for (const [at, part] of (await this.#fieldTimes.addTo(hashes)).entries()) {
      if (hasFields(part)) this.#addTo(batch, hashes[at]!, [part], hashes[at]!.expiry);
    }
    for (const found of keys) if (!(found.type in READS)) await this.#addPaged(batch, found);
    return batch;
  }

  /** For the types that no single command reads. */
  async #addPaged(batch: Batch, found: Found): Promise<void> {
    const { key, type } = found;
    const parts: Part[] = [];
    try {
      for await (const part of this.#pagesOf(found)) parts.push(part);
      this.#addTo(batch, found, parts, await this.expiryOf(key));
    } catch (error) {
      if (!(error instanceof KeyChanged)) throw error;
      if ((await this.expiryOf(key)) !== 'gone') batch.skipped.push({ key, type, reason: CHANGED });
    }
  }

  #askingExpiry(key: Uint8Array): Commands {
    const { exact, remaining } = this.#options.tells;
    return [...(remaining ? [['PTTL', key]] : []), ...(exact ? [['PEXPIRETIME', key]] : [])];
  }

  #expiryIn(replies: readonly RespReply[]): Expiry | null | 'gone' {
    const { exact, remaining } = this.#options.tells;
    const times = replies.map((reply) => BigInt(textOf(reply)!));
    if (times.includes(-2n)) return 'gone';
    if (times.includes(-1n)) return null;
    const leftMs = remaining ? times[0]! : times[0]! - BigInt(Date.now());
    return { leftMs, readAt: performance.now(), at: exact ? times.at(-1)! : null };
  }

  #addTo(batch: Batch, found: Found, parts: Part[], expiry: Expiry | null | 'gone'): void {
    if (expiry === 'gone') return;
    const { key, type } = found;
    const reason = parts
      .map((part) => whyTooLarge(key, part, this.#limits))
      .find((each) => each !== null);
    if (reason === undefined) batch.items.push({ key, parts, expiry });
    else batch.skipped.push({ key, type, reason });
  }
}

const hasFields = ({ elements }: HashPart): boolean => elements.length > 0;
