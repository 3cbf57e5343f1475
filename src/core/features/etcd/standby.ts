/**
 * Keeps etcd's keys in a standby equal to those of a replica (ADR 0076).
 *
 * 1. A round's changes are stored before its mark is sent. So these keys are never behind the position.
 * 2. The replica's history tells which keys have changed. At the start, and if that history is
 *    gone, the importer compares all keys instead.
 * 3. Leases and their keys come only while the source is sealed, because a promotion ends them anyway.
 * 4. After that, only the ends of leases change keys. The standby gets none of these changes: its lease
 *    could still be renewed, and would lack its keys.
 */
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import type { StoreState } from '../../engine/state.ts';
import { REVISION_MARGIN } from '../../revisions.ts';
import { CATALOG_GROUP } from '../../types.ts';
import type {
  Mirrored,
  MirrorStep,
  PagedComparison,
  Stamps,
  StampsPage,
  Standby,
} from '../holding.ts';
import { type Question, type Reply, type Server, type Talk, textIn, type Words } from '../talk.ts';
import { STAMPS_MAX, type StampPage } from './copied.ts';
import { attachedKeysOf, leasesOf } from './leases.ts';
import { stampsOf } from './mirror.ts';
import { etcdOf } from './share.ts';
import type { EtcdSpace } from './space.ts';

/** Asks for the stamps of the keys that have no lease, in the order of the keys. */
export const etcdScanOf = (from: string | Uint8Array, count: number): Question => [
  ...['FOLLOW', 'ETCDSCAN', `${CATALOG_GROUP}`],
  ...[from, `${count}`],
];

export function stampsIn({ items }: Reply): Stamps {
  const stamps: Stamps = new Map();
  for (let at = 1; at < items.length; at += 2)
    stamps.set(textIn(items[at]!), textIn(items[at + 1]!));
  return stamps;
}

function* pageOf(cluster: Server, from: Uint8Array): Talk<StampsPage> {
  const [page] = yield* cluster.demand([etcdScanOf(from, STAMPS_MAX)]);
  return { stamps: stampsIn(page!), next: page!.items[0]!.value };
}

export const ETCD_COMPARISON: PagedComparison = {
  form: 'paged',
  space: 'etcd',
  probe: etcdScanOf('', 1),
  page: pageOf,
  *stampsOf(cluster, names) {
    const stamps: Stamps = new Map();
    const replies = yield* cluster.demand(names.map((name) => etcdScanOf(name, 1)));
    for (const [at, name] of names.entries()) {
      const stamp = stampsIn(replies[at]!).get(name);
      if (stamp !== undefined) stamps.set(name, stamp);
    }
    return stamps;
  },
};

/** Applies changes to etcd's keys in a standby, and raises their revision above `floor` even without a change. */
export const applyToEtcd = (
  standby: Pick<Standby, 'attempt' | 'writeJoined'>,
  floor: number,
  changes: Iterable<Words>,
): Talk =>
  standby.writeJoined(['FOLLOW', 'ETCDAPPLY', CATALOG_GROUP, standby.attempt, floor], changes);

/** Removes etcd's keys and leases from a standby. */
export function* clearEtcd(standby: Pick<Standby, 'attempt' | 'reader' | 'writeJoined'>): Talk {
  yield* applyToEtcd(standby, 0, [['REVOKEALL']]);
  for (let from: Uint8Array | null = new Uint8Array(0); from !== null; ) {
    const { stamps, next }: StampsPage = yield* pageOf(standby.reader, from);
    yield* applyToEtcd(
      standby,
      0,
      Array.from(stamps.keys(), (name) => ['DEL', latin1Bytes(name)]),
    );
    from = next;
  }
}

export class MirroredEtcd implements Mirrored {
  readonly #state: StoreState;
  readonly #standby: Standby;
  /**
   * The keys changed since the last round, with one character for each byte, or null if any key may
   * have changed.
   */
  #changed: Set<string> | null = null;
  /** The replica's counters after the last entry. */
  #seen = { revision: 0, restoredKeys: 0 };
  /**
   * The seal whose leases the standby has. It is empty if the standby has none, and null if that is
   * unknown.
   */
  #leasesOf: string | null = null;

