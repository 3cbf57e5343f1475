/**
 * The calls that list and change etcd's users and roles (ADR 0066).
 *
 *   barrier → the caller's rights → hash the password → ETCDAUTH in the log → barrier → response
 *
 * 1. A call first waits until this node has all committed changes. So a script may use any node for
 *    each step, and a caller who has lost the role `root` is refused at every node.
 * 2. A change is answered once this node has applied it.
 * 3. A password never leaves this node. The log gets its hash.
 */
import { compareBytes } from '../../../base/bytes.ts';
import { encodeUtf8 } from '../../../base/text.ts';
import { ROLE_PREFIX, ROOT } from '../../../core/access/etcd-rules.ts';
import { accountIn } from '../../../core/access/in-force.ts';
import { DEFAULT_USER, isUserName, nameIn } from '../../../core/access/record.ts';
import { EVERYTHING } from '../../../core/access/rights.ts';
import type { User, Users } from '../../../core/access/users.ts';
import { storeCommandNamed } from '../../../core/apply/table.ts';
import { encodeCommand } from '../../../core/command.ts';
import { latin1 } from '../../../core/commands/arguments.ts';
import { redacted } from '../../../core/commands/audit.ts';
import { encodeCommandList } from '../../../core/commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../../core/commands/result-reader.ts';
import { ETCD_ERROR, type EtcdError, etcd, GRPC, ours } from '../../../core/etcd/errors.ts';
import { AUTH_ERROR, isUnreserved } from '../../../core/features/etcd/public.ts';
import { signed } from '../../../core/protocol/authors.ts';
import type { Message, MessageName } from '../../../core/protocol/grpc/messages.ts';
import { decodeMessage, encodeMessage } from '../../../core/protocol/grpc/objects.ts';
import { PASSWORD_BYTES_MAX } from '../../../core/protocol/logins.ts';
import { OPERATION } from '../../../core/types.ts';
import { responseOf } from '../cluster.ts';
import { NOT_READY } from '../errors.ts';
import { deny } from '../logins.ts';
import { answer } from '../replies.ts';
import { isAdmin, isRoot } from '../rights.ts';
import type { Caller, EtcdNode, Outcome } from '../state.ts';
import { ACCESS_WORDS, patternOf, permissionOf } from './permissions.ts';

/** No valid request is longer. */
const MESSAGE_BYTES_MAX = 4096;
const SET_USER = storeCommandNamed('acl|setuser');

const ROLE_EMPTY = etcd(GRPC.INVALID_ARGUMENT, 'role name is empty');
const NO_PERMISSION = etcd(GRPC.INVALID_ARGUMENT, 'permission not given');
const BAD_RANGE = ours(
  GRPC.INVALID_ARGUMENT,
  'a permission covers one key or one prefix, and no other range; grant it with --prefix',
);
const BAD_PASSWORD = ours(
  GRPC.INVALID_ARGUMENT,
  `send the password itself, with at most ${PASSWORD_BYTES_MAX} bytes, and not its hash`,
);

/** An admin who is denied ACL SETUSER cannot change users this way either. */
const mayChangeUsers = (user: User): boolean =>
  user.etcdRoles.includes(ROOT) || (isAdmin(user) && user.rights.allows(SET_USER));

/** Wraps a call so that it runs once this node has all committed changes (rule 1). */
const whenCurrent =
  <Name extends MessageName>(
    name: Name,
    run: (node: EtcdNode, caller: Caller, request: Message<Name>) => void,
  ) =>
  (node: EtcdNode, { call }: Caller, message: Uint8Array): void => {
    const isShort = message.length <= MESSAGE_BYTES_MAX;
    const request = isShort ? decodeMessage(name, new Uint8Array(message)) : null;
    if (request === null) {
      answer(node, call, isShort ? ETCD_ERROR.MALFORMED : ETCD_ERROR.REQUEST_TOO_LARGE);
      return;
    }
    node.etcd.reads.catchUp(call, (error) => {
      const user = error ?? node.etcd.logins.userOf(node, call) ?? NOT_READY;
      if ('code' in user) answer(node, call, user);
      else run(node, { call, user }, request);
    });
  };

/** `isOwn` tells whether the request is about the caller, who then needs no right. */
const listing = <Name extends MessageName>(
  name: Name,
  read: (users: Users, request: Message<Name>) => Uint8Array | EtcdError,
  isOwn: (user: User, request: Message<Name>) => boolean = () => false,
) =>
  whenCurrent(name, (node, caller, request) => {
    const isAllowed = isRoot(caller.user) || isOwn(caller.user, request);
    const fields = isAllowed ? read(node.connections.logins.users, request) : deny(node, caller);
    answer(node, caller.call, 'code' in fields ? fields : responseOf(node, fields));
  });

