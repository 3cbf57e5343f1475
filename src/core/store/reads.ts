/**
 * The read commands. They change nothing, so any replica can run them at any time.
 *
 * 1. A key that has expired in log time is absent, even before its removal. A read that meets a key
 *    whose deadline lies between log time and the read's arrival is EXPIRY_PENDING.
 * 2. GET returns VALUE with the record's revision, or NOT_FOUND.
 * 3. READ is a transaction without writes (transactions/run.ts), and READ_COMMANDS its twin with
 *    words (transactions/words.ts).
 *
 * An invalid read is MALFORMED.
 */
import { type CommandView, readCommand } from '../command.ts';
import type { ResultLane } from '../results.ts';
import { DATABASES, KEY_BYTES_MAX, OPERATION, STATUS } from '../types.ts';
import { isAtCommandsLevel, select } from './databases.ts';
import { hasPassed, readRecord } from './record.ts';
import type { ReadBatch, ReadTimes, StoreState } from './state.ts';
import { runTransaction } from './transactions/run.ts';
import { runWords } from './transactions/words.ts';

const NONE = new Uint8Array(0);

/** Goes through a batch once, in order. */
export class ReadCursor {
  readonly #batch: ReadBatch;
  #next = 0;
  #at = 0;

  constructor(batch: ReadBatch) {
    this.#batch = batch;
  }

  /** Answers, from the current state, the reads that follow at most `ordinal` commands. */
  answerThrough(state: StoreState, ordinal: number, lane: ResultLane): void {
    const { count, ordinals } = this.#batch;
    while (this.#next < count && ordinals[this.#next]! <= ordinal) {
      this.#answerNext(state, lane);
    }
  }

  answerAll(state: StoreState, times: ReadTimes, lane: ResultLane): void {
    const { table } = state;
    const { transaction } = state.scratch;
    transaction.logTime = Math.max(state.logTime, times.logTime);
    transaction.now = Math.max(transaction.logTime, times.stampNow);
    transaction.sentAt = times.sentAt;
    while (this.#next < this.#batch.count) {
      const found = this.#lookAhead(state);
      for (let row = 0; row < found; row++) {
        if (table.ahead.getCommandBytes[row] === 0) this.#answerNext(state, lane);
        else this.#answerPrefetchedGet(state, row, lane);
      }
      // The next read is malformed, so those after it cannot be decoded either.
      if (found === 0) this.#answerNext(state, lane);
    }
    table.ahead.reset();
  }

  /** Prefetches the keys of the next reads, up to the first undecodable one. Returns the count. */
  #lookAhead({ table, scratch }: StoreState): number {
    const { bytes, used, count } = this.#batch;
    const { ahead } = table;
    const { read } = scratch;
    ahead.begin(bytes);
    let at = this.#at;
    for (let next = this.#next; next < count && !ahead.isFull; next++) {
      if (!readCommand(bytes, at, used, read)) break;
      ahead.getCommandBytes[ahead.count] = isValidGet(read) && read.database === 0 ? read.size : 0;
      ahead.add(read.keyAt, read.keyAt + read.keyBytes);
      at += read.size;
    }
    table.lookAhead(bytes, false);
    return ahead.count;
  }

  /** Answers the next read, a GET whose key was prefetched. */
  #answerPrefetchedGet(state: StoreState, row: number, lane: ResultLane): void {
    const { table } = state;
    this.#next++;
    this.#at += table.ahead.getCommandBytes[row]!;
    pushRecord(state, table.findRow(this.#batch.bytes, row), lane);
  }

  #answerNext(state: StoreState, lane: ResultLane): void {
    const { bytes, used } = this.#batch;
    const { read } = state.scratch;
    this.#next++;
    if (!readCommand(bytes, this.#at, used, read)) {
      this.#at = used;
      lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
      return;
    }
    this.#at += read.size;
    answer(state, bytes, lane);
  }
}

/** Answers the read in `scratch.read`. */
function answer(state: StoreState, bytes: Uint8Array, lane: ResultLane): void {
  const { read } = state.scratch;
  const hasPayload = read.flags === 0 && read.keyBytes === 0;
  const database = read.database !== 0 && isAtCommandsLevel(state) ? read.database : 0;
  const isInDatabase = isValidGet(read) || (read.operation === OPERATION.READ && hasPayload);
  if (isInDatabase && database < DATABASES) {
    select(state, database);
    if (read.operation === OPERATION.GET) get(state, bytes, lane);
    else runTransaction(state, bytes, read, lane);
    select(state, 0);
  } else if (read.operation === OPERATION.READ_COMMANDS && hasPayload && isAtCommandsLevel(state)) {
    runWords(state, bytes, read, lane);
  } else {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
  }
}

const isValidGet = ({ operation, flags, keyBytes, valueBytes }: CommandView): boolean =>
  operation === OPERATION.GET && flags === 0 && keyBytes <= KEY_BYTES_MAX && valueBytes === 0;

/** Whether a record was located and has not expired. Decodes it into `scratch.record`. */
function readIfLive({ table, slab, scratch }: StoreState, isLocated: boolean): boolean {
  if (!isLocated) return false;
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), scratch.record);
  return !hasPassed(scratch.record.deadline, scratch.transaction.logTime);
}

function get(state: StoreState, bytes: Uint8Array, lane: ResultLane): void {
  const { keyAt, keyBytes } = state.scratch.read;
  pushRecord(state, state.table.locate(bytes, keyAt, keyAt + keyBytes), lane);
}

function pushRecord(state: StoreState, isLocated: boolean, lane: ResultLane): void {
  const { record, transaction } = state.scratch;
  if (readIfLive(state, isLocated)) {
    const isDue = hasPassed(record.deadline, transaction.sentAt);
    if (isDue) lane.push(STATUS.EXPIRY_PENDING, 0, NONE, 0, 0);
    else lane.push(STATUS.VALUE, record.revision, record.bytes, record.valueAt, record.valueBytes);
  } else {
    lane.push(STATUS.NOT_FOUND, 0, NONE, 0, 0);
  }
}
