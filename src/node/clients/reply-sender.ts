/**
 * Decides which replies of a connection a flush sends, and which must wait.
 *
 * 1. Replies are sent in request order, unless HELLO negotiated completion order.
 * 2. A refusal that a Redis client would retry may wait until the client is silent (retry-words.ts).
 * 3. Once a flush has sent several megabytes to a Redis client, its other replies wait for a later turn.
 *    Copying them all at once could delay the heartbeats.
 * 4. The reply to a long EXEC waits until it is built (exec-builder.ts).
 * 5. A report or a slow command ends its connection's part of a turn, so a pipeline of them would take a
 *    system call for each reply. While the next turn can parse more of that pipeline, a few small replies
 *    are *corked*: they wait for the next ones. The first flush without a new reply sends them.
 */
import type { Millis } from '../../base/units.ts';
import { isRetriedByClients } from '../../core/commands/failures.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import { isResumable } from '../../core/protocol/state.ts';
import { FEATURE } from '../../core/protocol/wire.ts';
import type { Connection } from './connection.ts';
import { ExecBuilder } from './exec-builder.ts';
import type { Intake } from './intake.ts';
import type { ReplyWriter } from './reply-writer.ts';
import { hasUnseenInput, lastPossibleWrite, SILENCE_MS } from './retry-words.ts';
import { SLOT } from './slots.ts';

/** Rule 3 applies from this many bytes. */
const FLUSH_BYTES_MAX = 8 * 1024 * 1024;
/** Replies that were corked so long ago are not corked again. */
const CORK_MS = 2;

export class ReplySender {
  /** The earliest time at which a postponed connection may go on. */
  deadline = Number.POSITIVE_INFINITY;
  /** The connections whose next reply waits because of rules 2 to 5. */
  readonly #postponed = new Set<Connection>();
  readonly #builder = new ExecBuilder();
  readonly #writer: ReplyWriter;
  readonly #intake: Intake;

  constructor(writer: ReplyWriter, intake: Intake) {
    this.#writer = writer;
    this.#intake = intake;
  }

  /** The work spent so far on building EXECs. It grows while a long one advances. */
  get execWork(): number {
    return this.#builder.work;
  }

  /** Sends the replies that may go, and keeps a copy of those that must wait. */
  send(connection: Connection, now: Millis): void {
    const { slots, protocol } = connection;
    const isAnyOrder = (protocol.features & FEATURE.COMPLETION_ORDER) !== 0;
    const { corked } = connection;
    const { head } = slots;
    if (corked === null) connection.corkedAt = now;
    else this.#writer.uncork(corked);
    connection.corked = null;
    let isInOrder = true;
    let lastWrite: number | null = null;
    for (let slot = slots.head; slot < slots.tail; slot++) {
      if (this.#writer.sentBytes >= FLUSH_BYTES_MAX && this.#postponeRest(connection, now)) break;
      const state = slots.state[slots.at(slot)]!;
      if (state === SLOT.FAILED && isInOrder && protocol.resp !== null) {
        lastWrite ??= lastPossibleWrite(slots);
        isInOrder = this.#chooseWord(connection, slot, lastWrite, now);
      }
      if (state === SLOT.PENDING || state >= SLOT.BUILDING) {
        isInOrder = false;
      } else if (state !== SLOT.GONE) {
        if (isInOrder || isAnyOrder) isInOrder = this.#writer.write(connection, slot) && isInOrder;
        else if (state === SLOT.RESULT) this.#writer.keep(connection, slot);
      }
      if (isInOrder) slots.head = slot + 1;
    }
    const isContinued = protocol.backlog.length > 0 && slots.head > head;
    if (isContinued && this.#mayCork(connection, now)) connection.corked = this.#writer.cork();
    if (connection.corked === null) this.#writer.flush(connection.id);
    else this.#postpone(connection, now + 1);
    if (protocol.resp?.longExec) this.#awaitExec(connection, now);
  }

  /** Rule 5. The proof that a popped element has arrived counts on its reply having left. */
  #mayCork({ slots, protocol, isClosing, receipts, corkedAt }: Connection, now: Millis): boolean {
    if (slots.pending > 0 || protocol.resp === null || !isResumable(protocol)) return false;
    return now < corkedAt + CORK_MS && receipts === null && !isClosing && !this.#intake.isStopping;
  }

  #awaitExec(connection: Connection, now: Millis): void {
    const { slots } = connection;
    if (slots.state[slots.at(slots.head)] !== SLOT.BUILDING) return;
    this.#builder.queue.add(connection);
    this.#postpone(connection, now + 1);
  }

  /** Call it when the connection is closed. */
  forget(connection: Connection): void {
    this.#builder.queue.delete(connection);
  }

  /** Applies rule 3. False: the connection's replies cannot wait for that reason. */
  #postponeRest(connection: Connection, now: Millis): boolean {
    const { slots, protocol } = connection;
    if (protocol.resp === null || this.#intake.isStopping) return false;
    let isBehindPending = false;
    for (let slot = slots.head; slot < slots.tail; slot++) {
      const state = slots.state[slots.at(slot)];
      isBehindPending ||= state === SLOT.PENDING || state === SLOT.STREAMING;
      if (state !== SLOT.RESULT) continue;
      if (isBehindPending) this.#writer.keep(connection, slot);
      else this.#writer.keepBriefly(connection, slot);
    }
    this.#postpone(connection, now + 1);
    return true;
  }

  /** Chooses the first word of a Redis client's refusal. False: the refusal must wait. */
  #chooseWord(connection: Connection, slot: number, lastWrite: number, now: Millis): boolean {
    const { slots } = connection;
    const at = slots.at(slot);
    if (!isRetriedByClients(slots.failure[at]!.code)) return true;
    const runsMore = !this.#intake.isStopping || this.#intake.servesRedis;
    const mayWrite = slot < lastWrite || (runsMore && hasUnseenInput(connection, slot, now));
    if (mayWrite === true) slots.flags[at]! |= RESP_FLAG.WRITES_FOLLOW;
    if (mayWrite !== 'wait') return true;
    this.#postpone(connection, connection.heardAt + SILENCE_MS);
    return false;
  }

  #postpone(connection: Connection, until: number): void {
    this.#postponed.add(connection);
    this.deadline = Math.min(this.deadline, until);
  }

  /** Goes on with the long EXECs, and hands every postponed connection to `resume`. */
  resumePostponed(resume: (connection: Connection) => void): void {
    this.#builder.buildSlice(this.#intake.isStopping);
    for (const connection of this.#postponed) resume(connection);
    this.#postponed.clear();
    this.deadline = Number.POSITIVE_INFINITY;
  }
}
