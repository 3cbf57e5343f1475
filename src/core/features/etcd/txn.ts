/**
 * Runs a Range, Put, DeleteRange or Txn in three passes, so that an error changes nothing.
 *
 *   decide all conditions, on the state before → check leases, revisions and sizes → run in order
 *
 * A range in a Txn sees the writes before it.
 */

import { compareBytes } from '../../../base/bytes.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { judgeGrowth } from '../../engine/quota/ceilings.ts';
import { ETCD_ERROR, type EtcdError } from '../../etcd/errors.ts';
import {
  COMPARE_RESULT,
  COMPARE_TARGET,
  type Compare,
  type DeleteRange,
  KIND,
  type Operation,
  type Put,
  type Txn,
} from '../../etcd/requests.ts';
import { STATUS } from '../../types.ts';
import { deleteKey, putKey, storedBytesOf } from './changes.ts';
import { makeRoom } from './compaction.ts';
import { LIST } from './names.ts';
import { answerRange, errorOfRange } from './range.ts';
import { isReplyTooLarge, returnsKeys } from './reply-size.ts';
import type { EtcdSpace } from './space.ts';
import type { Version } from './version.ts';
import { isDue, type Run, walkKeys } from './walk.ts';

const PUT_PREVIOUS = 2;
const DELETE_RESPONSE = { DELETED: 2, PREVIOUS: 3 } as const;
const TXN_RESPONSE = { SUCCEEDED: 2, RESPONSES: 3 } as const;

interface Plan {
  /** Whether each Txn on the way succeeds, in the order in which they run. */
  readonly outcomes: boolean[];
  /** The operations that will run, without the Txns. */
  readonly chosen: Operation[];
}

/** Writes the fields of the response. */
export function* runOperation(run: Run, operation: Operation): Job<EtcdError | null> {
  const plan: Plan = { outcomes: [], chosen: [] };
  if (operation.kind === KIND.TXN) yield* decide(run, operation, plan);
  else plan.chosen.push(operation);
  let error = errorIn(run, plan.chosen);
  const isMeasured = error === null && needsMeasuring(run.space, plan.chosen);
  if (isMeasured && (yield* isReplyTooLarge(run, plan.chosen, plan.outcomes.length))) {
    return ETCD_ERROR.WRITE_REPLY_TOO_LARGE;
  }
  const growth = error === null ? growthOf(run.space, plan.chosen) : 0;
  // These values never leave memory.
  const isBounded = growth > 0 && run.space.state.ceilings.current !== null;
  if (isBounded && judgeGrowth(run.space.state, { logical: 0, pinned: growth }) !== STATUS.OK)
    return ETCD_ERROR.NO_SPACE;
  if (growth > 0 && growth > run.space.roomBytes) {
    // Making room may compact a revision that a range names.
    error = (yield* makeRoom(run.space, growth)) ? errorIn(run, plan.chosen) : ETCD_ERROR.NO_SPACE;
  }
  if (error === null) yield* perform(run, operation, plan.outcomes.reverse());
  return error;
}

const isChange = ({ kind }: Operation): boolean => kind !== KIND.RANGE;

/** Operations that only read can still be refused after they have run. */
const needsMeasuring = ({ state }: EtcdSpace, chosen: readonly Operation[]): boolean =>
  state.settings!.featureLevel >= SINCE.measuredEtcdReplies &&
  chosen.some(returnsKeys) &&
  chosen.some(isChange);

function* decide(run: Run, txn: Txn, plan: Plan): Job {
  let succeeds = true;
  for (let at = 0; succeeds && at < txn.compares.length; at++) {
    succeeds = yield* holds(run, txn.compares[at]!);
    if (isDue(run)) yield;
  }
  plan.outcomes.push(succeeds);
  for (const operation of succeeds ? txn.success : txn.failure) {
    if (operation.kind === KIND.TXN) yield* decide(run, operation, plan);
    else plan.chosen.push(operation);
  }
}

/**
 * Whether the condition holds for every key of its range. Without keys, numbers are 0 and no value
 * matches.
 */
function* holds(run: Run, compare: Compare): Job<boolean> {
  let hasKeys = false;
  const holdsForAll = yield* walkKeys(run, compare, run.present, (version) => {
    hasKeys = true;
    run.space.budget.spent += compare.value.length;
    return matches(compare, orderOf(compare, version));
  });
  if (hasKeys) return holdsForAll;
  return compare.target !== COMPARE_TARGET.VALUE && matches(compare, orderOf(compare, null));
}

