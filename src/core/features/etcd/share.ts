/**
 * How etcd's keys share a group's room with other keys, from feature level 6 on (ADR 0066).
 *
 * 1. History does not count against other keys, so it neither refuses nor evicts one. The entries that
 *    take its room compact it (compaction.ts).
 * 2. Other keys must leave `etcd-reserve` of the quota. The unused reserve does not count towards `maxmemory`.
 * 3. etcd's keys can always use their reserve, even if other keys have filled the quota before it was set.
 *
 * A read can create the space on one replica alone. So an empty space must count like none.
 */

import { SINCE } from '../../capabilities.ts';
import { hasCapability } from '../../engine/databases.ts';
import { featureState, renewHooks } from '../../engine/hooks.ts';
import type { SideSpace } from '../../engine/roles.ts';
import type { StoreState } from '../../engine/state.ts';
import type { EtcdError } from '../../etcd/errors.ts';
import { ETCD } from '../../types.ts';
import { EtcdSpace } from './space.ts';

export class EtcdShare implements SideSpace {
  /** Null until this replica needs etcd's keys. */
  space: EtcdSpace | null = null;
  /** The setting `etcd-reserve`, if this group has both etcd's keys and others. Otherwise it is 0. */
  reserveBytes = 0;
  /** These three say what a move or a restore forbids. They follow the catalog, like the store's fence. */
  refusesWrites = false;
  holdsLeases = false;
  snapshotRefusal: EtcdError | null = null;
  readonly #state: StoreState;

  constructor(state: StoreState) {
    this.#state = state;
  }

  get keys(): number {
    return this.space?.keys ?? 0;
  }

  get root(): number {
    return this.space?.names.root ?? 0;
  }

  get earliestDeadline(): number {
    if (this.space === null || this.holdsLeases) return Number.POSITIVE_INFINITY;
    return this.#state.leaseClock.inLogTime(this.space.leaseDeadline);
  }

  /** The history that rule 1 leaves out. */
  get uncountedHistoryBytes(): number {
    if (this.space === null) return 0;
    return hasCapability(this.#state, SINCE.etcdHistoryRoom) ? this.space.historyBytes : 0;
  }

  /** The quota without the part of the reserve that etcd's present keys and leases do not use. */
  get unreservedQuotaBytes(): number {
    return this.#state.settings!.quotaBytes - Math.max(0, this.reserveBytes - this.#presentBytes);
  }

  correctionBytes(limitBytes: number): number {
    return Math.max(0, limitBytes - this.unreservedQuotaBytes) - this.uncountedHistoryBytes;
  }

  /** The source's other keys may have filled its quota before etcd's keys got their reserve. */
  get excessBytes(): number {
    return Math.min(this.reserveBytes, this.#presentBytes) + (this.space?.historyBytes ?? 0);
  }

  get #presentBytes(): number {
    return this.space === null ? 0 : this.space.bytes - this.space.historyBytes;
  }

  followSettings(): void {
    const { groupCount, named, quotaBytes } = this.#state.settings!;
    this.reserveBytes = groupCount === 1 ? Math.min(named.etcdReserve, quotaBytes) : 0;
    renewHooks(this.#state);
  }

  /** Call it after the tables were replaced. */
  load(): void {
    const { space } = this;
    const state = this.#state;
    if (space === null) {
      if (state.tables.some(({ database }) => database === ETCD)) etcdSpace(state);
      return;
    }
    const { revision, compacted } = space;
    space.load();
    // Replies to calls that began before the store was vacated still name the revision.
    if (state.vacated !== null) Object.assign(space, { revision, compacted });
  }
}

export const etcdShareOf = featureState((state) => new EtcdShare(state));

/** Null: this replica has not needed etcd's keys yet. */
export const etcdOf = (state: StoreState): EtcdSpace | null => etcdShareOf(state).space;

/** Returns the store's space, which is created on first use. The store must have been formed. */
export function etcdSpace(state: StoreState): EtcdSpace {
  const share = etcdShareOf(state);
  if (share.space !== null) return share.space;
  share.space = new EtcdSpace(state, share);
  renewHooks(state);
  return share.space;
}
