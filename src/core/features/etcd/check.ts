/** The invariants of etcd's keys, for `checkWholeStore`. */

import { assert } from '../../../base/assert.ts';
import { getU64 } from '../../../base/bytes.ts';
import type { StoreState } from '../../engine/state.ts';
import { recordsOf } from '../../engine/stored-records.ts';
import { ETCD } from '../../types.ts';
import { type Cell, LIST } from './names.ts';
import { headBytesOf, RECORD } from './records.ts';
import { etcdOf } from './share.ts';
import type { EtcdSpace } from './space.ts';

interface Totals {
  /** Versions that are stored, and that a head leads to. */
  stored: number;
  reached: number;
  cells: number;
  keys: number;
  leases: number;
  historyBytes: number;
  leaseDeadline: number;
}

const check = (holds: boolean, what: string): void =>
  assert(holds, 'state-machine-safety', `etcd's keys: ${what}`);

export function checkEtcd(state: StoreState): void {
  const { tables } = state;
  const space = etcdOf(state);
  const table = tables.find(({ database }) => database === ETCD);
  check(table === space?.records.table, 'the table was replaced');
  if (space === null || table === undefined) return;
  const totals: Totals = {
    stored: 0,
    reached: 0,
    cells: Number(space.isUsed),
    keys: 0,
    leases: 0,
    historyBytes: 0,
    leaseDeadline: Number.POSITIVE_INFINITY,
  };
  for (const record of recordsOf(table)) {
    const { bytes, keyAt, keyBytes, valueAt } = record;
    const key = bytes.slice(keyAt + 1, keyAt + keyBytes);
    if (bytes[keyAt] === RECORD.VERSION) totals.stored++;
    else if (bytes[keyAt] === RECORD.HEAD) checkKey(space, key, totals);
    else if (bytes[keyAt] === RECORD.LEASE)
      checkLease(space, key, getU64(bytes, valueAt + 8), totals);
    else check(getU64(bytes, valueAt) === space.revision, 'the counters were not saved');
  }
  check(totals.stored === totals.reached, 'a version belongs to no key');
  check(totals.cells === space.names.count, 'a list has a cell too many');
  for (const name of ['keys', 'leases', 'historyBytes', 'leaseDeadline'] as const) {
    check(totals[name] === space[name], `${name} is wrong`);
  }
  checkHistory(space);
}

function checkCell({ names }: EtcdSpace, { span }: Cell, totals: Totals): void {
  check(names.locate(span), 'a list lacks a cell');
  totals.cells++;
}

function checkKey(space: EtcdSpace, key: Uint8Array, totals: Totals): void {
  const { version, records, cell } = space;
  check(version.loadNewest(key), 'a head has no version');
  const lease = version.lease();
  totals.reached++;
  if (version.isDelete) totals.historyBytes += records.foundBytes + headBytesOf(key.length);
  else totals.keys++;
  checkCell(space, cell.of(version.isDelete ? LIST.GONE : LIST.LIVE).key(key), totals);
  if (lease !== 0n) {
    check(records.locateLease(lease), 'a key has outlived its lease');
    checkCell(space, cell.of(LIST.ATTACHED).lease(lease).key(key), totals);
  }
  for (let { mod } = version; version.loadPrevious(version); mod = version.mod) {
    check(version.mod <= mod && mod >= space.sweptRevision, 'a version was not swept');
    totals.reached++;
    totals.historyBytes += records.foundBytes;
  }
}

function checkLease(space: EtcdSpace, id: Uint8Array, deadline: number, totals: Totals): void {
  totals.leases++;
  totals.leaseDeadline = Math.min(totals.leaseDeadline, deadline);
  checkCell(space, space.cell.of(LIST.LEASES).key(id), totals);
  checkCell(space, space.cell.of(LIST.DEADLINES).deadline(deadline).key(id), totals);
}

/** Revisions are dense, and each that can be watched has its previous versions. */
function checkHistory(space: EtcdSpace): void {
  const { version, otherVersion, revision, compacted, sweptRevision } = space;
  check(
    sweptRevision <= Math.max(1, compacted) && compacted <= revision + 1,
    'a floor is too high',
  );
  for (let at = Math.max(2, compacted); at <= revision; at++) {
    const isRestored = at === compacted && at === sweptRevision;
    check(version.load(at, 0) || isRestored, 'a revision has no version');
    for (let position = 0; version.load(at, position); position++) {
      check(version.count === 1 || otherVersion.loadPrevious(version), 'swept too much');
    }
  }
  check(!version.load(revision + 1, 0), 'a version is ahead of the revision');
}
