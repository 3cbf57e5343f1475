/**
 * Records each use of a key, for eviction and for the list of hot keys. A store records uses only
 * while one of the two is on. Uses never affect the result of an entry.
 *
 * Every replica applies the log, and so sees all writes. A read runs on one node, which passes it on
 * to the others (node/cache/shared-reads.ts).
 */

import type { Uses } from '../../engine/roles.ts';
import type { StoreState } from '../../engine/state.ts';
import type { Table } from '../../engine/table/table.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import { DATABASES } from '../../types.ts';
import type { Eviction } from './eviction.ts';
import type { HotCounts } from './hot-counts.ts';
import { idOf } from './use-counts.ts';

/** At most this many reads wait to be sent to other replicas. Further reads count only on this one. */
export const UNSHARED_READS_MAX = 32 * 1024;

export class KeyUses implements Uses {
  readonly eviction: Eviction | null;
  readonly hot: HotCounts | null;

  constructor(eviction: Eviction | null, hot: HotCounts | null) {
    this.eviction = eviction;
    this.hot = hot;
  }

  read(database: number, hashHigh: number): void {
    this.hot?.note(database, hashHigh, true);
    if (this.eviction === null) return;
    const { counts, unsharedReads } = this.eviction;
    const id = idOf(database, hashHigh);
    counts.note(id);
    if (unsharedReads.length < UNSHARED_READS_MAX) unsharedReads.push(id);
  }

  logged(database: number, hashHigh: number): void {
    this.hot?.note(database, hashHigh, false);
    this.eviction?.counts.note(idOf(database, hashHigh));
  }

  found({ scratch }: StoreState, { exists, database, hashHigh }: DraftKey): void {
    if (!exists || database >= DATABASES) return;
    if (scratch.transaction.progress.isRead) this.read(database, hashHigh | 0);
    else this.logged(database, hashHigh | 0);
  }

  readAhead({ database, ahead, hashHigh }: Table, row: number): void {
    this.read(database, (ahead.isSkipped ? hashHigh : ahead.high[row]!) | 0);
  }

  written({ table: { database, address, hashHigh }, scratch }: StoreState): void {
    if (database >= DATABASES) return;
    const { eviction } = this;
    if (address === 0) eviction?.counts.noteNewKey(eviction.scope.has(database, scratch.write));
    this.logged(database, hashHigh | 0);
  }

  attached(revision: number): void {
    this.eviction?.leased.add(revision);
  }
}
