/** How the tools carry etcd's present keys and its leases. Only group 0 has any, and their history stays behind. */
import { latin1 } from '../../commands/arguments.ts';
import type { StoreState } from '../../engine/state.ts';
import { TTL_SECONDS_MAX } from '../../etcd/checks.ts';
import { etcdRevisionAt } from '../../revisions.ts';
import { CATALOG_GROUP } from '../../types.ts';
import type { Holding, Lane, LaneKey, Restorer, RestoreTarget } from '../holding.ts';
import type { Talk } from '../talk.ts';
import { storedBytesMax } from './changes.ts';
import type { EtcdLease, RestoredKey } from './copied.ts';
import { GRANT_BYTES, leasesOf } from './leases.ts';
import { etcdOf } from './share.ts';
import { clearEtcd, ETCD_COMPARISON, MirroredEtcd } from './standby.ts';

export interface EtcdItem extends RestoredKey {
  /** The most that the key counts towards the quota. */
  readonly bytes: number;
  readonly lease: bigint;
  readonly isLeased: boolean;
}

/** Yields etcd's present keys in order. All bytes are views of the store. */
export function* etcdItemsOf(state: StoreState): Generator<EtcdItem> {
  const space = etcdOf(state);
  if (space === null) return;
  const { names, version } = space;
  for (let rank = 1; rank <= space.keys; rank++) {
    names.seek(rank);
    version.loadNewest(names.keyAfter(1));
    const { create, mod, count } = version;
    const [key, value] = [version.key(), version.value()];
    const bytes = storedBytesMax(key, value.length);
    const lease = version.lease();
    yield { key, value, create, mod, count, bytes, lease, isLeased: lease !== 0n };
  }
}

function restoredBytesOf(state: StoreState): number {
  let bytes = 0;
  for (const item of etcdItemsOf(state)) bytes += item.bytes;
  return bytes;
}

function restorer(target: RestoreTarget): Restorer {
  const { attempt, counts } = target;
  const head = (subcommand: string) => ['BACKUP', subcommand, CATALOG_GROUP, attempt];
  const plain: Lane = { group: CATALOG_GROUP, head: head('ETCDFILL') };
  // A command on a lease cannot follow a write of another key in a request.
  const leased: Lane = { group: CATALOG_GROUP, head: null };
  let leases: readonly EtcdLease[] = [];
  // However long the restore takes, each lease must last until `finish`.
  const grantOf = (id: bigint, ttlSeconds = TTL_SECONDS_MAX) => [
    ...head('ETCDLEASE'),
    `${id}`,
    ttlSeconds,
  ];
  function* keysOf(state: StoreState): Generator<LaneKey> {
    for (const { key, value, create, mod, count, lease, bytes, isLeased } of etcdItemsOf(state)) {
      const words = [key, value, create, mod, count];
      yield isLeased
        ? { lane: leased, words: [...grantOf(lease), ...words], bytes }
        : { lane: plain, words, bytes };
    }
  }
  function* writeAll(state: StoreState): Talk {
    // Other keys may fill the quota, so a lease without keys cannot wait for `finish`.
    yield* target.writeAll(
      leased,
      leases.map(({ id }) => grantOf(id)),
    );
    yield* target.writeKeys(keysOf(state), restoredBytesOf(state));
  }
  return {
    take(state) {
      const space = etcdOf(state);
      if (space === null) return null;
      // The shortest start last, so that they lose the least time before the cluster opens.
      leases = leasesOf(space).toSorted((left, right) => right.ttlSeconds - left.ttlSeconds);
      counts.keys += space.keys;
      return writeAll(state);
    },
    *begin(first, now) {
      // Any key that the closed cluster still has is one of etcd's, from an earlier attempt.
      if (etcdOf(first) === null && (yield* target.keysIn(CATALOG_GROUP)) === 0) return;
      const time = first.logTime - first.clockOffset;
      const floor = etcdRevisionAt(now, [{ etcdRevision: etcdOf(first)?.revision ?? 0, time }]);
      yield* target.write(null, [...head('ETCDBEGIN'), floor]);
    },
    // Each lease gets its whole TTL from now on, as when etcd starts.
    finish: () =>
      target.writeAll(
        leased,
        leases.map(({ id, ttlSeconds }) => grantOf(id, ttlSeconds)),
      ),
  };
}

const STANDBY_NOTE = "etcd's history stays behind";

export const ETCD_KEYS: Holding = {
  name: "etcd's keys",
  stage: 'beside-keys',
  isData: true,
  fromRedis: null,
  count: (state, before) => before + (etcdOf(state)?.keys ?? 0),
  keysIn: (head) => head.etcdKeys,
  restore: {
    reserve(bytes, state) {
      bytes[CATALOG_GROUP]! += restoredBytesOf(state) + GRANT_BYTES * (etcdOf(state)?.leases ?? 0);
    },
    whole: restorer,
  },
  standby: {
    mirror: (state, standby) =>
      state.config.group === CATALOG_GROUP ? new MirroredEtcd(state, standby) : null,
    note: (first) => (etcdOf(first)?.isUsed === true ? STANDBY_NOTE : null),
    clear: clearEtcd,
  },
  rdb: {
    missing: ({ head: { etcdKeys } }, database, { countText }) =>
      etcdKeys > 0 && database === null
        ? [['*', 'etcd', `${countText(etcdKeys, 'key')} left out`]]
        : [],
  },
  lines: null,
  comparison: ETCD_COMPARISON,
  lostWrites: {
    *written(state, shared) {
      for (const { key, value, mod } of etcdItemsOf(state)) {
        if (mod > shared.etcdRevision) yield ['etcd-key', { key, value }];
      }
    },
    *against({ old, opened, unverified }, active) {
      if (active.config.group !== CATALOG_GROUP) return;
      const kept = new Set(Array.from(etcdItemsOf(old[CATALOG_GROUP]!), ({ key }) => latin1(key)));
      for (const { key, mod, isLeased } of etcdItemsOf(active)) {
        if (isLeased || mod > opened.etcdRevision || kept.has(latin1(key))) continue;
        yield [unverified.includes(CATALOG_GROUP) ? 'etcd-absent' : 'etcd-removal', { key }];
      }
    },
  },
};
