/** A group's databases as Maps, with the sums that the state hash covers. */
import { crc32c } from '../../../src/base/crc32c.ts';
import { Wyhash } from '../../../src/base/hash.ts';
import { SINCE } from '../../../src/core/capabilities.ts';
import { Element, Sum } from '../../../src/core/engine/digest.ts';
import type { HashSettings } from '../../../src/core/engine/table/key-hash.ts';
import { bytesOf } from './commands.ts';

// Repeated here on purpose: a change to the real store's constants must fail the comparison.
export const DATABASES = 16;
/** The catalog and the loaded scripts follow the databases. */
const TABLES = 18;
export const CATALOG = 16;
export const INDEXES_RECORD = 'indexes';
export const SEARCH_RECORD = 'search';
export const KEY_OVERHEAD = 64;
export const VALUE_BYTES_MAX = 8 * 1024 * 1024;
/** The deadline of a key that does not expire. */
export const NEVER = Number.POSITIVE_INFINITY;

/** A collection. It never changes, and each type adds its own fields. */
export interface Model {
  /** As TYPE and OBJECT ENCODING reply. */
  readonly type: string;
  readonly encoding: string;
  /** What its cells count towards the quota up to level 5. */
  readonly bytes: number;
  /** The cells of all its sequences, and what they and its metadata add from level 6 on. */
  readonly cells: number;
  readonly overhead: number;
  /** Commands that only read, and show all of it. */
  probes(key: string): string[][];
  /** Only for a hash: the earliest deadline of a field, and the one after which none is left. */
  readonly firstDeadline?: number;
  readonly lastDeadline?: number;
}

export type Value = string | Model;

function quotaOfModel(
  { bytes, cells, overhead }: Pick<Model, 'bytes' | 'cells' | 'overhead'>,
  level: number,
): number {
  if (level < SINCE.leanCollections) return bytes;
  return Math.min(bytes, Math.floor(((bytes - 24 * cells) * 17) / 16) + overhead);
}

export const quotaOf = (key: string, value: Value, level: number): number =>
  key.length +
  (typeof value === 'string' ? value.length : quotaOfModel(value, level)) +
  KEY_OVERHEAD;

/** A long string counts its blocks without the zeros at their ends, and none that has only zeros. */
export function quotaOfStored(
  key: string,
  { value, blockBytes }: StoredKey,
  level: number,
): number {
  if (typeof value !== 'string' || !blockBytes) return quotaOf(key, value, level);
  const blocks = { bytes: 0, cells: 0, overhead: 8 };
  for (let at = 0; at < value.length; at += blockBytes) {
    let end = Math.min(value.length, at + blockBytes);
    while (end > at && value[end - 1] === '\0') end--;
    if (end === at) continue;
    blocks.bytes += 4 + (end - at) + 24;
    blocks.cells++;
    blocks.overhead += 6;
  }
  return key.length + quotaOfModel(blocks, level) + KEY_OVERHEAD;
}

export const typeOf = (value: Value): string => (typeof value === 'string' ? 'string' : value.type);

export interface StoredKey {
  readonly value: Value;
  /** Only for a string that is stored in blocks: their size. */
  readonly blockBytes?: number;
  readonly revision: number;
  /** Only `extendLeases` changes it. */
  deadline: number;
}

export const firstDeadlineOf = (value: Value): number =>
  typeof value === 'string' ? NEVER : (value.firstDeadline ?? NEVER);

/** The time after which an entry removes the key, or fields of it. */
export const nextDeadlineOf = ({ value, deadline }: StoredKey): number =>
  Math.min(deadline, firstDeadlineOf(value));

/** The time after which the key is gone. */
export const endOf = ({ value, deadline }: StoredKey): number =>
  Math.min(deadline, typeof value === 'string' ? NEVER : (value.lastDeadline ?? NEVER));

export interface Place {
  readonly database: number;
  readonly key: string;
}

export class KeySpace {
  /** All fields include expired keys that are not yet removed. */
  size = 0;
  /** It includes what search.ts has last counted for the search indexes. */
  logicalBytes = 0;
  /** Only of the strings in one piece. witness.ts has the rest. */
  readonly digest = new Sum();
  readonly collections = new Map<StoredKey, Place>();
  readonly longStrings = new Map<StoredKey, Place>();
  hasHadCollections = false;
  /** The revision in which each key was last created, also if it is gone. It forgets nothing. */
  readonly lastCreations = Array.from({ length: TABLES }, () => new Map<string, number>());
  /** The last revision that a restore or an importer has skipped. */
  skippedRevision = 0;
  /** Hears of each call of `set`, after it. */
  onSet: (
    place: Place,
    old: StoredKey | null,
    stored: StoredKey | null,
    isExpiry: boolean,
  ) => void = () => {};
  readonly #databases = Array.from({ length: TABLES }, () => new Map<string, StoredKey>());
  readonly #elements = new Map<StoredKey, Element>();
  readonly #hash: Wyhash;
  #level = 0;
  /** Every scan sorts all keys by their hashes. */
  readonly #hashes = new Map<string, bigint>();

