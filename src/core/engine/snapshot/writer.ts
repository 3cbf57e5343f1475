/**
 * Writes the state at one index S as a snapshot, in slices, while apply continues.
 *
 * 1. The HEAD block copies settings, membership, counters, log time and digest at the start.
 * 2. The main scan then writes the sessions by id, and each database's records in hash order.
 * 3. The first change to a record or session ahead of the scan saves its old version (a pre-image)
 *    among the blocks. The digest is additive, so the order does not matter.
 * 4. The scan skips a record with a revision above that of S. Its pre-image, if any, is already
 *    saved. A session opened after S counts as saved.
 * 5. A flush swaps a table. The old one stays in `sources` until the end and no longer changes.
 * 6. Pending bytes are bounded. Beyond the bound, the caller abandons the snapshot. Apply never
 *    waits for it.
 * 7. At the end, the digest of the written data must equal the digest of the state at S.
 *
 *     hash  0 ───── written ─────┤next├───────── not yet ─────────▶
 *                 changes here            a change here first
 *                 do not matter           saves a pre-image
 */
import { assert } from '../../../base/assert.ts';
import { concatBytes, putU32, putU64 } from '../../../base/bytes.ts';
import { PAGES } from '../../types.ts';
import { LOST_FILE } from '../cold/file-format.ts';
import { Sum } from '../digest.ts';
import type { Removals } from '../removals.ts';
import type { Session, Sessions } from '../sessions/sessions.ts';
import { TableIterator } from '../table/iterator.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  newRecordView,
  type RecordView,
  readRecord,
} from '../table/record.ts';
import type { Table } from '../table/table.ts';
import {
  BLOCK_HEADER_BYTES,
  BLOCK_KIND,
  BlockSink,
  encodeHead,
  type SnapshotHead,
} from './format.ts';
import { putLargeResult, putRecord, putSession } from './items.ts';

const BLOCK_TARGET_BYTES_MAX = 1024 * 1024;
const BLOCK_TARGET_BYTES_MIN = 1024;
const END_BYTES = 16;
/** Records to prefetch at once. */
const PREFETCH_RECORDS = 32;

export interface SnapshotSource {
  /** Number of this snapshot on this node, from 1. */
  readonly serial: number;
  readonly head: SnapshotHead;
  readonly tables: readonly Table[];
  readonly sessions: Sessions;
  readonly removals: Removals;
  readonly pendingBytesMax: number;
}

export class SnapshotWriter {
  /** The tables that were current at S. Later entries may have changed them. */
  readonly sources: readonly Table[];
  readonly head: SnapshotHead;
  /** The numbers of the value files that the stubs written so far name. */
  readonly valueFiles = new Set<number>();
  readonly #serial: number;
  readonly #sessions: Sessions;
  readonly #sessionIds: Float64Array;
  readonly #removals: Iterator<Uint8Array>;
  readonly #pendingBytesMax: number;
  readonly #record: RecordView = newRecordView();
  readonly #recordSink = new BlockSink(BLOCK_KIND.RECORDS);
  readonly #sessionSink = new BlockSink(BLOCK_KIND.SESSIONS);
  /** Sealed blocks. The caller has taken the first one up to `readyAt`. */
  readonly #ready: Uint8Array[] = [];
  #readyAt = 0;
  #readyBytes = 0;
  #blocks = 0;
  #sessionsReached = 0;
  /** The main scan has written the earlier sources, and in this one every record below the hash. */
  #sourceAt = 0;
  #nextHigh = 0;
  #nextLow = 0;
  #hasWrittenEnd = false;
  /** Stores the prefetched bytes so that the compiler cannot remove the reads. */
  touched = 0;
  readonly #written = new Sum();
  #recordsWritten = 0;
  #sessionsWritten = 0;

