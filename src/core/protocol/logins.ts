/**
 * Logins and rights of a connection, for both protocols. See docs/security.md.
 *
 * 1. A request is checked when it is parsed, against the users that this node has applied.
 * 2. The host checks and hashes passwords. Meanwhile the connection's input waits, and the request
 *    has no row. Then the request runs again from its start, with the answer.
 * 3. While the node does not know its users, it gives no verdict, but UNAVAILABLE.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { type Denial, denialOf, denialText } from '../access/check.ts';
import type { AccessEvent, PasswordAnswer, PasswordJob, Secret } from '../access/events.ts';
import { DEFAULT_USER, isUserName } from '../access/record.ts';
import { applyRule, newAccount, PASSWORDS_MAX } from '../access/rules.ts';
import { type Identity, LOCAL_ADMIN, newIdentity, type User, Users } from '../access/users.ts';
import { Arguments, latin1, latin1Bytes } from '../commands/arguments.ts';
import { redacted } from '../commands/audit/actions.ts';
import { COMMAND, type Command, hasFlag, type Traits } from '../commands/row.ts';
import { BAD_USER_NAME, ruleError, USER_WORDS_MAX } from '../commands/users.ts';
import { Authors, type Behalf } from './authors.ts';

export const PASSWORD_BYTES_MAX = 1024;
/** A turn reports no more refusals than this. The rest is counted. */
const EVENTS_MAX = 64;
const NAME_BYTES_MAX = 256;

export interface Login extends Identity {
  readonly connection: number;
  /** The connection uses TLS. */
  isEncrypted: boolean;
  wait: Wait | null;
  behalf: Behalf | null;
  /** The author of its scripts, and the user that this names (authors.ts). */
  scriptAuthor: Uint8Array | null;
  scriptUser: User | null;
}

export interface Wait {
  readonly job: PasswordJob;
  /** A copy of the command or of the frame. */
  readonly request: Arguments | Uint8Array;
  isAnswered: boolean;
  answer: PasswordAnswer;
}

export const newLogin = (connection: number): Login => ({
  connection,
  isEncrypted: false,
  wait: null,
  behalf: null,
  scriptAuthor: null,
  scriptUser: null,
  ...newIdentity(),
});

/** A command's words, and the record of the catalog that its row names. */
export interface CatalogChange extends Pick<Traits, 'record'> {
  readonly words: readonly string[];
}

export interface Refusal {
  readonly code: ErrorCode;
  /** For Redis clients. Null: the code's own text. */
  readonly text: string | null;
}

const UNKNOWN: Refusal = { code: 'UNAVAILABLE', text: null };
const NO_LOGIN: Refusal = { code: 'AUTH_REQUIRED', text: null };

/** All connections of a node share one. The node takes its jobs and events in every turn. */
export class Gate {
  readonly users = new Users();
  readonly authors = new Authors();
  readonly jobs: PasswordJob[] = [];
  readonly events: AccessEvent[] = [];
  /** Since the start, by kind. */
  readonly counts: Record<AccessEvent['kind'], number> = {
    'login-failed': 0,
    'login-missing': 0,
    forbidden: 0,
    revoked: 0,
    'change-requested': 0,
  };
  /** The first users are still to be proposed, and must come before any other change. */
  isSeeding = false;
  /** The node's check of a MEMBER or GROUPS command. It returns the words for the log. */
  checkMembers: (login: Login, change: CatalogChange) => readonly string[] | Refusal = () =>
    UNKNOWN;
  /** The job of the request that has just returned 'wait'. */
  #asked: PasswordJob | null = null;

  /** False: `check` and the like would allow everything. */
  restricts({ rights }: Login): boolean {
    return !rights.isAll || !this.users.isKnown;
  }

  /** Null: the connection may run the command. */
  check(login: Login, command: Command<unknown>, args: Arguments, database: number) {
    if (hasFlag(command, COMMAND.BEFORE_LOGIN)) return null;
    // Requests for the store are refused when they are routed.
    const isLocalAdmin = (~command.flags & (COMMAND.ADMIN | COMMAND.LOCAL)) === 0;
    if (isLocalAdmin && !this.users.isKnown && login.name !== LOCAL_ADMIN) return UNKNOWN;
    return this.judge(login, denialOf(login.rights, command, args, database), command.name);
  }

  /** Turns the result of a check into a refusal, and reports it. */
  judge(login: Login, denial: Denial | null, command: string): Refusal | null {
    const { user } = login;
    if (user !== null && denial === null) return null;
    if (!this.users.isKnown) return UNKNOWN;
    this.report(login, user === null ? 'login-missing' : 'forbidden', command);
    if (user === null) return NO_LOGIN;
    return { code: 'FORBIDDEN', text: denialText(denial!, user.name, command) };
  }

  report(login: Login, kind: AccessEvent['kind'], what: string, name?: string): void {
    this.counts[kind]++;
    if (this.events.length >= EVENTS_MAX && kind !== 'change-requested') return;
    const user = name ?? login.user?.name ?? login.name;
    this.events.push({ kind, connection: login.connection, user, what });
  }

