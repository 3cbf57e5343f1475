/**
 * The values of one store that lie in files, and the blocking read that fetches one (ADR 0129).
 *
 * 1. A stub names only bytes that were synced and read back. So no snapshot waits for a value file.
 * 2. A read *borrows* a copy, and the stub stays. No result and no counted work depends on that.
 * 3. Every borrowed value is checked against the CRC in its stub. A wrong one throws `DamagedValue`,
 *    because a command cannot go on without its value. damage.ts says what follows.
 * 4. A value that is borrowed twice is *wanted*: background work brings it back to memory, and copies.ts keeps its place.
 */
import { copyBytes } from '../../../base/copy.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { type DiskFile, valueFilePrefix } from '../../disk.ts';
import { fileOfStub, offsetOfStub, type RecordView } from '../table/record.ts';
import type { Table } from '../table/table.ts';
import { Copies } from './copies.ts';
import { keyOffsetOf, LOST_FILE, type Place, storedBytesOf, valueFileName } from './file-format.ts';
import { idOfRecord, type KeyName, type ValueId } from './value-id.ts';

/** Fills `into` from the file at `offset`, and returns when that is done. False: it could not. */
export type ReadNow = (file: string, offset: number, into: Uint8Array) => boolean;

type Check = (bytes: Uint8Array) => boolean;

export interface ValueFile {
  readonly number: number;
  readonly name: string;
  /** Its length, including the batches that are being written. */
  bytes: number;
  /** The stored items that stubs name. */
  liveBytes: number;
  /** The stored items whose values have returned to memory, and are unchanged there. */
  copiedBytes: number;
  /** Those values may get their stubs back. That ends when the file has had damage, or is being emptied. */
  takesCopies: boolean;
  /** An earlier process has stopped at a damaged value in it, and has left a file that says so. */
  isMarked: boolean;
  /** The running sweep, which hears of each stub that comes (1) or goes (-1). */
  sweep: { count(offset: number, bytes: number, sign: number): void } | null;
}

/** A stored item, as it was read from its place. */
export interface Fetched extends Place {
  readonly bytes: Uint8Array;
}

/** A record that can leave memory without a write, because its value still lies at this place. */
export interface Copy {
  readonly table: Table;
  readonly address: number;
  readonly place: Place;
  readonly valueBytes: number;
}

/** What a stub says of its stored item. */
export interface StoredItem extends Place {
  readonly id: ValueId;
  /** The offset of the value in the item, and the length of the item. */
  readonly valueAt: number;
  readonly storedBytes: number;
}

/** A value whose stored item is wrong or cannot be read. */
export interface Damage extends StoredItem {
  /** The key that it belongs to. Null: it is a blob whose key is not known. */
  owner: KeyName | null;
  /** A first attempt to repair it has failed, so requests no longer wait for it. */
  isOverdue: boolean;
  /** That attempt has left a good copy likely, so a request that fails for it may soon succeed. */
  mayPass: boolean;
}

/** A read of a value that is damaged or lost. A stub does not know its database, so that of `id` means nothing. */
export class DamagedValue extends Error implements Place {
  readonly values: ColdValues;
  readonly id: ValueId;
  readonly file: number;
  readonly offset: number;
  /** The cursor that has read it, if it is a blob. */
  cursor: object | null = null;

  constructor(values: ColdValues, stub: RecordView) {
    const [file, offset] = [fileOfStub(stub), offsetOfStub(stub)];
    const place = `at offset ${offset} of ${valueFileName(values.group, file)}`;
    super(file === LOST_FILE ? 'a value is lost' : `the value ${place} is damaged or unreadable`);
    this.name = 'DamagedValue';
    this.values = values;
    this.id = idOfRecord(stub, 0);
    this.file = file;
    this.offset = offset;
  }
}

/** Small copies share a buffer of this size, because a new array costs more than a cached read. */
const SHARED_BYTES = 32 * 1024;
export const READ_ATTEMPTS = 3;
const SEEN_BITS = 14;
const WANTED_MAX = 512;
const WANTED_BYTES_MAX = 16 * 1024 * 1024;
const NONE = new Uint8Array(0);

