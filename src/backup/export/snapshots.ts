/**
 * Exports a cluster's keys from a snapshot of each group, in any format.
 *
 * It reads the snapshots as a backup does, and keeps one at a time in a scratch file.
 */

import type { FileHandle } from 'node:fs/promises';
import { Glob } from '../../base/glob.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import type { Job } from '../../core/budget/job.ts';
import type { Collection } from '../../core/commands/collection.ts';
import { type Incompleteness, incompletenessIn } from '../../core/features/follow/public.ts';
import type { Addition } from '../../core/features/holding.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { Additions } from '../../transfer/additions.ts';
import { leasedGap } from '../../transfer/files/leases.ts';
import type { Write } from '../../transfer/files/output-file.ts';
import { hasEveryName, type Selection } from '../../transfer/files/scopes.ts';
import type { Pauses } from '../../transfer/rdb/pauses.ts';
import { CatalogScan } from '../catalog-scan.ts';
import type { Item, KeyFilter } from '../contents.ts';
import { patiently, type Taking } from '../full.ts';
import { demandComplete, standbyTextOf } from '../incomplete.ts';
import { SpooledSnapshot } from '../spooled-snapshot.ts';

/** Its value is null if only added elements make up the key. */
export type ExportedKey = Pick<Item, 'database' | 'key' | 'expiresAt'> & {
  readonly value: Uint8Array | Collection | null;
};

/** The writer of one format. It reports what its format cannot hold as a gap. */
export interface ExportFormat {
  /** The meter of its jobs. */
  readonly pauses: Pauses;
  /** Writes what a group holds beside the keys of this database, or of all. */
  holdings(snapshot: SpooledSnapshot, database: number | null): Job;
  key(key: ExportedKey, added: Addition | null, nowMs: number): Job;
  /** Returns the output since the last call. */
  take(isLast: boolean): string | Uint8Array;
}

export interface Export {
  readonly taking: Taking;
  readonly selection: Selection;
  readonly format: ExportFormat;
}

/** Returns why the cluster is incomplete, if a flag allows that. */
export async function exportSnapshots(job: Export, write: Write, scratch: FileHandle) {
  const { taking, selection, format } = job;
  const { progress } = taking.account;
  const glob = new Glob(selection.pattern);
  const wants: KeyFilter = (db, ...key) => (selection.db ?? db) === db && glob.matches(...key);
  const lost = { wants, isLeftOut: true };
  let incomplete = null as Incompleteness | null;
  let [startedAt, isFlushed] = [Infinity, false];
  for (let group = 0; group < taking.source.groups; group++) {
    const steps = await patiently({ ...taking, isOnlyRedis: true, lost }, async (snapshotOf) => {
      const { pieces, time } = await snapshotOf(group);
      const catalog = new CatalogScan();
      const snapshot = await SpooledSnapshot.of(catalog.watch(pieces, group), group, scratch);
      const found = incompletenessIn(catalog, 'redis');
      demandComplete(found, taking.allowsIncomplete);
      incomplete ??= found;
      startedAt = Math.min(startedAt, time - snapshot.head.clockOffset);
      // Each group has a moment of its own, so a flush meanwhile may have emptied only some of them.
      isFlushed ||= group > 0 && catalog.isFlushedAfter(startedAt, selection.db);
      const standby = group === CATALOG_GROUP ? standbyTextOf(catalog, 'redis') : null;
      if (standby !== null) progress.say(`note: ${standby}`);
      return writeGroup(snapshot, Math.max(time, snapshot.head.logTime));
    });
    while (format.pauses.advance(steps).done !== true) await write(format.take(false));
  }
  const text = 'the keys were flushed while the groups were read';
  if (isFlushed) taking.account.miss({ part: 'keys', text, count: null });
  await write(format.take(true));
  return incomplete;

  function* writeGroup(snapshot: SpooledSnapshot, time: number): Job {
    if (hasEveryName(selection)) yield* format.holdings(snapshot, selection.db);
    const nowMs = time - snapshot.head.clockOffset;
    const additions = new Additions(HOLDINGS.flatMap((it) => it.rdb?.additions?.(snapshot) ?? []));
    for (const item of snapshot.items(time, wants)) {
      const { database, key, value } = item;
      const type = value instanceof Uint8Array ? 'string' : value.type.name;
      const added = additions.take(database, key, type);
      if (item.isLeased) taking.account.miss(leasedGap(key, database, type));
      else yield* format.key(item, added, nowMs);
    }
    for (const added of additions.restAt(nowMs)) {
      const { database, key } = added;
      if (wants(database, key, 0, key.length))
        yield* format.key({ ...added, value: null }, added, nowMs);
    }
  }
}
