/**
 * Decides when a lone read becomes a streamed one (ADR 0133).
 *
 * Every read begins the ordinary way, so a short one pays for no moment. No write runs until it has ended.
 * So a read whose reply outgrows a bound can be dropped, and begin again on a moment of the same state.
 */
import type { Job } from '../budget/job.ts';
import { newCommandView, readCommand } from '../command.ts';
import { encodeCommandList } from '../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../commands/result-reader.ts';
import { StreamedRead } from '../engine/moments/streamed-read.ts';
import type { ReadBatch, StoreState } from '../engine/state.ts';
import { PHASE } from '../engine/transactions/progress.ts';
import type { ResultLane } from '../results.ts';
import { OPERATION, STATUS } from '../types.ts';
import { dropRequest } from './interruptions.ts';
import { releaseKey } from './shortcuts/held-key.ts';

/** A read that has paused is dropped with so many bytes of its reply, or with `piece-threshold` if that is less. */
const PAUSED_BYTES_MAX = 1024 * 1024;
const MINUS = 0x2d;

/**
 * The marked read at `at` has paused, or has pushed a result that is long or too large. Returns the job that
 * pushes its result as a streamed read instead. Null: nothing has changed.
 */
export function streamIfLong(
  state: StoreState,
  batch: ReadBatch,
  at: number,
  lane: ResultLane,
): Job | null {
  const { call, rows, progress, list } = state.scratch.transaction;
  const { bytes } = batch;
  const head = newCommandView();
  readCommand(bytes, at, batch.used, head);
  const isGet = head.operation === OPERATION.GET;
  const isPaused = progress.phase !== PHASE.IDLE;
  const pausedBytesMax = Math.min(PAUSED_BYTES_MAX, state.settings!.named.pieceThreshold);
  const isLong = isPaused ? call.out.mark + rows.used > pausedBytesMax : isLongResult(lane, isGet);
  if (!isLong || state.moments.adopt === null) return null;
  const isLone =
    head.operation === OPERATION.READ_COMMANDS && list.commands + list.conditions === 1;
  if (!isGet && !(isLone && progress.command?.streams?.(list.args) === true)) return null;
  if (state.moments.isFull) {
    // A read that cannot end in one piece is refused as OVERLOADED.
    const row = lane.count - 1;
    if (!isPaused && lane.status[row] !== STATUS.VALUE) lane.drop(row, STATUS.RESULTS_FULL);
    return null;
  }
  if (isPaused) dropRequest(state);
  else lane.pop();
  releaseKey(state);
  const { database, keyAt, valueAt, valueBytes } = head;
  const payload = isGet
    ? encodeCommandList([{ words: ['GET', bytes.subarray(keyAt, valueAt)], database }])
    : bytes.slice(valueAt, valueAt + valueBytes);
  return new StreamedRead(state, payload).open(lane);
}

const isTooLarge = (status: number): boolean =>
  status === STATUS.TRANSACTION_TOO_LARGE || status === STATUS.VALUE_TOO_LARGE;

function isLongResult(lane: ResultLane, isGet: boolean): boolean {
  const row = lane.count - 1;
  if (lane.status[row] !== STATUS.VALUE) return isTooLarge(lane.status[row]!);
  return isGet || lane.isShort(row) || lane.value(row)[RESULT_HEAD_BYTES] !== MINUS;
}
