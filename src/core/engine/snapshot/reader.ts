/**
 * Reads a snapshot, in chunks of any size, into new tables and new sessions.
 *
 * 1. The reader never touches the current state. The caller swaps at the end, if all checks pass:
 *    CRCs, block numbers, counts, logical bytes and the recomputed digest.
 * 2. After the first fault, the reader ignores further input.
 */

import { assert } from '../../../base/assert.ts';
import { getU32, getU64, isSafeU64 } from '../../../base/bytes.ts';
import { crc32c } from '../../../base/crc32c.ts';
import type { GroupId } from '../../../base/units.ts';
import { SINCE } from '../../capabilities.ts';
import { CELL_PART_BYTES_MAX } from '../../commands/collection.ts';
import { COLLECTION_TYPES } from '../../commands/value-types.ts';
import { CATALOG, SESSION_WINDOW } from '../../types.ts';
import { LOST_FILE } from '../cold/file-format.ts';
import { newStub } from '../cold/stubs.ts';
import type { LeaseClock } from '../lease-clock.ts';
import { Removals } from '../removals.ts';
import { type Session, Sessions } from '../sessions/sessions.ts';
import { hashOfTable } from '../table/key-hash.ts';
import { newRecord } from '../table/large-records.ts';
import { prefetchKeys } from '../table/prefetch.ts';
import { newRecordView } from '../table/record.ts';
import type { Slab } from '../table/slab.ts';
import { Table } from '../table/table.ts';
import { contentDigest, liveKeys, logicalBytes } from '../totals.ts';
import { BlockChecks } from './block-checks.ts';
import { type Block, BlockCutter } from './block-cutter.ts';
import {
  BLOCK_KIND,
  decodeHead,
  isHeadTooNew,
  type SnapshotFault,
  type SnapshotHead,
} from './format.ts';
import {
  itemDatabase,
  readItem,
  readResult,
  readSession,
  readStubItem,
  resultsAt,
} from './items.ts';

const END_BYTES = 16;

export interface ReaderOptions {
  readonly slab: Slab;
  readonly leaseClock: LeaseClock;
  readonly group: number;
  readonly expiredPerEntryMax: number;
  readonly rebuild: boolean;
  /** The reader only checks the snapshot. It keeps no record outside the catalog, so it cannot notice a repeated key. */
  readonly isCheckOnly?: true;
}

export class SnapshotReader {
  /** Null until the head has been read. */
  head: SnapshotHead | null = null;
  /** That of database 0, and of each other that has keys. Empty until the head has been read. */
  readonly tables: Table[] = [];
  readonly sessions = new Sessions();
  readonly removals = new Removals();
  /** The numbers of the value files that its stubs name. */
  readonly valueFiles = new Set<number>();
  readonly rebuild: boolean;
  fault: SnapshotFault | null = null;
  readonly #options: ReaderOptions;
  readonly #checks: BlockChecks;
  readonly #source = newRecordView();
  readonly #cutter: BlockCutter;
  #hasEnded = false;
  #hasUnknownType = false;

  constructor(options: ReaderOptions) {
    this.#options = options;
    this.rebuild = options.rebuild;
    this.#cutter = new BlockCutter(options.group);
    this.#checks = new BlockChecks(options.slab.blocks.keyLookup);
  }

