/**
 * Handles the store's snapshot events: begin, take a slice, load.
 *
 * A load builds a second state and swaps it in atomically at the end. It never lowers the applied
 * index, except to rebuild a store whose state is known to be wrong. To have memory for only one
 * state, the caller vacates the store first.
 */

import { assert } from '../../../base/assert.ts';
import { equalBytes } from '../../../base/bytes.ts';
import { encodeConfiguration } from '../../members.ts';
import { CATALOG, ETCD, PAGES, SCRIPTS, type SnapshotMeta, TABLES } from '../../types.ts';
import { replaceTables, retireTable } from '../changes.ts';
import { newTable } from '../databases.ts';
import { setSettings } from '../settings.ts';
import type { StoreOut, StoreState } from '../state.ts';
import { freeSome } from '../table/reclaim.ts';
import { contentDigest, liveKeys, logicalBytes } from '../totals.ts';
import type { SnapshotHead } from './format.ts';
import { SnapshotReader } from './reader.ts';
import { SnapshotWriter } from './writer.ts';

export function beginSnapshot(state: StoreState, meta: SnapshotMeta): void {
  const { config, tables, sessions, removals } = state;
  state.snapshotCount++;
  state.snapshotAbandoned = false;
  state.snapshot = new SnapshotWriter({
    serial: state.snapshotCount,
    head: headOf(state, meta),
    tables: [...tables],
    sessions,
    removals,
    pendingBytesMax: config.preimageBytesMax,
  });
}

export function takeSlice(state: StoreState, bytesMax: number, out: StoreOut): void {
  if (state.snapshotAbandoned) {
    state.snapshotAbandoned = false;
    out.snapshotAbandoned = true;
    return;
  }
  assert(state.snapshot !== null, 'internal', 'no snapshot in progress');
  out.snapshot = state.snapshot.take(bytesMax);
  out.snapshotDone = state.snapshot.isDone;
  if (out.snapshotDone) state.snapshot = null;
}

export function abortSnapshot(state: StoreState): void {
  state.snapshot = null;
  state.snapshotAbandoned = false;
}

/**
 * Retires the tables of keys, pages and the side space. The catalog, the scripts, the settings and
 * the position in the log stay, because the node goes on using them for its other work.
 */
export function vacate(state: StoreState): void {
  assert(state.snapshot === null, 'internal', 'a store is vacated during its snapshot');
  state.vacated ??= { logicalBytes: logicalBytes(state), records: liveKeys(state) };
  const kept = state.tables.filter(({ database }) => database === CATALOG || database === SCRIPTS);
  state.tables = state.tables.filter((table) => !kept.includes(table));
  replaceTables(state, [newTable(state, 0), ...kept]);
  state.hooks.loaded?.(state);
}

export function beginLoad(state: StoreState, rebuild: boolean): void {
  abortLoad(state);
  state.loading = new SnapshotReader({
    slab: state.slab,
    leaseClock: state.leaseClock,
    group: state.config.group,
    expiredPerEntryMax: state.config.expiredPerEntryMax,
    rebuild,
  });
}

export function continueLoad(state: StoreState, bytes: Uint8Array, out: StoreOut): void {
  assert(state.loading !== null, 'internal', 'load without load-begin');
  const recordsBefore = liveKeys(state.loading);
  state.loading.push(bytes);
  out.failed = state.loading.fault;
  // A load that starts over must not outrun the freeing of its first attempt.
  if (state.paused === null) freeSome(state, 2 * (liveKeys(state.loading) - recordsBefore));
}

export function endLoad(state: StoreState, out: StoreOut): void {
  const reader = state.loading;
  assert(reader !== null, 'internal', 'load-end without load-begin');
  reader.finish();
  out.failed = reader.fault;
  if (reader.fault === null) replaceState(state, reader, out);
  else abortLoad(state);
}

export function abortLoad(state: StoreState): void {
  for (const table of state.loading?.tables ?? []) retireTable(state, table);
  state.loading = null;
}

function replaceState(state: StoreState, reader: SnapshotReader, out: StoreOut): void {
  const { head, tables } = reader;
  assert(head !== null, 'internal', 'a whole snapshot without a head');
  assert(
    reader.rebuild || head.meta.index > state.appliedIndex,
    'monotonic',
    'a snapshot would not advance the applied index',
  );
  // If a snapshot was running, its next slice reports it as abandoned.
  state.snapshotAbandoned = state.snapshot !== null;
  state.snapshot = null;
  state.loading = null;
  state.vacated = null;
  state.ceilings.bases = null;
  state.slab.cold.givesUp = false;
  state.settings = head.settings;
  state.configuration = head.meta.configuration;
  state.appliedIndex = head.meta.index;
  state.appliedTerm = head.meta.term;
  state.logTime = head.logTime;
  state.revision = head.revision;
  state.chainHigh = head.chainHigh;
  state.chainLow = head.chainLow;
  state.lineage = head.lineage;
  state.sessions = reader.sessions;
  state.removals = reader.removals;
  state.clockOffset = head.clockOffset;
  state.leaseClock.set(head.leaseLagMs, head.isLeaseClockStopped);
  replaceTables(state, tables);
  setSettings(state, head.settings);
  state.hooks.loaded?.(state);
  out.loaded = head.meta;
}

function headOf(state: StoreState, meta: SnapshotMeta): SnapshotHead {
  const { settings, configuration } = state;
  assert(settings !== null && configuration !== null, 'internal', 'a snapshot before formation');
  assert(
    meta.index === state.appliedIndex && meta.term === state.appliedTerm,
    'state-machine-safety',
    'snapshot index or term differs from the applied one',
  );
  assert(
    equalBytes(encodeConfiguration(meta.configuration), encodeConfiguration(configuration)),
    'state-machine-safety',
    'snapshot configuration differs from the applied one',
  );
  const digest = contentDigest(state);
  const tableAt = (at: number) => state.tables.find(({ database }) => database === at);
  return {
    meta,
    logTime: state.logTime,
    revision: state.revision,
    chainLow: state.chainLow,
    chainHigh: state.chainHigh,
    lineage: state.lineage,
    keys: liveKeys(state),
    databaseKeys: Array.from({ length: TABLES }, (_, at) => tableAt(at)?.keys ?? 0),
    etcdRecords: tableAt(ETCD)?.keys ?? 0,
    etcdKeys: state.hooks.sideSpace?.keys ?? 0,
    clockOffset: state.clockOffset,
    leaseLagMs: state.leaseClock.lagMs,
    isLeaseClockStopped: state.leaseClock.isStopped,
    // A reader counts the records, and learns the size of derived data only when that is loaded.
    logicalBytes: logicalBytes(state) - (tableAt(PAGES)?.logicalBytes ?? 0),
    useCount: state.sessions.useCount,
    sessionTime: state.sessions.time,
    sessions: state.sessions.count,
    expiredPerEntryMax: state.config.expiredPerEntryMax,
    digestLow: digest.low,
    digestHigh: digest.high,
    settings,
  };
}
