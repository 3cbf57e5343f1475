/**
 * ETCDAUTH: the changes of etcd's Auth service, on the catalog's users (ADR 0066). A node sends it for
 * a caller with etcd's role `root`, who need not be an admin. So apply keeps these limits itself:
 *
 * 1. No change grants a command, a channel or a Redis key. access/in-force.ts has the one exception.
 * 2. Only a user that etcd's API has created, and that has no other rights, is deleted or gets a password.
 * 3. A part of the record stays free for the admins' own changes.
 */
import { RIGHT } from '../../../access/categories.ts';
import { isRoleName, ROLE_PREFIX, ROOT, roleRule } from '../../../access/etcd-rules.ts';
import { isUserName, linesOf, USERS_BYTES_MAX, USERS_RECORD } from '../../../access/record.ts';
import {
  type Account,
  accountOf,
  applyRule,
  etcdRule,
  isHash,
  RULE_BYTES_MAX,
  rightsOf,
} from '../../../access/rules.ts';
import { SINCE } from '../../../capabilities.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { audited, auditUsers } from '../../../commands/audit.ts';
import { COMMAND, commands, FREES, NO_KEY, type Run, SLOW } from '../../../commands/row.ts';
import type { EtcdError } from '../../../etcd/errors.ts';
import { locksOut, readLines } from '../../users/public.ts';
import { Accounts, isUnreserved } from './accounts.ts';
import { AUTH_ERROR } from './errors.ts';

/** Rule 3. */
const RECORD_BYTES_MAX = (USERS_BYTES_MAX / 4) * 3;
/** Only ENABLE and DISABLE may use this much more, so that a full record cannot keep the API open. */
const SWITCH_BYTES = USERS_BYTES_MAX - RECORD_BYTES_MAX;

/** A change gets the words after the subcommand. After an error, its edits are dropped. */
type Change = (accounts: Accounts, ...words: string[]) => EtcdError | null;

const changing =
  (change: Change, extraBytes = 0): Run =>
  (args, keys, out) => {
    // A word that is cut here is still too long to be accepted.
    const words = Array.from({ length: args.count - 2 }, (_, at) =>
      latin1(args.view(at + 2).subarray(0, RULE_BYTES_MAX + 1)),
    );
    const bytesBefore = keys.bytes(keys.catalog(USERS_RECORD)).length;
    const before = readLines(keys);
    const accounts = new Accounts(before, keys.level);
    // As in etcd, the first user does not turn logins on.
    if (bytesBefore === 0) accounts.default.etcdAuth = 'off';
    const error = change(accounts, ...words);
    if (error !== null) return out.error(`ERR ${error.text}`);
    const record = accounts.toRecord(keys.revision);
    if (record.length > Math.max(bytesBefore, RECORD_BYTES_MAX + extraBytes)) {
      return out.error(`ERR ${AUTH_ERROR.NO_ROOM.text}`);
    }
    if (locksOut(keys, { before, after: linesOf(record) })) {
      return out.error(`ERR ${AUTH_ERROR.LAST_ADMIN.text}`);
    }
    keys.replace(keys.catalog(USERS_RECORD), latin1Bytes(record));
    out.raw('+OK\r\n');
  };

/** Rule 2. */
function isOnlyForEtcd({ isEtcdManaged, classes, exceptions, keys, channels }: Account): boolean {
  const hasCommands = classes !== 0 || exceptions.some((rule) => rule.startsWith('+'));
  return isEtcdManaged && !hasCommands && keys.length + channels.length === 0;
}

/** While logins are required, the user `root` and its role stay. */
const isProtected = (accounts: Accounts, name: string): boolean =>
  name === ROOT && accounts.default.etcdAuth === 'on';

/** Null: the word is neither `#` and a hash, nor `resetpass`. */
function passwordsIn(word: string): string[] | null {
  if (word === 'resetpass') return [];
  return word.startsWith('#') && isHash(word.slice(1)) ? [word.slice(1)] : null;
}