function getUser(users: Users, { name }: Message<'UserGetRequest'>) {
  const user = isUserName(name) && isUnreserved(name) ? users.find(name) : null;
  if (user === null) return AUTH_ERROR.USER_NOT_FOUND;
  return encodeMessage('UserGetResponse', { roles: user.etcdRoles });
}

/** Lists the users, except those who were given nothing for etcd's API. */
function listUsers({ all }: Users): Uint8Array {
  const isListed = (user: User): boolean =>
    user.isEtcdManaged || user.etcdRoles.length > 0 || (user.etcdKeys.length > 0 && !isAdmin(user));
  const names = all.filter(isListed).map(({ name }) => name);
  return encodeMessage('UserListResponse', { users: names.filter(isUnreserved) });
}

function getRole(users: Users, { role: name }: Message<'RoleGetRequest'>) {
  const role = users.findRole(name);
  if (role === null) return AUTH_ERROR.ROLE_NOT_FOUND;
  // etcd shows the range of `root` with an empty key.
  const perm =
    name === ROOT
      ? [{ ...permissionOf(EVERYTHING), key: null }]
      : role.etcdKeys.map(permissionOf).sort((left, right) => compareBytes(left.key, right.key));
  return encodeMessage('RoleGetResponse', { perm });
}

function listRoles({ all }: Users): Uint8Array {
  const roles = all
    .filter(({ name, isEtcdManaged }) => isEtcdManaged && name.startsWith(ROLE_PREFIX))
    .map(({ name }) => name.slice(ROLE_PREFIX.length));
  return encodeMessage('RoleListResponse', { roles });
}

interface Change {
  /** The words after ETCDAUTH. They and the password have one character for each byte. */
  readonly words: readonly string[];
  /** The password whose hash becomes the last word, or null if there is nothing to hash. */
  readonly password: string | null;
}

const bytesOf = (text: string): string => latin1(encodeUtf8(text));

const plain = (...texts: string[]): Change => ({ words: texts.map(bytesOf), password: null });

/** An empty password is stored as none, so it lets nobody in. */
function withPassword(
  verb: string,
  request: Message<'UserChangePasswordRequest'>,
): Change | EtcdError {
  const password = bytesOf(request.password);
  if (request.name === '') return ETCD_ERROR.USER_EMPTY;
  // A mistyped name may hold the password, as in `name:password`.
  if (!isUserName(request.name)) return AUTH_ERROR.BAD_NAME;
  if (request.hashedPassword !== '' || password.length > PASSWORD_BYTES_MAX) return BAD_PASSWORD;
  return password === ''
    ? plain(verb, request.name, 'resetpass')
    : { words: [verb, request.name], password };
}

function grantPermission({
  name,
  perm,
}: Message<'RoleGrantPermissionRequest'>): Change | EtcdError {
  if (perm === null) return NO_PERMISSION;
  const access = ACCESS_WORDS[perm.permType];
  if (access === undefined || perm.key.length === 0) return AUTH_ERROR.INVALID_CHANGE;
  const pattern = patternOf(perm);
  if (pattern === null) return BAD_RANGE;
  return { words: ['GRANTKEYS', bytesOf(name), access, pattern], password: null };
}

function revokePermission(request: Message<'RoleRevokePermissionRequest'>): Change | EtcdError {
  const pattern = patternOf(request);
  if (pattern === null) return AUTH_ERROR.PERMISSION_NOT_GRANTED;
  return { words: ['REVOKEKEYS', bytesOf(request.role), pattern], password: null };
}

/** Why this node refuses a change that has the effect of this rule of ACL SETUSER. Null: it does not. */
function obstacleTo({ connections }: EtcdNode, { call }: Caller, name: string, rule: string) {
  const words = ['ACL', 'SETUSER', name, rule];
  const obstacle = connections.logins.accessControl.obstacleTo(call.login, words);
  return obstacle === null ? null : ours(GRPC.FAILED_PRECONDITION, obstacle);
}

function enable(node: EtcdNode, caller: Caller): Change | EtcdError {
  // Without such a root, apply answers with etcd's own error.
  const hasRoot = node.connections.logins.users.find(ROOT)?.etcdRoles.includes(ROOT) === true;
  return (hasRoot && obstacleTo(node, caller, DEFAULT_USER, '%etcd-auth=on')) || plain('ENABLE');
}

function changePassword(
  request: Message<'UserChangePasswordRequest'>,
  node: EtcdNode,
  caller: Caller,
): Change | EtcdError {
  const change = withPassword('PASSWD', request);
  if ('code' in change || change.password !== null) return change;
  return obstacleTo(node, caller, request.name, 'resetpass') ?? change;
}

