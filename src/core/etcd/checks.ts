/** What can be said about a request without the store: whether it is valid, and what it touches. */

import { compareBytes, equalBytes } from '../../base/bytes.ts';
import { countWhile } from '../../base/lists.ts';
import { SINCE } from '../capabilities.ts';
import { type NamedSettings, USUAL_NAMED } from '../named-settings.ts';
import { SETTING_ROWS } from '../setting-table.ts';
import { ETCD_ERROR, type EtcdError } from './errors.ts';
import {
  type DeleteRange,
  hasFilter,
  hasNoEnd,
  isInKeyOrder,
  isInRange,
  KIND,
  NO_OPERATION,
  type Operation,
  type Put,
  parseRequest,
  type Range,
  type Request,
  SORT_ORDER,
  SORT_TARGET,
  type Txn,
} from './requests.ts';

export type RequestLimits = Pick<NamedSettings, 'etcdRequestBytesMax' | 'etcdTxnOperationsMax'>;

const HIGHEST_LIMITS: RequestLimits = {
  etcdRequestBytesMax: SETTING_ROWS.etcdRequestBytesMax.kind.high,
  etcdTxnOperationsMax: SETTING_ROWS.etcdTxnOperationsMax.kind.high,
};

/** What apply accepts. Only nodes enforce the settings, so a change of them fails no write in flight. */
export const limitsAt = (level: number): RequestLimits =>
  level < SINCE.etcdLimits ? USUAL_NAMED : HIGHEST_LIMITS;

/** The default limit on a request's size, which is the same as etcd's. */
export const REQUEST_BYTES_MAX = SETTING_ROWS.etcdRequestBytesMax.usual;
export const TTL_SECONDS_MAX = 9_000_000_000;
/** With a tag and a lease's id, a key must fit a key of the store. */
export const ETCD_KEY_BYTES_MAX = 65_000;

const NONE = new Uint8Array(0);

/** Parses the request, and makes etcd's checks in etcd's order. */
export function checkRequest(
  kind: number,
  bytes: Uint8Array,
  limits: RequestLimits = USUAL_NAMED,
  at = 0,
  end = bytes.length,
): Request | EtcdError {
  if (end - at > limits.etcdRequestBytesMax) return ETCD_ERROR.REQUEST_TOO_LARGE;
  const request = parseRequest(kind, bytes, at, end);
  if (request === null) return ETCD_ERROR.MALFORMED;
  const error = errorIn(request, limits.etcdTxnOperationsMax);
  if (error !== null || request.kind !== KIND.TXN) return error ?? request;
  return hasDuplicate(request.success) || hasDuplicate(request.failure)
    ? ETCD_ERROR.DUPLICATE_KEY
    : request;
}

export function checkStream(range: Range): EtcdError | null {
  if (!isInKeyOrder(range)) return ETCD_ERROR.STREAM_ORDER;
  return hasFilter(range) ? ETCD_ERROR.STREAM_FILTER : null;
}

function errorIn(request: Request, operationsMax: number): EtcdError | null {
  switch (request.kind) {
    case KIND.RANGE:
      return errorInRange(request);
    case KIND.PUT:
      return errorInPut(request);
    case KIND.DELETE_RANGE:
      return request.key.length === 0 ? ETCD_ERROR.EMPTY_KEY : null;
    case KIND.TXN:
      return errorInTxn(request, operationsMax);
    case KIND.LEASE_GRANT:
      return request.ttlSeconds > TTL_SECONDS_MAX ? ETCD_ERROR.LEASE_TTL_TOO_LARGE : null;
    default:
      return null;
  }
}

function errorInRange({ key, sortOrder, sortTarget }: Range): EtcdError | null {
  if (key.length === 0) return ETCD_ERROR.EMPTY_KEY;
  const isKnown = sortOrder <= SORT_ORDER.DESCEND && sortTarget <= SORT_TARGET.VALUE;
  return isKnown && sortOrder >= 0 && sortTarget >= 0 ? null : ETCD_ERROR.INVALID_SORT_OPTION;
}

function errorInPut(put: Put): EtcdError | null {
  if (put === NO_OPERATION) return ETCD_ERROR.KEY_NOT_FOUND;
  if (put.key.length === 0) return ETCD_ERROR.EMPTY_KEY;
  if (put.key.length > ETCD_KEY_BYTES_MAX) return ETCD_ERROR.KEY_TOO_LARGE;
  if (put.keepsValue && put.value.length > 0) return ETCD_ERROR.VALUE_PROVIDED;
  return put.keepsLease && put.lease !== 0n ? ETCD_ERROR.LEASE_PROVIDED : null;
}

