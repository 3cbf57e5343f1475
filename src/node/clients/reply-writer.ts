/**
 * Encodes replies, and sends consecutive ones in one piece unless they are very large.
 *
 * 1. A result with header space before it (core/results.ts) is framed in place. Adjacent frames are
 *    sent together, and no value is copied again.
 * 2. Other replies are written to an arena. Only one of the two places has pending bytes at a time.
 * 3. RESP replies have an arena of their own. A connection uses only one protocol.
 */

import { BRIEF } from '../../base/byte-pool.ts';
import { copyBytes } from '../../base/copy.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import { isRetriedByClients } from '../../core/commands/failures.ts';
import { REPLIES } from '../../core/commands/replies.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import { errorWord } from '../../core/protocol/resp/activity/counts.ts';
import { RespAnswers } from '../../core/protocol/resp/answer.ts';
import type { Server } from '../../core/protocol/resp/server.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import { FEATURE, FLAG, isCall, PAYLOAD_BYTES_MAX, REQUEST } from '../../core/protocol/wire.ts';
import {
  framePlainResult,
  newReplyView,
  RESULT_BYTES,
  type Request,
  type WelcomeFields,
  type WireMetrics,
  writeFailure,
  writeMetrics,
  writePong,
  writeRedirect,
  writeResult,
  writeWelcome,
} from '../../core/protocol/writer.ts';
import type { ResultLane } from '../../core/results.ts';
import { STATUS } from '../../core/types.ts';
import type { ConnectionId, NetPort } from '../../ports/net.ts';
import type { Connection } from './connection.ts';
import { Latencies } from './latencies.ts';
import { type ReplyCounter, resultError } from './reply-counter.ts';
import { saysLoadingTo } from './retry-words.ts';
import { SLOT, type Slots } from './slots.ts';

/** This many pending RESP bytes are sent before the next reply, because a growing arena copies them. */
const PIECE_BYTES = 4 * 1024 * 1024;
/** `keepBriefly` copies a smaller reply. */
const SHARED_BYTES_MIN = 64 * 1024;
const CORKED_BYTES_MAX = 2048;

/** What local replies need to know. */
export interface LocalAnswers extends Server {
  readonly server: string;
  metrics(): WireMetrics;
  /** `groups` counts those with keys, if there are several. Otherwise it is 0. */
  ring(): Pick<WelcomeFields, 'groups' | 'tagPatterns' | 'spreadPrefixes'>;
  /** A node's client address. Null for NOBODY and for an unknown node. */
  addressOf(node: NodeId): string | null;
}

