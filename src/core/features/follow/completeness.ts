/**
 * Whether a group's state is complete: the one judgement of every tool that takes a copy (ADR 0035).
 *
 * It reads only replicated records, so a node, a snapshot and a replayed archive give the same answer.
 * It does not tell whether a replica is current. For that a tool asks the leader for a position.
 */

import { latin1 } from '../../commands/arguments.ts';
import { RESTORE_RECORD } from '../../commands/whole-group.ts';
import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';
import { clientKeys } from '../../engine/totals.ts';
import { etcdOf } from '../etcd/public.ts';
import { AOF_IMPORTER, EMPTIED, REJOINER } from './owners.ts';
import {
  FOLLOW_RECORD,
  type FollowRecord,
  isOfOtherApi,
  type MovedApi,
  readFollowRecord,
} from './phases.ts';

/** Each text continues "the cluster is" or "the cluster was". */
export const INCOMPLETE = {
  awaiting: 'awaiting a restore',
  restoring: 'being restored',
  copying: "being filled by an import or by a standby's first copy",
  emptied: 'emptied by `kv standby go-back`, and without a new copy',
} as const;

export type Incompleteness = keyof typeof INCOMPLETE;

/** What the judgement needs of a group. */
export interface Catalog {
  readonly awaitsRestore: boolean;
  /** A record's value, which is empty if there is no such record. */
  read(name: Uint8Array): Uint8Array;
}

export const NO_RECORD: Uint8Array = new Uint8Array(0);

export const catalogIn = (state: StoreState): Catalog => ({
  awaitsRestore: state.settings?.awaitsRestore === true,
  read: (name) => readCatalog(state, name)?.value ?? NO_RECORD,
});

/**
 * Null: the keys of `api` are complete. Those of a sealed group are, and so are those of a standby with a
 * whole copy.
 */
export function incompletenessIn(catalog: Catalog, api: MovedApi = 'all'): Incompleteness | null {
  const restore = latin1(catalog.read(RESTORE_RECORD));
  if (restore.startsWith('filling ')) return 'restoring';
  if (restore === '' && catalog.awaitsRestore) return 'awaiting';
  return incompletenessOfMove(readFollowRecord(catalog.read(FOLLOW_RECORD)), api);
}

/** An importer stores a position only after a whole copy. */
export function incompletenessOfMove(record: FollowRecord, api: MovedApi): Incompleteness | null {
  const { phase, attempt, position } = record;
  if (phase !== 'following' || isOfOtherApi(record, api)) return null;
  const [owner] = attempt.split('_');
  if (owner === REJOINER || owner === EMPTIED) return 'emptied';
  return position === '' || owner === AOF_IMPORTER ? 'copying' : null;
}

export const incompletenessOf = (state: StoreState, api: MovedApi = 'all'): Incompleteness | null =>
  incompletenessIn(catalogIn(state), api);

/** A group's keys, for each API. */
export type KeysByApi = Readonly<Record<'redis' | 'etcd', 'none' | 'complete' | 'incomplete'>>;

export function keysByApiOf(state: StoreState): KeysByApi {
  const judge = (api: MovedApi, keys: number) =>
    incompletenessOf(state, api) !== null ? 'incomplete' : keys > 0 ? 'complete' : 'none';
  return {
    redis: judge('redis', clientKeys(state)),
    etcd: judge('etcd', etcdOf(state)?.keys ?? 0),
  };
}
