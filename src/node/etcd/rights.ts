/** Checks etcd's key ranges against a user's grants. A range must lie within one of them. */
import { RIGHT } from '../../core/access/categories.ts';
import { ROOT } from '../../core/access/etcd-rules.ts';
import { ACCESS, type Grant } from '../../core/access/rights.ts';
import type { User } from '../../core/access/users.ts';
import { hasNoEnd, type KeyRange } from '../../core/etcd/requests.ts';

export const isAdmin = ({ rights }: User): boolean => rights.has(RIGHT.ADMIN);

/** Whether the user may make the calls that etcd keeps for the role `root`. */
export const isRoot = (user: User): boolean => isAdmin(user) || user.etcdRoles.includes(ROOT);

export const maySaveSnapshots = (user: User): boolean =>
  isRoot(user) || user.rights.has(RIGHT.BACKUP);

/** The length of the longest prefix that all keys of the range have. */
export function sharedBytes(range: KeyRange): number {
  const { key, end } = range;
  if (end.length === 0) return key.length;
  let at = 0;
  if (!hasNoEnd(range)) {
    while (at < key.length && key[at] === end[at]) at++;
    // The end of a prefix is its last byte below 0xff, plus one.
    if (end.length !== at + 1 || end[at] !== key[at]! + 1) return at;
    at++;
  }
  while (key[at] === 0xff) at++;
  return at;
}

function covers({ name, isPrefix }: Grant, range: KeyRange): boolean {
  const { key, end } = range;
  const fits = isPrefix
    ? name.length <= sharedBytes(range)
    : end.length === 0 && name.length === key.length;
  for (let at = 0; fits && at < name.length; at++) {
    if (key[at] !== name.charCodeAt(at)) return false;
  }
  return fits;
}

/** `access` is READ or WRITE. */
export const allowsRange = ({ etcdKeys }: User, access: number, range: KeyRange): boolean =>
  etcdKeys.some((grant) => (grant.access & access) !== 0 && covers(grant, range));

export function allowsAllKeys({ etcdKeys }: User, access: number = ACCESS.BOTH): boolean {
  for (const grant of etcdKeys) {
    if (grant.isPrefix && grant.name === '' && (grant.access & access) === access) return true;
  }
  return false;
}
