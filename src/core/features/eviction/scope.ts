/** The keys that the settings allow to evict. An empty list of prefixes or databases limits nothing. */
import { equalRanges } from '../../../base/copy.ts';
import { encodeUtf8 } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import type { ChangedKey } from '../../engine/change-lane.ts';
import { HAS_FIELD_DEADLINES, ownDeadlineOf, TYPED } from '../../engine/collections/typed-value.ts';
import { isLease, NO_DEADLINE, type RecordView } from '../../engine/table/record.ts';
import type { Table } from '../../engine/table/table.ts';
import { DATABASES, type Settings } from '../../types.ts';
import { belongsToQueue, hasQueuePrefix } from './queues.ts';

export class Scope {
  /** Whether only keys with a time to live may be evicted. */
  readonly isVolatile: boolean;
  readonly #prefixes: readonly Uint8Array[];
  readonly #databases: readonly number[];

  constructor({ named, featureLevel }: Settings) {
    const { maxmemoryPolicy, maxmemoryPrefixes, maxmemoryDatabases } = named;
    this.isVolatile = maxmemoryPolicy.startsWith('volatile');
    // Apply checks the scope, and at level 5 a final star is a part of the prefix.
    this.#prefixes = maxmemoryPrefixes.map((prefix) =>
      encodeUtf8(featureLevel >= SINCE.starInPrefixes ? prefix.replace(/\*$/, '') : prefix),
    );
    this.#databases = maxmemoryDatabases;
  }

  get hasPrefixes(): boolean {
    return this.#prefixes.length > 0;
  }

  get hasAllNames(): boolean {
    return this.#prefixes.length + this.#databases.length === 0;
  }

  hasDatabase(database: number): boolean {
    const listed = this.#databases;
    return database < DATABASES && (listed.length === 0 || listed.includes(database));
  }

  has(database: number, { key, keyAt, keyBytes }: ChangedKey): boolean {
    return this.hasDatabase(database) && this.#hasName(key, keyAt, keyBytes);
  }

  /**
   * Whether the settings allow evicting the record. Keys attached to a lease need a further check
   * (leased-keys.ts).
   */
  allows(database: number, record: RecordView): boolean {
    if (isLease(record) || (this.isVolatile && keyDeadlineOf(record) === NO_DEADLINE)) return false;
    return this.hasDatabase(database) && this.#hasName(record.bytes, record.keyAt, record.keyBytes);
  }

  /** Whether the leader leaves a record that `allows` admits. Without a scope, it leaves job queues. */
  spares(table: Table, record: RecordView): boolean {
    return this.hasAllNames && belongsToQueue(table, record);
  }

  /** Whether a string with this key belongs to the cache even if it has no time to live. */
  takesString(database: number, key: Uint8Array): boolean {
    if (this.isVolatile || !this.hasDatabase(database)) return false;
    if (this.hasAllNames) return !hasQueuePrefix(key, 0, key.length);
    return this.#hasName(key, 0, key.length);
  }

  #hasName(bytes: Uint8Array, at: number, length: number): boolean {
    for (const prefix of this.#prefixes) {
      if (length >= prefix.length && equalRanges(bytes, at, prefix, 0, prefix.length)) return true;
    }
    return this.#prefixes.length === 0;
  }
}

/** Returns the key's own deadline. The deadline in a hash's record may be that of a field. */
export const keyDeadlineOf = ({ isTyped, bytes, valueAt, deadline }: RecordView): number =>
  isTyped && bytes[valueAt + TYPED.TREES]! >= HAS_FIELD_DEADLINES
    ? ownDeadlineOf(bytes, valueAt)
    : deadline;