const enable: Change = (accounts) => {
  const root = accounts.user(ROOT);
  if (root === null || !root.isEnabled) return AUTH_ERROR.NO_ROOT_USER;
  if (!root.etcdRoles.includes(ROOT)) return AUTH_ERROR.NO_ROOT_ROLE;
  accounts.default.etcdAuth = 'on';
  return null;
};

/** From the capability `securedEntrances` on, it undoes ENABLE and opens nothing else. */
const disable: Change = ({ default: account, level }) => {
  const isOpen = account.isEnabled && account.isOpen;
  if (level < SINCE.securedEntrances) {
    account.etcdAuth = isOpen && rightsOf(account).has(RIGHT.ADMIN) ? 'off' : 'open';
  } else if (account.etcdAuth !== 'open') {
    if (!isOpen) return AUTH_ERROR.HAS_PASSWORD;
    account.etcdAuth = 'off';
  }
  return null;
};

const addUser: Change = (accounts, name, password) => {
  if (!isUserName(name) || !isUnreserved(name)) return AUTH_ERROR.BAD_NAME;
  const passwords = passwordsIn(password);
  if (passwords === null) return AUTH_ERROR.INVALID_CHANGE;
  return accounts.add(name, { isEnabled: true, passwords }) ? null : AUTH_ERROR.USER_EXISTS;
};

const deleteUser: Change = (accounts, name) => {
  if (isProtected(accounts, name)) return AUTH_ERROR.INVALID_CHANGE;
  const user = accounts.user(name);
  if (user === null) return AUTH_ERROR.USER_NOT_FOUND;
  if (!isOnlyForEtcd(user)) return AUTH_ERROR.NOT_MANAGED;
  accounts.remove(name);
  return null;
};

const setPassword: Change = (accounts, name, password) => {
  const user = accounts.user(name);
  if (user === null) return AUTH_ERROR.USER_NOT_FOUND;
  if (!isOnlyForEtcd(user)) return AUTH_ERROR.NOT_MANAGED;
  const passwords = passwordsIn(password);
  if (passwords === null) return AUTH_ERROR.INVALID_CHANGE;
  user.passwords = passwords;
  user.isOpen = false;
  return null;
};

const grantRole: Change = (accounts, name, role) => {
  const user = accounts.user(name);
  if (user === null) return AUTH_ERROR.USER_NOT_FOUND;
  if (role !== ROOT && accounts.role(role) === null) return AUTH_ERROR.ROLE_NOT_FOUND;
  return applyRule(user, roleRule(role)) === null ? null : AUTH_ERROR.TOO_MANY_ROLES;
};

const revokeRole: Change = (accounts, name, role) => {
  if (role === ROOT && isProtected(accounts, name)) return AUTH_ERROR.INVALID_CHANGE;
  const user = accounts.user(name);
  if (user === null) return AUTH_ERROR.USER_NOT_FOUND;
  return applyRule(user, `-${roleRule(role)}`) === null ? null : AUTH_ERROR.ROLE_NOT_GRANTED;
};

const addRole: Change = (accounts, name) => {
  if (!isRoleName(name)) return AUTH_ERROR.BAD_NAME;
  if (!accounts.add(ROLE_PREFIX + name, {})) return AUTH_ERROR.ROLE_EXISTS;
  // ACL DELUSER may have removed an earlier role of this name, whose users must not get the new one.
  if (name !== ROOT) accounts.revokeFromAll(name);
  return null;
};

const deleteRole: Change = (accounts, name) => {
  if (isProtected(accounts, name)) return AUTH_ERROR.INVALID_CHANGE;
  const role = accounts.role(name);
  if (role === null) return AUTH_ERROR.ROLE_NOT_FOUND;
  if (!isOnlyForEtcd(role)) return AUTH_ERROR.NOT_MANAGED;
  accounts.remove(ROLE_PREFIX + name);
  accounts.revokeFromAll(name);
  return null;
};

