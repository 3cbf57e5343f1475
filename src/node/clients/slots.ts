/**
 * The requests of one connection that have no reply yet, in request order.
 *
 *            head                     tail
 *   replied │ done  done  pending  done │ free
 *
 * A slot's number counts from the connection's first request and never wraps; its row in the ring
 * is number & mask. Replies leave from the head; one that is done early waits for those before it.
 */

import { assert } from '../../base/assert.ts';
import { errorRow } from '../../base/errors.ts';
import type { NodeId } from '../../base/units.ts';
import type { Reply } from '../../core/commands/replies.ts';
import type { Trace } from '../../core/protocol/resp/activity/slow-log.ts';
import { commandRow } from '../../core/protocol/wire.ts';
import type { WireFailure } from '../../core/protocol/writer.ts';
import type { ResultLane } from '../../core/results.ts';
import { isRead } from '../../core/types.ts';

export const SLOT = {
  PENDING: 0,
  /** The answer is a row of a result lane of this turn. */
  RESULT: 1,
  /** The answer is an encoded frame, kept from an earlier turn. */
  KEPT: 2,
  FAILED: 3,
  /** The node answers by itself: PING, METRICS, HELLO, and many commands of Redis. */
  LOCAL: 4,
  REDIRECT: 5,
  /** Answered out of order, as HELLO agreed. */
  GONE: 6,
  /** It is an EXEC that has run, and whose reply is built over several turns (exec-builder.ts). */
  BUILDING: 7,
  /** It is a read that has run, and whose reply is streamed (outlets.ts). */
  STREAMING: 8,
} as const;

/** The group of a request that has parts in several groups, or that waits for requests of other groups. */
export const SEVERAL = 0xffff;

/** No column exceeds 64 bytes. A longer typed array is allocated outside the heap, which is slow. */
const ROWS_INITIAL = 8;

/** For each command byte: 1 if it is a write, else 0. */
const WRITES = Uint8Array.from({ length: 256 }, (_, command) => {
  const operation = commandRow(command)?.operation ?? 0;
  return Number(operation !== 0 && !isRead(operation));
});

export class Slots {
  head = 0;
  tail = 0;
  seq = new Uint32Array(ROWS_INITIAL);
  command = new Uint8Array(ROWS_INITIAL);
  flags = new Uint8Array(ROWS_INITIAL);
  state = new Uint8Array(ROWS_INITIAL);
  /** 1: proposed or forwarded. If it is lost, its outcome is unknown. */
  isSent = new Uint8Array(ROWS_INITIAL);
  /** The group that runs it, or SEVERAL. */
  group = new Uint16Array(ROWS_INITIAL);
  staleMs = new Uint32Array(ROWS_INITIAL);
  /** When the request arrived, in microseconds. */
  since = new Float64Array(ROWS_INITIAL);
  /** For a RESULT, the row in its lane. For a REDIRECT, the leader's id. */
  row = new Uint32Array(ROWS_INITIAL);
  lane: (ResultLane | null)[] = new Array(ROWS_INITIAL).fill(null);
  kept: (Uint8Array | null)[] = new Array(ROWS_INITIAL).fill(null);
  failure: (WireFailure | null)[] = new Array(ROWS_INITIAL).fill(null);
  /** Only for a RESP request: how to write its reply. */
  reply: (Reply | null)[] = new Array(ROWS_INITIAL).fill(null);
  /** See core/protocol/resp/activity/activity.ts. */
  tag = new Uint16Array(ROWS_INITIAL);
  trace: (Trace | null)[] = new Array(ROWS_INITIAL).fill(null);

  /** The writes of the client's current pipeline that have run or may run, whether answered or not. */
  possibleWrites = 0;
  /** Bytes of replies that wait for an earlier one. */
  keptBytes = 0;
  /** For each group, the newest slot of which a part has run there. */
  readonly #partsRun: number[] = [];
  /** For each slot, the bytes of the results of its parts. They count in `keptBytes`. */
  #partBytes: Map<number, number> | null = null;

  get pending(): number {
    return this.tail - this.head;
  }

  at(slot: number): number {
    assert(slot >= this.head && slot < this.tail, 'internal', 'no such slot');
    return slot & (this.seq.length - 1);
  }

  isOpen(slot: number): boolean {
    const at = slot & (this.seq.length - 1);
    return slot >= this.head && slot < this.tail && this.state[at] === SLOT.PENDING;
  }

  isWrite(at: number): boolean {
    return WRITES[this.command[at]!] === 1;
  }

  /** The newest request that has run in the group, or may have, behind an open one. -1: none. */
  lastThatMayHaveRun(group: number): number {
    const lastPart = this.#partsRun[group] ?? -1;
    for (let slot = this.tail - 1; slot >= this.head && slot > lastPart; slot--) {
      const at = this.at(slot);
      const state = this.state[at]!;
      const isHere = this.group[at] === group;
      const hasResult = state === SLOT.RESULT || state === SLOT.KEPT || state >= SLOT.BUILDING;
      if (isHere && (hasResult || state === SLOT.GONE)) return slot;
      const isUncertain = this.failure[at]?.code === 'UNCERTAIN';
      if (isUncertain && (isHere || this.group[at] === SEVERAL)) return slot;
    }
    return lastPart;
  }

