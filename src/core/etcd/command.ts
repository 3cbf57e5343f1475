/**
 * A write of etcd's API as a command of the log, and its result (docs/internals/formats/etcd.md).
 *
 * The command's value is a KIND and the request's message. The result's revision is that of etcd's
 * keys afterwards. Its value is the response without its header, or the number of an error.
 */
import { commandSize, newCommandView, writeCommandHead } from '../command.ts';
import { OPERATION, STATUS } from '../types.ts';
import { ETCD_ERROR, type EtcdError } from './errors.ts';
import { KIND, parseRequest, type Request } from './requests.ts';

const NO_LABEL = new Uint8Array(0);
/** A scratch view, which holds nothing between calls. */
const HEAD = newCommandView();

/** `label` is empty, or has LABEL_BYTES. */
export function encodeEtcdCommand(
  kind: number,
  message: Uint8Array,
  label: Uint8Array = NO_LABEL,
): Uint8Array {
  HEAD.operation = OPERATION.ETCD;
  HEAD.keyBytes = label.length;
  HEAD.valueBytes = 1 + message.length;
  const bytes = new Uint8Array(commandSize(0, HEAD.keyBytes, HEAD.valueBytes));
  writeCommandHead(bytes, 0, HEAD);
  bytes.set(label, HEAD.keyAt);
  bytes[HEAD.valueAt] = kind;
  bytes.set(message, HEAD.valueAt + 1);
  return bytes;
}

/** Whether a leader that is short of disk space still takes the command with this value. */
export function isFreeingWrite(bytes: Uint8Array, at: number, end: number): boolean {
  const request = at < end ? parseRequest(bytes[at]!, bytes, at + 1, end) : null;
  return request !== null && !mayAdd(request);
}

function mayAdd(request: Request): boolean {
  if (request.kind !== KIND.TXN)
    return request.kind === KIND.PUT || request.kind === KIND.LEASE_GRANT;
  return request.success.some(mayAdd) || request.failure.some(mayAdd);
}

/** The errors that depend on the state. A result of STATUS.ETCD_ERROR has an index into this list. */
export const APPLY_ERRORS: readonly EtcdError[] = [
  ETCD_ERROR.KEY_NOT_FOUND,
  ETCD_ERROR.COMPACTED,
  ETCD_ERROR.FUTURE_REVISION,
  ETCD_ERROR.NO_SPACE,
  ETCD_ERROR.LEASE_NOT_FOUND,
  ETCD_ERROR.LEASE_EXISTS,
  ETCD_ERROR.WRITE_REPLY_TOO_LARGE,
];

/** Returns the error of a result, or null if the write succeeded and the value is its response. */
export function errorOfResult(status: number, value: Uint8Array): EtcdError | null {
  switch (status) {
    case STATUS.OK:
    case STATUS.VALUE:
      return null;
    case STATUS.ETCD_ERROR:
      return APPLY_ERRORS[value[0] ?? APPLY_ERRORS.length] ?? ETCD_ERROR.TIMEOUT;
    case STATUS.APPLIED_RESULT_DROPPED:
      return ETCD_ERROR.RESULT_DROPPED;
    case STATUS.RESTORING:
      return ETCD_ERROR.RESTORING;
    case STATUS.READ_ONLY:
      return ETCD_ERROR.READ_ONLY;
    default:
      return ETCD_ERROR.NOT_CAPABLE;
  }
}