  /** Takes the next bytes of the snapshot. */
  push(bytes: Uint8Array): void {
    if (this.fault !== null) return;
    for (const block of this.#cutter.cut(bytes)) {
      if (this.#hasEnded) this.fault ??= 'TRUNCATED';
      if (this.fault === null) this.#readBlock(block);
    }
    this.fault ??= this.#cutter.fault;
    this.#checks.reset();
  }

  /** Ends the input. Sets `fault` unless the snapshot is complete and valid. */
  finish(): void {
    if (this.fault !== null) return;
    if (!this.#hasEnded || this.#cutter.heldBytes > 0) this.fault = 'TRUNCATED';
    else if (this.#hasUnknownType && this.#matchesDigest()) this.fault = 'UNKNOWN_TYPE';
    else if (!this.#matchesHead()) this.fault = 'WRONG_CONTENT';
    else this.sessions.sortByUse();
  }

  #readBlock({ kind, number, bodyCrc, bytes, at: bodyAt, end }: Block): void {
    if (
      this.#checks.crcOf(bytes, bodyAt, end) !== bodyCrc ||
      !this.#isExpected(kind, number === 0)
    ) {
      this.fault = 'DAMAGED';
      return;
    }
    switch (kind) {
      case BLOCK_KIND.HEAD:
        this.#readHead(bytes, bodyAt, end);
        return;
      case BLOCK_KIND.RECORDS:
        this.#readRecords(bytes, bodyAt, end);
        return;
      case BLOCK_KIND.SESSIONS:
        this.#readSessions(bytes, bodyAt, end);
        return;
      case BLOCK_KIND.RESULT:
        this.#readLargeResult(bytes, bodyAt, end);
        return;
      case BLOCK_KIND.REMOVALS:
        if (!this.removals.readPart(bytes, bodyAt, end)) this.fault = 'DAMAGED';
        return;
      default:
        this.#readEnd(bytes, bodyAt, end);
    }
  }

  /** The first block must be HEAD, and no other may be. */
  #isExpected(kind: number, isFirst: boolean): boolean {
    if (kind === BLOCK_KIND.HEAD || isFirst) return kind === BLOCK_KIND.HEAD && isFirst;
    const { featureLevel } = this.head!.settings;
    if (kind === BLOCK_KIND.RESULT) return featureLevel >= SINCE.wholeResults;
    if (kind === BLOCK_KIND.REMOVALS) return featureLevel >= SINCE.watchedAbsence;
    return kind > 0 && kind <= BLOCK_KIND.END;
  }

  #readHead(bytes: Uint8Array, at: number, end: number): void {
    if (isHeadTooNew(bytes, at, end)) {
      this.fault = 'TOO_NEW';
      return;
    }
    const head = decodeHead(bytes, at, end, this.#options.group as GroupId);
    if (head === null) {
      this.fault = 'DAMAGED';
    } else if (head.expiredPerEntryMax !== this.#options.expiredPerEntryMax) {
      this.fault = 'INCOMPATIBLE';
    } else {
      this.head = head;
      const pages = head.databaseKeys.reduce(
        (rest, keys) => rest - keys,
        head.keys - head.etcdRecords,
      );
      for (const [database, keys] of [...head.databaseKeys, pages, head.etcdRecords].entries()) {
        if (database > 0 && keys <= 0) continue;
        const hash = hashOfTable(database, head.settings);
        const table = new Table(this.#options.slab, hash, this.#options.leaseClock, database);
        table.setLevel(head.settings.featureLevel);
        if (this.#options.isCheckOnly !== true) table.reserve(keys);
        this.tables.push(table);
      }
      this.sessions.useCount = head.useCount;
      this.sessions.time = head.sessionTime;
    }
  }

  #readRecords(bytes: Uint8Array, from: number, end: number): void {
    for (let at = from; at < end && this.fault === null;) {
      const first = itemDatabase(bytes, at);
      const table = this.tables.find(({ database }) => database === first);
      const count = table === undefined ? 0 : this.#lookAhead(table, bytes, at, end);
      for (let left = count; left > 0 && this.fault === null; left--) {
        at = readItem(bytes, at, end, this.#source);
        if (!this.#addRecord(table!)) this.fault = 'DAMAGED';
      }
      if (count === 0) this.fault = 'DAMAGED';
      table?.ahead.reset();
    }
  }

  /** Prefetches the next keys, up to a malformed record or another database. Returns how many. */
  #lookAhead(table: Table, bytes: Uint8Array, from: number, end: number): number {
    const source = this.#source;
    table.ahead.begin(bytes);
    for (let at = from; at < end && !table.ahead.isFull;) {
      if (itemDatabase(bytes, at) !== table.database) break;
      at = readItem(bytes, at, end, source);
      if (at < 0) break;
      const { keyAt, valueAt } = source;
      table.ahead.add(keyAt, valueAt, valueAt, valueAt + source.valueBytes);
    }
    prefetchKeys(table, bytes, true);
    return table.ahead.count;
  }

  /** Returns false for a duplicate key. */
  #addRecord(table: Table): boolean {
    const source = this.#source;
    const { slab } = this.#options;
    if (table.locate(source.bytes, source.keyAt, source.keyAt + source.keyBytes)) return false;
    if (source.isCold) return this.#addStub(table);
    this.#checkType(source.valueAt);
    const valueEnd = source.valueAt + source.valueBytes;
    source.valueCrc = table.ahead.hasCrcOf(source.bytes, source.valueAt, valueEnd)
      ? table.ahead.crc >>> 0
      : crc32c(source.bytes, source.valueAt, valueEnd);
    this.#store(table, slab.cold.stubOf?.(table, source) || newRecord(slab, source));
    return true;
  }

  #store(table: Table, address: number): void {
    if (this.#options.isCheckOnly !== true || table.database === CATALOG) table.store(address);
    else table.tally(address);
  }

  #addStub(table: Table): boolean {
    const source = this.#source;
    const { slab } = this.#options;
    const { place, skeleton } = readStubItem(source);
    if (source.valueBytes === 0 || source.valueBytes > CELL_PART_BYTES_MAX) return false;
    this.#checkType(skeleton.at);
    if (slab.cold.admits(place.file)) {
      if (place.file !== LOST_FILE) this.valueFiles.add(place.file);
      this.#store(table, newStub(slab, source, place, skeleton));
    } else this.fault = 'LACKS_VALUES';
    return true;
  }

  #checkType(valueAt: number): void {
    const { isTyped, bytes } = this.#source;
    if (isTyped && !COLLECTION_TYPES[bytes[valueAt]!]) this.#hasUnknownType = true;
  }

  #readSessions(bytes: Uint8Array, from: number, end: number): void {
    let at = from;
    while (at < end && this.fault === null) {
      const fields = readSession(bytes, at, end);
      if (fields === null || this.sessions.find(fields.id) !== null) {
        this.fault = 'DAMAGED';
        return;
      }
      const session = this.sessions.restore(fields);
      at = resultsAt(at);
      for (let left = fields.resultCount; left > 0; left--) {
        const result = readResult(bytes, at, end);
        if (result === null || !canCache(session, result.sequence)) {
          this.fault = 'DAMAGED';
          return;
        }
        this.sessions.cacheResult(session, result.sequence, result);
        at = result.next;
      }
    }
  }

