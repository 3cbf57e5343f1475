/** What the rest of the core may use of etcd's keys. */
export {
  type AnyChange,
  type ChangeOf,
  COPY_LISTS,
  KINDS_OF_APPLY,
  KINDS_OF_COPY,
  type RestoredKey,
  STAMPS_MAX,
  type StampPage,
} from './copied.ts';
export { copyChanges, pageOf } from './copy.ts';
export { mirrorChanges, stampsOf } from './mirror.ts';
export { addRestored, addRestoredLease, beginRestore } from './restore.ts';
export { etcdOf, etcdShareOf, etcdSpace } from './share.ts';