const removalOf = (pattern: string): string => `-%RW:etcd~${pattern}`;

/** As in etcd, it replaces the role's earlier permission on the same keys. */
const grantKeys: Change = (accounts, name, access, pattern) => {
  const role = accounts.role(name);
  if (role === null) return AUTH_ERROR.ROLE_NOT_FOUND;
  if (!/^(R|W|RW)$/i.test(access)) return AUTH_ERROR.INVALID_CHANGE;
  const grant = accountOf([`%${access}:etcd~${pattern}`])?.etcdKeys[0];
  // The removal is the longest rule about a pattern, and must stay possible.
  if (grant === undefined || removalOf(pattern).length > RULE_BYTES_MAX) return AUTH_ERROR.BAD_KEY;
  applyRule(role, removalOf(pattern));
  return applyRule(role, etcdRule(grant)) === null ? null : AUTH_ERROR.TOO_MANY_PERMISSIONS;
};

const revokeKeys: Change = (accounts, name, pattern) => {
  const role = accounts.role(name);
  if (role === null) return AUTH_ERROR.ROLE_NOT_FOUND;
  return applyRule(role, removalOf(pattern)) === null ? null : AUTH_ERROR.PERMISSION_NOT_GRANTED;
};

const FLAGS = COMMAND.ADMIN | COMMAND.CATALOG | SLOW | FREES;
const SHOWN = { record: 'users', audit: audited('users') } as const;
const REDACTED = { record: 'users', audit: auditUsers } as const;

// biome-ignore format: a table
export const ETCD_AUTH_COMMANDS = commands('server', SINCE.etcdUsers, [
  ['ETCDAUTH|ENABLE', 2, FLAGS, NO_KEY, changing(enable, SWITCH_BYTES), 'Makes clients log in', SHOWN],
  ['ETCDAUTH|DISABLE', 2, FLAGS, NO_KEY, changing(disable, SWITCH_BYTES), 'Undoes ETCDAUTH ENABLE', SHOWN],
  ['ETCDAUTH|ADDUSER username password-rule', 4, FLAGS | COMMAND.SECRET, NO_KEY, changing(addUser),
    "Creates a user for etcd's API. The rule gives its password, or is resetpass", REDACTED],
  ['ETCDAUTH|DELUSER username', 3, FLAGS, NO_KEY, changing(deleteUser), "Removes a user that etcd's API has created", SHOWN],
  ['ETCDAUTH|PASSWD username password-rule', 4, FLAGS | COMMAND.SECRET, NO_KEY, changing(setPassword),
    "Replaces the password of a user that etcd's API has created", REDACTED],
  ['ETCDAUTH|GRANTROLE username role', 4, FLAGS, NO_KEY, changing(grantRole), "Gives a user one of etcd's roles", SHOWN],
  ['ETCDAUTH|REVOKEROLE username role', 4, FLAGS, NO_KEY, changing(revokeRole), "Takes one of etcd's roles from a user", SHOWN],
  ['ETCDAUTH|ADDROLE role', 3, FLAGS, NO_KEY, changing(addRole), "Creates a role for etcd's API", SHOWN],
  ['ETCDAUTH|DELROLE role', 3, FLAGS, NO_KEY, changing(deleteRole), "Removes one of etcd's roles, and takes it from its users", SHOWN],
  ['ETCDAUTH|GRANTKEYS role access pattern', 5, FLAGS, NO_KEY, changing(grantKeys),
    "Sets a role's access to one of etcd's keys or prefixes: R, W or RW", SHOWN],
  ['ETCDAUTH|REVOKEKEYS role pattern', 4, FLAGS, NO_KEY, changing(revokeKeys), "Takes one of etcd's keys or prefixes from a role", SHOWN],
]);
