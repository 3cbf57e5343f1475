/**
 * The streams of requests that followers have forwarded to this node, with their cached replies.
 * forwarding/leader.ts has the rules, and receives and sends the frames.
 */

import { assert } from '../../base/assert.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { clearList } from '../../base/lists.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { type GroupId, type LogIndex, type Millis, ZERO_INDEX } from '../../base/units.ts';
import { SINCE } from '../../core/capabilities.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import {
  type ForwardRequest,
  REPLY_HEAD_BYTES,
  ROW_KIND,
  replyRowBytes,
  STREAMS_PER_BOOT,
  writeReplyHead,
  writeReplyRow,
} from '../../core/forward/codec.ts';
import type { BatchName } from '../../core/forward/origins.ts';
import type { ResultLane } from '../../core/results.ts';
import { type Member, STATUS } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import type { Group } from '../group.ts';

/** Reserved for each row of a reply. Any error code or number fits. */
export const ROW_RESERVED_BYTES = 48;
const NO_BYTES = new Uint8Array(0);
/** What a batch's flags ask for. `floor` is that of its origins. */
const NOTHING_ASKED = { isTracked: false, floor: 0 };

interface ServedRow {
  kind: number;
  status: number;
  revision: number;
  value: Uint8Array;
  isDone: boolean;
}

export interface ServedBatch {
  readonly stream: ServedStream;
  readonly nonce: number;
  readonly sequence: number;
  /** Emptied once the reply is encoded. */
  readonly rows: ServedRow[];
  open: number;
  /** By row: 1 for a read. */
  readonly isRead: Uint8Array;
  /** Space left in the frame, beyond ROW_RESERVED_BYTES for each row. */
  spareBytes: number;
  /** Space that its values use beyond that reserve. */
  valueBytes: number;
  /** The sender asked for origins. */
  readonly isTracked: boolean;
  isUnavailable: boolean;
  /** The encoded reply, once every row is done. */
  reply: Uint8Array | null;
}

/** The newest stream of one process run, for one group and term. */
export interface ServedStream {
  readonly from: Member;
  readonly group: Group;
  readonly term: number;
  nonce: number;
  lastSequence: number;
  /** Covers the sender's older streams too, because their writes may still be in flight. */
  lastEntry: LogIndex;
  /** The newest entry that holds a write of the sender. */
  lastWrite: LogIndex;
  lastHeard: Millis;
  /** Bytes of all requests run for the sender. */
  requestBytes: number;
  /** Bytes of the values in `batches`. Recounted with each request. */
  valueBytes: number;
  readonly batches: Map<number, ServedBatch>;
}

export type StreamName = Pick<ForwardRequest, 'nonce' | 'term'>;

function newServedStream(from: Member, group: Group, { nonce, term }: StreamName): ServedStream {
  return {
    from,
    group,
    term,
    nonce,
    lastSequence: 0,
    lastEntry: ZERO_INDEX,
    lastWrite: ZERO_INDEX,
    lastHeard: 0 as Millis,
    requestBytes: 0,
    valueBytes: 0,
    batches: new Map(),
  };
}

/** Checks the count of cached bytes. Too high a count would refuse values that fit. */
function checkStream({ batches, valueBytes }: ServedStream): void {
  if (batches.size === 0) return;
  let kept = 0;
  for (const batch of batches.values()) kept += batch.valueBytes;
  assert(kept === valueBytes, 'queue-bound', 'values kept for another node are miscounted');
}

export class ServedStreams {
  readonly #streams = new Map<string, ServedStream>();
  readonly #batches = new Map<number, ServedBatch>();
  #nextBatch = 0;
  /** Batches whose last row was done in this turn. */
  readonly ready: ServedBatch[] = [];
  readonly #replyBytesMax: number;
  readonly #keptBytesMax: number;
  /** When the senders were last asked to pause (proposals/back-pressure.ts); null: they need not. */
  pauseAskedAt: Millis | null = null;

  constructor(replyBytesMax: number, keptBytesMax: number) {
    this.#replyBytesMax = replyBytesMax;
    this.#keptBytesMax = keptBytesMax;
  }

