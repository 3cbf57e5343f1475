/**
 * A read of etcd's API. It runs between entries, in slices, and writes go on between them.
 *
 * 1. A read's first step fixes the revision. So its data and its header come from one state.
 * 2. If a compaction passes the revision being read, the read starts again. A revision that it
 *    names is then refused. A stream that has given parts cannot start again.
 * 3. A Range in the order of keys may collect only its first part, and measure the rest (range-rest.ts).
 */

import { assert } from '../../../base/assert.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { StoreState } from '../../engine/state.ts';
import { ETCD_ERROR, type EtcdError } from '../../etcd/errors.ts';
import {
  isInKeyOrder,
  KIND,
  type Operation,
  type Range,
  type Request,
} from '../../etcd/requests.ts';
import { describeLease, listLeases } from './leases.ts';
import { RangeRest, type RestLimits } from './range-rest.ts';
import { READ_REPLY_BYTES_MAX, Reply } from './reply.ts';
import { etcdSpace } from './share.ts';
import type { EtcdSpace } from './space.ts';
import { runOperation } from './txn.ts';
import type { Run } from './walk.ts';

const STREAM_PART_BYTES = 1024 * 1024;
const STARTS_MAX = 8;

export interface ReadOptions {
  /** The log time that an entry would get now. Only TimeToLive needs it. */
  readonly stampNow: number;
  /** Whether the read is a RangeStream, whose parts are taken after each step. */
  readonly isStream: boolean;
  /** The largest response that the read may collect. */
  readonly bytesMax: number;
  /** The size of the first part in rule 3. Null: the read must collect its whole response. */
  readonly firstPartBytes: number | null;
}

export class EtcdRead {
  error: EtcdError | null = null;
  /** The revision for the response's header. */
  revision = 0;
  readonly #space: EtcdSpace;
  readonly #request: Request;
  readonly #options: ReadOptions;
  #run: Run | null = null;
  #job: Job<EtcdError | null> | null = null;
  #startsLeft = STARTS_MAX;
  /** The bytes that the read had collected after its last step. */
  heldBytes = 0;
  /** The largest response that it may collect. */
  readonly bytesMax: number;
  /** The space's counter at the start. An importer changes it with the keys (copy.ts). */
  #restoredKeys = 0;

  /** The request has passed `checkRequest`, and is no write. Its bytes must not change. */
  constructor(state: StoreState, request: Request, options: ReadOptions) {
    this.#space = etcdSpace(state);
    this.#request = request;
    this.#options = options;
    const isRange = request.kind === KIND.RANGE;
    this.bytesMax = isRange ? options.bytesMax : Math.min(options.bytesMax, READ_REPLY_BYTES_MAX);
  }

  /**
   * Works until the store's budget is spent, but does at least a little. Returns whether the read
   * has ended.
   */
  step(): boolean {
    const space = this.#space;
    assert(space.state.paused === null, 'internal', 'half a command is exposed');
    if (space.state.fence.isRestoring) return this.#end(ETCD_ERROR.RESTORING);
    if (this.#run === null || this.#isOvertaken(this.#run)) {
      if (this.#startsLeft === 0) return this.#end(ETCD_ERROR.COMPACTED);
      this.#start();
    }
    const { reply } = this.#run!;
    space.budget.spent += WORK.KEY;
    reply.writer.clear();
    const { done, value } = this.#job!.next();
    reply.closePart();
    this.heldBytes = reply.bytes;
    if (reply.isOver) return this.#end(ETCD_ERROR.REPLY_TOO_LARGE);
    return done === true && this.#end(value);
  }

  /** The response's fields since the last call, without a header. They never change. */
  takeParts(): Uint8Array[] {
    const parts = this.error === null ? (this.#run?.reply.takeParts() ?? []) : [];
    if (parts.length > 0) this.#startsLeft = 0;
    return parts;
  }

  /** Returns the reader of rule 3, or null if the response is whole. Call it right after the last step. */
  takeRest(limits: RestLimits): RangeRest | null {
    const unsent = this.error === null ? this.#run!.reply.unsent : null;
    if (unsent === null) return null;
    const range = this.#request as Range;
    const revision = range.revision > 0 ? range.revision : this.revision;
    return new RangeRest(this.#space, { ...range, revision }, unsent, limits);
  }

  /** A replica that rebuilds its state may also fall behind a read. */
  #isOvertaken({ space, oldest, present }: Run): boolean {
    if (this.#request.kind > KIND.TXN) return false;
    const isRewritten = space.restoredKeys !== this.#restoredKeys;
    return isRewritten || oldest < space.oldest || present > space.revision;
  }

  #start(): void {
    const space = this.#space;
    const { isStream, firstPartBytes } = this.#options;
    const present = space.revision;
    const request = this.#request;
    const { bytesMax } = this;
    const isMeasured =
      firstPartBytes !== null && request.kind === KIND.RANGE && isInKeyOrder(request);
    const reply = new Reply(space, bytesMax, isMeasured ? firstPartBytes : bytesMax + 1);
    const pauseBytes = isStream ? STREAM_PART_BYTES : bytesMax + 1;
    const run = { space, reply, pauseBytes, present, oldest: present };
    this.#run = run;
    this.#job =
      request.kind <= KIND.TXN ? runOperation(run, request as Operation) : this.#leases(run);
    this.#startsLeft--;
    this.#restoredKeys = space.restoredKeys;
    this.revision = present;
  }

  *#leases(run: Run): Job<null> {
    const request = this.#request;
    if (request.kind !== KIND.LEASE_TIME_TO_LIVE) yield* listLeases(run);
    else yield* describeLease(run, request, this.#options.stampNow);
    return null;
  }

  #end(error: EtcdError | null): true {
    this.error = error;
    this.#job = null;
    return true;
  }
}
