/**
 * Authenticate, and who a call's token names.
 *
 *   token = name : the revision that created the user : its end : a key's id : a signature
 *
 * 1. No node needs to store a token. The signature covers the other fields and the password's stored
 *    hash, under a random key (token-keys.ts). So it tells nothing about the password.
 * 2. A token ends after 12 hours, and when its user or its password goes. Clients then log in again.
 * 3. A cluster without users ignores tokens, as etcd does. So does one after `auth disable`.
 * 4. Before a login the node catches up with its leader, so a user who was just added can log in anywhere.
 * 5. A snapshot file needs its saver's password, because etcd cannot check our hashes. So the node keeps
 *    the passwords of the last few logins that may save one, in memory only.
 */

import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import type { PasswordAnswer, PasswordJob, Secret } from '../../core/access/events.ts';
import { isUserName } from '../../core/access/record.ts';
import type { User, Users } from '../../core/access/users.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { ETCD_ERROR, type EtcdError } from '../../core/etcd/errors.ts';
import { etcdOf } from '../../core/features/etcd/public.ts';
import type { Call } from '../../core/protocol/grpc/call.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { PASSWORD_BYTES_MAX } from '../../core/protocol/logins.ts';
import { KEPT_OUT } from './errors.ts';
import { answer } from './replies.ts';
import { maySaveSnapshots } from './rights.ts';
import { type Caller, type EtcdNode, storeOf } from './state.ts';
import { TOKEN_LIFETIME_MS } from './token-keys.ts';
import type { EtcdView } from './view.ts';

const TOKENS_MAX = 16_384;
const CHECKS_MAX = 4096;
const SAVERS_MAX = 64;
/** A password job names a connection. Ours count down from here, where no connection is. */
const FIRST_CHECK = -(2 ** 48);
const TOKEN = /^(([^:]{1,128}):(\d{1,16}):(\d{1,16}):([0-9a-f]{16})):(.{0,512})$/;

interface Token {
  readonly name: string;
  readonly created: number;
  readonly endsAt: number;
  /** The password hash that the token's signature covers. It is empty if the user needs no password. */
  readonly hash: string;
}

/** Whether tokens count: the cluster has users, and authentication is not disabled (rule 3). */
const usesTokens = (users: Users): boolean => users.revision > 0 && users.etcdGuest === null;

export class Logins {
  /** The tokens whose signature was right, the oldest first. */
  readonly #tokens = new Map<string, Token>();
  readonly #checks = new Map<number, (answer: PasswordAnswer) => void>();
  /** Rule 5: the passwords by their user's name and their hash, the oldest first. */
  readonly #savers = new Map<string, string>();
  #next = FIRST_CHECK;

  /** Takes the host's verdict on a password. Returns false if this object did not ask for the check. */
  takeAnswer(id: number, verdict: PasswordAnswer): boolean {
    const checked = this.#checks.get(id);
    this.#checks.delete(id);
    checked?.(verdict);
    return checked !== undefined;
  }

  /** Returns the call's user or an error, or null while the key that signed its token is being fetched. */
  userOf(node: EtcdNode, call: Call): User | EtcdError | null {
    const { users, accessControl } = node.connections.logins;
    const { login } = call;
    if (call.token === '' || !usesTokens(users)) {
      const user = users.forEtcd(login.user);
      const isKeptOut = login.isOutsider && users.keepsOut(login, user ?? users.anonymous);
      if (user !== null && !isKeptOut) return user;
      accessControl.report(login, 'login-missing', call.method.name);
      return isKeptOut ? KEPT_OUT : ETCD_ERROR.USER_EMPTY;
    }
    const token = this.#tokens.get(call.token) ?? this.#open(node, call);
    if (token === 'wait') return null;
    const user =
      token === null || node.wall >= token.endsAt ? null : users.forEtcd(users.ofLogin(token));
    // Anyone can write the token of a user without a password.
    const isKeptOut = login.isOutsider && users.keepsOut(login, user);
    if (user !== null && !isKeptOut && (user.isOpen || user.passwords.includes(token!.hash)))
      return user;
    accessControl.report(login, 'login-missing', call.method.name);
    return isKeptOut ? KEPT_OUT : ETCD_ERROR.INVALID_AUTH_TOKEN;
  }

  /** The password with which the caller got its token, or null if this node does not know it (rule 5). */
  passwordOf({ call, user }: Caller): string | null {
    return this.#savers.get(`${user.name}:${this.#tokens.get(call.token)?.hash ?? ''}`) ?? null;
  }

  #keepPassword(user: User, hash: string, { text }: Secret): void {
    if (!maySaveSnapshots(user)) return;
    this.#savers.delete(`${user.name}:${hash}`);
    this.#savers.set(`${user.name}:${hash}`, decodeUtf8(latin1Bytes(text)));
    if (this.#savers.size > SAVERS_MAX) this.#savers.delete(this.#savers.keys().next().value!);
  }