  #readLargeResult(bytes: Uint8Array, at: number, end: number): void {
    const result = readResult(bytes, at + 8, end, end - at);
    const isWhole = result?.next === end && isSafeU64(bytes, at);
    const session = isWhole ? this.sessions.find(getU64(bytes, at)) : null;
    if (session === null || !canCache(session, result!.sequence)) this.fault = 'DAMAGED';
    else this.sessions.cacheResult(session, result!.sequence, result!);
  }

  #readEnd(bytes: Uint8Array, at: number, end: number): void {
    const isValid = end - at === END_BYTES && isSafeU64(bytes, at);
    const records = isValid ? getU64(bytes, at) : -1;
    const sessions = isValid ? getU32(bytes, at + 8) : -1;
    if (records !== liveKeys(this) || sessions !== this.sessions.count) this.fault = 'DAMAGED';
    this.#hasEnded = true;
  }

  #matchesHead(): boolean {
    const { head, sessions } = this;
    assert(head !== null, 'internal', 'an end without a head');
    return (
      liveKeys(this) === head.keys &&
      logicalBytes(this) === head.logicalBytes &&
      sessions.count === head.sessions &&
      this.removals.isWhole &&
      this.#matchesDigest()
    );
  }

  #matchesDigest(): boolean {
    const { low, high } = contentDigest(this);
    return low === this.head!.digestLow && high === this.head!.digestHigh;
  }
}

function canCache(session: Session, sequence: number): boolean {
  if (sequence < session.floor || sequence >= session.floor + SESSION_WINDOW) return false;
  return !session.results.has(sequence);
}
