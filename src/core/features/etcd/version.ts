/**
 * A reusable view of one version of a key. It is valid until the store's next step.
 *
 *    0  the address of the key's previous version; zeros if there is none
 *   12  u8 1 for a delete, else 0
 *   13  a KeyValue, as replies and events have it. The value is its last field.
 *
 * A previous version that is missing was a delete, and has been swept.
 */
import { getU32, getU64 } from '../../../base/bytes.ts';
import { bytesTag, intTag, ProtoReader, type ProtoWriter } from '../../etcd/protobuf.ts';
import { ADDRESS_BYTES } from './records.ts';
import type { EtcdSpace } from './space.ts';

export const KEY_VALUE = { KEY: 1, CREATE: 2, MOD: 3, VERSION: 4, VALUE: 5, LEASE: 6 } as const;
const EVENT = { TYPE: 1, KEY_VALUE: 2, PREVIOUS: 3 } as const;
export const VERSION_HEAD_BYTES = ADDRESS_BYTES + 1;

const KEY_TAG = bytesTag(KEY_VALUE.KEY);
const CREATE_TAG = intTag(KEY_VALUE.CREATE);
const MOD_TAG = intTag(KEY_VALUE.MOD);
const VERSION_TAG = intTag(KEY_VALUE.VERSION);
const LEASE_TAG = intTag(KEY_VALUE.LEASE);
const NONE = new Uint8Array(0);

export class Version {
  /** The version's address is its revision and position. The address of a restored key has revision 0. */
  revision = 0;
  position = 0;
  isDelete = false;
  bytes: Uint8Array = NONE;
  /** The offsets of the KeyValue in `bytes`, and where it would end without its value. */
  at = 0;
  end = 0;
  bareEnd = 0;
  keyAt = 0;
  keyEnd = 0;
  valueAt = 0;
  create = 0;
  mod = 0;
  /** What etcd calls the version: the puts since the key was created. */
  count = 0;
  #leaseAt = 0;
  readonly #space: EtcdSpace;
  readonly #reader = new ProtoReader();

  constructor(space: EtcdSpace) {
    this.#space = space;
  }

  /** Loads the version at this address. If there is none, it returns false and leaves the view as it was. */
  load(revision: number, position: number): boolean {
    const { records } = this.#space;
    if (!records.locateVersion(revision, position)) return false;
    const { bytes, valueAt, valueBytes } = records.found;
    this.revision = revision;
    this.position = position;
    this.isDelete = bytes[valueAt + ADDRESS_BYTES] !== 0;
    this.bytes = bytes;
    this.at = valueAt + VERSION_HEAD_BYTES;
    this.end = valueAt + valueBytes;
    this.#readFields();
    return true;
  }

  /** Loads the version whose address is at `at`. */
  loadAt(bytes: Uint8Array, at: number): boolean {
    return this.load(getU64(bytes, at), getU32(bytes, at + 8));
  }

  /** Loads the key's newest version, which may be a delete. */
  loadNewest(source: Uint8Array, at = 0, end = source.length): boolean {
    const { records } = this.#space;
    if (!records.locateHead(source, at, end)) return false;
    return this.loadAt(records.found.bytes, records.found.valueAt);
  }

  /** Whether the key exists. Loads its present version. */
  find(key: Uint8Array): boolean {
    return this.loadNewest(key) && !this.isDelete;
  }

  /** Loads the version before `later`, which may be this view. */
  loadPrevious(later: Version): boolean {
    return this.loadAt(later.bytes, later.at - VERSION_HEAD_BYTES);
  }

  key(): Uint8Array {
    return this.bytes.subarray(this.keyAt, this.keyEnd);
  }

  value(): Uint8Array {
    return this.bytes.subarray(this.valueAt, this.end);
  }

  lease(): bigint {
    return this.#leaseAt === 0 ? 0n : this.#reader.begin(this.bytes, this.#leaseAt).bigint();
  }

  /** Writes the KeyValue as this field. */
  write(writer: ProtoWriter, field: number, isBare = false): void {
    const end = isBare ? this.bareEnd : this.end;
    writer.message(field, this.bytes, this.at, end);
    this.#space.budget.spent += end - this.at;
  }

  /** Writes an Event as this field. */
  writeEvent(writer: ProtoWriter, field: number, withPrevious: boolean): void {
    const previous = this.#space.otherVersion;
    const start = writer.begin(field);
    writer.bool(EVENT.TYPE, this.isDelete);
    this.write(writer, EVENT.KEY_VALUE);
    const hasPrevious = withPrevious && this.count !== 1 && previous.loadPrevious(this);
    if (hasPrevious) previous.write(writer, EVENT.PREVIOUS);
    writer.end(start);
  }

  #readFields(): void {
    const reader = this.#reader.begin(this.bytes, this.at, this.end);
    this.create = 0;
    this.count = 0;
    this.#leaseAt = 0;
    this.valueAt = this.end;
    for (;;) {
      this.bareEnd = reader.at;
      const tag = reader.tag();
      if (tag === KEY_TAG) {
        reader.span();
        this.keyAt = reader.from;
        this.keyEnd = reader.at;
      } else if (tag === CREATE_TAG) this.create = reader.int();
      else if (tag === MOD_TAG) this.mod = reader.int();
      else if (tag === VERSION_TAG) this.count = reader.int();
      else if (tag === LEASE_TAG) {
        this.#leaseAt = reader.at;
        reader.skip(tag);
      } else {
        if (tag !== 0) this.valueAt -= reader.span();
        return;
      }
    }
  }
}