/** One number for a place. It is exact for the first two million files, and only ever a hint. */
export const idOfPlace = (file: number, offset: number): number =>
  (file & 0x1f_ffff) * 2 ** 32 + offset;

export class ColdValues {
  group = 0;
  readonly files = new Map<number, ValueFile>();
  readonly copies = new Copies(this.files);
  /** False: the store has no node's directory, and refuses a snapshot that names other files than its own. */
  mayLackFiles = false;
  readNow: ReadNow | null = null;
  /** Called after each read of a cold value, with its length and whether the store has waited for the file. */
  onRead: ((bytes: number, hasWaited: boolean) => void) | null = null;
  /** A tool's load offers each record here. It returns the address of a stub to store instead, or 0. */
  stubOf: ((table: Table, record: RecordView) => number) | null = null;
  /** The work that the reads of a script's running slice are worth. They shorten the turn after it. */
  scriptWaitWork = 0;
  /** Items that were read ahead of their requests, by `idOfPlace`. The code that adds an item also removes it. */
  readonly prefetched = new Map<number, Uint8Array>();
  /** Rule 4. */
  wanted: Fetched[] = [];
  /** The number of stubs in all tables, including those that are being loaded or freed. */
  stubs = 0;
  /** The number of those stubs whose values are lost. */
  lost = 0;
  /** Borrowed values, and those of them that were not prefetched. */
  reads = 0;
  blockingReads = 0;
  /** The blobs that cursors have borrowed since they last had to drop their copies. */
  blobBytes = 0;
  /** The number of tasks that the store's owner runs on the files, and whether they must end. */
  tasks = 0;
  isClosing = false;
  /** The owner sets this while memory is far above its budget. An entry then pauses after each command. */
  mustLeave = false;
  /** The damaged values by `idOfPlace`, the oldest first. */
  readonly damaged = new Map<number, Damage>();
  /** The store has paused because it needs this value, and must not be resumed yet. */
  awaited: Damage | null = null;
  /** The store's owner will replace its state, so the paused entry may end without its remaining commands. The state is then wrong until a load. */
  givesUp = false;
  /** It has marked files, and its owner applies no entry until it has checked them. */
  isChecking = false;
  #lastNumber = 0;
  #wantedBytes = 0;
  #seen: Int32Array | null = null;
  #shared = NONE;
  #sharedUsed = 0;

  /** Takes the group's value files from a listing of the data directory, before a snapshot is loaded. */
  open(listing: readonly DiskFile[]): void {
    const prefix = valueFilePrefix(this.group);
    this.mayLackFiles = true;
    for (const { name, bytes } of listing) {
      const number = Number.parseInt(name.slice(prefix.length), 16);
      const isMark = name === valueFileName(this.group, number, 'damaged');
      if (!isMark && name !== valueFileName(this.group, number)) continue;
      const file = this.files.get(number) ?? this.addFile(number);
      if (isMark) file.isMarked = true;
      else file.bytes = bytes;
      this.isChecking ||= isMark;
    }
  }

  addFile(number = this.#lastNumber + 1): ValueFile {
    const name = valueFileName(this.group, number);
    const file = {
      number,
      name,
      bytes: 0,
      liveBytes: 0,
      copiedBytes: 0,
      takesCopies: true,
      isMarked: false,
      sweep: null,
    };
    this.#lastNumber = Math.max(this.#lastNumber, number);
    this.files.set(number, file);
    return file;
  }

  /** Whether a stub of a snapshot may name this file. If it is missing or cut short, its values count as damaged. */
  admits(number: number): boolean {
    if (number === LOST_FILE || this.files.has(number)) return true;
    if (this.mayLackFiles) this.addFile(number);
    return this.mayLackFiles;
  }

  /** A table has gained this stub (1) or lost it (-1). */
  count(stub: RecordView, sign: number): void {
    const [number, offset] = [fileOfStub(stub), offsetOfStub(stub)];
    this.stubs += sign;
    if (number === LOST_FILE) {
      this.lost += sign;
      return;
    }
    const file = this.files.get(number)!;
    const bytes = storedBytesOf(stub);
    file.liveBytes += sign * bytes;
    file.sweep?.count(offset, bytes, sign);
    if (this.damaged.size > 0 && sign < 0) this.forget({ file: number, offset });
  }

