/**
 * Finds out before a write whether its response fits, so that a refusal changes nothing (level 6).
 *
 * It measures each operation on the state before the request, without the keys that earlier operations
 * change. Each earlier put in its range then counts in full. So the sum is never too low.
 */
import { equalBytes } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import {
  type DeleteRange,
  isInRange,
  KIND,
  type Operation,
  type Put,
  type Range,
  TXN_PARTS_MAX,
} from '../../etcd/requests.ts';
import { storedBytesOf } from './changes.ts';
import { answerRange, CANDIDATE_BYTES, passesFilters } from './range.ts';
import { Reply, WRITE_REPLY_BYTES_MAX } from './reply.ts';
import type { Version } from './version.ts';
import { isDue, type Run, walkKeys } from './walk.ts';

/** An upper bound on the response to one operation or Txn, without its keys. */
const PART_BYTES = 64;
/** The most that a KeyValue's tag and length take. */
const FIELD_BYTES = 5;
/** This limit leaves room for the request's own puts among the candidates of a sorted range. */
export const MEASURED_REPLY_BYTES_MAX = WRITE_REPLY_BYTES_MAX + TXN_PARTS_MAX * CANDIDATE_BYTES;

type Change = Put | DeleteRange;

export const returnsKeys = (operation: Operation): boolean =>
  operation.kind === KIND.RANGE || (operation.kind !== KIND.TXN && operation.wantsPrevious);

/** `chosen` are the operations that will run, in `txns` transactions. The run's reply must be empty. */
export function* isReplyTooLarge(
  run: Run,
  chosen: readonly Operation[],
  txns: number,
): Job<boolean> {
  const { version } = run.space;
  const earlier: Change[] = [];
  let bytes = PART_BYTES * (chosen.length + txns);
  for (const operation of chosen) {
    if (operation.kind === KIND.TXN) continue;
    if (operation.kind !== KIND.PUT && returnsKeys(operation)) {
      const isOld = operation.kind === KIND.RANGE && operation.revision > 0;
      bytes += yield* bytesInRange(run, operation, isOld ? [] : earlier);
    } else if (returnsKeys(operation) && version.find(operation.key)) bytes += bytesOf(version);
    if (bytes > WRITE_REPLY_BYTES_MAX) return true;
    if (operation.kind !== KIND.RANGE) earlier.push(operation);
    if (isDue(run)) yield;
  }
  return false;
}

const bytesOf = ({ at, end }: Version): number => FIELD_BYTES + end - at;

const changes = (change: Change, key: Uint8Array): boolean =>
  change.kind === KIND.PUT ? equalBytes(key, change.key) : isInRange(key, change);

function* bytesInRange(
  run: Run,
  range: Range | DeleteRange,
  earlier: readonly Change[],
): Job<number> {
  if (range.kind === KIND.RANGE && range.isCountOnly) return 0;
  const { space } = run;
  const isUnchanged = (version: Version): boolean => {
    const key = version.key();
    space.budget.spent += earlier.length * (WORK.CELL + key.length);
    return !earlier.some((change) => changes(change, key));
  };
  let bytes = 0;
  for (const change of earlier) {
    space.budget.spent += WORK.CELL + change.key.length;
    if (change.kind === KIND.PUT && isInRange(change.key, range))
      bytes += storedBytesOf(space, change);
  }
  if (range.kind === KIND.DELETE_RANGE) {
    yield* walkKeys(run, range, run.present, (version) => {
      if (isUnchanged(version)) bytes += bytesOf(version);
      return bytes <= WRITE_REPLY_BYTES_MAX;
    });
    return bytes;
  }
  const reply = new Reply(space, WRITE_REPLY_BYTES_MAX);
  yield* answerRange({ ...run, reply }, range, (it) => passesFilters(it, range) && isUnchanged(it));
  bytes += reply.isOver ? WRITE_REPLY_BYTES_MAX : reply.bytes;
  // All replies share one writer.
  reply.giveUp();
  return bytes;
}