/** A nested Txn gets what the longest list of its parent leaves. */
function errorInTxn(txn: Txn, operationsMax: number): EtcdError | null {
  const { compares, success, failure } = txn;
  const left = operationsMax - Math.max(compares.length, success.length, failure.length);
  if (left < 0 || txn.isTooLarge) return ETCD_ERROR.TOO_MANY_OPS;
  for (const { key } of compares) if (key.length === 0) return ETCD_ERROR.EMPTY_KEY;
  let error: EtcdError | null = null;
  for (const operation of success) error ??= errorIn(operation, left);
  for (const operation of failure) error ??= errorIn(operation, left);
  return error;
}

/** A write, and the way to it: for each Txn around it, its place in its list, and the branch. */
interface Placed<Write> {
  readonly write: Write;
  readonly path: readonly number[];
}

/** Whether a key may be put twice, or put and deleted. Like etcd, it ignores deletes without an end. */
function hasDuplicate(operations: readonly Operation[]): boolean {
  if (operations.length < 2 && operations[0]?.kind !== KIND.TXN) return false;
  const puts: Placed<Put>[] = [];
  const deletes: Placed<DeleteRange>[] = [];
  const collect = (list: readonly Operation[], path: readonly number[]): void => {
    for (const [at, write] of list.entries()) {
      if (write.kind === KIND.PUT) puts.push({ write, path });
      else if (write.kind === KIND.TXN) {
        collect(write.success, [...path, 2 * at]);
        collect(write.failure, [...path, 2 * at + 1]);
      } else if (write.kind !== KIND.RANGE && !hasNoEnd(write)) deletes.push({ write, path });
    }
  };
  collect(operations, []);
  puts.sort((left, right) => compareBytes(left.write.key, right.write.key));
  // Among equal keys the paths are in order, so it is enough to compare neighbours.
  const isTwice = ({ write, path }: Placed<Put>, at: number): boolean =>
    at > 0 && equalBytes(write.key, puts[at - 1]!.write.key) && mayMeet(path, puts[at - 1]!.path);
  return puts.some(isTwice) || deletes.some((each) => deletesOneOf(each, puts));
}

function deletesOneOf({ write, path }: Placed<DeleteRange>, puts: readonly Placed<Put>[]): boolean {
  const isBefore = (at: number) => compareBytes(puts[at]!.write.key, write.key) < 0;
  const from = countWhile(puts.length, isBefore);
  const to = countWhile(puts.length, (at) => isBefore(at) || isInRange(puts[at]!.write.key, write));
  for (let at = from; at < to; at++) if (mayMeet(path, puts[at]!.path)) return true;
  return false;
}

/** Whether both writes may run. They cannot if their paths part into the two branches of one Txn. */
function mayMeet(left: readonly number[], right: readonly number[]): boolean {
  for (let at = 0; at < left.length && at < right.length; at++) {
    if (left[at] !== right[at]) return (left[at]! ^ right[at]!) !== 1;
  }
  return true;
}

/** Whether the request may write, and so goes through the log. */
export function isWrite(request: Request): boolean {
  if (request.kind === KIND.TXN)
    return request.success.some(isWrite) || request.failure.some(isWrite);
  return request.kind !== KIND.RANGE && request.kind < KIND.LEASE_TIME_TO_LIVE;
}

/** Whether a read may be stale. A Txn may if it has ranges, and all of them say so. */
export function isSerializable(request: Request): boolean {
  if (request.kind !== KIND.TXN) return request.kind === KIND.RANGE && request.isSerializable;
  const { success, failure } = request;
  const hasRanges = success.length + failure.length > 0;
  return hasRanges && success.every(isSerializable) && failure.every(isSerializable);
}

export type RangeTest = (key: Uint8Array, end: Uint8Array, isWritten: boolean) => boolean;

/** Whether `test` holds for all that the request may read or write, in conditions and both branches. */
export function everyRange(request: Request, test: RangeTest): boolean {
  switch (request.kind) {
    case KIND.RANGE:
      return test(request.key, request.end, false);
    case KIND.PUT:
    case KIND.DELETE_RANGE: {
      const end = request.kind === KIND.PUT ? NONE : request.end;
      const { key, wantsPrevious } = request;
      return test(key, end, true) && (!wantsPrevious || test(key, end, false));
    }
    case KIND.TXN:
      return (
        request.compares.every(({ key, end }) => test(key, end, false)) &&
        request.success.every((operation) => everyRange(operation, test)) &&
        request.failure.every((operation) => everyRange(operation, test))
      );
    default:
      return true;
  }
}
