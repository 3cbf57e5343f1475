/**
 * The dashboard's logins. The browser keeps a random token, and the nodes keep its SHA-256.
 *
 * 1. A login is sent to all peers, so the page can follow another node. A node that does not know
 *    a token asks its peers, so a restart logs nobody out. Nothing is written to disk.
 * 2. It ends after 12 hours, at logout, and when its user or one of that user's passwords goes.
 * 3. A login that was logged out is remembered, so that no peer can bring it back.
 */
import { hash, randomBytes } from 'node:crypto';
import type { User, Users } from '../../core/access/users.ts';
import type { Members } from './members.ts';

export const LOGINS_PATH = '/api/v1/peer/logins/';
export const LOGINS_PER_USER_MAX = 32;
const LOGINS_MAX = 4096;
const LIFETIME_MS = 12 * 3_600_000;
const SWEEP_MS = 1000;

/** What a caller has proved with a password. */
export interface Proof {
  readonly name: string;
  readonly created: number;
  /** Digests of the user's password hashes at that time. Empty: it needed no password. */
  readonly passwords: readonly string[];
}

export interface Login extends Proof {
  /** Milliseconds since 1970. */
  readonly endsAt: number;
  readonly isLoggedOut: boolean;
}

export const digestOf = (text: string): string => hash('sha256', text, 'base64url');

export const proofOf = ({ name, created, passwords }: User): Proof => ({
  name,
  created,
  passwords: passwords.map(digestOf),
});

/** Null: the proof no longer holds. */
export function userOf(users: Users, proof: Proof): User | null {
  const user = users.ofLogin(proof);
  if (user === null || proof.passwords.length === 0) return user?.isOpen ? user : null;
  const present = user.passwords.map(digestOf);
  return proof.passwords.every((each) => present.includes(each)) ? user : null;
}

export function isLogin(value: unknown): value is Login {
  const { name, created, passwords, endsAt, isLoggedOut } = (value ?? {}) as Partial<Login>;
  const types = [name, created, endsAt, isLoggedOut].map((field) => typeof field);
  return `${types}` === 'string,number,number,boolean' && Array.isArray(passwords);
}

export class Logins {
  readonly #users: Users;
  readonly #members: Members;
  /** By the token's digest, oldest first. */
  readonly #logins = new Map<string, Login>();
  #sweeper: NodeJS.Timeout | null = null;
  #sweptRevision = -1;

  constructor(users: Users, members: Members) {
    this.#users = users;
    this.#members = members;
  }

  /** Returns the token. */
  async begin(user: User): Promise<string> {
    const token = randomBytes(32).toString('base64url');
    const login = { ...proofOf(user), endsAt: Date.now() + LIFETIME_MS, isLoggedOut: false };
    await this.#share(digestOf(token), login);
    return token;
  }

  async end(id: string): Promise<void> {
    const login = this.#logins.get(id);
    if (login !== undefined) await this.#share(id, { ...login, isLoggedOut: true });
  }

  /** Null: the login is unknown here, or has ended. */
  userOf(id: string): User | null {
    const login = this.#logins.get(id);
    const isOver = login === undefined || login.isLoggedOut || login.endsAt <= Date.now();
    return isOver ? null : userOf(this.#users, login);
  }

  find(id: string): Login | null {
    return this.#logins.get(id) ?? null;
  }

  /** Asks the peers for a login that this node does not know. */
  async recover(id: string): Promise<void> {
    if (this.#logins.has(id)) return;
    for (const answer of await this.#members.askPeers(LOGINS_PATH + id)) {
      if (isLogin(answer)) this.keep(id, answer);
    }
  }

  keep(id: string, login: Login): void {
    const logins = this.#logins;
    if (logins.get(id)?.isLoggedOut) return;
    logins.set(id, login);
    const own = [...logins].filter(([, { name }]) => name === login.name);
    if (own.length > LOGINS_PER_USER_MAX) logins.delete(own[0]![0]);
    if (logins.size > LOGINS_MAX) logins.delete(logins.keys().next().value!);
    this.#sweeper ??= setInterval(() => this.#sweep(), SWEEP_MS).unref();
  }

  /** Forgets logins that have ended, so that enabling a user again does not bring them back. */
  #sweep(): void {
    const users = this.#users;
    const isChanged = users.isKnown && users.revision !== this.#sweptRevision;
    if (users.isKnown) this.#sweptRevision = users.revision;
    for (const [id, login] of this.#logins) {
      const isRevoked = isChanged && userOf(users, login) === null;
      if (isRevoked || login.endsAt <= Date.now()) this.#logins.delete(id);
    }
    if (this.#logins.size === 0) this.close();
  }

  close(): void {
    if (this.#sweeper !== null) clearInterval(this.#sweeper);
    this.#sweeper = null;
  }

  async #share(id: string, login: Login): Promise<void> {
    this.keep(id, login);
    await this.#members.askPeers(LOGINS_PATH + id, login);
  }
}