/** The sign of the stored field minus the operand. */
function orderOf({ target, number, value, lease }: Compare, version: Version | null): number {
  switch (target) {
    case COMPARE_TARGET.VERSION:
      return (version?.count ?? 0) - number;
    case COMPARE_TARGET.CREATE:
      return (version?.create ?? 0) - number;
    case COMPARE_TARGET.MOD:
      return (version?.mod ?? 0) - number;
    case COMPARE_TARGET.VALUE:
      return compareBytes(version!.value(), value);
    case COMPARE_TARGET.LEASE:
      return Number((version?.lease() ?? 0n) - lease);
    default:
      return 0;
  }
}

function matches({ result }: Compare, order: number): boolean {
  if (result === COMPARE_RESULT.EQUAL) return order === 0;
  if (result === COMPARE_RESULT.NOT_EQUAL) return order !== 0;
  if (result === COMPARE_RESULT.GREATER) return order > 0;
  return result !== COMPARE_RESULT.LESS || order < 0;
}

function errorIn(run: Run, chosen: readonly Operation[]): EtcdError | null {
  let error: EtcdError | null = null;
  for (const operation of chosen) {
    if (operation.kind === KIND.PUT) error ??= errorOfPut(run.space, operation);
    if (operation.kind !== KIND.RANGE) continue;
    error ??= errorOfRange(run, operation);
    if (operation.revision > 0) run.oldest = Math.min(run.oldest, operation.revision);
  }
  return error;
}

function errorOfPut({ records, version }: EtcdSpace, put: Put): EtcdError | null {
  if (put.lease !== 0n && !records.locateLease(put.lease)) return ETCD_ERROR.LEASE_NOT_FOUND;
  const needsKey = put.keepsValue || put.keepsLease;
  return needsKey && !version.find(put.key) ? ETCD_ERROR.KEY_NOT_FOUND : null;
}

/** A delete counts nothing, so that a full store can be emptied. */
function growthOf(space: EtcdSpace, chosen: readonly Operation[]): number {
  let growth = 0;
  for (const put of chosen) if (put.kind === KIND.PUT) growth += storedBytesOf(space, put);
  return growth;
}

/** Runs one operation. `outcomes` is a stack of the Txns' decisions, with the next one last. */
function* perform(run: Run, operation: Operation, outcomes: boolean[]): Job {
  const { space, reply } = run;
  if (operation.kind === KIND.PUT) {
    const existed = putKey(space, operation);
    if (existed && operation.wantsPrevious) reply.addVersion(PUT_PREVIOUS, space.version);
  } else if (operation.kind === KIND.DELETE_RANGE) yield* deleteRange(run, operation);
  else if (operation.kind === KIND.TXN) yield* performBranch(run, operation, outcomes);
  else if (!reply.isOver) yield* answerRange(run, operation);
  if (space.position > 0) run.present = space.newest;
}

function* performBranch(run: Run, txn: Txn, outcomes: boolean[]): Job {
  const { reply } = run;
  const succeeds = outcomes.pop()!;
  reply.writer.bool(TXN_RESPONSE.SUCCEEDED, succeeds);
  for (const operation of succeeds ? txn.success : txn.failure) {
    if (isDue(run)) yield;
    const outer = reply.begin(TXN_RESPONSE.RESPONSES);
    const inner = reply.begin(operation.kind);
    yield* perform(run, operation, outcomes);
    reply.addHeader(operation.kind === KIND.TXN ? 0 : run.present);
    reply.end(inner);
    reply.end(outer);
  }
}

function* deleteRange(run: Run, range: DeleteRange): Job {
  const { space, reply } = run;
  const { names, version } = space;
  const isSingle = range.end.length === 0;
  const count = isSingle ? Number(version.find(range.key)) : names.seekRange(LIST.LIVE, range);
  const rank = isSingle || count === 0 ? 0 : names.rank;
  reply.writer.int(DELETE_RESPONSE.DELETED, count);
  for (let left = count; left > 0; left--) {
    if (!isSingle && names.seek(rank)) version.loadNewest(names.keyAfter(1));
    deleteKey(space, version.key());
    if (range.wantsPrevious) reply.addVersion(DELETE_RESPONSE.PREVIOUS, version);
    if (left > 1 && isDue(run)) yield;
  }
}
