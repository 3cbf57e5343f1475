/**
 * Finds the catalog's records in a snapshot that passes by, without loading it.
 *
 * A node takes its snapshot some time after the leader's position. So only the bytes tell which state was copied.
 */
import { latin1 } from '../core/commands/arguments.ts';
import {
  BLOCK_HEADER_BYTES,
  BLOCK_KIND,
  readBlockHeader,
  type SnapshotHead,
} from '../core/engine/snapshot/format.ts';
import { itemDatabase, readItem } from '../core/engine/snapshot/items.ts';
import { newRecordView } from '../core/engine/table/record.ts';
import { type Catalog, NO_RECORD } from '../core/features/follow/public.ts';
import { CATALOG } from '../core/types.ts';
import type { Chunks } from './places/place.ts';
import { headIn } from './replica.ts';

export class CatalogScan implements Catalog {
  awaitsRestore = false;
  /** Null: no piece has passed yet, or the HEAD block is invalid. */
  head: SnapshotHead | null = null;
  readonly #records = new Map<string, Uint8Array>();
  /** The catalog's records that have not passed yet. */
  #left = 0;
  /** The bytes from the start of the next block, and how many of them must come before it can be read. */
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #wantedBytes = BLOCK_HEADER_BYTES;

  read(name: Uint8Array): Uint8Array {
    return this.#records.get(latin1(name)) ?? NO_RECORD;
  }

  /** Yields the pieces unchanged. The first has the whole HEAD block. The caller checks their checksum. */
  async *watch(pieces: Chunks, group: number): AsyncGenerator<Uint8Array> {
    let isFirst = true;
    for await (const piece of pieces) {
      if (isFirst) {
        this.head = headIn(piece, group);
        this.awaitsRestore = this.head?.settings.awaitsRestore === true;
        this.#left = this.head?.databaseKeys[CATALOG] ?? 0;
      }
      isFirst = false;
      if (this.#left > 0) this.#take(piece);
      yield piece;
    }
  }

  #take(piece: Uint8Array): void {
    this.#held.push(piece);
    this.#heldBytes += piece.length;
    if (this.#heldBytes < this.#wantedBytes) return;
    let bytes = Buffer.concat(this.#held);
    for (this.#wantedBytes = BLOCK_HEADER_BYTES; bytes.length >= BLOCK_HEADER_BYTES;) {
      const header = readBlockHeader(bytes, 0);
      if (typeof header === 'string') {
        this.#left = 0;
        break;
      }
      const end = BLOCK_HEADER_BYTES + header.bodyBytes;
      if (bytes.length < end) {
        this.#wantedBytes = end;
        break;
      }
      if (header.kind === BLOCK_KIND.RECORDS) this.#readRecords(bytes, end);
      bytes = bytes.subarray(end);
    }
    [this.#held, this.#heldBytes] = [[bytes], bytes.length];
  }

  #readRecords(block: Uint8Array, end: number): void {
    const record = newRecordView();
    for (let at = BLOCK_HEADER_BYTES; at > 0 && at < end;) {
      const table = itemDatabase(block, at);
      at = readItem(block, at, end, record);
      if (at < 0 || table !== CATALOG) continue;
      const { keyAt, valueAt, valueBytes } = record;
      const value = Uint8Array.from(block.subarray(valueAt, valueAt + valueBytes));
      this.#records.set(latin1(block.subarray(keyAt, valueAt)), value);
      this.#left--;
    }
  }
}