  /** The damage at this place no longer matters. */
  forget({ file, offset }: Place): void {
    const id = idOfPlace(file, offset);
    if (this.awaited === this.damaged.get(id)) this.awaited = null;
    this.damaged.delete(id);
  }

  has(damage: Damage): boolean {
    return this.damaged.get(idOfPlace(damage.file, damage.offset)) === damage;
  }

  /** The number of files that have a damaged value. */
  get damagedFiles(): number {
    return this.damaged.size && new Set(this.damaged.values().map(({ file }) => file)).size;
  }

  /** Makes the view of a stub one of a private copy of its key and value. */
  borrow(view: RecordView): void {
    const [number, offset] = [fileOfStub(view), offsetOfStub(view)];
    if (number === LOST_FILE) throw new DamagedValue(this, view);
    const early = this.prefetched.size > 0 ? this.prefetched.get(idOfPlace(number, offset)) : null;
    const isRight = (item: Uint8Array): boolean => holdsValue(item, view);
    const bytes =
      early && isRight(early) ? early : this.#read(view, 0, storedBytesOf(view), isRight);
    if (bytes === early) this.onRead?.(bytes.length, false);
    const keyAt = keyOffsetOf(view);
    // The value's CRC does not cover the key.
    copyBytes(bytes, keyAt, view.bytes, view.keyAt, view.keyBytes);
    view.bytes = bytes;
    view.keyAt = keyAt;
    view.valueAt = keyAt + view.keyBytes;
    this.reads++;
    if (this.#wasSeen(number, offset)) this.#want({ file: number, offset, bytes });
  }

  /** Returns `length` bytes of a stub's value from `from` on. The caller must know how to check them. */
  readPart(stub: RecordView, from: number, length: number, isRight: Check): Uint8Array {
    this.reads++;
    return this.#read(stub, keyOffsetOf(stub) + stub.keyBytes + from, length, isRight);
  }

  takeWanted(): Fetched[] {
    const { wanted } = this;
    this.wanted = [];
    this.#wantedBytes = 0;
    return wanted;
  }

  /** Reads from byte `at` of the stored item. It tries again, because a misdirected read is transient. */
  #read(stub: RecordView, at: number, length: number, isRight: Check): Uint8Array {
    const [file, offset] = [this.files.get(fileOfStub(stub))!, offsetOfStub(stub)];
    const bytes = this.#allocate(length);
    for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
      if (!this.readNow!(file.name, offset + at, bytes) || !isRight(bytes)) continue;
      this.blockingReads++;
      this.onRead?.(length, true);
      return bytes;
    }
    throw new DamagedValue(this, stub);
  }

  #allocate(length: number): Uint8Array {
    if (4 * length > SHARED_BYTES) return new Uint8Array(length);
    if (this.#sharedUsed + length > this.#shared.length) {
      this.#shared = new Uint8Array(SHARED_BYTES);
      this.#sharedUsed = 0;
    }
    this.#sharedUsed += length;
    return this.#shared.subarray(this.#sharedUsed - length, this.#sharedUsed);
  }

  /** Notes a read, and returns whether the same value was among the recent ones. */
  #wasSeen(file: number, offset: number): boolean {
    const hash = Math.imul(Math.imul(file, 0x85eb_ca77) ^ offset, 0x9e37_79b1) | 1;
    this.#seen ??= new Int32Array(1 << SEEN_BITS);
    const wasSeen = this.#seen[hash >>> (32 - SEEN_BITS)] === hash;
    this.#seen[hash >>> (32 - SEEN_BITS)] = wasSeen ? 0 : hash;
    return wasSeen;
  }

  #want(fetched: Fetched): void {
    if (this.wanted.length >= WANTED_MAX || this.#wantedBytes >= WANTED_BYTES_MAX) return;
    this.wanted.push(fetched);
    this.#wantedBytes += fetched.bytes.length;
  }
}

/** Whether the stored item has the value of the stub (rule 3). */
export function holdsValue(item: Uint8Array, stub: RecordView): boolean {
  const valueAt = keyOffsetOf(stub) + stub.keyBytes;
  const end = valueAt + stub.valueBytes;
  return end <= item.length && crc32c(item, valueAt, end) === stub.valueCrc;
}
