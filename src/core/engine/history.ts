/**
 * The latest changes of all groups of a node, in the order of apply (ADR 0037). It is not replicated.
 *
 *   start                                        end
 *     | chunk | chunk | chunk | whole entries     | a paused entry |
 *
 * 1. A position counts the bytes that were ever written. Records lie back to back in chunks outside
 *    the heap, and the oldest chunk is reused.
 * 2. The history has every change of a group after its floor.
 * 3. If a store's revision has moved without it, as by a snapshot, the history starts over. If one of
 *    several groups has moved ahead, only its floor rises.
 *
 * A record, little-endian:
 *   0 u8 CHANGE · 1 u8 TYPE · 2 u8 database · 3 u8 group · 4 u32 key bytes · 8 f64 revision
 *   16 i16 value bytes, or -1 · 18 the key · the value
 */
import { concatBytes } from '../../base/bytes.ts';
import { copyBytes } from '../../base/copy.ts';
import { TYPE } from '../commands/collection.ts';
import { GROUPS_MAX } from '../settings.ts';
import { DATABASES } from '../types.ts';
import { CHANGE, type ChangedKey } from './change-lane.ts';
import type { RecordWrite } from './table/record.ts';

export const HISTORY_VALUE_BYTES_MAX = 4096;
export const HISTORY_HEAD_BYTES = 18;
export const NO_VALUE_BYTES = -1;
/** As a record's TYPE: it has only the place of its string (cold/reported.ts). */
export const COLD_STRING = 0xff;

const CHUNKS_MIN = 16;
const CHUNK_BYTES_MAX = 256 * 1024;
const UNKNOWN = -1;

/** The first three bytes of a record. */
const headOf = (kind: number, type: number, database: number): number =>
  kind | (type << 8) | (database << 16);

class Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** By group: the revision of its last record here, or 0. */
  readonly through = new Float64Array(GROUPS_MAX);
  /** The position of its first record. */
  base = 0;
  used = 0;

  constructor(bytes: number) {
    this.bytes = new Uint8Array(bytes);
    this.view = new DataView(this.bytes.buffer);
  }
}

export class History {
  readonly bytesMax: number;
  /** Its records go to other nodes, which cannot read this node's files. */
  readonly isForOthers: boolean;
  /** The memory in use. One record that is larger than a chunk may exceed the limit. */
  bytes = 0;
  start = 0;
  end = 0;
  /** How often it has started over. */
  gaps = 0;
  /** How often one group's has begun anew, by group and in all. */
  readonly restartsOf: number[] = [];
  restarts = 0;
  /** By group: the revision at `end`, and the floor. */
  readonly latest: number[] = [];
  readonly floors: number[] = [];
  readonly #chunkBytes: number;
  /** Oldest first. The last one is `#open`. */
  readonly #chunks: Chunk[];
  #open = new Chunk(0);
  #group = 0;

  constructor(bytesMax: number, isForOthers = false) {
    this.bytesMax = bytesMax;
    this.isForOthers = isForOthers;
    this.#chunkBytes = Math.min(CHUNK_BYTES_MAX, Math.ceil(bytesMax / CHUNKS_MIN));
    this.#chunks = [this.#open];
  }

  /** Call it before each entry. The next changes are this group's, whose store is at `revision`. */
  follow(group: number, revision: number): void {
    this.#group = group;
    if (this.latest[group] === revision) return;
    this.expect(group + 1);
    const latest = this.latest[group]!;
    if (latest > revision || (latest !== UNKNOWN && this.latest.length === 1)) this.clear();
    else if (group > 0) {
      this.restartsOf[group]!++;
      this.restarts++;
    }
    this.latest[group] = revision;
    this.floors[group] = revision;
  }

  expect(groups: number): void {
    while (this.latest.length < groups) {
      this.latest.push(UNKNOWN);
      this.floors.push(0);
      this.restartsOf.push(0);
    }
  }