  /** Null: the connection is that user now. */
  logIn(login: Login, nameBytes: Uint8Array, password: Uint8Array): ErrorCode | 'wait' | null {
    const { users } = this;
    const name = latin1(nameBytes.subarray(0, NAME_BYTES_MAX));
    // A node that has seen no users yet cannot know whether `default` needs its password.
    const isOpen = users.anonymous !== null && (users.isKnown || users.revision > 0);
    if (name === DEFAULT_USER && isOpen) return this.logOut(login);
    if (!users.isKnown && name !== LOCAL_ADMIN) return 'UNAVAILABLE';
    const found = users.find(name);
    const user = found?.isEnabled === true ? found : null;
    const secrets = [
      { text: latin1(password.subarray(0, PASSWORD_BYTES_MAX + 1)), isDigest: false },
    ];
    const answer = user?.isOpen === true ? [''] : this.#ask(login, true, name, secrets);
    if (answer === 'wait' || answer === null) return answer ?? 'OVERLOADED';
    if (user === null || answer.length === 0) {
      // A name that is no user may be a password in the wrong place.
      this.report(login, 'login-failed', 'auth', found?.name ?? '(unknown)');
      return 'AUTH_FAILED';
    }
    login.proof = 'password';
    login.name = name;
    login.created = user.created;
    users.resolve(login);
    return null;
  }

  logOut(login: Login): null {
    login.proof = 'none';
    login.name = DEFAULT_USER;
    this.users.resolve(login);
    return null;
  }

  /** The words that go into the log for a command on the catalog: they have no password. */
  prepareChange(login: Login, command: Command<unknown>, args: Arguments) {
    if (!hasFlag(command, COMMAND.WRITES)) return args;
    if (this.isSeeding) return UNKNOWN;
    if (args.count > USER_WORDS_MAX) return malformed('ERR too many words');
    const words = Array.from({ length: args.count }, (_, word) =>
      latin1(args.view(word).subarray(0, PASSWORD_BYTES_MAX + 2)),
    );
    const refusal = hasFlag(command, COMMAND.SECRET) ? this.#hashPasswords(login, words) : null;
    if (refusal !== null) return refusal;
    const { record } = command;
    const logged =
      record === null || record === 'users' ? words : this.checkMembers(login, { words, record });
    if ('code' in logged) return logged;
    this.report(login, 'change-requested', words.map(redacted).join(' '));
    return Arguments.of(logged.map(latin1Bytes));
  }

  /** Call it after a method has returned 'wait'. */
  beginWait(login: Login, request: Wait['request']): void {
    const job = this.#asked!;
    this.#asked = null;
    login.wait = { job, request, isAnswered: false, answer: null };
    this.jobs.push(job);
  }

  /** Refuses bad rules here, because a mistyped one may be a password. */
  #hashPasswords(login: Login, words: string[]): Refusal | 'wait' | null {
    const name = words[2]!;
    if (!isUserName(name)) return malformed(BAD_USER_NAME);
    const places: number[] = [];
    for (let word = 3; word < words.length; word++) {
      const rule = words[word]!;
      if (isSecretRule(rule)) places.push(word);
      const cause = faultOf(rule);
      if (cause !== null) return malformed(ruleError(rule, word - 2, cause));
    }
    if (places.length === 0) return null;
    if (places.length > 2 * PASSWORDS_MAX) return malformed('ERR too many passwords');
    const secrets = places.map((word) => secretOf(words[word]!));
    const answer = this.#ask(login, false, name, secrets);
    if (answer === 'wait') return answer;
    if (answer === null) return { code: 'OVERLOADED', text: null };
    for (const [n, word] of places.entries()) {
      words[word] = `${'>#'.includes(words[word]![0]!) ? '#' : '!'}${answer[n]}`;
    }
    return null;
  }

  /** If the user has changed during the wait, the host is asked again. */
  #ask(login: Login, isLogin: boolean, name: string, secrets: readonly Secret[]) {
    const { connection, wait } = login;
    const user = this.users.find(name);
    const hashes = user === null || (isLogin && !user.isEnabled) ? [] : user.passwords;
    const created = user?.created ?? 0;
    const isSame = wait?.job.created === created && `${wait.job.hashes}` === `${hashes}`;
    if (isSame) return wait.answer;
    this.#asked = { connection, isLogin, user: name, created, hashes, secrets };
    return 'wait';
  }
}

const malformed = (text: string): Refusal => ({ code: 'MALFORMED', text });

const isSecretRule = (rule: string): boolean => /^([<>]|[#!][0-9a-f]{64}$)/.test(rule);

const secretOf = (rule: string): Secret => ({
  text: rule.slice(1),
  isDigest: '#!'.includes(rule[0]!),
});

/** Removals depend on the user, so apply checks only those. */
function faultOf(rule: string): string | null {
  if (!isSecretRule(rule))
    return applyRule(newAccount(), rule.replace(/^-(?=[~%&])/, '').replace(/^!/, '#'));
  if (rule.length > PASSWORD_BYTES_MAX + 1)
    return `A password has at most ${PASSWORD_BYTES_MAX} bytes`;
  return null;
}
