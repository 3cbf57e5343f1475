/**
 * A group that follows another server refuses other writers, and removes no key by itself (ADR 0073).
 *
 * The source may have renewed a key whose time is up here. So only its commands remove keys. Until
 * the cut-over, deadlines are judged at time 0, and a time to live still counts from log time.
 *
 * The fence repeats the catalog's record in plain fields, so that asking it costs no call.
 */

import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';
import { FOLLOW_RECORD, type FollowRecord, PHASES, readFollowRecord } from './phases.ts';

const NONE = new Uint8Array(0);

export interface Fence {
  /** These two are for the keys of the databases. */
  refusesWrites: boolean;
  holdsExpiry: boolean;
  /** These two are the same for etcd's keys. A move into one API leaves the other open (ADR 0073). */
  refusesEtcdWrites: boolean;
  holdsEtcdLeases: boolean;
}

export const newFence = (): Fence => ({
  refusesWrites: false,
  holdsExpiry: false,
  refusesEtcdWrites: false,
  holdsEtcdLeases: false,
});

/** Whether the group refuses the writers of any API. */
export const isFenced = ({ fence }: StoreState): boolean =>
  fence.refusesWrites || fence.refusesEtcdWrites;

export const followRecordOf = (state: StoreState): FollowRecord =>
  readFollowRecord(readCatalog(state, FOLLOW_RECORD)?.value ?? NONE);

/** Call it when the catalog has changed. It holds for the entry's next command already. */
export function loadFence(state: StoreState): void {
  const { fence, scratch } = state;
  const { phase, api } = followRecordOf(state);
  const { refusesWrites, holdsExpiry } = PHASES[api === 'etcd' ? 'none' : phase];
  const ofEtcd = PHASES[api === 'redis' ? 'none' : phase];
  if (holdsExpiry !== fence.holdsExpiry) {
    scratch.transaction.logTime = holdsExpiry ? 0 : state.logTime;
  }
  fence.refusesWrites = refusesWrites;
  fence.holdsExpiry = holdsExpiry;
  fence.refusesEtcdWrites = ofEtcd.refusesWrites;
  fence.holdsEtcdLeases = ofEtcd.holdsExpiry;
}
