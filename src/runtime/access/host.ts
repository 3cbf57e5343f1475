/** The daemon's access port, and logins over HTTP with the same passwords. */
import type { PasswordJob } from '../../core/access/events.ts';
import { LOCAL_ADMIN, type User } from '../../core/access/users.ts';
import { type AccessControl, PASSWORD_BYTES_MAX } from '../../core/protocol/logins.ts';
import type { AccessPort, PasswordEvent } from '../../ports/access.ts';
import type { Clock } from '../clock.ts';
import type { DaemonLog } from '../log/log.ts';
import { Audit } from './audit.ts';
import { writeLocalSecret } from './local-secret.ts';
import { type PasswordOptions, Passwords } from './passwords.ts';
import { isTokenSigned, signToken } from './tokens.ts';

export interface AccessOptions {
  /** Null: the node has no files, and so no local admin. */
  readonly directory: string | null;
  /** In place of scrypt. */
  readonly derive?: PasswordOptions['derive'];
  readonly log: DaemonLog;
  readonly clock: Clock;
  readonly deliver: (event: PasswordEvent) => void;
  readonly accessControl: () => AccessControl;
  readonly arePeersProtected: () => boolean;
  readonly membersWithKey: AccessPort['membersWithKey'];
}

export type LoginFailure = 'AUTH_FAILED' | 'OVERLOADED' | 'UNAVAILABLE';

export class AccessHost extends Audit implements AccessPort {
  readonly passwords: Passwords;
  readonly signToken = signToken;
  readonly isTokenSigned = isTokenSigned;
  readonly arePeersProtected: AccessPort['arePeersProtected'];
  readonly membersWithKey: AccessPort['membersWithKey'];
  readonly #options: AccessOptions;

  constructor(options: AccessOptions) {
    const { clock, log, derive } = options;
    super(log, clock);
    this.#options = options;
    this.arePeersProtected = options.arePeersProtected;
    this.membersWithKey = options.membersWithKey;
    this.passwords = new Passwords({ clock, derive, localSecret: tryLocalSecret(options) });
  }

  checkPasswords(job: PasswordJob, address: string): void {
    void this.passwords.check(job, address).then((answer) => {
      this.#options.deliver({ kind: 'passwords', connection: job.connection, answer });
    });
  }

  /** Counts and logs a refusal that did not pass through the node. */
  refused(kind: 'login-failed' | 'forbidden', user: string, what: string, address: string): void {
    const { counts, refusals } = this.#options.accessControl();
    counts[kind]++;
    this.report({ kind, user, what }, address);
    const client = `addr=${address} lib-name=http`;
    if (kind === 'login-failed') refusals.addLogin(user, client);
    else refusals.add({ reason: 'command', context: 'toplevel', object: what, user }, client);
  }

  /** A login outside the node's protocols. It is slowed and logged in the same way. */
  async logIn(name: string, password: Buffer, address: string): Promise<User | LoginFailure> {
    const { users } = this.#options.accessControl();
    const user = users.find(name);
    if (!users.isKnown && name !== LOCAL_ADMIN) return 'UNAVAILABLE';
    if (user?.isEnabled === true && user.isOpen) return user;
    const hashes = user?.isEnabled === true ? user.passwords : [];
    const text = password.toString('latin1', 0, PASSWORD_BYTES_MAX + 1);
    const job = { isLogin: true, user: name, hashes, secrets: [{ text, isDigest: false }] };
    const answer = await this.passwords.check(job, address);
    if (answer === null) return 'OVERLOADED';
    if (users.find(name) !== user) return this.logIn(name, password, address);
    if (user !== null && answer.length > 0) return user;
    this.refused('login-failed', user?.name ?? '(unknown)', 'auth', address);
    return 'AUTH_FAILED';
  }
}

/** A node must start on a full disk too. */
function tryLocalSecret({ directory, log }: AccessOptions): string | null {
  try {
    return directory === null ? null : writeLocalSecret(directory);
  } catch (error) {
    log.warnOfFile(error, 'cannot write the secret for the flag --local of `kv user`');
    return null;
  }
}