  /** Removes and returns all records that the limit has not evicted. */
  take(): Uint8Array {
    const open = this.#open;
    const records = concatBytes(this.#chunks.map(({ bytes, used }) => bytes.subarray(0, used)));
    this.#chunks.splice(0, this.#chunks.length - 1);
    open.base += open.used;
    open.used = 0;
    this.start = open.base;
    this.bytes = open.bytes.length;
    return records;
  }

  /** Adds what `take` has returned for an entry of the followed group, and commits it. */
  append(records: Uint8Array, revision: number): void {
    const view = new DataView(records.buffer, records.byteOffset, records.length);
    for (let at = 0, size = 0; at < records.length; at += size) {
      size = recordBytes(view, at);
      if (size === 0) break;
      if (this.#open.used + size > this.#open.bytes.length) this.#openChunk(size);
      const chunk = this.#open;
      copyBytes(chunk.bytes, chunk.used, records, at, size);
      chunk.used += size;
      chunk.through[this.#group] = view.getFloat64(at + 8, true);
    }
    this.commit(revision);
  }

  /** The entry has ended at this revision. Readers see its changes now. */
  commit(revision: number): void {
    this.latest[this.#group] = revision;
    this.end = this.#open.base + this.#open.used;
  }

  /** Drops all changes. */
  clear(): void {
    while (this.#chunks.length > 0) this.#evict();
    this.#open = new Chunk(0);
    this.#open.base = this.start;
    this.#chunks.push(this.#open);
    this.end = this.start;
    this.gaps++;
  }

  put(
    database: number,
    written: Omit<RecordWrite, 'deadline'>,
    stringType: number = TYPE.STRING,
  ): void {
    if (database >= DATABASES) return;
    const { value, valueAt, valueBytes, isTyped } = written;
    const hasValue = !isTyped && valueBytes <= HISTORY_VALUE_BYTES_MAX;
    const first = headOf(CHANGE.SET, isTyped ? value[valueAt]! : stringType, database);
    const at = this.#add(first, written.revision, written, hasValue ? valueBytes : NO_VALUE_BYTES);
    const to = at + HISTORY_HEAD_BYTES + written.keyBytes;
    if (hasValue) copyBytes(this.#open.bytes, to, value, valueAt, valueBytes);
  }

  /** Like `put`, for a collection of this TYPE. */
  putTyped(type: number, revision: number, database: number, key: ChangedKey): void {
    this.#add(headOf(CHANGE.SET, type, database), revision, key, NO_VALUE_BYTES);
  }

  /** `kind` is a CHANGE other than SET. */
  remove(kind: number, revision: number, database: number, key: ChangedKey): void {
    if (database >= DATABASES) return;
    this.#add(headOf(kind, TYPE.STRING, database), revision, key, NO_VALUE_BYTES);
  }

  /** Whether it has every change after these revisions. */
  holds(revisions: readonly number[]): boolean {
    return this.floors.every((floor, group) => revisions[group]! >= floor);
  }

  /** A position at or before the first change after these revisions. */
  seek(revisions: readonly number[]): number {
    return Math.min(this.#firstAfter(revisions)?.base ?? this.end, this.end);
  }

  /** A position behind that change, or the end. */
  seekEnd(revisions: readonly number[]): number {
    const chunk = this.#firstAfter(revisions);
    return Math.min(chunk === undefined ? this.end : chunk.base + chunk.used, this.end);
  }

  #firstAfter(revisions: readonly number[]): Chunk | undefined {
    return this.#chunks.find(({ through }) =>
      revisions.some((revision, group) => through[group]! > revision),
    );
  }

  /** `position` is that of a record. */
  chunkAt(position: number): Chunk {
    const chunks = this.#chunks;
    let low = 0;
    for (let high = chunks.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1;
      if (chunks[middle]!.base <= position) low = middle;
      else high = middle - 1;
    }
    return chunks[low]!;
  }

  /** Writes all but the value. Returns the record's offset in the open chunk. */
  #add(first: number, revision: number, changed: ChangedKey, valueBytes: number): number {
    const { keyBytes } = changed;
    const size = HISTORY_HEAD_BYTES + keyBytes + Math.max(0, valueBytes);
    if (this.#open.used + size > this.#open.bytes.length) this.#openChunk(size);
    const chunk = this.#open;
    const { bytes, view, used: at } = chunk;
    chunk.used = at + size;
    chunk.through[this.#group] = revision;
    view.setInt32(at, first | (this.#group << 24), true);
    // Without `| 0`, V8 calls a built-in for these.
    view.setInt32(at + 4, keyBytes | 0, true);
    view.setInt16(at + 16, valueBytes | 0, true);
    view.setFloat64(at + 8, revision, true);
    copyBytes(bytes, at + HISTORY_HEAD_BYTES, changed.key, changed.keyAt, keyBytes);
    return at;
  }

  #openChunk(least: number): void {
    const size = Math.max(least, this.#chunkBytes);
    const base = this.#open.base + this.#open.used;
    let spare: Chunk | null = null;
    while (this.#chunks.length > 0 && this.bytes + size > this.bytesMax) spare = this.#evict();
    const chunk = spare?.bytes.length === size ? spare : new Chunk(size);
    chunk.base = base;
    chunk.used = 0;
    chunk.through.fill(0, 0, this.floors.length);
    this.bytes += size;
    this.#chunks.push(chunk);
    this.#open = chunk;
  }

  #evict(): Chunk {
    const chunk = this.#chunks.shift()!;
    const { floors } = this;
    for (let group = 0; group < floors.length; group++) {
      floors[group] = Math.max(floors[group]!, chunk.through[group]!);
    }
    this.bytes -= chunk.bytes.length;
    this.start = chunk.base + chunk.used;
    return chunk;
  }
}

/** 0: no whole record is there. */
function recordBytes(view: DataView, at: number): number {
  const left = view.byteLength - at;
  if (left < HISTORY_HEAD_BYTES) return 0;
  const valueBytes = Math.max(0, view.getInt16(at + 16, true));
  const size = HISTORY_HEAD_BYTES + view.getUint32(at + 4, true) + valueBytes;
  return size > left ? 0 : size;
}

/** Goes through what `take` has returned. */
export function forEachChange(
  records: Uint8Array,
  visit: (kind: number, database: number, key: Uint8Array) => void,
): void {
  const view = new DataView(records.buffer, records.byteOffset, records.length);
  for (
    let at = 0, size = recordBytes(view, 0);
    size > 0;
    at += size, size = recordBytes(view, at)
  ) {
    const keyAt = at + HISTORY_HEAD_BYTES;
    visit(
      records[at]!,
      records[at + 2]!,
      records.subarray(keyAt, keyAt + view.getUint32(at + 4, true)),
    );
  }
}

/** The fields of one record. Its bytes are valid until the stores run again. */
export class HistoryReader {
  kind = 0;
  type = 0;
  database = 0;
  group = 0;
  revision = 0;
  bytes: Uint8Array = new Uint8Array(0);
  keyAt = 0;
  keyBytes = 0;
  /** The value follows the key. NO_VALUE_BYTES: the record has none. */
  valueBytes = 0;
  /** The position of the next record. */
  next = 0;
  readonly #history: History;
  #chunk: Chunk | null = null;

  constructor(history: History) {
    this.#history = history;
  }

  /** `position` is from the history's `start` up to its `end`. */
  read(position: number): void {
    let chunk = this.#chunk;
    if (chunk === null || position < chunk.base || position >= chunk.base + chunk.used) {
      chunk = this.#history.chunkAt(position);
      this.#chunk = chunk;
    }
    const { bytes, view } = chunk;
    const at = (position - chunk.base) | 0;
    this.bytes = bytes;
    this.kind = bytes[at]!;
    this.type = bytes[at + 1]!;
    this.database = bytes[at + 2]!;
    this.group = bytes[at + 3]!;
    this.keyAt = at + HISTORY_HEAD_BYTES;
    this.keyBytes = view.getInt32(at + 4, true);
    this.revision = view.getFloat64(at + 8, true);
    this.valueBytes = view.getInt16(at + 16, true);
    this.next = position + HISTORY_HEAD_BYTES + this.keyBytes + Math.max(0, this.valueBytes);
  }

  get key(): Uint8Array {
    return this.bytes.subarray(this.keyAt, this.keyAt + this.keyBytes);
  }
}
