/** Who sends a request: by the dashboard's token, HTTP Basic or a client certificate, in this order. */

import type { IncomingMessage } from 'node:http';
import { errorRow, type Failure, failure } from '../../base/errors.ts';
import { isUserName } from '../../core/access/record.ts';
import type { User, Users } from '../../core/access/users.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import { securityOf } from '../../runtime/tls/http.ts';
import type { CallerFacts } from '../facts.ts';
import type { Host, Sources } from '../host.ts';
import { TOKEN_HEADER } from '../status/types.ts';
import { digestOf, type Logins, proofOf, userOf } from './logins.ts';

export interface Caller {
  readonly user: User;
  readonly proof: 'none' | 'token' | 'password' | 'certificate';
  /** The same for all its requests. For a token it is the login's id. */
  readonly id: string;
  /** Whether the proof still holds. */
  readonly isValid: () => boolean;
  readonly address: string;
}

/** What the audit trail records of a caller. */
export interface Actor {
  readonly user: Pick<User, 'name'>;
  readonly address: string;
}

type Proof = Omit<Caller, 'address'>;

/** Anyone can log in as a user without a password, so that proves nothing. */
export const isProven = ({ proof, user }: Proof): boolean =>
  proof === 'certificate' || (proof !== 'none' && !user.isOpen);

export const addressOf = ({ socket }: IncomingMessage): string =>
  `${socket.remoteAddress ?? '?'}:${socket.remotePort ?? 0}`;

export const hostOf = ({ address }: Actor): string => address.replace(/:\d+$/, '');

const FAILURES = {
  AUTH_FAILED: failure('AUTH_FAILED', 'the user or the password is wrong'),
  OVERLOADED: failure('OVERLOADED', 'too many logins are waiting'),
  UNAVAILABLE: failure('UNAVAILABLE', 'this node does not know its users yet'),
} as const;

export class Callers {
  readonly #node: CallerFacts;
  readonly #access: Host['access'];
  readonly #users: Users;
  readonly #logins: Logins;

  constructor({ node, access }: Sources<CallerFacts, 'access'>, logins: Logins) {
    this.#node = node;
    this.#access = access;
    this.#users = node.connections.logins.users;
    this.#logins = logins;
  }

  /** Whether anything shows that the cluster has users, also before this node knows them. */
  get hasUsers(): boolean {
    const { userWatch, config } = this.#node;
    return userWatch.exist || userWatch.hasPendingChange || config.firstUsers !== '';
  }

  /**
   * A node that knows no users and has no sign of any may be a new one. It shows its figures, so that
   * an operator sees why no cluster forms, but nothing that `isPrivate`.
   */
  async identify(request: IncomingMessage, isPrivate = false): Promise<Caller | Failure> {
    // A socket that has closed no longer knows it.
    const address = addressOf(request);
    const proof = await this.#prove(request, isPrivate);
    if ('code' in proof) return proof;
    return (isProven(proof) ? null : this.whyKeptOut(request)) ?? { ...proof, address };
  }

  /**
   * The refusal of protected mode for a caller without a password, or null. In a cluster with users it
   * asks for a login, so that the dashboard shows its form.
   */
  whyKeptOut(request: IncomingMessage): Failure | null {
    const isOutside = this.#node.connections.logins.accessControl.isOutside(addressOf(request));
    if (!isOutside || securityOf(request).user !== null) return null;
    const code = this.hasUsers ? 'AUTH_REQUIRED' : 'PROTECTED_MODE';
    return failure(code, errorRow('PROTECTED_MODE').meaning);
  }

  async #prove(request: IncomingMessage, isPrivate: boolean): Promise<Proof | Failure> {
    const { [TOKEN_HEADER]: token, authorization = '' } = request.headers;
    const { hasUsers } = this;
    const needsUsers = hasUsers || isPrivate || token !== undefined;
    if (needsUsers && !this.#users.isKnown) return FAILURES.UNAVAILABLE;
    if (typeof token === 'string') return await this.#byToken(digestOf(token));
    // In a cluster without users, a password is meant for a proxy.
    const basic = hasUsers ? /^Basic +(\S*)$/i.exec(authorization) : null;
    if (basic !== null) {
      const pair = Buffer.from(basic[1]!, 'base64');
      const colon = Math.max(0, pair.indexOf(':'));
      return await this.byPassword(
        request,
        pair.toString('utf8', 0, colon),
        pair.subarray(colon + 1),
      );
    }
    const certified = securityOf(request).user ?? '';
    const user = isUserName(certified) ? this.#users.find(certified) : null;
    return user === null ? this.#anonymous() : this.#byCertificate(user);
  }

  async byPassword(
    request: IncomingMessage,
    name: string,
    password: Buffer,
  ): Promise<Proof | Failure> {
    if (!isUserName(name)) return FAILURES.AUTH_FAILED;
    const user = await this.#access.logIn(name, password, addressOf(request));
    if (typeof user === 'string') return FAILURES[user];
    const refusal = user.isOpen ? this.whyKeptOut(request) : null;
    if (refusal !== null) return refusal;
    const proof = proofOf(user);
    const isValid = (): boolean => userOf(this.#users, proof) !== null;
    return { user, proof: 'password', id: `${name} ${user.created}`, isValid };
  }

  /** Counts and logs that the caller lacks a right. */
  forbid(request: IncomingMessage, { user }: Caller, what: string): void {
    this.#access.refused('forbidden', user.name, `${what} over HTTP`, addressOf(request));
  }

  async #byToken(id: string): Promise<Proof | Failure> {
    await this.#logins.recover(id);
    const user = this.#logins.userOf(id);
    if (user === null) return failure('AUTH_REQUIRED', 'the login has ended');
    return { user, proof: 'token', id, isValid: () => this.#logins.userOf(id) !== null };
  }

  #byCertificate(user: User): Proof | Failure {
    if (!user.isEnabled) return failure('AUTH_FAILED', `the user ${user.name} is disabled`);
    const isValid = (): boolean => this.#users.ofLogin(user) !== null;
    return { user, proof: 'certificate', id: `${user.name} ${user.created}`, isValid };
  }

  #anonymous(): Proof | Failure {
    const user = this.#users.anonymous;
    if (user === null) return failure('AUTH_REQUIRED', 'this cluster needs a login');
    return { user, proof: 'none', id: '', isValid: () => this.#users.anonymous !== null };
  }
}

/** Logs what a caller does. `what` continues a sentence whose subject is the caller. */
export function logAction(
  log: DaemonLog,
  { user, address }: Actor,
  event: string,
  what: string,
): void {
  const line = { component: 'http', event, user: user.name, address } as const;
  log.info(line, `${user.name} at ${address} ${what}`);
}