  /** The largest number of batches cached for one stream. */
  get cachedBatches(): number {
    let most = 0;
    for (const { batches } of this.#streams.values()) most = Math.max(most, batches.size);
    return most;
  }

  /** Requests that have no answer yet. */
  get unanswered(): number {
    let open = 0;
    for (const batch of this.#batches.values()) open += batch.open;
    return open;
  }

  streams(): Iterable<ServedStream> {
    return this.#streams.values();
  }

  isOpen(batchId: number, slot: number): boolean {
    return this.#batches.get(batchId)?.rows[slot]?.isDone === false;
  }

  /** The sequence number of the stream's last accepted batch. 0: the stream is unknown. */
  lastSequence(from: Member, group: Group, stream: StreamName): number {
    return this.find(from, group, stream)?.lastSequence ?? 0;
  }

  find(from: Member, group: Group, stream: StreamName): ServedStream | null {
    const known = this.#streams.get(keyOf(from, group, stream));
    return known?.nonce === stream.nonce ? known : null;
  }

  /** Finds or creates the stream. Null: the sender has replaced it with a newer one. */
  stream(from: Member, group: Group, request: StreamName): ServedStream | null {
    const { nonce, term } = request;
    const key = keyOf(from, group, request);
    const stream = this.#streams.get(key) ?? newServedStream(from, group, { nonce, term });
    this.#streams.set(key, stream);
    if (nonce < stream.nonce) return null;
    if (nonce > stream.nonce) resetStream(stream, nonce);
    return stream;
  }

  /** Opens a batch and returns the requester of its rows. */
  open(stream: ServedStream, sequence: number, count: number, asked = NOTHING_ASKED): Requester {
    const rows: ServedRow[] = [];
    for (let row = 0; row < count; row++) {
      rows.push({ kind: ROW_KIND.UNKNOWN, status: 0, revision: 0, value: NO_BYTES, isDone: false });
    }
    const rowsBytes = count * replyRowBytes(ROW_RESERVED_BYTES);
    const spareBytes = this.#replyBytesMax - REPLY_HEAD_BYTES - rowsBytes;
    const { isTracked, floor } = asked;
    const batch = {
      stream,
      nonce: stream.nonce,
      sequence,
      rows,
      open: count,
      isRead: new Uint8Array(count),
      spareBytes,
      valueBytes: 0,
      isTracked,
      isUnavailable: false,
      reply: null,
    };
    stream.batches.set(sequence, batch);
    this.#batches.set(this.#nextBatch, batch);
    const { from, nonce } = stream;
    const origin = isTracked ? { node: from.id, nonce, sequence, floor } : null;
    return new PeerRequester(this, this.#nextBatch++, origin);
  }

  complete(batchId: number, slot: number, lane: ResultLane, at: number): void {
    if (!this.#reserve(batchId, slot, lane.valueBytes[at]!)) {
      this.#completeWithoutValue(batchId, slot, lane, at);
      return;
    }
    this.#done(batchId, slot, {
      kind: ROW_KIND.RESULT,
      status: lane.status[at]!,
      revision: lane.revision[at]!,
      value: lane.value(at),
      isDone: true,
    });
  }

  /** Reserves reply space for a value. Returns false if it does not fit. */
  #reserve(batchId: number, slot: number, bytes: number): boolean {
    const batch = this.#batches.get(batchId);
    if (batch === undefined || bytes <= ROW_RESERVED_BYTES) return true;
    const wanted = replyRowBytes(bytes) - replyRowBytes(ROW_RESERVED_BYTES);
    const { stream } = batch;
    // The batch is no longer cached: its stream was abandoned or is silent.
    if (stream.batches.get(batch.sequence) !== batch) return true;
    // A read that would fit another reply is sent again. The result of a write cannot be had again.
    const isOnlyWay = batch.isRead[slot] === 0 || 2 * wanted > this.#replyBytesMax;
    const mayExceed = isOnlyWay && hasCapability(stream.group.store, SINCE.largeValues);
    const isOver = stream.valueBytes + wanted > this.#keptBytesMax;
    if (mayExceed ? isOver && stream.valueBytes > 0 : isOver || wanted > batch.spareBytes)
      return false;
    batch.spareBytes -= wanted;
    batch.valueBytes += wanted;
    stream.valueBytes += wanted;
    return true;
  }