export class ReplyWriter {
  readonly latencies = new Latencies();
  /** The turn's time in microseconds. */
  micros = 0;
  /** The bytes sent since the last call of `takeSentBytes`. */
  sentBytes = 0;
  readonly #net: NetPort;
  readonly #local: LocalAnswers;
  readonly #counter: ReplyCounter;
  readonly #writer: FrameWriter;
  readonly #resp = new RespAnswers(
    () => this.#local.directory.named().maxmemoryPolicy !== 'noeviction',
  );
  readonly #reply = newReplyView();
  /** The lane with a pending run of adjacent frames, or null. */
  #lane: ResultLane | null = null;
  #from = 0;
  #to = 0;

  constructor(nodeId: number, net: NetPort, local: LocalAnswers, counter: ReplyCounter) {
    this.#counter = counter;
    this.#net = net;
    this.#local = local;
    this.#writer = new FrameWriter(nodeId);
  }

  /** Writes the reply in `slot` and releases the slot. False: it is BUILDING instead. */
  write(connection: Connection, slot: number): boolean {
    const { slots } = connection;
    const at = slots.at(slot);
    const { resp } = connection.protocol;
    if (resp !== null && slots.state[at] !== SLOT.KEPT) {
      this.#writeResp(connection, at);
      if (resp.longExec !== null && this.#beginBuilding(connection, slot)) return false;
    } else if (connection.protocol.uploads !== null && isPiece(connection, slot)) {
      slots.reply[at] = null;
    } else if (slots.state[at] !== SLOT.RESULT) {
      this.#sendFrames(connection.id);
      this.#writeOther(connection, at);
    } else if (this.#frame(connection.id, slots, at)) this.#counter.count(connection, at, null);
    else {
      this.#sendFrames(connection.id);
      this.#writeResult(connection, at);
    }
    slots.release(at);
    return true;
  }

  /** False: the slot is not that of the connection's long EXEC, which is its only blocking request. */
  #beginBuilding(connection: Connection, slot: number): boolean {
    const { slots, protocol } = connection;
    if ((slots.flags[slots.at(slot)]! & RESP_FLAG.BLOCKS) === 0) return false;
    this.#counter.count(connection, slots.at(slot), null);
    slots.setBuilding(slot, protocol.resp!.longExec!.bytes);
    return true;
  }

  /** The lanes are cleared after the turn, so an answer that must wait is encoded now. */
  keep(connection: Connection, slot: number): void {
    const { slots } = connection;
    this.flush(connection.id);
    const { resp, uploads } = connection.protocol;
    if (resp !== null) this.#writeResp(connection, slots.at(slot));
    else if (uploads !== null && isPiece(connection, slot)) slots.reply[slots.at(slot)] = null;
    else this.#writeResult(connection, slots.at(slot));
    if (resp?.longExec && this.#beginBuilding(connection, slot)) return;
    slots.release(slots.at(slot));
    slots.setKept(slot, resp === null ? this.#writer.take() : this.#resp.out.arena.take().slice());
  }

  /**
   * Like `keep`, for a Redis client's reply that leaves within a few turns. A large reply that the store
   * has encoded is not copied, so it holds its lane's whole buffer until then.
   */
  keepBriefly(connection: Connection, slot: number): void {
    const { slots } = connection;
    const at = slots.at(slot);
    if (!isLargeAndFinal(slots, at)) {
      this.keep(connection, slot);
      return;
    }
    const lane = slots.lane[at]!;
    const row = slots.row[at]!;
    const from = lane.valueAt[row]!;
    this.#note(slots, at);
    this.#counter.count(connection, at, null);
    slots.setKept(slot, lane.show(from + RESULT_HEAD_BYTES, from + lane.valueBytes[row]!, true));
  }

  /** Sends everything written so far. */
  flush(id: ConnectionId): void {
    this.#sendFrames(id);
    this.#sendWritten(id);
  }

  /** In place of `flush`: takes a copy of a Redis client's unsent replies. Null: they are none or too many. */
  cork(): Uint8Array | null {
    const { arena } = this.#resp.out;
    if (arena.pendingBytes === 0 || arena.pendingBytes > CORKED_BYTES_MAX) return null;
    const corked = BRIEF.blank(arena.pendingBytes);
    copyBytes(corked, 0, arena.bytes, arena.start, corked.length);
    arena.used = arena.start;
    return corked;
  }

  /** Puts what `cork` has taken before the next replies. */
  uncork(corked: Uint8Array): void {
    this.#resp.out.whole(corked);
  }

  takeSentBytes(): number {
    const bytes = this.sentBytes;
    this.sentBytes = 0;
    return bytes;
  }

  #send(id: ConnectionId, bytes: Uint8Array): void {
    this.sentBytes += bytes.length;
    this.#net.send(id, bytes);
  }

  #sendFrames(id: ConnectionId): void {
    if (this.#lane === null) return;
    this.#send(id, this.#lane.show(this.#from, this.#to, this.#net.keepsBytes));
    this.#lane = null;
  }

  #sendWritten(id: ConnectionId): void {
    if (this.#writer.pendingBytes > 0) this.#send(id, this.#writer.take());
    const { arena } = this.#resp.out;
    if (arena.pendingBytes === 0) return;
    this.#send(id, arena.take());
    if (!this.#net.keepsBytes) arena.rewind();
  }

  #writeResp(connection: Connection, at: number): void {
    const { slots } = connection;
    const answers = this.#resp.to(connection.protocol.resp!, slots.flags[at]!);
    const { arena } = answers.out;
    if (arena.used - arena.start >= PIECE_BYTES) this.#sendWritten(connection.id);
    const before = arena.pendingBytes;
    const reply = slots.reply[at]!;
    slots.reply[at] = null;
    const cause = connection.protocol.resp!.uploads?.noteAnswer(reply, errorOf(slots, at)) ?? null;
    if (cause === 'piece') return;
    if (cause !== null) answers.failure(cause);
    else if (slots.state[at] === SLOT.RESULT) {
      answers.result(reply, slots.command[at]!, slots.lane[at]!, slots.row[at]!);
      this.#note(slots, at);
    } else if (slots.state[at] === SLOT.LOCAL) answers.local(reply);
    else {
      const { code, detail } = slots.failure[at]!;
      const isLoading = isRetriedByClients(code) && saysLoadingTo(connection, this.#local.outage);
      answers.failure(code, detail, isLoading);
    }
    const from = arena.start + before;
    // Only the last page of KEYS has a reply, and a long EXEC gets its reply later.
    if (from === arena.used) return;
    const error = errorWord(arena.bytes, from);
    this.#counter.count(connection, at, error);
    connection.receipts?.replied(at, arena, from);
    if (error === 'ERR')
      this.#counter.refusals.addFromReply(arena.bytes, from, connection.protocol.login);
    if ((slots.tag[at]! & TAG.SILENT) !== 0) arena.used = from;
  }

  /** Returns false if the result has no header space, or needs another reply format. */
  #frame(id: ConnectionId, slots: Slots, at: number): boolean {
    const lane = slots.lane[at]!;
    const row = slots.row[at]!;
    if ((slots.flags[at]! & FLAG.TYPED) !== 0 || slots.command[at] !== REQUEST.GET) return false;
    const from = framePlainResult(lane, row, slots.seq[at]!, this.#writer.sender);
    if (from < 0) return false;
    if (lane !== this.#lane || from !== this.#to) {
      this.flush(id);
      this.#lane = lane;
      this.#from = from;
    }
    this.#to = lane.valueAt[row]! + lane.valueBytes[row]!;
    this.#note(slots, at);
    return true;
  }

  #writeResult(connection: Connection, at: number): void {
    const { slots } = connection;
    const reply = this.#reply;
    const lane = slots.lane[at]!;
    const row = slots.row[at]!;
    reply.seq = slots.seq[at]!;
    reply.command = slots.command[at]!;
    reply.flags = slots.flags[at]!;
    reply.staleMs = slots.staleMs[at]!;
    reply.status = lane.status[row]!;
    reply.revision = lane.revision[row]!;
    reply.source = lane.values;
    reply.valueAt = lane.valueAt[row]!;
    reply.valueBytes = lane.valueBytes[row]!;
    if (isCall(reply.command)) this.#takeReplies(slots, at);
    else if (reply.command === REQUEST.PUT && reply.status === STATUS.VALUE) {
      // The PUT of a long string has run as a transaction.
      reply.status = STATUS.OK;
      reply.valueBytes = 0;
    }
    this.#note(slots, at);
    const error = resultError(slots, at);
    this.#counter.count(connection, at, error);
    if (error === 'ERR')
      this.#counter.refusals.addFromReply(reply.source, reply.valueAt, connection.protocol.login);
    const isTooLong =
      RESULT_BYTES + reply.valueBytes > PAYLOAD_BYTES_MAX &&
      (connection.protocol.features & FEATURE.LONG_FRAMES) === 0;
    if (!isTooLong) writeResult(this.#writer, reply);
    else {
      const code = reply.revision === 0 ? 'TRANSACTION_TOO_LARGE' : 'APPLIED_RESULT_DROPPED';
      const detail = 'this client takes results of 64 MiB; upgrade it';
      writeFailure(this.#writer, reply, { code, detail });
    }
  }

  /** Narrows the result of a call to its replies. */
  #takeReplies(slots: Slots, at: number): void {
    const reply = this.#reply;
    const amend = slots.reply[at]!;
    slots.reply[at] = null;
    if (reply.status !== STATUS.VALUE) return;
    reply.valueAt += RESULT_HEAD_BYTES;
    reply.valueBytes -= RESULT_HEAD_BYTES;
    if (amend === null) return;
    reply.source = this.#resp.amendedCall(amend, slots.lane[at]!, slots.row[at]!);
    reply.valueAt = 0;
    reply.valueBytes = reply.source.length;
  }

  #writeLocalCall(connection: Connection, at: number, request: Request): void {
    const { slots } = connection;
    const source = this.#resp.localCall(slots.reply[at]!);
    slots.reply[at] = null;
    this.#counter.count(connection, at, errorWord(source, 0));
    const result = { status: STATUS.VALUE, source, valueBytes: source.length };
    writeResult(this.#writer, { ...newReplyView(), ...request, ...result });
  }

  #note(slots: Slots, at: number): void {
    const isStale = (slots.flags[at]! & FLAG.STALE) !== 0;
    this.latencies.note(slots.command[at]!, isStale, this.micros - slots.since[at]!);
  }

  /** Writes a reply that is not a result of this turn. */
  #writeOther(connection: Connection, at: number): void {
    const { slots } = connection;
    const request = { seq: slots.seq[at]!, command: slots.command[at]!, flags: slots.flags[at]! };
    switch (slots.state[at]) {
      case SLOT.KEPT:
        this.#sendWritten(connection.id);
        // A page of KEYS has no bytes of its own.
        if (slots.kept[at]!.length > 0) this.#send(connection.id, slots.kept[at]!);
        break;
      case SLOT.FAILED:
        writeFailure(this.#writer, request, slots.failure[at]!);
        this.#counter.count(connection, at, slots.failure[at]!.code);
        break;
      case SLOT.REDIRECT:
        this.#writeRedirect(request, slots.row[at] as NodeId);
        this.#counter.count(connection, at, null);
        break;
      case SLOT.LOCAL:
        if (isCall(request.command)) this.#writeLocalCall(connection, at, request);
        else {
          this.#writeLocal(connection, request);
          this.#counter.count(connection, at, null);
        }
        break;
    }
  }

  #writeRedirect(request: Request, leader: NodeId): void {
    const address = this.#local.addressOf(leader);
    const code = leader === NOBODY ? 'NO_LEADER' : 'UNAVAILABLE';
    if (address !== null) writeRedirect(this.#writer, request.seq, address);
    else writeFailure(this.#writer, request, { code, detail: null });
  }

  #writeLocal(connection: Connection, { seq, command }: Request): void {
    if (command === REQUEST.PING) writePong(this.#writer, seq);
    else if (command === REQUEST.METRICS) writeMetrics(this.#writer, seq, this.#local.metrics());
    else if (command === REQUEST.AUTH) {
      writeResult(this.#writer, { ...newReplyView(), seq, command, status: STATUS.OK });
    } else if (connection.protocol.mode !== 'peer') {
      const { features } = connection.protocol;
      const ring = this.#local.ring();
      writeWelcome(this.#writer, seq, { features, server: this.#local.server, ...ring });
    }
  }
}

/** Whether a native client's row gets no reply. The request behind a failed piece gets that piece's error. */
function isPiece({ slots, protocol }: Connection, slot: number): boolean {
  const at = slots.at(slot);
  const reply = slots.reply[at]!;
  if (reply === null) return false;
  const error = slots.state[at] === SLOT.REDIRECT ? 'NOT_LEADER' : errorOf(slots, at);
  const cause = protocol.uploads!.noteAnswer(reply, error);
  if (cause !== null && cause !== 'piece') slots.failure[at] = { code: cause, detail: null };
  if (!isCall(slots.command[at]!)) slots.reply[at] = null;
  return cause === 'piece';
}

function errorOf(slots: Slots, at: number): string | null {
  if (slots.state[at] === SLOT.RESULT) return resultError(slots, at);
  return slots.state[at] === SLOT.FAILED ? slots.failure[at]!.code : null;
}

/** Whether a Redis client's result is large, and writing its reply would do nothing but copy it. */
function isLargeAndFinal(slots: Slots, at: number): boolean {
  const { status, values, valueAt, valueBytes } = slots.lane[at]!;
  const row = slots.row[at]!;
  return (
    valueBytes[row]! >= SHARED_BYTES_MIN &&
    status[row] === STATUS.VALUE &&
    slots.reply[at] === REPLIES &&
    isCall(slots.command[at]!) &&
    (slots.flags[at]! & RESP_FLAG.BLOCKS) === 0 &&
    (slots.tag[at]! & TAG.SILENT) === 0 &&
    errorWord(values, valueAt[row]! + RESULT_HEAD_BYTES) === null
  );
}
