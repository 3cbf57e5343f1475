/**
 * Keeps etcd's keys in the target equal to those of a replica (ADR 0076).
 *
 * 1. A round's changes are stored before its mark is sent. So these keys are never behind the position.
 * 2. The replica's history tells which keys have changed. At the start, and if that history is
 *    gone, the importer compares all keys instead.
 * 3. Leases and their keys come only while the source is sealed, because a promotion ends them anyway.
 * 4. After that, only the ends of leases change keys. The target gets none of these changes: its lease
 *    could still be renewed, and would lack its keys.
 */

import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { StampPage } from '../../core/features/etcd/copied.ts';
import { attachedKeysOf, leasesOf } from '../../core/features/etcd/leases.ts';
import { stampsOf } from '../../core/features/etcd/mirror.ts';
import { etcdOf } from '../../core/features/etcd/share.ts';
import type { EtcdSpace } from '../../core/features/etcd/space.ts';
import { STAMPS_MAX } from '../../core/features/follow/etcd.ts';
import { followRecordOf } from '../../core/features/follow/fence.ts';
import type { Word } from '../../core/protocol/resp/client.ts';
import { REVISION_MARGIN } from '../../core/revisions.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { Batcher, refusalIn } from '../../transfer/batcher.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import { failureOf } from '../../transfer/follow/group-writer.ts';
import { etcdKeysOf, type Stamps } from '../../transfer/follow/scan.ts';
import type { CommandSink } from '../../transfer/follow/sink.ts';
import type { MirroredPart, Step } from './mirror.ts';

/** Batches are large, so that the changes of one round usually arrive together. */
const LIMITS = { commands: 50_000, words: 50_000, bytes: 4 * 1024 * 1024 };

export class MirroredEtcd implements MirroredPart {
  readonly #state: StoreState;
  readonly #sink: CommandSink;
  readonly #target: ClusterConnection;
  /**
   * The keys changed since the last round, with one character for each byte, or null if any key may
   * have changed.
   */
  #changed: Set<string> | null = null;
  /** The replica's counters after the last entry. */
  #seen = { revision: 0, restoredKeys: 0 };
  /**
   * The seal whose leases the target has. It is empty if the target has none, and null if that is
   * unknown.
   */
  #leasesOf: string | null = null;

  constructor(state: StoreState, sink: CommandSink, target: ClusterConnection) {
    this.#state = state;
    this.#sink = sink;
    this.#target = target;
  }

  /** Collects the keys that have changed. Call it after each entry. */
  noteChanges(): void {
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

  /** Sends the changed keys to the target. The replica must apply nothing meanwhile. */
  async prepare({ kind }: Step): Promise<void> {
    const [space, seal] = [etcdOf(this.#state), this.#seal];
    if (kind === 'resume') {
      // A cut-over may be counting on the leases that the target has.
      if (seal !== '') this.#leasesOf = seal;
      return;
    }
    if (space === null || !space.isUsed) return;
    if (seal === this.#leasesOf && (seal !== '' || this.#changed?.size === 0)) return;
    const changed = this.#changed ?? (await this.#differences(space));
    // Leases still end in a sealed group, and that takes revisions.
    const floor = space.revision + (seal === '' ? 0 : REVISION_MARGIN);
    await applyToEtcd(this.#sink, floor, this.#changesOf(space, changed, seal));
    this.#changed = new Set();
    this.#seen = { revision: space.revision, restoredKeys: space.restoredKeys };
    this.#leasesOf = seal;
  }

  /** Counts the keys that a copy of the replica brings to the target (rule 3). */
  countKeys(): number {
    const space = etcdOf(this.#state);
    if (space === null || !space.isUsed) return 0;
    return space.keys - (this.#seal === '' ? attachedKeysOf(space).length : 0);
  }

  /** The attempt that has sealed the replica, or the empty text. */
  get #seal(): string {
    const { phase, attempt } = followRecordOf(this.#state);
    return phase === 'sealed' ? attempt : '';
  }

  async #differences(space: EtcdSpace): Promise<Set<string>> {
    const held: Stamps = new Map();
    for await (const page of etcdKeysOf(this.#target)) for (const it of page) held.set(...it);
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

  *#changesOf(space: EtcdSpace, changed: Set<string>, seal: string): Generator<Word[]> {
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

/** Removes etcd's keys and leases from the target. Call it after a reset, which leaves only those. */
export async function emptyEtcd(sink: CommandSink, target: ClusterConnection): Promise<void> {
  if ((await sink.fence.status(CATALOG_GROUP)).isEmpty) return;
  await applyToEtcd(sink, 0, [['REVOKEALL']]);
  for await (const page of etcdKeysOf(target)) {
    const removals = [...page.keys()].map((name) => ['DEL', latin1Bytes(name)]);
    await applyToEtcd(sink, 0, removals);
  }
}

/**
 * Applies changes to etcd's keys in the target, and raises their revision above `floor`. Many
 * changes take several requests.
 */
export async function applyToEtcd(
  { fence, attempt }: Pick<CommandSink, 'fence' | 'attempt'>,
  floor: number,
  changes: Iterable<readonly Word[]>,
): Promise<void> {
  const batcher = new Batcher({
    joinsWords: true,
    limits: LIMITS,
    head: () => [['FOLLOW', 'ETCDAPPLY', CATALOG_GROUP, attempt, floor]],
    async send(payload) {
      const refusal = refusalIn(payload, await fence.call(payload));
      if (refusal !== null) throw failureOf(refusal);
    },
  });
  // The revision rises even without a change.
  batcher.write([], 0, true);
  for (const change of changes) {
    batcher.write(change, 0, true);
    if (batcher.isFull) await batcher.room();
  }
  await batcher.drain();
}