  /** Parses the call's token and verifies its signature (rule 1). Returns null if the token is not valid. */
  #open(node: EtcdNode, call: Call): Token | 'wait' | null {
    const [, claims = '', name = '', created, endsAt, keyId = '', signature = ''] =
      TOKEN.exec(call.token) ?? [];
    const claimed: Token = { name, created: Number(created), endsAt: Number(endsAt), hash: '' };
    const user = isUserName(name) ? node.connections.logins.users.ofLogin(claimed) : null;
    if (user === null || user.isOpen) return user && claimed;
    const key = node.wall < claimed.endsAt ? node.tokenKeys.find(node, keyId) : null;
    if (key === null || key === 'wait') return key;
    const hash = user.passwords.find((each) =>
      node.ports.access.isTokenSigned(key.secret, `${claims}:${each}`, signature),
    );
    if (hash === undefined) return null;
    const token = { ...claimed, hash };
    this.#tokens.set(call.token, token);
    if (this.#tokens.size > TOKENS_MAX) this.#tokens.delete(this.#tokens.keys().next().value!);
    return token;
  }

  /** Answers Authenticate, after catching up with the leader (rule 4). */
  authenticate(node: EtcdNode, call: Call, message: Uint8Array): void {
    const request = decodeMessage('AuthenticateRequest', message);
    if (request === null) {
      answer(node, call, ETCD_ERROR.MALFORMED);
      return;
    }
    const name = isUserName(request.name) ? request.name : '';
    const password = encodeUtf8(request.password.slice(0, PASSWORD_BYTES_MAX + 1));
    const secret = { text: latin1(password), isDigest: false };
    node.etcd.reads.tryCatchUp(node, call, (error) => {
      if (error === null && usesTokens(node.connections.logins.users))
        this.#logIn(node, call, name, secret);
      else answer(node, call, error ?? ETCD_ERROR.AUTH_NOT_ENABLED);
    });
  }

  #logIn(node: EtcdNode, call: Call, name: string, secret: Secret): void {
    const { users, accessControl } = node.connections.logins;
    const found = users.find(name);
    const user = found?.isEnabled === true ? users.forEtcd(found) : null;
    const checked = (verdict: PasswordAnswer): void => {
      if (verdict === null) answer(node, call, ETCD_ERROR.TOO_MANY_REQUESTS);
      else if (user !== null && verdict.length > 0) {
        this.#keepPassword(user, verdict[0]!, secret);
        const parts = [
          encodeMessage('AuthenticateResponse', {
            token: newToken(node, user, verdict[0]!),
          }),
        ];
        answer(node, call, { revision: etcdOf(storeOf(node))?.revision ?? 0, parts });
      } else {
        accessControl.failLogin(call.login, found?.name ?? null);
        answer(node, call, ETCD_ERROR.AUTH_FAILED);
      }
    };
    const [created, hashes] = [user?.created ?? 0, user?.passwords ?? []];
    const job = { isLogin: true, user: name, created, hashes, secrets: [secret] };
    if (user?.isOpen === true) checked(['']);
    else this.#check(node, call, job, checked);
  }

  /** Hashes a new password, which has one character for each byte. */
  hash(node: EtcdView, call: Call, text: string, hashed: (answer: PasswordAnswer) => void): void {
    const secrets = [{ text, isDigest: false }];
    this.#check(node, call, { isLogin: false, user: '', created: 0, hashes: [], secrets }, hashed);
  }

  #check(
    { ports, connections }: EtcdView,
    call: Call,
    question: Omit<PasswordJob, 'connection'>,
    checked: (answer: PasswordAnswer) => void,
  ): void {
    if (this.#checks.size >= CHECKS_MAX) {
      checked(null);
      return;
    }
    const connection = this.#next--;
    const job = { connection, ...question };
    this.#checks.set(connection, checked);
    ports.access.checkPasswords(job, connections.find(call.connection)?.address ?? '');
  }
}

function newToken(node: EtcdView, { name, created }: User, hash: string): string {
  const { id, secret } = node.tokenKeys.own(node);
  const claims = `${name}:${created}:${Math.floor(node.wall) + TOKEN_LIFETIME_MS}:${id}`;
  return `${claims}:${node.ports.access.signToken(secret, `${claims}:${hash}`)}`;
}

/** Logs that the caller lacks a right. An anonymous client logs in when it gets USER_EMPTY. */
export function deny({ connections }: EtcdView, { call, user }: Caller): EtcdError {
  const command = `etcd|${call.method.name.toLowerCase()}`;
  connections.logins.accessControl.forbid(
    call.login,
    { denial: 'listing', command, name: null },
    user.name,
  );
  const isAnonymous = call.token === '' && call.login.proof === 'none';
  return isAnonymous ? ETCD_ERROR.USER_EMPTY : ETCD_ERROR.PERMISSION_DENIED;
}

/** Whether a stream's user still has the rights that it began with. An open stream outlasts its token. */
export function isUnchanged({ connections }: EtcdView, { call, user }: Caller): boolean {
  const { users } = connections.logins;
  return user === users.forEtcd(call.token === '' ? call.login.user : users.find(user.name));
}
