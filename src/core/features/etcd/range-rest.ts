/**
 * The keys of a large Range that its read has only measured. They are read as the client takes them.
 *
 * 1. They come from the read's revision, so they have exactly the measured size.
 * 2. Compaction is replicated, so one node cannot delay it. An unsent version is copied before it is
 *    swept, and the copies are merged with the keys that the store still has.
 * 3. The copies of all such readers share a limit. Above it, the reader with the most is ended.
 */
import { assert } from '../../../base/assert.ts';
import { compareBytes, concatBytes } from '../../../base/bytes.ts';
import { Heap } from '../../../base/heap.ts';
import type { Job } from '../../budget/job.ts';
import { type EtcdError, GRPC, ours } from '../../etcd/errors.ts';
import { isInRange, type Range } from '../../etcd/requests.ts';
import { KEPT_OVERHEAD_BYTES } from './frozen.ts';
import { passesFilters, RESPONSE } from './range.ts';
import type { Records } from './records.ts';
import { Reply, type Unsent } from './reply.ts';
import type { EtcdSpace } from './space.ts';
import type { Version } from './version.ts';
import { isDue, type Run, walkKeys } from './walk.ts';

export const TOO_MANY_COPIES = ours(
  GRPC.ABORTED,
  'a compaction has removed too many unsent keys of the range; read it again, faster or in pages',
);
const REPLACED = ours(
  GRPC.UNAVAILABLE,
  "this node's keys were replaced during the range; try again",
);

const ZERO = Uint8Array.of(0);

interface Copy {
  readonly key: Uint8Array;
  readonly keyValue: Uint8Array;
}

const bytesOf = ({ key, keyValue }: Copy): number =>
  KEPT_OVERHEAD_BYTES + key.length + keyValue.length;

export interface RestLimits {
  /** A step pauses once it has read this many bytes. */
  readonly rangePartBytes: number;
  /** The limit of rule 3. */
  readonly rangeKeptBytesMax: number;
}

export class RangeRest {
  error: EtcdError | null = null;
  /** The revision that it reads. */
  readonly revision: number;
  /** The size of the fields that have not been taken yet. */
  bytesLeft: number;
  readonly #run: Run;
  readonly #range: Range;
  readonly #job = this.#merge();
  readonly #copies = new Heap<Copy>((left, right) => compareBytes(left.key, right.key));
  #keptBytes = 0;
  readonly #keptBytesMax: number;
  /** The keys that are still to be read. */
  readonly #unread: { key: Uint8Array; readonly end: Uint8Array };
  #records: Records;
  readonly #restoredKeys: number;

  /** Create it before the store's next step. `range` must name its revision. Call `release` at the end. */
  constructor(space: EtcdSpace, range: Range, unsent: Unsent, limits: RestLimits) {
    const { revision } = range;
    const reply = new Reply(space, Number.POSITIVE_INFINITY);
    this.#run = {
      space,
      reply,
      pauseBytes: limits.rangePartBytes,
      present: revision,
      oldest: revision,
    };
    this.#range = range;
    this.revision = revision;
    this.bytesLeft = unsent.bytes;
    this.#keptBytesMax = limits.rangeKeptBytesMax;
    space.version.load(unsent.lastRevision, unsent.lastPosition);
    this.#unread = { key: unsent.firstKey, end: concatBytes([space.version.key(), ZERO]) };
    this.#records = space.records;
    this.#restoredKeys = space.restoredKeys;
    space.frozen.push(this);
  }

  /** Works until the store's budget is spent or a part is full. Returns whether it has ended. */
  step(): boolean {
    const { reply } = this.#run;
    if (this.error === null && !this.#followsStore()) this.error = REPLACED;
    if (this.error !== null) return true;
    reply.writer.clear();
    const isDone = this.#job.next().done === true;
    reply.closePart();
    const isMeasured = isDone ? reply.bytes === this.bytesLeft : reply.bytes <= this.bytesLeft;
    assert(isMeasured, 'internal', 'a range differs from its measured size');
    return isDone;
  }

  takeParts(): Uint8Array[] {
    this.bytesLeft -= this.#run.reply.bytes;
    return this.#run.reply.takeParts();
  }

  /** An installed snapshot replaces the tables. The new ones serve if they have the whole revision. */
  #followsStore(): boolean {
    const { records, restoredKeys, oldest, revision, state } = this.#run.space;
    if (state.fence.isRestoring || restoredKeys !== this.#restoredKeys) return false;
    if (records === this.#records) return true;
    this.#records = records;
    return this.#keptBytes === 0 && oldest <= this.revision && this.revision <= revision;
  }

  *#merge(): Job {
    const run = this.#run;
    const copies = this.#copies;
    const unread = this.#unread;
    for (;;) {
      /** The stored key at which the walk has stopped, because a copy comes before it. */
      let next: Uint8Array | null = null;
      yield* walkKeys(run, { ...unread }, this.revision, (version) => {
        if (!passesFilters(version, this.#range)) return true;
        if (this.#hasCopyBefore(version.key())) next = new Uint8Array(version.key());
        else {
          run.reply.addVersion(RESPONSE.KEY_VALUES, version, this.#range.isKeysOnly);
          unread.key = concatBytes([version.key(), ZERO]);
        }
        return next === null;
      });
      while (this.#hasCopyBefore(next ?? unread.end)) {
        const copy = copies.pop()!;
        this.#count(-bytesOf(copy));
        run.reply.writer.message(RESPONSE.KEY_VALUES, copy.keyValue);
        run.reply.check();
        unread.key = concatBytes([copy.key, ZERO]);
        if (isDue(run)) yield;
      }
      if (next === null) return;
      unread.key = next;
    }
  }

  #hasCopyBefore(key: Uint8Array): boolean {
    const first = this.#copies.peek();
    return first !== null && compareBytes(first.key, key) < 0;
  }

  /** Rules 2 and 3. The store is about to free this version, which `endedAt` has replaced or deleted. */
  keep(version: Version, endedAt: number): void {
    const { space } = this.#run;
    const isRead = version.revision <= this.revision && this.revision < endedAt;
    if (!isRead || version.isDelete || this.error !== null) return;
    if (!isInRange(version.key(), this.#unread) || !passesFilters(version, this.#range)) return;
    const end = this.#range.isKeysOnly ? version.bareEnd : version.end;
    const keyValue = new Uint8Array(version.bytes.subarray(version.at, end));
    const copy = { key: new Uint8Array(version.key()), keyValue };
    this.#copies.push(copy);
    this.#count(bytesOf(copy));
    while (space.keptRangeBytes > this.#keptBytesMax) {
      const largest = space.frozen
        .filter((reader) => reader instanceof RangeRest)
        .reduce((most, reader) => (reader.#keptBytes > most.#keptBytes ? reader : most));
      largest.error = TOO_MANY_COPIES;
      largest.#dropCopies();
    }
  }

  #count(bytes: number): void {
    this.#keptBytes += bytes;
    this.#run.space.keptRangeBytes += bytes;
  }

  #dropCopies(): void {
    this.#copies.clear();
    this.#count(-this.#keptBytes);
  }

  release(): void {
    this.#dropCopies();
    this.#run.space.thaw(this);
  }
}
