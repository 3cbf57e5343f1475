/** A collection that a request uses. It owns its trees until the request ends. */
import { getU16, getU32, putU16, putU32, putU64 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { ExpiringFields, NO_DEADLINE } from '../../commands/cells/expiring-fields.ts';
import {
  type Collection,
  type CollectionType,
  EMPTY,
  ORDER,
  TYPE,
} from '../../commands/collection.ts';
import type { DraftKey } from '../transactions/draft-key.ts';
import type { Workspace } from './cursor.ts';
import type { DraftCollections } from './draft-collections.ts';
import { linkRoot, unlinkRoot } from './garbage.ts';
import { getU48, putU48 } from './page.ts';
import { cellOverheadOf, discountOf } from './quota.ts';
import { type Limits, type Owner, Sequence } from './sequence.ts';
import {
  EXPIRING,
  EXPIRING_META_BYTES,
  HAS_FIELD_DEADLINES,
  SMALL_HEAD_BYTES,
  TREE_BYTES,
  TYPED,
} from './typed-value.ts';

/** They keep the record below LARGE_VALUE_BYTES. A type with over two sequences has half the bytes. */
export const SMALL: Limits = { cells: 128, bytes: 4096 };
const SMALL_HALF: Limits = { cells: 128, bytes: 2048 };
/** From level 5 on. Redis keeps the order of as many fields. */
export const SMALL_HASH: Limits = { cells: 512, bytes: 12 * 1024 };
/** For each of the two sequences of a hash's deadlines. They fit beside the largest small hash. */
const SMALL_DEADLINES: Limits = { cells: 32, bytes: 768 };
const SMALL_DEADLINES_AGAIN: Limits = { cells: 8, bytes: 192 };
const NO_META = new DataView(new ArrayBuffer(0));

export type CollectionSpace = Workspace &
  Pick<DraftCollections, 'level' | 'times' | 'noteChange' | 'notify' | 'countSequences'>;

export class OpenCollection implements Collection, Owner {
  readonly type: CollectionType;
  readonly cells: Sequence;
  sequences: readonly Sequence[];
  expiring: ExpiringFields | null = null;
  /** With `expiring`, after `writeValue`: the earliest deadline of a field. */
  firstDeadline = NO_DEADLINE;
  readonly meta: DataView;
  readonly smallAgain: Limits;
  /** Null: it is fresh, or its key has got another value. */
  key: DraftKey | null = null;
  database = 0;
  /** The running command has changed it. */
  isTouched = false;
  readonly #small: Limits;
  #metaBytes: Uint8Array;
  /** What replaces `sequences` and `#metaBytes` while a hash has deadlines, and the other way round. */
  #otherShape: { sequences: readonly Sequence[]; metaBytes: Uint8Array } | null = null;
  readonly #space: CollectionSpace;

  constructor(space: CollectionSpace, type: CollectionType) {
    this.#space = space;
    this.type = type;
    this.sequences = type.orders.map((order) => new Sequence(space, order, this));
    this.cells = this.sequences[0]!;
    this.cells.mayHaveRuns = type.hasLongValues === true;
    this.#small = type.orders.length > 2 ? SMALL_HALF : SMALL;
    this.smallAgain = { cells: this.#small.cells / 4, bytes: this.#small.bytes / 4 };
    this.#metaBytes = type.metaBytes === 0 ? EMPTY.source : new Uint8Array(type.metaBytes);
    this.meta = type.metaBytes === 0 ? NO_META : new DataView(this.#metaBytes.buffer);
  }

  get small(): Limits {
    return this.type.code === TYPE.HASH && this.#space.level >= SINCE.largerSmallHashes
      ? SMALL_HASH
      : this.#small;
  }

  get exists(): boolean {
    return this.key?.exists ?? false;
  }

  get bytes(): number {
    const { sequences, type } = this;
    let flatBytes = 0;
    let cells = 0;
    let overheadBytes = type.metaBytes;
    for (let n = 0; n < sequences.length; n++) {
      const { bytes, count, root } = sequences[n]!;
      flatBytes += bytes;
      cells += count;
      overheadBytes += count * cellOverheadOf(type, n, root === 0);
    }
    if (this.#space.level < SINCE.leanCollections) return flatBytes;
    return flatBytes - discountOf(flatBytes, cells, overheadBytes);
  }

  touch(): void {
    this.#space.noteChange(this);
  }

  notify(event: string): void {
    if (this.key !== null) this.#space.notify(event, this.key);
  }

  withDeadlines(): ExpiringFields {
    if (this.expiring !== null) return this.expiring;
    this.#switchShape();
    for (const sequence of this.sequences.slice(1)) sequence.openSmall(EMPTY.source, 0, 0, 0);
    this.#space.countSequences(2);
    const { times, level } = this.#space;
    this.expiring = new ExpiringFields(this.sequences, times, level >= SINCE.leanFieldExpiry);
    return this.expiring;
  }

  #withoutDeadlines(): void {
    this.#switchShape();
    this.expiring = null;
  }

  #switchShape(): void {
    const { sequences, metaBytes } = this.#otherShape ?? this.#newExpiringShape();
    this.#otherShape = { sequences: this.sequences, metaBytes: this.#metaBytes };
    this.sequences = sequences;
    this.#metaBytes = metaBytes;
  }

  #newExpiringShape() {
    const hash = this;
    const owner: Owner = {
      get database() {
        return hash.database;
      },
      small: SMALL_DEADLINES,
      smallAgain: SMALL_DEADLINES_AGAIN,
      touch: () => hash.touch(),
    };
    const added = [ORDER.HASH, ORDER.BYTES].map((order) => new Sequence(this.#space, order, owner));
    return { sequences: [this.cells, ...added], metaBytes: new Uint8Array(EXPIRING_META_BYTES) };
  }

  /** A hash without deadlines is stored as if it had never had any. */
  #describeDeadlines(fields: ExpiringFields, key: DraftKey): void {
    if (fields.isUnused) {
      this.#withoutDeadlines();
      return;
    }
    const meta = this.#metaBytes;
    const { lastDeadline } = fields;
    putU64(meta, EXPIRING.OWN - TYPED.META, key.deadline === NO_DEADLINE ? 0 : key.deadline);
    putU64(meta, EXPIRING.LAST - TYPED.META, lastDeadline === NO_DEADLINE ? 0 : lastDeadline);
    putU32(meta, EXPIRING.EXPIRED - TYPED.META, fields.expiredCount);
    this.firstDeadline = fields.firstDeadline;
  }

  openEmpty(): void {
    if (this.type.metaBytes > 0) this.#metaBytes.fill(0);
    for (const sequence of this.sequences) sequence.openSmall(EMPTY.source, 0, 0, 0);
  }

  /** Reads the typed value at `at`. */
  open(bytes: Uint8Array, at: number): void {
    const trees = bytes[at + TYPED.TREES]!;
    if (trees >= HAS_FIELD_DEADLINES) this.withDeadlines();
    const { sequences } = this;
    const meta = this.#metaBytes;
    if (meta.length > 0) copyBytes(meta, 0, bytes, at + TYPED.META, meta.length);
    for (let n = 0, next = at + TYPED.META + meta.length; n < sequences.length; n++) {
      if ((trees & (1 << n)) === 0) {
        const from = next + SMALL_HEAD_BYTES;
        sequences[n]!.openSmall(bytes, from, from + getU16(bytes, next + 2), getU16(bytes, next));
        next = sequences[n]!.end;
      } else {
        sequences[n]!.openTree(
          getU32(bytes, next),
          getU32(bytes, next + 4),
          getU48(bytes, next + 8),
        );
        next += TREE_BYTES;
      }
    }
  }

  /** Sets the key's value to the bytes for its record. */
  writeValue(key: DraftKey): void {
    if (this.expiring !== null) this.#describeDeadlines(this.expiring, key);
    const { sequences } = this;
    let size = TYPED.META + this.#metaBytes.length;
    for (const { isSmall, start, end } of sequences) {
      size += isSmall ? SMALL_HEAD_BYTES + end - start : TREE_BYTES;
    }
    const at = this.#space.reserve(size);
    const bytes = this.#space.buffer;
    this.#write(bytes, at);
    key.value = bytes;
    key.valueAt = at;
    key.valueBytes = size;
    key.isInSlab = false;
  }

  /** Whether `overwriteValue` can replace the key's value: the size stays, and no cells move in it. */
  fitsValue({ value, valueAt, valueBytes }: DraftKey): boolean {
    // The expiry heap would not follow.
    if (this.expiring !== null || value[valueAt + TYPED.TREES]! >= HAS_FIELD_DEADLINES)
      return false;
    const { sequences } = this;
    let next = valueAt + TYPED.META + this.type.metaBytes;
    for (let n = 0; n < sequences.length; n++) {
      const { root, leaf, start, end } = sequences[n]!;
      if (root === 0 && leaf === value && start !== next + SMALL_HEAD_BYTES) return false;
      next += root === 0 ? SMALL_HEAD_BYTES + end - start : TREE_BYTES;
    }
    return next === valueAt + valueBytes;
  }

  /** Afterwards it is as if it had just been opened. */
  overwriteValue({ value, valueAt }: DraftKey): void {
    this.#write(value, valueAt);
    const hasSmall = value[valueAt + TYPED.TREES] !== (1 << this.sequences.length) - 1;
    if (hasSmall) this.open(value, valueAt);
  }

  #write(bytes: Uint8Array, at: number): void {
    const { sequences, type } = this;
    const meta = this.#metaBytes;
    let trees = this.expiring === null ? 0 : HAS_FIELD_DEADLINES;
    let flatBytes = 0;
    for (let n = 0, next = at + TYPED.META + meta.length; n < sequences.length; n++) {
      const { root, count, leaf, start, end } = sequences[n]!;
      flatBytes += sequences[n]!.bytes;
      if (root === 0) {
        putU16(bytes, next, count);
        putU16(bytes, next + 2, end - start);
        const isInPlace = leaf === bytes && start === next + SMALL_HEAD_BYTES;
        if (!isInPlace) copyBytes(bytes, next + SMALL_HEAD_BYTES, leaf, start, end - start);
        next += SMALL_HEAD_BYTES + end - start;
      } else {
        trees |= 1 << n;
        putU32(bytes, next, root);
        putU32(bytes, next + 4, count);
        putU48(bytes, next + 8, sequences[n]!.bytes);
        next += TREE_BYTES;
      }
    }
    bytes[at + TYPED.TYPE] = type.code;
    bytes[at + TYPED.TREES] = trees;
    putU48(bytes, at + TYPED.QUOTA, flatBytes);
    if (meta.length > 0) copyBytes(bytes, at + TYPED.META, meta, 0, meta.length);
  }

  /** Makes its trees garbage. */
  drop(): void {
    for (const sequence of this.sequences) sequence.clear();
    this.key = null;
  }

  /** Makes it the value of `key`, which may be in another database. */
  attach(key: DraftKey): void {
    const { pages } = this.#space;
    for (const { root } of key.database === this.database ? [] : this.sequences) {
      if (root === 0) continue;
      unlinkRoot(pages, root, this.database);
      linkRoot(pages, root, key.database);
    }
    this.key = key;
    this.database = key.database;
  }

  /** It is fresh, and has the type of `source`. */
  *copy(source: OpenCollection, isDue: () => boolean): Job {
    if (source.expiring !== null) this.withDeadlines();
    this.#metaBytes.set(source.#metaBytes);
    for (const [n, sequence] of this.sequences.entries()) {
      yield* sequence.copy(source.sequences[n]!, this.#space.level >= SINCE.wholePages, isDue);
    }
  }

  release(): void {
    this.key = null;
    this.isTouched = false;
    for (const sequence of this.sequences) sequence.release();
    if (this.expiring !== null) this.#withoutDeadlines();
  }
}