/** Below the capability `securedEntrances`, apply would open the keys of a cluster with a password. */
function disable({ connections }: EtcdNode): Change | EtcdError {
  const { isEnabled, isOpen, etcdAuth } = accountIn(
    connections.logins.users.lines.find((line) => nameIn(line) === DEFAULT_USER)!,
  );
  return (isEnabled && isOpen) || etcdAuth === 'open' ? plain('DISABLE') : AUTH_ERROR.HAS_PASSWORD;
}

function refusalOf(node: EtcdNode, caller: Caller): EtcdError | null {
  if (!mayChangeUsers(caller.user)) return deny(node, caller);
  return node.connections.logins.accessControl.isSeeding ? NOT_READY : null;
}

const changing = <Name extends MessageName>(
  name: Name,
  changeOf: (request: Message<Name>, node: EtcdNode, caller: Caller) => Change | EtcdError,
) =>
  whenCurrent(name, (node, caller, request) => {
    const change = refusalOf(node, caller) ?? changeOf(request, node, caller);
    if ('code' in change) answer(node, caller.call, change);
    else if (change.password === null) propose(node, caller, change.words);
    else hashAndPropose(node, caller, change.words, change.password);
  });

/**
 * Hashes the password before the change is proposed (rule 3). The hash may wait long for its turn,
 * so the caller's rights are checked again.
 */
function hashAndPropose(
  node: EtcdNode,
  { call }: Caller,
  words: readonly string[],
  password: string,
): void {
  const { logins } = node.etcd;
  logins.hash(node, call, password, (hashes) => {
    if (!call.isOpen) return;
    const user =
      hashes === null ? ETCD_ERROR.TOO_MANY_REQUESTS : (logins.userOf(node, call) ?? NOT_READY);
    if ('code' in user) answer(node, call, user);
    else if (!mayChangeUsers(user)) answer(node, call, deny(node, { call, user }));
    else propose(node, { call, user }, [...words, `#${hashes![0]}`]);
  });
}

function propose(node: EtcdNode, { call, user }: Caller, change: readonly string[]): void {
  const { logins } = node.connections;
  const words = ['ETCDAUTH', ...change];
  logins.accessControl.report(
    call.login,
    'change-requested',
    words.map(redacted).join(' '),
    user.name,
  );
  const author = logins.accessControl.authors.of(user.name, logins.addressOf(call.connection));
  const value = encodeCommandList([{ words }]);
  const command = encodeCommand({ operation: OPERATION.COMMANDS, value, ...signed(author) });
  // The change has taken effect by then, so the error must not say that it has failed.
  const respond = (error: EtcdError | null): void =>
    answer(node, call, error === null ? responseOf(node) : ETCD_ERROR.TIMEOUT);
  node.etcd.writes.addCommands(command, (outcome) => {
    const error = errorIn(outcome);
    if (error === null) node.etcd.reads.catchUp(call, respond);
    else answer(node, call, error);
  });
}

function errorIn(outcome: Outcome): EtcdError | null {
  if ('code' in outcome) return outcome;
  const reply = latin1(outcome.parts[0]!.subarray(RESULT_HEAD_BYTES)).trimEnd();
  if (reply === '+OK') return null;
  const known = Object.values(AUTH_ERROR).find(({ text }) => reply === `-ERR ${text}`);
  return known ?? ours(GRPC.FAILED_PRECONDITION, reply.slice(1));
}

export const AUTH_STARTS = {
  AuthEnable: changing('AuthEnableRequest', (_, node, caller) => enable(node, caller)),
  AuthDisable: changing('AuthDisableRequest', (_, node) => disable(node)),
  UserAdd: changing('UserAddRequest', (it) =>
    withPassword('ADDUSER', it.options?.noPassword === true ? { ...it, password: '' } : it),
  ),
  UserGet: listing('UserGetRequest', getUser, (user, { name }) => user.name === name),
  UserList: listing('UserListRequest', listUsers),
  UserDelete: changing('UserDeleteRequest', ({ name }) => plain('DELUSER', name)),
  UserChangePassword: changing('UserChangePasswordRequest', changePassword),
  UserGrantRole: changing('UserGrantRoleRequest', (it) => plain('GRANTROLE', it.user, it.role)),
  UserRevokeRole: changing('UserRevokeRoleRequest', (it) => plain('REVOKEROLE', it.name, it.role)),
  RoleAdd: changing('RoleAddRequest', ({ name }) =>
    name === '' ? ROLE_EMPTY : plain('ADDROLE', name),
  ),
  RoleGet: listing('RoleGetRequest', getRole, (user, { role }) => user.etcdRoles.includes(role)),
  RoleList: listing('RoleListRequest', listRoles),
  RoleDelete: changing('RoleDeleteRequest', ({ role }) => plain('DELROLE', role)),
  RoleGrantPermission: changing('RoleGrantPermissionRequest', grantPermission),
  RoleRevokePermission: changing('RoleRevokePermissionRequest', revokePermission),
} as const;
