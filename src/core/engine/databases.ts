/**
 * Each database is a table, which is created when it is first used. An empty table and a missing one
 * cannot be told apart, so a read may create one on a single replica.
 *
 * `state.table` is the table that commands act on. Between commands it is that of database 0.
 */
import { SINCE } from '../capabilities.ts';
import type { StoreState } from './state.ts';
import { hashOfTable } from './table/key-hash.ts';
import { Table } from './table/table.ts';

/** Whether the store's feature level has a capability of `SINCE`. Before formation it has none. */
export const hasCapability = ({ settings }: StoreState, since: number): boolean =>
  settings !== null && settings.featureLevel >= since;

/** Whether leases have a clock of their own (lease-clock.ts). */
export const hasLeaseClock = ({ settings }: StoreState): boolean =>
  settings !== null && settings.featureLevel >= SINCE.leaseClock;

export function newTable({ slab, settings, leaseClock }: StoreState, database: number): Table {
  const table = new Table(slab, hashOfTable(database, settings!), leaseClock, database);
  table.setLevel(settings!.featureLevel);
  return table;
}

export function tableOf(state: StoreState, database: number): Table {
  const { tables } = state;
  if (database === 0) return tables[0]!;
  let at = 0;
  while (at < tables.length && tables[at]!.database < database) at++;
  if (tables[at]?.database !== database) tables.splice(at, 0, newTable(state, database));
  return tables[at]!;
}

export function select(state: StoreState, database: number): void {
  if (state.table.database !== database) state.table = tableOf(state, database);
}

/** The table whose key expires first. The lowest database wins a tie. */
export function firstToExpire({ tables }: StoreState): Table {
  let first = tables[0]!;
  for (let at = 1; at < tables.length; at++) {
    if (tables[at]!.earliestDeadline() < first.earliestDeadline()) first = tables[at]!;
  }
  return first;
}

/** The number of records with a deadline, plus the fields that are known to have expired. */
export function expiringKeys({ tables }: StoreState): number {
  let keys = 0;
  for (const table of tables) keys += table.expiringKeys + table.expiredFields;
  return keys;
}

/** The same for the records whose deadline has passed at `time`, up to `most`. */
export function countExpired({ tables, fence }: StoreState, time: number, most: number): number {
  if (fence.holdsExpiry) return 0;
  let expired = 0;
  for (const table of tables) {
    expired += table.expiredFields + table.countExpired(time, most - expired);
  }
  return Math.min(expired, most);
}

/** The earliest deadline of a key or lease: once the stamp is past it, an entry would remove something. */
export function earliestDeadline({ tables, hooks, fence }: StoreState): number {
  let earliest = hooks.sideSpace?.earliestDeadline ?? Number.POSITIVE_INFINITY;
  if (fence.holdsExpiry) return earliest;
  for (const table of tables) earliest = Math.min(earliest, table.earliestDeadline());
  return earliest;
}
