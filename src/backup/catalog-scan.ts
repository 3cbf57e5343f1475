/**
 * Checks a snapshot that passes by as a load would, and keeps only its head and the catalog's records.
 *
 * A node takes its snapshot some time after the leader's position. So only the bytes tell which state was copied.
 */
import { counterName, decodeRecord, RECORDS_MAX, slotName } from '../core/access/audit-record.ts';
import { latin1 } from '../core/commands/arguments.ts';
import type { SnapshotFault, SnapshotHead } from '../core/engine/snapshot/format.ts';
import { SnapshotReader } from '../core/engine/snapshot/reader.ts';
import { recordAt } from '../core/engine/stored-records.ts';
import { type Catalog, NO_RECORD } from '../core/features/follow/public.ts';
import { CATALOG } from '../core/types.ts';
import { BackupError } from './failure.ts';
import type { Chunks } from './places/place.ts';
import { headIn, plain, Replica } from './replica.ts';

/** A later version has written the snapshot, and can restore it. */
const OF_LATER_VERSION: readonly SnapshotFault[] = ['TOO_NEW', 'UNKNOWN_TYPE', 'INCOMPATIBLE'];

export class CatalogScan implements Catalog {
  awaitsRestore = false;
  /** Null: no piece has passed yet, or the HEAD block is invalid. */
  head: SnapshotHead | null = null;
  #reader: SnapshotReader | null = null;

  read(name: Uint8Array): Uint8Array {
    const record = this.#reader && recordAt(this.#reader, CATALOG, name);
    return record?.bytes.slice(record.valueAt, record.valueAt + record.valueBytes) ?? NO_RECORD;
  }

  /** Whether the audit trail has a flush after this Unix time, of this database or, with null, of any. */
  isFlushedAfter(time: number, database: number | null): boolean {
    const count = Number(latin1(this.read(counterName('flush'))));
    for (let number = Math.max(0, count - RECORDS_MAX); number < count; number++) {
      const flush = decodeRecord(this.read(slotName('flush', number)));
      const isOfDatabase = database === null || (flush.database ?? database) === database;
      if (isOfDatabase && flush.time > time) return true;
    }
    return false;
  }

  /** Yields the pieces unchanged. The first has the whole HEAD block. Throws SNAPSHOT_DAMAGED. */
  async *watch(pieces: Chunks, group: number): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      this.#reader ??= this.#begin(piece, group);
      this.#reader.push(plain(piece));
      this.#demandSound(group);
      yield piece;
    }
    this.#reader?.finish();
    this.#demandSound(group);
  }

  #begin(first: Uint8Array, group: number): SnapshotReader {
    this.head = headIn(first, group);
    this.awaitsRestore = this.head?.settings.awaitsRestore === true;
    const { slab, leaseClock, config } = new Replica(group, this.head?.expiredPerEntryMax).state;
    const { expiredPerEntryMax } = config;
    const options = { slab, leaseClock, group, expiredPerEntryMax, rebuild: false };
    return new SnapshotReader({ ...options, isCheckOnly: true });
  }

  #demandSound(group: number): void {
    const fault = this.#reader?.fault ?? null;
    if (fault === null || OF_LATER_VERSION.includes(fault)) return;
    throw new BackupError(
      'SNAPSHOT_DAMAGED',
      `the snapshot of group ${group} is damaged (${fault})`,
    );
  }
}
