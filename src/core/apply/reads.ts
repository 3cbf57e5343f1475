/**
 * The read commands. They change nothing, so any replica can run them at any time.
 *
 * 1. A key that has expired in log time is absent, even before its removal. A read that meets a key
 *    whose deadline lies between log time and the read's arrival is EXPIRY_PENDING.
 * 2. GET returns VALUE with the record's revision, NOT_FOUND, WRONG_TYPE, or VALUE_TOO_LARGE above 8 MiB.
 * 3. READ is a transaction without writes (transactions/run.ts), and READ_COMMANDS its twin with
 *    words (transactions/words.ts).
 * 4. A long read may be POSTPONED (`Postponed` in engine/roles.ts).
 *    One whose reply outgrows a bound may begin again as STREAMED (streaming.ts).
 * 5. A read that meets a damaged value pauses and starts again, or fails (interruptions.ts).
 *
 * An invalid read is MALFORMED.
 */

import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import { SINCE } from '../capabilities.ts';
import {
  COMMAND_FLAG,
  type CommandView,
  LABEL_BYTES,
  MAY_STREAM_AT,
  readCommand,
  sizeAt,
} from '../command.ts';
import { TYPE } from '../commands/collection.ts';
import { hasCapability, hasLeaseClock, select } from '../engine/databases.ts';
import type { Paused, ReadBatch, ReadTimes, StoreOut, StoreState } from '../engine/state.ts';
import { addFirstKey } from '../engine/table/first-key.ts';
import { LOOK_AHEAD_KEYS } from '../engine/table/look-ahead.ts';
import { prefetchKeys } from '../engine/table/prefetch.ts';
import { hasPassed, readRecord } from '../engine/table/record.ts';
import { endDraft } from '../engine/transactions/commit.ts';
import { endBatch } from '../engine/transactions/context.ts';
import { PHASE } from '../engine/transactions/progress.ts';
import { beginTransaction, runTransaction } from '../engine/transactions/run.ts';
import { resumeTransaction } from '../engine/transactions/words.ts';
import type { ResultLane } from '../results.ts';
import { DATABASES, KEY_BYTES_MAX, OPERATION, STATUS } from '../types.ts';
import { interrupt } from './interruptions.ts';
import { pushLongString } from './native-writes.ts';
import { runRequest } from './shortcuts/entrance.ts';
import { releaseKey } from './shortcuts/held-key.ts';
import { mgetWords, tryMget } from './shortcuts/mget.ts';
import { streamIfLong } from './streaming.ts';

const NONE = new Uint8Array(0);

/** Goes through a batch once, in order. Its methods return false if they stop at the budget. */
export class ReadCursor implements Paused {
  readonly isBetweenCommands = false;
  readonly #batch: ReadBatch;
  #next = 0;
  #at = 0;
  /** The read before `#next` has begun at this offset, and has not ended. Between steps, it is a transaction that has paused. */
  #isInRead = false;
  #begunAt = 0;
  /** The running read is becoming a streamed one. */
  #opening: Job | null = null;

  constructor(batch: ReadBatch) {
    this.#batch = batch;
  }

