/**
 * Reads the keys of a snapshot without loading it. It copies the snapshot to a file, and then holds
 * one block, a few pages, and the names of the leased keys in memory.
 *
 * It checks no digest, so it is only for bytes that have passed a checksum of the whole (full.ts).
 */

import type { FileHandle } from 'node:fs/promises';
import { assert } from '../base/assert.ts';
import { getU32 } from '../base/bytes.ts';
import type { Pages } from '../core/engine/collections/page-table.ts';
import {
  BLOCK_HEADER_BYTES,
  BLOCK_KIND,
  readBlockHeader,
  type SnapshotHead,
} from '../core/engine/snapshot/format.ts';
import { itemDatabase, readItem } from '../core/engine/snapshot/items.ts';
import type { StoreState } from '../core/engine/state.ts';
import { hashOfTable } from '../core/engine/table/key-hash.ts';
import { newRecordView, type RecordView } from '../core/engine/table/record.ts';
import { Table } from '../core/engine/table/table.ts';
import { CATALOG, DATABASES, PAGES } from '../core/types.ts';
import { TOO_NEW } from '../node/replication/feature-level.ts';
import { type Item, itemsAmong, type KeyFilter } from './contents.ts';
import { BackupError } from './failure.ts';
import type { Chunks } from './places/place.ts';
import { headIn, Replica } from './replica.ts';
import { readAt, SpooledPages } from './spooled-pages.ts';

/** The body of a block of records. */
interface Block {
  readonly position: number;
  readonly length: number;
  /** A bit for each table that has a record in it. */
  tables: number;
}

export class SpooledSnapshot {
  readonly head: SnapshotHead;
  readonly #fd: number;
  readonly #pages: SpooledPages;
  readonly #blocks: Block[] = [];

  private constructor(fd: number, head: SnapshotHead, bytes: number) {
    this.head = head;
    this.#fd = fd;
    const count = head.databaseKeys.reduce((rest, keys) => rest - keys, head.keys);
    this.#pages = new SpooledPages(fd, { start: bytes, count });
  }

  /** It replaces the content of `file`, which must stay open. The first chunk has the HEAD block. */
  static async of(chunks: Chunks, group: number, file: FileHandle): Promise<SpooledSnapshot> {
    let head: SnapshotHead | null = null;
    let bytes = 0;
    await file.truncate(0);
    for await (const chunk of chunks) {
      if (bytes === 0) head = headIn(chunk, group);
      if (head === null) throw new BackupError(TOO_NEW.code, `a snapshot: ${TOO_NEW.detail}`);
      for (const start = bytes; bytes < start + chunk.length;) {
        const rest = chunk.subarray(bytes - start);
        bytes += (await file.write(rest, 0, rest.length, bytes)).bytesWritten;
      }
    }
    const snapshot = new SpooledSnapshot(file.fd, head!, bytes);
    const start = new Uint8Array(BLOCK_HEADER_BYTES);
    for (let position = 0; position < bytes;) {
      await file.read(start, 0, start.length, position);
      const header = readBlockHeader(start, 0);
      assert(typeof header !== 'string', 'internal', 'a checked snapshot has an invalid block');
      position += BLOCK_HEADER_BYTES;
      if (header.kind === BLOCK_KIND.RECORDS) snapshot.#index(position, header.bodyBytes);
      position += header.bodyBytes;
    }
    return snapshot;
  }

  /** The keys that exist at log time `time`, by database. */
  *items(time: number, wants: KeyFilter): Generator<Item> {
    const state = this.#emptyStore();
    for (let database = 0; database < DATABASES; database++) {
      yield* itemsAmong({ state, database, records: () => this.#records(database) }, time, wants);
    }
  }

  catalog(): Iterable<RecordView> {
    return this.#records(CATALOG);
  }

  #index(position: number, length: number): void {
    const block = { position, length, tables: 0 };
    const [bytes, record] = [readAt(this.#fd, position, length), newRecordView()];
    for (let at = 0; at < length;) {
      const table = itemDatabase(bytes, at);
      at = readItem(bytes, at, length, record);
      assert(at > 0, 'internal', 'a checked snapshot has an invalid record');
      // `patiently` has left out the values that were lost before the node began its snapshot.
      if (record.isCold) throw new BackupError('UNAVAILABLE', 'a value was lost during the copy');
      block.tables |= 1 << table;
      if (table !== PAGES) continue;
      const value = { position: position + record.valueAt, length: record.valueBytes };
      this.#pages.add(getU32(bytes, record.keyAt), value);
    }
    this.#blocks.push(block);
  }

  *#records(table: number): Generator<RecordView> {
    const record = newRecordView();
    let count = 0;
    for (const { position, length, tables } of this.#blocks) {
      if ((tables & (1 << table)) === 0) continue;
      const bytes = readAt(this.#fd, position, length);
      for (let at = 0; at < length;) {
        const isWanted = itemDatabase(bytes, at) === table;
        at = readItem(bytes, at, length, record);
        if (!isWanted) continue;
        count++;
        yield record;
      }
    }
    const isWhole = table >= DATABASES || count === (this.head.databaseKeys[table] ?? 0);
    assert(isWhole, 'internal', 'a checked snapshot has other records than its head counts');
  }

  /** It has what opens a collection for reading: the clocks, the seed of the hash, and the pages. */
  #emptyStore(): StoreState {
    const { settings, logTime, clockOffset, leaseLagMs, isLeaseClockStopped, meta } = this.head;
    const { state } = new Replica(meta.group);
    state.leaseClock.set(leaseLagMs, isLeaseClockStopped);
    const tables = [new Table(state.slab, hashOfTable(0, settings), state.leaseClock, 0)];
    const pages = this.#pages as unknown as Pages;
    return { ...state, settings, logTime, clockOffset, tables, pages };
  }
}
