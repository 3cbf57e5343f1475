/**
 * Applies the commands of OPERATION.ETCD (core/etcd/command.ts), and ends each entry.
 *
 * A request may pause at the budget. Its revision becomes the space's only when it ends.
 */

import { concatBytes } from '../../../base/bytes.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { CommandView } from '../../command.ts';
import type { StoreState } from '../../engine/state.ts';
import { continueOperation } from '../../engine/transactions/run.ts';
import { checkRequest, isWrite, limitsAt } from '../../etcd/checks.ts';
import { APPLY_ERRORS } from '../../etcd/command.ts';
import { ETCD_ERROR, type EtcdError } from '../../etcd/errors.ts';
import { KIND, type Operation, type Request } from '../../etcd/requests.ts';
import type { ResultLane } from '../../results.ts';
import { CATALOG_GROUP, STATUS } from '../../types.ts';
import { compact, sweepSome } from './compaction.ts';
import { expireSome, grant, renew, revoke } from './leases.ts';
import { Reply, WRITE_REPLY_BYTES_MAX } from './reply.ts';
import { MEASURED_REPLY_BYTES_MAX } from './reply-size.ts';
import { etcdShareOf, etcdSpace } from './share.ts';
import type { EtcdSpace } from './space.ts';
import { runOperation } from './txn.ts';
import type { Run } from './walk.ts';

const NONE = new Uint8Array(0);

export function beginEtcdWrite(
  state: StoreState,
  bytes: Uint8Array,
  { valueAt, valueBytes, database }: CommandView,
  lane: ResultLane,
): void {
  const isKnown =
    state.settings!.featureLevel >= SINCE.etcdKeys && state.config.group === CATALOG_GROUP;
  const isWhole = isKnown && database === 0 && valueBytes > 0;
  const end = valueAt + valueBytes;
  const limits = limitsAt(state.settings!.featureLevel);
  const request = isWhole ? checkRequest(bytes[valueAt]!, bytes, limits, valueAt + 1, end) : null;
  if (request === null || 'code' in request || !isWrite(request)) {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
  } else if (state.fence.isRestoring) lane.push(STATUS.RESTORING, 0, NONE, 0, 0);
  else if (etcdShareOf(state).refusesWrites) lane.push(STATUS.READ_ONLY, 0, NONE, 0, 0);
  else {
    state.scratch.transaction.progress.job = applyRequest(etcdSpace(state), request, lane);
    continueOperation(state);
  }
}

function* applyRequest(space: EtcdSpace, request: Request, lane: ResultLane): Job {
  const isMeasured = space.state.settings!.featureLevel >= SINCE.measuredEtcdReplies;
  const reply = new Reply(space, isMeasured ? MEASURED_REPLY_BYTES_MAX : WRITE_REPLY_BYTES_MAX);
  const present = space.revision;
  const run: Run = { space, reply, pauseBytes: Number.MAX_SAFE_INTEGER, present, oldest: present };
  let error = yield* request.kind <= KIND.TXN
    ? runOperation(run, request as Operation)
    : runOther(run, request);
  space.endRevision();
  const { revision } = space;
  const isOver = reply.isOver || reply.bytes > WRITE_REPLY_BYTES_MAX;
  if (isOver && isMeasured && revision === present) error = ETCD_ERROR.WRITE_REPLY_TOO_LARGE;
  if (error !== null) {
    lane.push(STATUS.ETCD_ERROR, revision, Uint8Array.of(APPLY_ERRORS.indexOf(error)), 0, 1);
  } else if (isOver) {
    lane.push(STATUS.APPLIED_RESULT_DROPPED, revision, NONE, 0, 0);
  } else {
    const { bytes: length, parts, writer } = reply;
    if (parts.length > 0) reply.closePart();
    const value = parts.length > 0 ? concatBytes(parts) : writer.bytes;
    lane.push(length === 0 ? STATUS.OK : STATUS.VALUE, revision, value, 0, length);
  }
}

function* runOther(run: Run, request: Request): Job<EtcdError | null> {
  if (request.kind === KIND.COMPACT) return compact(run.space, request.revision);
  if (request.kind === KIND.LEASE_GRANT) return yield* grant(run, request);
  if (request.kind === KIND.LEASE_REVOKE) return yield* revoke(run.space, request.id);
  if (request.kind === KIND.LEASE_RENEW) renew(run, request.id);
  return null;
}

/** Expires leases, sweeps history and saves the counters, after the commands of each entry. */
export function* endEtcdEntry(space: EtcdSpace): Job {
  // Once the space is used, it has pages.
  if (space.state.pages.isUnused) return;
  yield* expireSome(space);
  yield* sweepSome(space);
  space.save();
}
