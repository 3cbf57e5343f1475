/** What code outside this folder may use of etcd's keys. */

export { isUnreserved } from './auth/accounts.ts';
export { AUTH_ERROR } from './auth/errors.ts';
export { type KeyValue, storedBytesMax } from './changes.ts';
export { hasHistoryWork } from './compaction.ts';
export {
  type AnyChange,
  type ChangeOf,
  COPY_LISTS,
  type CopyQuery,
  type EtcdLease,
  KINDS_OF_APPLY,
  KINDS_OF_COPY,
  type RestoredKey,
  STAMPS_MAX,
  type StampPage,
  UNKNOWN_TTL_SECONDS,
} from './copied.ts';
export { copyChanges, pageOf, stampOf } from './copy.ts';
export { FrozenKeys } from './frozen.ts';
export { GRANT_BYTES, leasesOf } from './leases.ts';
export { mirrorChanges, stampsOf } from './mirror.ts';
export { RangeRest, TOO_MANY_COPIES } from './range-rest.ts';
export { EtcdRead } from './read.ts';
export { LEASE_ID_BYTES } from './records.ts';
export { addRestored, addRestoredLease, beginRestore, NO_ROOM } from './restore.ts';
export { etcdOf, etcdShareOf, etcdSpace } from './share.ts';
export { EtcdSpace, FULL_BYTES } from './space.ts';
export { etcdScanOf, restartLeases, stampsIn } from './standby.ts';
export { Version } from './version.ts';
export { walkAllKeys } from './walk.ts';
