/**
 * HashKV: a checksum of this node's keys at one revision, with their values, revisions and leases.
 *
 * etcd hashes the history too. Here the keys alone count, so the result does not depend on how far a
 * node has swept. It runs in slices like a large range, and starts again if a compaction passes it.
 */
import { crc32c } from '../../../base/crc32c.ts';
import { ACCESS } from '../../../core/access/rights.ts';
import type { Job } from '../../../core/budget/job.ts';
import { ETCD_ERROR, type EtcdError } from '../../../core/etcd/errors.ts';
import { type EtcdSpace, walkAllKeys } from '../../../core/features/etcd/public.ts';
import { decodeMessage, encodeMessage } from '../../../core/protocol/grpc/objects.ts';
import { deny } from '../logins.ts';
import type { ReadJob } from '../reads.ts';
import { answer } from '../replies.ts';
import { allowsAllKeys } from '../rights.ts';
import { type Caller, type Done, type EtcdNode, spaceOf } from '../state.ts';

const STARTS_MAX = 8;
const NEVER_COMPACTED = -1;

class KeyHash implements ReadJob {
  error: EtcdError | null = null;
  revision = 0;
  readonly #space: EtcdSpace;
  /** The revision that is hashed. */
  #hashed: number;
  /** How often the hash may still start at the newest revision. A named revision never changes. */
  #startsLeft: number;
  #hash = 0;
  #steps: Job<boolean> | null = null;

  constructor(space: EtcdSpace, named: number) {
    this.#space = space;
    this.#hashed = named;
    this.#startsLeft = named > 0 ? 0 : STARTS_MAX;
  }

  step(): boolean {
    const { revision, oldest, state } = this.#space;
    this.revision = revision;
    if (this.#startsLeft > 0 && (this.#steps === null || this.#hashed < oldest)) {
      this.#startsLeft--;
      this.#hashed = revision;
      this.#steps = null;
    }
    if (state.fence.isRestoring) this.error = ETCD_ERROR.RESTORING;
    else if (this.#hashed < oldest) this.error = ETCD_ERROR.COMPACTED;
    else if (this.#hashed > revision) this.error = ETCD_ERROR.FUTURE_REVISION;
    if (this.error !== null) return true;
    this.#steps ??= this.#walk();
    return this.#steps.next().done === true;
  }

  takeParts(): Uint8Array[] {
    const compactRevision = this.#space.oldest || NEVER_COMPACTED;
    const fields = { hash: this.#hash >>> 0, compactRevision, hashRevision: this.#hashed };
    return [encodeMessage('HashKVResponse', fields)];
  }

  #walk(): Job<boolean> {
    const space = this.#space;
    this.#hash = 0;
    return walkAllKeys(space, this.#hashed, ({ bytes, at, end }) => {
      this.#hash = crc32c(bytes, at, end, this.#hash);
      space.budget.spent += end - at;
      return true;
    });
  }
}

export function hashKeys(node: EtcdNode, caller: Caller, message: Uint8Array): void {
  const { call, user } = caller;
  const done: Done = (outcome) => answer(node, call, outcome);
  const request = decodeMessage('HashKVRequest', message);
  if (request === null) done(ETCD_ERROR.MALFORMED);
  else if (!allowsAllKeys(user, ACCESS.READ)) done(deny(node, caller));
  else {
    node.etcd.reads.tryCatchUp(node, call, (error) => {
      if (error !== null) return done(error);
      const job = new KeyHash(spaceOf(node), request.revision);
      node.etcd.reads.add({ call, request: null, done, sendPart: null, job }, true);
    });
  }
}