  /** A part of the open request has a result of this size. */
  notePart(slot: number, group: number, bytes: number): void {
    while (this.#partsRun.length <= group) this.#partsRun.push(-1);
    this.#partsRun[group] = Math.max(this.#partsRun[group]!, slot);
    this.#addPartBytes(slot, bytes);
  }

  #addPartBytes(slot: number, bytes: number): void {
    this.#partBytes ??= new Map();
    this.#partBytes.set(slot, (this.#partBytes.get(slot) ?? 0) + bytes);
    this.keptBytes += bytes;
  }

  get partBytes(): number {
    return [...(this.#partBytes?.values() ?? [])].reduce((sum, bytes) => sum + bytes, 0);
  }

  dropParts(slot: number): void {
    this.keptBytes -= this.#partBytes?.get(slot) ?? 0;
    this.#partBytes?.delete(slot);
  }

  push(seq: number, command: number, flags: number, since: number): number {
    if (this.tail - this.head === this.seq.length) this.#grow();
    const slot = this.tail++;
    const at = slot & (this.seq.length - 1);
    this.seq[at] = seq;
    this.command[at] = command;
    this.possibleWrites += WRITES[command]!;
    this.flags[at] = flags;
    this.since[at] = since;
    this.state[at] = SLOT.PENDING;
    this.isSent[at] = 0;
    this.group[at] = 0;
    this.staleMs[at] = 0;
    return slot;
  }

  /** Row `row` of `lane` answers `slot`. False: it is answered already, or gone. */
  complete(slot: number, lane: ResultLane, row: number): boolean {
    const at = slot & (this.seq.length - 1);
    if (slot < this.head || slot >= this.tail || this.state[at] !== SLOT.PENDING) return false;
    this.state[at] = SLOT.RESULT;
    this.lane[at] = lane;
    this.row[at] = row;
    return true;
  }

  setFailure(slot: number, failure: WireFailure): void {
    const at = this.at(slot);
    this.state[at] = SLOT.FAILED;
    this.failure[at] = failure;
    const isRefused = errorRow(failure.code).outcome === 'not-applied';
    if (isRefused) this.possibleWrites -= WRITES[this.command[at]!]!;
    this.dropParts(slot);
  }

  setRedirect(slot: number, leader: NodeId): void {
    const at = this.at(slot);
    this.state[at] = SLOT.REDIRECT;
    this.row[at] = leader;
  }

  /** `bytes`: what the unfinished reply holds so far. */
  setBuilding(slot: number, bytes: number): void {
    this.state[this.at(slot)] = SLOT.BUILDING;
    this.dropParts(slot);
    this.#addPartBytes(slot, bytes);
  }

  setKept(slot: number, frame: Uint8Array): void {
    const at = this.at(slot);
    this.state[at] = SLOT.KEPT;
    this.kept[at] = frame;
    this.keptBytes += frame.length;
    this.lane[at] = null;
  }

  /** Frees the reply in row `at` after it was written. */
  release(at: number): void {
    const isResult = this.state[at] === SLOT.RESULT;
    this.state[at] = SLOT.GONE;
    // A result refers only to a lane, and lanes outlive every connection.
    if (isResult) return;
    this.lane[at] = null;
    this.keptBytes -= this.kept[at]?.length ?? 0;
    this.kept[at] = null;
    this.failure[at] = null;
    this.reply[at] = null;
  }

  #grow(): void {
    const size = this.seq.length * 2;
    const moved = <Column extends { [row: number]: unknown; length: number }>(
      from: Column,
      to: Column,
    ): Column => {
      for (let slot = this.head; slot < this.tail; slot++)
        to[slot & (size - 1)] = from[slot & (from.length - 1)];
      return to;
    };
    this.seq = moved(this.seq, new Uint32Array(size));
    this.command = moved(this.command, new Uint8Array(size));
    this.flags = moved(this.flags, new Uint8Array(size));
    this.state = moved(this.state, new Uint8Array(size));
    this.isSent = moved(this.isSent, new Uint8Array(size));
    this.group = moved(this.group, new Uint16Array(size));
    this.staleMs = moved(this.staleMs, new Uint32Array(size));
    this.since = moved(this.since, new Float64Array(size));
    this.row = moved(this.row, new Uint32Array(size));
    this.tag = moved(this.tag, new Uint16Array(size));
    this.lane = moved(this.lane, new Array(size).fill(null));
    this.kept = moved(this.kept, new Array(size).fill(null));
    this.failure = moved(this.failure, new Array(size).fill(null));
    this.reply = moved(this.reply, new Array(size).fill(null));
    this.trace = moved(this.trace, new Array(size).fill(null));
  }
}