  constructor({ serial, head, tables, sessions, removals, pendingBytesMax }: SnapshotSource) {
    this.sources = tables;
    this.head = head;
    this.#serial = serial;
    this.#sessions = sessions;
    this.#sessionIds = sessions.sortedIds();
    this.#pendingBytesMax = pendingBytesMax;
    this.#removals = removals.parts();
    this.#writeWhole(BLOCK_KIND.HEAD, encodeHead(head));
  }

  /** Bytes of pre-images and sealed blocks that the caller has not taken yet. */
  get pendingBytes(): number {
    return this.#readyBytes + this.#recordSink.bodyBytes + this.#sessionSink.bodyBytes;
  }

  get isFull(): boolean {
    return this.pendingBytes > this.#pendingBytesMax;
  }

  /** All blocks have been taken. */
  get isDone(): boolean {
    return this.#hasWrittenEnd && this.#ready.length === 0;
  }

  /** Saves a pre-image if needed. Call it before the located record, `record`, changes. */
  saveRecord(record: RecordView, table: Table): void {
    if (record.revision > this.#revisionMax(table)) return;
    if (this.#hasPassed(table)) return;
    putRecord(this.#recordSink, record, table.database);
    if (record.isCold) this.#noteFile(record);
    this.#written.add(table.elementOf(table.address));
    this.#recordsWritten++;
    if (this.#recordSink.bodyBytes >= BLOCK_TARGET_BYTES_MAX) this.#seal(this.#recordSink);
  }

  /** Saves a pre-image if needed. Call it before the session changes. */
  saveSession(session: Session): void {
    if (session.savedInSnapshot === this.#serial) return;
    const reached = this.#sessionIds[this.#sessionsReached];
    if (reached === undefined || session.id < reached) return;
    this.#writeSession(session);
    session.savedInSnapshot = this.#serial;
    if (this.#sessionSink.bodyBytes >= BLOCK_TARGET_BYTES_MAX) this.#seal(this.#sessionSink);
  }

  /** The next bytes, at most `bytesMax`; fewer only at the end. */
  take(bytesMax: number): Uint8Array {
    assert(bytesMax > 0, 'internal', 'empty slice');
    const parts: Uint8Array[] = [];
    let left = bytesMax;
    while (left > 0 && !this.isDone) {
      if (this.#ready.length === 0) this.#writeBlock(left);
      const part = this.#takePart(left);
      parts.push(part);
      left -= part.length;
    }
    return parts.length === 1 ? parts[0]! : concatBytes(parts);
  }

  #takePart(bytesMax: number): Uint8Array {
    const block = this.#ready[0]!;
    const part = block.subarray(this.#readyAt, this.#readyAt + bytesMax);
    this.#readyAt += part.length;
    this.#readyBytes -= part.length;
    if (this.#readyAt === block.length) {
      this.#ready.shift();
      this.#readyAt = 0;
    }
    return part;
  }

  /** Seals one more block: pre-images first, then the main scan, then the removals, then END. */
  #writeBlock(bytesWanted: number): void {
    const target = Math.min(
      Math.max(bytesWanted - BLOCK_HEADER_BYTES, BLOCK_TARGET_BYTES_MIN),
      BLOCK_TARGET_BYTES_MAX,
    );
    if (this.#sessionSink.bodyBytes === 0) this.#writeSessions(target);
    if (this.#sessionSink.bodyBytes > 0) {
      this.#seal(this.#sessionSink);
      return;
    }
    if (this.#ready.length > 0) return;
    while (this.#recordSink.bodyBytes === 0 && this.#sourceAt < this.sources.length) {
      this.#writeRecords(this.sources[this.#sourceAt]!, target);
    }
    if (this.#recordSink.bodyBytes > 0) {
      this.#seal(this.#recordSink);
      return;
    }
    const part = this.#removals.next();
    if (part.done === true) this.#writeEnd();
    else this.#writeWhole(BLOCK_KIND.REMOVALS, part.value);
  }

  #writeWhole(kind: number, body: Uint8Array): void {
    const sink = new BlockSink(kind);
    const at = sink.reserve(body.length);
    sink.bytes.set(body, at);
    this.#seal(sink);
  }

  #writeSessions(target: number): void {
    const ids = this.#sessionIds;
    const hasRoom = (): boolean => this.#sessionSink.bodyBytes < target && this.#ready.length === 0;
    while (this.#sessionsReached < ids.length && hasRoom()) {
      const session = this.#sessions.find(ids[this.#sessionsReached]!);
      this.#sessionsReached++;
      if (session !== null && session.savedInSnapshot !== this.#serial) this.#writeSession(session);
    }
  }

  #writeSession(session: Session): void {
    const large = putSession(this.#sessionSink, session);
    if (large.length > 0) this.#seal(this.#sessionSink);
    for (const sequence of large) {
      const sink = new BlockSink(BLOCK_KIND.RESULT);
      putLargeResult(sink, session, sequence);
      this.#seal(sink);
    }
    this.#sessions.addDigest(session, this.#written);
    this.#sessionsWritten++;
  }

  #writeRecords(source: Table, target: number): void {
    const iterator = new TableIterator(source);
    iterator.seek(this.#nextHigh, this.#nextLow);
    let previous = 0;
    for (let n = 0; iterator.address !== 0; iterator.next(), n++) {
      if (n % PREFETCH_RECORDS === 0) this.touched ^= iterator.prefetch(PREFETCH_RECORDS);
      if (this.#recordSink.bodyBytes >= target && iterator.isAtNewHash(previous)) break;
      previous = iterator.address;
      this.#writeRecord(source, iterator.address);
    }
    const isDone = iterator.address === 0;
    if (isDone) this.#sourceAt++;
    else source.hashRecord(iterator.address);
    this.#nextHigh = isDone ? 0 : source.hashHigh;
    this.#nextLow = isDone ? 0 : source.hashLow;
  }

  #writeRecord(source: Table, address: number): void {
    const { slab } = source;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), this.#record, HEAD_ONLY);
    if (this.#record.revision > this.#revisionMax(source)) return;
    putRecord(this.#recordSink, this.#record, source.database);
    if (this.#record.isCold) this.#noteFile(this.#record);
    source.hashRecord(address);
    this.#written.add(source.elementOf(address));
    this.#recordsWritten++;
  }

  #noteFile(stub: RecordView): void {
    if (fileOfStub(stub) !== LOST_FILE) this.valueFiles.add(fileOfStub(stub));
  }

  #writeEnd(): void {
    const { head } = this;
    assert(
      this.#written.low === head.digestLow && this.#written.high === head.digestHigh,
      'state-machine-safety',
      'snapshot digest differs from the state at its start',
    );
    assert(this.#recordsWritten === head.keys, 'internal', 'snapshot lost a record');
    assert(this.#sessionsWritten === head.sessions, 'internal', 'snapshot lost a session');
    const sink = new BlockSink(BLOCK_KIND.END);
    const at = sink.reserve(END_BYTES);
    putU64(sink.bytes, at, this.#recordsWritten);
    putU32(sink.bytes, at + 8, this.#sessionsWritten);
    putU32(sink.bytes, at + 12, 0);
    this.#seal(sink);
    this.#hasWrittenEnd = true;
  }

  #seal(sink: BlockSink): void {
    const block = sink.seal(this.head.meta.group, this.#blocks);
    this.#blocks++;
    this.#ready.push(block);
    this.#readyBytes += block.length;
  }

  /** In PAGES and ETCD, a record's revision is the index of the entry that changed it last. */
  #revisionMax({ database }: Table): number {
    return database >= PAGES ? this.head.meta.index : this.head.revision;
  }

  /** Whether the main scan is past the record that the table located last. */
  #hasPassed(table: Table): boolean {
    const order =
      this.sources.indexOf(table) - this.#sourceAt ||
      table.hashHigh - this.#nextHigh ||
      table.hashLow - this.#nextLow;
    return order < 0;
  }
}