  /** Answers, from the current state, the reads that follow at most `ordinal` commands. */
  answerThrough(state: StoreState, ordinal: number, lane: ResultLane): boolean {
    const { count, ordinals } = this.#batch;
    for (const { limit } = state.budget; ;) {
      try {
        if (this.#isInRead && !this.#resume(state, lane)) return false;
        while (this.#next < count && ordinals[this.#next]! <= ordinal) {
          if (state.budget.isSpent || !this.#answerNext(state, lane)) return false;
        }
        return true;
      } catch (error) {
        if (!this.#fail(state, error, lane, limit)) return false;
      }
    }
  }

  /** Rule 5. True: the running read has failed, and the next one may follow. */
  #fail(state: StoreState, error: unknown, lane: ResultLane, limit: number): boolean {
    const hasFailed = interrupt(state, error, lane, { isRead: true, limit });
    if (this.#isInRead) [this.#next, this.#at] = [this.#next - 1, this.#begunAt];
    this.#isInRead = false;
    if (hasFailed) this.#at += sizeAt(this.#batch.bytes, this.#at);
    if (hasFailed) this.#next++;
    return hasFailed;
  }

  resume(state: StoreState, out: StoreOut): void {
    continueReads(state, this, out.reads);
  }

  answerAll(state: StoreState, lane: ResultLane): boolean {
    const { limit } = state.budget;
    let isGoing = true;
    while (isGoing && (this.#isInRead || this.#next < this.#batch.count)) {
      try {
        if (!this.#isInRead) isGoing = this.#answerSome(state, lane);
        else if (!this.#resume(state, lane)) return false;
      } catch (error) {
        isGoing = this.#fail(state, error, lane, limit);
      }
    }
    releaseKey(state);
    state.table.ahead.reset();
    endBatch(state);
    return isGoing;
  }

  #answerSome(state: StoreState, lane: ResultLane): boolean {
    const { table, budget } = state;
    const isOpen = !state.fence.isRestoring;
    const found = this.#lookAhead(state);
    const { directBytes, mgetKeys } = table.ahead;
    for (let row = 0; row < found; row += mgetKeys[row] || 1) {
      if (budget.isSpent) return false;
      if (isOpen && directBytes[row] !== 0 && this.#answerDirectly(state, row, lane)) {
        this.#next++;
        this.#at += directBytes[row]!;
      } else if (!this.#answerNext(state, lane)) return false;
    }
    // The next read is malformed, so those after it cannot be decoded either.
    return found > 0 || this.#answerNext(state, lane);
  }

  /** Prefetches the keys of the next reads, up to the first undecodable one. Returns their count. */
  #lookAhead(state: StoreState): number {
    const { table, scratch } = state;
    const { bytes, used, count } = this.#batch;
    const { ahead } = table;
    const { read } = scratch;
    const { list } = scratch.transaction;
    ahead.begin(bytes);
    let at = this.#at;
    for (let next = this.#next; next < count && !ahead.isFull; next++) {
      if (!readCommand(bytes, at, used, read)) break;
      const row = ahead.count;
      const words = mgetWords(state, bytes, read);
      const keys = words === null ? 0 : words.count - 1;
      if (row + keys > LOOK_AHEAD_KEYS) break;
      ahead.directBytes[row] =
        keys > 0 || (isValidGet(read) && read.database === 0) ? read.size : 0;
      ahead.mgetKeys[row] = keys;
      if (words === null) addFirstKey(ahead, bytes, read);
      else ahead.addMget(words, list.isResp3);
      at += read.size;
    }
    prefetchKeys(table, bytes, false);
    return ahead.count;
  }

  /** Answers a GET or MGET whose keys were prefetched. False: it has done nothing. */
  #answerDirectly(state: StoreState, row: number, lane: ResultLane): boolean {
    const { table } = state;
    if (table.ahead.mgetKeys[row] !== 0) return tryMget(state, this.#batch.bytes, row, lane);
    const isLocated = table.findRow(this.#batch.bytes, row);
    if (state.hooks.uses !== null && isLocated) state.hooks.uses.readAhead(table, row);
    if (!pushRecord(state, isLocated, lane, true)) return false;
    state.budget.spent += WORK.KEY + (isLocated ? state.scratch.record.valueBytes : 0);
    return true;
  }

  #answerNext(state: StoreState, lane: ResultLane): boolean {
    const { bytes, used } = this.#batch;
    const { read } = state.scratch;
    this.#next++;
    if (!readCommand(bytes, this.#at, used, read)) {
      this.#at = used;
      lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
      return true;
    }
    this.#isInRead = true;
    this.#begunAt = this.#at;
    this.#at += read.size;
    state.budget.spent += read.size;
    answer(state, bytes, lane);
    return this.#hasEnded(state, lane);
  }

  #resume(state: StoreState, lane: ResultLane): boolean {
    const { postponed } = state.hooks;
    if (this.#opening !== null) return this.#open();
    if (postponed === null || postponed.running === null) resumeTransaction(state, lane);
    else postponed.resume(lane);
    return this.#hasEnded(state, lane);
  }

  #hasEnded(state: StoreState, lane: ResultLane): boolean {
    const { scratch, budget, hooks, settings } = state;
    const isInAttempt = hooks.postponed !== null && hooks.postponed.running !== null;
    this.#isInRead = isInAttempt || scratch.transaction.progress.phase !== PHASE.IDLE;
    const bytes = this.#isInRead ? 0 : lane.valueBytes[lane.count - 1]!;
    if (!this.#isInRead) budget.spent += WORK.KEY + bytes;
    const isShort =
      !this.#isInRead &&
      lane.status[lane.count - 1]! < STATUS.VALUE_TOO_LARGE &&
      (bytes === 0 || bytes <= settings!.named.pieceThreshold);
    if (isShort || this.#batch.bytes[this.#begunAt + MAY_STREAM_AT] === 0) return !this.#isInRead;
    this.#opening = streamIfLong(state, this.#batch, this.#begunAt, lane);
    return this.#opening === null ? !this.#isInRead : this.#open();
  }

  #open(): boolean {
    this.#isInRead = this.#opening!.next().done !== true;
    if (!this.#isInRead) this.#opening = null;
    return !this.#isInRead;
  }
}

/** Starts reads between entries. */
export function beginReads(
  state: StoreState,
  batch: ReadBatch,
  times: ReadTimes,
  lane: ResultLane,
): void {
  const { transaction } = state.scratch;
  transaction.logTime = Math.max(state.logTime, times.logTime);
  transaction.now = Math.max(transaction.logTime, times.stampNow);
  transaction.sentAt = times.sentAt;
  state.hooks.batchBegins?.(state);
  if (hasLeaseClock(state)) {
    const now = Math.max(transaction.now, times.sentAt);
    state.leaseClock.lookAhead({ logTime: state.logTime, now }, times.term > state.appliedTerm);
  }
  if (state.fence.holdsExpiry) {
    transaction.logTime = 0;
    transaction.sentAt = 0;
  }
  continueReads(state, new ReadCursor(batch), lane);
}

function continueReads(state: StoreState, cursor: ReadCursor, lane: ResultLane): void {
  state.paused = cursor.answerAll(state, lane) ? null : cursor;
}

/** Answers the read in `scratch.read`. */
function answer(state: StoreState, bytes: Uint8Array, lane: ResultLane): void {
  const { read } = state.scratch;
  const hasPayload = read.flags === 0 && read.keyBytes === 0;
  const database = read.database !== 0 && hasCapability(state, SINCE.databases) ? read.database : 0;
  const isInDatabase = isValidGet(read) || (read.operation === OPERATION.READ && hasPayload);
  if (isInDatabase && state.fence.isRestoring) lane.push(STATUS.RESTORING, 0, NONE, 0, 0);
  else if (isInDatabase && database < DATABASES) {
    select(state, database);
    if (read.operation === OPERATION.GET) get(state, bytes, lane);
    else {
      releaseKey(state);
      runTransaction(state, bytes, read, lane);
    }
    select(state, 0);
  } else if (
    read.operation === OPERATION.READ_COMMANDS &&
    hasPayload &&
    hasCapability(state, SINCE.commandWords)
  ) {
    runRequest(state, bytes, read, lane);
  } else if (mayPostpone(read) && hasCapability(state, SINCE.search)) {
    releaseKey(state);
    state.hooks.postponed!.attempt(bytes, read, lane);
  } else {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
  }
}

const mayPostpone = ({ operation, flags, keyBytes }: CommandView): boolean =>
  operation === OPERATION.READ_COMMANDS &&
  (flags & ~COMMAND_FLAG.REPEATED) === COMMAND_FLAG.MAY_POSTPONE &&
  keyBytes === LABEL_BYTES;

const isValidGet = ({ operation, flags, keyBytes, valueBytes }: CommandView): boolean =>
  operation === OPERATION.GET && flags === 0 && keyBytes <= KEY_BYTES_MAX && valueBytes === 0;

/** Whether a record was located and has not expired. Decodes it into `scratch.record`. */
function readIfLive({ table, slab, scratch }: StoreState, isLocated: boolean): boolean {
  if (!isLocated) return false;
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), scratch.record);
  return !hasPassed(table.leaseClock.deadlineOf(scratch.record), scratch.transaction.logTime);
}

function get(state: StoreState, bytes: Uint8Array, lane: ResultLane): void {
  const { keyAt, keyBytes } = state.scratch.read;
  const { table } = state;
  const { uses } = state.hooks;
  const isLocated = table.locate(bytes, keyAt, keyAt + keyBytes);
  if (uses !== null && isLocated) uses.read(table.database, table.hashHigh | 0);
  pushRecord(state, isLocated, lane);
}

/** False: it has pushed nothing, because `isDirect` leaves a typed record to the general way, which may stream it. */
function pushRecord(
  state: StoreState,
  isLocated: boolean,
  lane: ResultLane,
  isDirect = false,
): boolean {
  const { record, transaction } = state.scratch;
  if (readIfLive(state, isLocated)) {
    const isDue = hasPassed(state.leaseClock.deadlineOf(record), transaction.sentAt);
    if (isDue) lane.push(STATUS.EXPIRY_PENDING, 0, NONE, 0, 0);
    else if (record.isTyped && isDirect) return false;
    else if (record.isTyped) pushTyped(state, lane);
    else lane.push(STATUS.VALUE, record.revision, record.bytes, record.valueAt, record.valueBytes);
  } else {
    lane.push(STATUS.NOT_FOUND, 0, NONE, 0, 0);
  }
  return true;
}

/** Answers the GET of the typed record in `scratch.record`. Only a draft can read blocks. */
function pushTyped(state: StoreState, lane: ResultLane): void {
  const { record, transaction } = state.scratch;
  const { draft, progress } = transaction;
  if (record.bytes[record.valueAt] !== TYPE.LONG_STRING) {
    lane.push(STATUS.WRONG_TYPE, 0, NONE, 0, 0);
    return;
  }
  const name = record.bytes.slice(record.keyAt, record.keyAt + record.keyBytes);
  releaseKey(state);
  beginTransaction(state, false);
  pushLongString(state, STATUS.VALUE, draft.find(name, 0, name.length, draft.database), lane);
  progress.phase = PHASE.IDLE;
  endDraft(transaction, lane);
}