  constructor(state: StoreState, standby: Standby) {
    this.#state = state;
    this.#standby = standby;
  }

  /** Collects the keys that have changed. */
  noteEntry(): void {
    const space = etcdOf(this.#state);
    if (space === null || this.#changed === null) return;
    const { revision, restoredKeys, compacted, version } = space;
    const first = this.#seen.revision + 1;
    if (compacted > first || restoredKeys !== this.#seen.restoredKeys) this.#changed = null;
    for (let at = first; at <= revision && this.#changed !== null; at++) {
      for (let position = 0; version.load(at, position); position++) {
        this.#changed.add(latin1(version.key()));
      }
    }
    this.#seen.revision = revision;
  }

  /** Sends the changed keys to the standby. The replica must apply nothing meanwhile. */
  *prepare({ kind }: MirrorStep): Talk {
    const [space, seal] = [etcdOf(this.#state), this.#seal];
    if (kind === 'resume') {
      // A cut-over may be counting on the leases that the standby has.
      if (seal !== '') this.#leasesOf = seal;
      return;
    }
    if (space === null || !space.isUsed) return;
    if (seal === this.#leasesOf && (seal !== '' || this.#changed?.size === 0)) return;
    const changed = this.#changed ?? (yield* this.#differences(space));
    // Leases still end in a sealed group, and that takes revisions.
    const floor = space.revision + (seal === '' ? 0 : REVISION_MARGIN);
    yield* applyToEtcd(this.#standby, floor, this.#changesOf(space, changed, seal));
    this.#changed = new Set();
    this.#seen = { revision: space.revision, restoredKeys: space.restoredKeys };
    this.#leasesOf = seal;
  }

  /** Counts the keys that a copy of the replica brings to the standby (rule 3). */
  countKeys(): number {
    const space = etcdOf(this.#state);
    if (space === null || !space.isUsed) return 0;
    return space.keys - (this.#seal === '' ? attachedKeysOf(space).length : 0);
  }

  /** The attempt that has sealed the replica, or the empty text. */
  get #seal(): string {
    return this.#standby.sealOf(this.#state);
  }

  *#differences(space: EtcdSpace): Talk<Set<string>> {
    const held: Stamps = new Map();
    for (let from: Uint8Array | null = new Uint8Array(0); from !== null; ) {
      const { stamps, next }: StampsPage = yield* pageOf(this.#standby.reader, from);
      for (const it of stamps) held.set(...it);
      from = next;
    }
    const differing = new Set<string>();
    for (let from: Uint8Array | null = new Uint8Array(0); from !== null; ) {
      const { stamps, next }: StampPage = stampsOf(space, from, STAMPS_MAX);
      for (const [key, stamp] of stamps) {
        const name = latin1(key);
        if (held.get(name) !== stamp) differing.add(name);
        held.delete(name);
      }
      from = next;
    }
    for (const name of held.keys()) differing.add(name);
    return differing;
  }

  *#changesOf(space: EtcdSpace, changed: Set<string>, seal: string): Generator<Words> {
    if (seal !== this.#leasesOf) {
      yield ['REVOKEALL'];
      for (const { id, ttlSeconds, leftMs } of seal === '' ? [] : leasesOf(space)) {
        yield ['GRANT', `${id}`, `${ttlSeconds}`, `${leftMs}`];
      }
      for (const key of seal === '' ? [] : attachedKeysOf(space)) changed.add(latin1(key));
    }
    const { version } = space;
    for (const name of changed) {
      if (version.find(latin1Bytes(name)) && (seal !== '' || version.lease() === 0n)) {
        const numbers = [version.create, version.mod, version.count, version.lease()];
        yield ['PUT', name, version.value(), ...numbers.map(String)];
      } else yield ['DEL', name];
    }
  }
}
