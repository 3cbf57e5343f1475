/** What a replica holds: its keys, its settings and its users. All bytes are views of the store. */

import { linesInForce } from '../core/access/in-force.ts';
import { USERS_RECORD } from '../core/access/record.ts';
import { REVOKED_RECORD, type Revocation, readRevocations } from '../core/access/revoked-keys.ts';
import { SINCE } from '../core/capabilities.ts';
import { latin1 } from '../core/commands/arguments.ts';
import { type Collection, viewOf } from '../core/commands/collection.ts';
import { COLLECTION_TYPES } from '../core/commands/value-types.ts';
import { readCatalog } from '../core/engine/catalog.ts';
import { DraftCollections } from '../core/engine/collections/draft-collections.ts';
import { OpenCollection } from '../core/engine/collections/open-collection.ts';
import {
  HAS_FIELD_DEADLINES,
  ownDeadlineOf,
  TYPED,
} from '../core/engine/collections/typed-value.ts';
import { NO_VALUE } from '../core/engine/sessions/window.ts';
import type { StoreState } from '../core/engine/state.ts';
import { headsInFileOrder, recordsOf } from '../core/engine/stored-records.ts';
import {
  HEAD_ONLY,
  hasPassed,
  isLease,
  NO_DEADLINE,
  type RecordView,
} from '../core/engine/table/record.ts';
import { logicalBytesOf, type Table } from '../core/engine/table/table.ts';
import { Draft } from '../core/engine/transactions/draft.ts';
import { AWAITING_USERS_RECORD } from '../core/features/follow/public.ts';
import { LEASE_MS_MAX, revisionIn } from '../core/features/leases/public.ts';
import { NOTIFICATIONS_RECORD } from '../core/features/settings/public.ts';
import type { Words } from '../core/features/talk.ts';
import { isSameValue } from '../core/named-settings.ts';
import { PLACEMENT_RECORD, readPlacement } from '../core/placement/record.ts';
import { valuesIn } from '../core/setting-stores.ts';
import { type Assignment, assignmentsIn } from '../core/setting-table.ts';
import { DATABASES } from '../core/types.ts';
import { UNKNOWN_TYPE } from '../node/replication/feature-level.ts';
import { BackupError } from './failure.ts';

export interface Item {
  readonly database: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | Collection;
  /** By the clocks: its own expiry, and when it is gone. A hash also ends with its last field. */
  readonly expiresAt: number | null;
  readonly endsAt: number | null;
  /** What it counts towards the quota. */
  readonly bytes: number;
  /** It is a lease, or attached to one. Its holder has lost it, so it is not restored as it is. */
  readonly isLeased: boolean;
}

export type ItemHead = Omit<Item, 'value' | 'expiresAt'>;

export type KeyFilter = (database: number, bytes: Uint8Array, from: number, to: number) => boolean;

/** The fields of a hash expire as at log time `time`. */
export function opener(
  state: StoreState,
  time = state.logTime,
): (record: RecordView) => Collection {
  const draft = new Draft(state.budget);
  draft.logTime = time;
  draft.clockOffset = state.clockOffset;
  const space = new DraftCollections(state, draft);
  return ({ bytes, valueAt }) => {
    const type = COLLECTION_TYPES[bytes[valueAt]!];
    // Only a spooled snapshot gets here with such a type, because loading refuses it.
    if (!type) throw new BackupError(UNKNOWN_TYPE.code, UNKNOWN_TYPE.detail);
    const collection = new OpenCollection(space, type);
    collection.open(bytes, valueAt);
    return collection;
  };
}

/** Tells leases and their keys from others. A lease that has expired still has its keys. */
export function leasedAmong(state: StoreState, records: Iterable<RecordView>) {
  const opened = opener(state);
  const namesByRevision = new Map<number, Set<string>>();
  for (const record of records) {
    if (!isLease(record)) continue;
    const { cells } = opened(record);
    for (let has = cells.seek(0); has; has = cells.next()) {
      const revision = revisionIn(cells.value);
      namesByRevision.getOrInsertComputed(revision, () => new Set()).add(latin1(viewOf(cells.key)));
    }
  }
  return (record: RecordView): boolean => {
    const { bytes, keyAt, keyBytes, revision } = record;
    const names = namesByRevision.get(revision);
    return isLease(record) || names?.has(latin1(bytes.subarray(keyAt, keyAt + keyBytes))) === true;
  };
}

/** Takes a lease for nobody: without an owner, and under a new token. Its former holder may still be at work. */
export const wordsToBlock = (key: Uint8Array, leftMs: number, value: Uint8Array): Words => [
  'LEASE',
  'GRANT',
  key,
  Math.min(Math.max(1, Math.ceil(leftMs)), LEASE_MS_MAX),
  'VALUE',
  value,
];

