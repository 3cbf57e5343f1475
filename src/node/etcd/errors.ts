/** The errors that only the services give, and the node's refusals as etcd's errors. */

import { type ErrorCode, errorRow } from '../../base/errors.ts';
import { ETCD_ERROR, type EtcdError, GRPC, ours } from '../../core/etcd/errors.ts';

export const NOT_READY = ours(
  GRPC.UNAVAILABLE,
  'this node has no current state; try another node, or wait',
);
export const NO_MEMBER = ours(GRPC.UNAVAILABLE, 'this node is not a member; use another node');
export const USER_CHANGED = ours(GRPC.UNAVAILABLE, 'the user has changed; call again');
export const KEPT_OUT = ours(GRPC.PERMISSION_DENIED, errorRow('PROTECTED_MODE').meaning);
export const OWN_ALARMS = ours(GRPC.UNIMPLEMENTED, 'only a lack of space raises an alarm');

/** The texts of Go's package `concurrency`, which etcd passes on. */
export const SESSION_EXPIRED = { code: GRPC.UNKNOWN, text: 'mutex: session is expired' };
export const NOT_ELECTED = { code: GRPC.UNKNOWN, text: 'election: not leader' };
export const NOBODY_ELECTED = { code: GRPC.UNKNOWN, text: 'election: no leader' };
export const NO_LEADER_KEY = { code: GRPC.UNKNOWN, text: '"leader" field must be provided' };

/** Returns etcd's error for a write that was refused, and so certainly not applied. */
export function errorOfRefusal(code: ErrorCode): EtcdError {
  switch (code) {
    case 'NO_LEADER':
      return ETCD_ERROR.NO_LEADER;
    case 'OVERLOADED':
      return ETCD_ERROR.TOO_MANY_REQUESTS;
    case 'QUOTA_EXCEEDED':
    case 'DISK_FULL':
    case 'MEMORY_FULL':
      return ETCD_ERROR.NO_SPACE;
    default:
      return ours(GRPC.UNAVAILABLE, `${code}: the request was not applied; try again`);
  }
}
