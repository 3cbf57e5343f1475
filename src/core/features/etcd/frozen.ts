/**
 * The keys and leases of one revision, for a reader that takes long: it lists their addresses first,
 * and fetches the versions later, in the order of their mod revisions (ADR 0066).
 *
 * 1. Compaction is replicated, so one node cannot delay it. If it passes the revision during the
 *    listing, the listing starts again.
 * 2. After the listing, a version that is swept before it was fetched is copied, up to a limit.
 * 3. Leases have no history. A lease that ends before it is listed gets the shortest TTL, so that
 *    every listed key has its lease.
 */

import type { Job } from '../../budget/job.ts';
import { type EtcdError, GRPC } from '../../etcd/errors.ts';
import { addLease, addRow, type Listing, newListing } from '../../etcd/file/listing.ts';
import { ProtoWriter } from '../../etcd/protobuf.ts';
import { listCells, ttlOf } from './leases.ts';
import { LIST } from './names.ts';
import type { Records } from './records.ts';
import { Reply } from './reply.ts';
import type { EtcdSpace } from './space.ts';
import type { Version } from './version.ts';
import { isDue, walkKeys } from './walk.ts';

const ALL_KEYS = { key: Uint8Array.of(0), end: Uint8Array.of(0) };
const STARTS_MAX = 8;
/** Rule 3. No lease has a shorter TTL, so this never replaces a listed one. */
const ENDED_TTL_SECONDS = 1;
const KEPT_BYTES_MAX = 64 * 1024 * 1024;
/** The memory of a kept version without its KeyValue. */
export const KEPT_OVERHEAD_BYTES = 256;

export const OVERTAKEN: EtcdError = {
  code: GRPC.ABORTED,
  text: "apex-kv: a compaction or an import has removed keys of the snapshot's revision; save it again",
};

export class FrozenKeys {
  readonly #space: EtcdSpace;
  #revision = 0;
  /** Addresses are valid only in this table. A restore or a rebuild replaces it. */
  #records: Records | null = null;
  /** All versions with a lower mod revision have been fetched. */
  #fetchedMod = 0;
  /** The KeyValues of rule 2, by their addresses. */
  readonly #kept = new Map<string, Uint8Array>();
  /** The memory that further kept versions may take. */
  #roomBytes: number;
  readonly #values = new ProtoWriter();

  constructor(space: EtcdSpace, keptBytesMax = KEPT_BYTES_MAX) {
    this.#roomBytes = keptBytesMax;
    this.#space = space;
  }

  *list(): Job<Listing | EtcdError> {
    const space = this.#space;
    for (let starts = 0; starts < STARTS_MAX; starts++) {
      const { snapshotRefusal } = space.share;
      if (snapshotRefusal !== null) return snapshotRefusal;
      const { revision, records, restoredKeys } = space;
      const listing = newListing(revision);
      const steps = fill(listing, space);
      while (
        space.records === records &&
        space.restoredKeys === restoredKeys &&
        space.oldest <= revision
      ) {
        if (steps.next().done === true) {
          this.#revision = revision;
          this.#records = records;
          space.frozen.push(this);
          return listing;
        }
        yield;
      }
    }
    return OVERTAKEN;
  }

  /** `addresses` has pairs of a revision and a position. Returns their KeyValues, back to back. */
  *fetch(addresses: readonly number[]): Job<Uint8Array | EtcdError> {
    const space = this.#space;
    const { version, budget } = space;
    const values = this.#values.clear();
    for (let at = 0; at < addresses.length; at += 2) {
      if (space.records !== this.#records) return OVERTAKEN;
      const { used } = values;
      if (version.load(addresses[at]!, addresses[at + 1]!)) {
        values.raw(version.bytes, version.at, version.end);
        this.#fetchedMod = version.mod;
      } else {
        const address = `${addresses[at]} ${addresses[at + 1]}`;
        const kept = this.#kept.get(address);
        if (kept === undefined) return OVERTAKEN;
        this.#kept.delete(address);
        this.#roomBytes += KEPT_OVERHEAD_BYTES + kept.length;
        values.raw(kept);
      }
      budget.spent += 2 * (values.used - used);
      if (budget.isSpent) yield;
    }
    return values.copy();
  }

  /** Rule 2. The store is about to free this version, which `endedAt` has replaced or deleted. */
  keep({ revision, position, mod, isDelete, bytes, at, end }: Version, endedAt: number): void {
    const isListed = isDelete
      ? mod === this.#revision
      : mod <= this.#revision && this.#revision < endedAt;
    if (!isListed || mod < this.#fetchedMod || this.#roomBytes <= 0) return;
    this.#kept.set(`${revision} ${position}`, new Uint8Array(bytes.subarray(at, end)));
    this.#roomBytes -= KEPT_OVERHEAD_BYTES + end - at;
  }

  release(): void {
    this.#space.thaw(this);
  }
}

function* fill(listing: Listing, space: EtcdSpace): Job {
  const present = listing.revision;
  const pauseBytes = Number.POSITIVE_INFINITY;
  const run = { space, reply: new Reply(space, pauseBytes), pauseBytes, present, oldest: present };
  const add = ({ revision, position, mod, at, end, isDelete }: Version): void =>
    addRow(listing.versions, [revision, position, mod, end - at, Number(isDelete)]);
  yield* listCells(run, Uint8Array.of(LIST.LEASES), () => {
    const id = space.names.lastLease();
    space.records.locateLease(id);
    addLease(listing, id, ttlOf(space));
  });
  let lastLease = 0n;
  yield* walkKeys(run, ALL_KEYS, present, (version) => {
    const lease = version.lease();
    if (lease !== 0n && lease !== lastLease) addLease(listing, lease, ENDED_TTL_SECONDS);
    lastLease = lease;
    add(version);
    return true;
  });
  // A watch may start at the compacted revision, and must get its deletes.
  for (
    let position = 0;
    space.compacted <= present && space.version.load(present, position);
    position++
  ) {
    if (space.version.isDelete) add(space.version);
    if (isDue(run)) yield;
  }
}