  constructor({ tableSeed: seed, hasOwnSecrets }: HashSettings) {
    const high = Number.parseInt(seed.slice(0, 8), 16);
    this.#hash = new Wyhash(high, Number.parseInt(seed.slice(8), 16), hasOwnSecrets);
  }

  get databases(): readonly ReadonlyMap<string, StoredKey>[] {
    return this.#databases;
  }

  /** Counts the collections again, by the rules of this feature level. */
  setLevel(level: number): void {
    if (level === this.#level) return;
    for (const [{ value }, { key }] of this.collections) {
      this.logicalBytes += quotaOf(key, value, level) - quotaOf(key, value, this.#level);
    }
    this.#level = level;
  }

  /** The audit trail counts nothing. */
  #countedOf(database: number, key: string, stored: StoredKey): number {
    return database === CATALOG && key.startsWith('@')
      ? 0
      : quotaOfStored(key, stored, this.#level);
  }

  /** What one table counts towards the quota. */
  bytesIn(database: number): number {
    let bytes = 0;
    for (const [key, stored] of this.#databases[database]!) {
      bytes += this.#countedOf(database, key, stored);
    }
    return bytes;
  }

  /** What the catalog counts beside staged words. The quota refuses no growth of that. */
  get recordBytes(): number {
    let bytes = 0;
    for (const [key, stored] of this.#databases[CATALOG]!)
      if (!key.startsWith('#')) bytes += this.#countedOf(CATALOG, key, stored);
    return bytes;
  }

  /** Null removes the key. Returns what it held before. `isExpiry`: its lease has expired. */
  set(database: number, key: string, stored: StoredKey | null, isExpiry = false): StoredKey | null {
    const keys = this.#databases[database]!;
    const old = keys.get(key) ?? null;
    if (old !== null) {
      keys.delete(key);
      this.size--;
      this.logicalBytes -= this.#countedOf(database, key, old);
      if (!this.collections.delete(old) && !this.longStrings.delete(old))
        this.digest.subtract(this.#elements.get(old)!);
      this.#elements.delete(old);
    }
    if (stored !== null) {
      const { value } = stored;
      keys.set(key, stored);
      this.size++;
      // An index has pages too.
      this.hasHadCollections ||=
        database === CATALOG && [INDEXES_RECORD, SEARCH_RECORD].includes(key);
      this.logicalBytes += this.#countedOf(database, key, stored);
      if (typeof value === 'string' && !stored.blockBytes) {
        const element = this.#elementOf(database, key, value, stored);
        this.digest.add(element);
        this.#elements.set(stored, element);
      } else {
        (stored.blockBytes ? this.longStrings : this.collections).set(stored, { database, key });
        this.hasHadCollections = true;
      }
    }
    this.onSet({ database, key }, old, stored, isExpiry);
    return old;
  }

  /** Moves the deadlines of leases that last until `from`, without a revision. Returns a function that undoes it. */
  extendLeases(ms: number, from = 0): () => void {
    const leases = [...this.collections.keys()].filter(
      ({ value, deadline }) => typeOf(value) === 'lease' && deadline >= from && deadline !== NEVER,
    );
    const before = leases.map(({ deadline }) => deadline);
    for (const it of leases) it.deadline = Math.min(it.deadline + ms, Number.MAX_SAFE_INTEGER);
    return () => {
      for (const [at, lease] of leases.entries()) lease.deadline = before[at]!;
    };
  }

  /** The keys that have expired at `time`, or have expired fields, by (deadline, database, hash, key). */
  expired(time: number): Place[] {
    const due: (Place & { readonly deadline: number })[] = [];
    this.#databases.forEach((keys, database) => {
      keys.forEach((stored, key) => {
        const deadline = nextDeadlineOf(stored);
        if (deadline < time) due.push({ deadline, database, key });
      });
    });
    return due.sort(
      (a, b) => a.deadline - b.deadline || a.database - b.database || this.compare(a.key, b.key),
    );
  }

  /** The order of scans: by (hash, key). */
  compare(left: string, right: string): number {
    const [a, b] = [this.hashOf(left), this.hashOf(right)];
    return a < b ? -1 : a > b ? 1 : left < right ? -1 : 1;
  }

  hashOf(key: string): bigint {
    const hash = this.#hashes.getOrInsertComputed(key, () => this.hashOfBytes(bytesOf(key)));
    return hash;
  }

  hashOfBytes(bytes: Uint8Array): bigint {
    this.#hash.hash(bytes, 0, bytes.length);
    return (BigInt(this.#hash.high) << 32n) | BigInt(this.#hash.low);
  }

  #elementOf(
    database: number,
    key: string,
    value: string,
    { revision, deadline }: StoredKey,
  ): Element {
    const hash = this.hashOf(key);
    const element = new Element();
    element.begin(1 + 256 * database);
    element.word(Number(hash >> 32n));
    element.word(Number(BigInt.asUintN(32, hash)));
    element.number(revision);
    if (deadline !== NEVER) element.number(deadline);
    element.word(key.length);
    element.word(value.length);
    element.word(crc32c(bytesOf(value), 0, value.length));
    element.end();
    return element;
  }
}