/** By the clocks, as PEXPIRETIME reports it. */
export function expiryOf({ leaseClock, clockOffset }: StoreState, record: RecordView) {
  const { isTyped, bytes, valueAt } = record;
  const hasFieldDeadlines = isTyped && bytes[valueAt + TYPED.TREES]! >= HAS_FIELD_DEADLINES;
  const deadline = hasFieldDeadlines
    ? ownDeadlineOf(bytes, valueAt)
    : leaseClock.deadlineOf(record);
  return deadline === NO_DEADLINE ? null : deadline - clockOffset;
}

/** The keys that exist at log time `time`, by database. Their bytes count as at feature level `level`. */
export function* itemsOf(
  state: StoreState,
  time: number,
  wants: KeyFilter,
  level = SINCE.leanCollections - 1,
): Generator<Item> {
  for (const database of databasesOf(state, headsInFileOrder))
    yield* itemsAmong(database, time, wants, level);
}

/** The same for all keys, without reading a value. */
export function* headsOf(state: StoreState, time: number, level: number): Generator<ItemHead> {
  for (const database of databasesOf(state, (table) => recordsOf(table, HEAD_ONLY)))
    yield* itemsAmong({ ...database, isHeadOnly: true }, time, () => true, level);
}

const databasesOf = (state: StoreState, walk: (table: Table) => Iterable<RecordView>): Database[] =>
  state.tables
    .filter(({ database }) => database < DATABASES)
    .map((table) => ({
      state,
      database: table.database,
      records: () => walk(table),
      ...(table.leaseKeys === 0 && { leases: [] }),
    }));

interface Database {
  readonly state: StoreState;
  readonly database: number;
  /** Of a cold record, it yields only the head. */
  readonly records: () => Iterable<RecordView>;
  /** The records that are leases, if they are known without a walk. */
  readonly leases?: readonly RecordView[];
  /** The items get no values. */
  readonly isHeadOnly?: boolean;
}

export function* itemsAmong(
  { state, database, records, leases, isHeadOnly = false }: Database,
  time: number,
  wants: KeyFilter,
  level = SINCE.leanCollections - 1,
): Generator<Item> {
  const opened = opener(state, time);
  const valueIn = (it: RecordView) =>
    it.isTyped ? opened(it) : it.bytes.subarray(it.valueAt, it.valueAt + it.valueBytes);
  const isLeased = leasedAmong(state, leases ?? records());
  for (const record of records()) {
    const deadline = state.leaseClock.deadlineOf(record);
    const keyEnd = record.keyAt + record.keyBytes;
    if (hasPassed(deadline, time) || !wants(database, record.bytes, record.keyAt, keyEnd)) continue;
    if (record.isCold && !isHeadOnly) state.slab.cold.borrow(record);
    const { bytes, keyAt, keyBytes } = record;
    yield {
      database,
      key: bytes.subarray(keyAt, keyAt + keyBytes),
      value: isHeadOnly ? NO_VALUE : valueIn(record),
      expiresAt: expiryOf(state, record),
      endsAt: deadline === NO_DEADLINE ? null : deadline - state.clockOffset,
      bytes: logicalBytesOf(record, level),
      isLeased: isLeased(record),
    };
  }
}

/** The settings in group 0 that its feature level has. */
export function settingsOf(state: StoreState): Assignment[] {
  const settings = state.settings!;
  const [notifications = null, placement] = [NOTIFICATIONS_RECORD, PLACEMENT_RECORD]
    .map((name) => readCatalog(state, name))
    .map((record) => record && latin1(record.value));
  const values = valuesIn({ settings, notifications, policy: readPlacement(placement ?? '') });
  return assignmentsIn(values).filter(([{ level }]) => level <= settings.featureLevel);
}

/** The settings that have a default, and differ from that of a new and of an upgraded cluster. */
export const unusualSettingsOf = (state: StoreState): Assignment[] =>
  settingsOf(state).filter(
    ([{ usual, initial }, value]) =>
      ![usual ?? value, initial].some((it) => isSameValue(value, it)),
  );

/** The lines of the catalog's record. None: the cluster never had users. */
export function usersOf(state: StoreState, name = USERS_RECORD): string[] {
  const record = readCatalog(state, name);
  return record === null ? [] : latin1(record.value).split('\n');
}

/** The users as the cluster's nodes enforce them. These lines mean the same at every feature level. */
export const usersInForce = (state: StoreState): readonly string[] => linesInForce(usersOf(state));

export function revocationsOf(state: StoreState): Revocation[] {
  const record = readCatalog(state, REVOKED_RECORD);
  return record === null ? [] : readRevocations(latin1(record.value));
}

/** The users of a standby's source, which take effect when the standby opens. */
export const awaitingUsersOf = (state: StoreState): string[] =>
  usersOf(state, AWAITING_USERS_RECORD);