  /** Completes a row whose value does not fit (rule 4 of forwarding/leader.ts). */
  #completeWithoutValue(batchId: number, slot: number, lane: ResultLane, at: number): void {
    const isApplied =
      this.#batches.get(batchId)!.isRead[slot] === 0 && lane.status[at] !== STATUS.CONDITION_FAILED;
    if (!isApplied) {
      this.refuse(batchId, slot, 'OVERLOADED');
      return;
    }
    const status = STATUS.APPLIED_RESULT_DROPPED;
    const revision = lane.revision[at]!;
    this.#done(batchId, slot, {
      kind: ROW_KIND.RESULT,
      status,
      revision,
      value: NO_BYTES,
      isDone: true,
    });
  }

  /** Marks the command in `slot` as a read. */
  markRead(batchId: number, slot: number): void {
    this.#batches.get(batchId)!.isRead[slot] = 1;
  }

  refuse(batchId: number, slot: number, code: ErrorCode): void {
    const batch = this.#batches.get(batchId);
    if (batch !== undefined && code === 'UNAVAILABLE') batch.isUnavailable = true;
    const value = encodeUtf8(code);
    this.#done(batchId, slot, {
      kind: ROW_KIND.REFUSED,
      status: 0,
      revision: 0,
      value,
      isDone: true,
    });
  }

  endUnknown(batchId: number, slot: number): void {
    const value = NO_BYTES;
    this.#done(batchId, slot, {
      kind: ROW_KIND.UNKNOWN,
      status: 0,
      revision: 0,
      value,
      isDone: true,
    });
  }

  #done(batchId: number, slot: number, row: ServedRow): void {
    const batch = this.#batches.get(batchId);
    if (batch === undefined || batch.rows[slot]!.isDone) return;
    batch.rows[slot] = row;
    batch.open--;
    if (batch.open > 0) {
      // The value may lie in a lane, which the next turn overwrites. The last row is encoded at once.
      if (row.value !== NO_BYTES) row.value = row.value.slice();
      return;
    }
    this.#batches.delete(batchId);
    // An abandoned stream needs no reply.
    if (batch.nonce !== batch.stream.nonce) return;
    batch.reply = encodeReply(batch);
    const reservedBytes = REPLY_HEAD_BYTES + batch.rows.length * replyRowBytes(ROW_RESERVED_BYTES);
    const bytesMax = this.#replyBytesMax - Math.min(0, batch.spareBytes);
    const isFitting = batch.reply.length <= Math.max(bytesMax, reservedBytes);
    assert(isFitting, 'queue-bound', 'the reply to a batch exceeds the message size limit');
    clearList(batch.rows);
    this.ready.push(batch);
  }

  /** Null once the batch is fully answered. */
  streamOf(batchId: number): ServedStream | null {
    return this.#batches.get(batchId)?.stream ?? null;
  }

  /** After blocked reads were refused, each stream must see only its own writes. */
  forgetReads(group: Group): void {
    for (const stream of this.#streams.values()) {
      if (stream.group === group) stream.lastEntry = stream.lastWrite;
    }
  }

  check(): void {
    for (const stream of this.#streams.values()) checkStream(stream);
  }

  forgetGroup(group: Group): void {
    for (const [key, stream] of this.#streams)
      if (stream.group === group) this.#streams.delete(key);
  }

  forgetSilent(before: number): void {
    for (const [key, stream] of this.#streams) {
      if (stream.group.raft.currentTerm !== stream.term) this.#streams.delete(key);
      else if (stream.lastHeard < before) stream.batches.clear();
    }
  }
}

/** A stream belongs to one group, so the `group` arguments are not needed. */
class PeerRequester implements Requester {
  readonly kind = 'peer';
  readonly id: number;
  readonly origin: BatchName | null;
  readonly #served: ServedStreams;

  constructor(served: ServedStreams, id: number, origin: BatchName | null) {
    this.id = id;
    this.origin = origin;
    this.#served = served;
  }

  isOpen(slot: number): boolean {
    return this.#served.isOpen(this.id, slot);
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    this.#served.complete(this.id, slot, lane, row);
  }

  refuse(slot: number, code: ErrorCode): void {
    this.#served.refuse(this.id, slot, code);
  }

  endUnknown(slot: number): void {
    this.#served.endUnknown(this.id, slot);
  }

  noteEntry(_group: GroupId, index: LogIndex, isWrite: boolean): void {
    const stream = this.#served.streamOf(this.id);
    if (stream !== null && index > stream.lastEntry) stream.lastEntry = index;
    if (stream !== null && isWrite && index > stream.lastWrite) stream.lastWrite = index;
  }

  lastEntry(_group: GroupId): LogIndex {
    return this.#served.streamOf(this.id)?.lastEntry ?? ZERO_INDEX;
  }
}

function keyOf({ id, store }: Member, group: Group, { nonce, term }: StreamName): string {
  return `${id} ${store} ${Math.floor(nonce / STREAMS_PER_BOOT)} ${group.id} ${term}`;
}

function resetStream(stream: ServedStream, nonce: number): void {
  stream.nonce = nonce;
  stream.lastSequence = 0;
  stream.batches.clear();
}

function encodeReply({ stream, sequence, rows }: ServedBatch): Uint8Array {
  let size = REPLY_HEAD_BYTES;
  for (const row of rows) size += replyRowBytes(row.value.length);
  const bytes = new Uint8Array(size);
  const { nonce, term } = stream;
  writeReplyHead(bytes, { nonce, term, sequence, count: rows.length });
  let at = REPLY_HEAD_BYTES;
  for (const row of rows) at = writeReplyRow(bytes, at, row, row.value);
  return bytes;
}
