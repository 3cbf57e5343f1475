/** The errors of ETCDAUTH. Their texts are replicated, and etcd's clients match those of etcd exactly. */
import { ROLES_MAX } from '../../../access/etcd-rules.ts';
import { LAST_ADMIN } from '../../../access/last-admin.ts';
import { GRANTS_MAX } from '../../../access/rules.ts';
import { type EtcdError, etcd, GRPC, ours } from '../../../etcd/errors.ts';

const { FAILED_PRECONDITION, INVALID_ARGUMENT, PERMISSION_DENIED, RESOURCE_EXHAUSTED } = GRPC;

export const AUTH_ERROR = {
  NO_ROOT_USER: etcd(FAILED_PRECONDITION, 'root user does not exist'),
  NO_ROOT_ROLE: etcd(FAILED_PRECONDITION, 'root user does not have root role'),
  USER_EXISTS: etcd(FAILED_PRECONDITION, 'user name already exists'),
  USER_NOT_FOUND: etcd(FAILED_PRECONDITION, 'user name not found'),
  ROLE_EXISTS: etcd(FAILED_PRECONDITION, 'role name already exists'),
  ROLE_NOT_FOUND: etcd(FAILED_PRECONDITION, 'role name not found'),
  ROLE_NOT_GRANTED: etcd(FAILED_PRECONDITION, 'role is not granted to the user'),
  PERMISSION_NOT_GRANTED: etcd(FAILED_PRECONDITION, 'permission is not granted to the role'),
  INVALID_CHANGE: etcd(INVALID_ARGUMENT, 'invalid auth management'),

  BAD_NAME: ours(
    INVALID_ARGUMENT,
    "a user's name has up to 128, and a role's up to 118, letters, digits and characters of _-.@+=,/; " +
      'the user names default and etcd-role/* are reserved',
  ),
  BAD_KEY: ours(
    INVALID_ARGUMENT,
    "a permission's key has up to 500 bytes, and no white space or zero byte; grant another key or prefix",
  ),
  NOT_MANAGED: ours(
    PERMISSION_DENIED,
    "this user was not created through etcd's API, or has rights outside it; change it with kv user",
  ),
  LAST_ADMIN: ours(FAILED_PRECONDITION, LAST_ADMIN),
  HAS_PASSWORD: ours(
    FAILED_PRECONDITION,
    "this cluster needs a login apart from auth enable; an admin can still open etcd's API with ACL SETUSER default %etcd-auth=open",
  ),
  TOO_MANY_ROLES: ours(
    RESOURCE_EXHAUSTED,
    `a user has at most ${ROLES_MAX} roles; revoke one first`,
  ),
  TOO_MANY_PERMISSIONS: ours(
    RESOURCE_EXHAUSTED,
    `a role has at most ${GRANTS_MAX} permissions; add another role`,
  ),
  NO_ROOM: ours(RESOURCE_EXHAUSTED, 'there is no room for more users and roles; delete some first'),
} as const satisfies Record<string, EtcdError>;
