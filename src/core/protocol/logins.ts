/**
 * Logins and rights of a connection, for both protocols. See docs/reference/security.md.
 *
 * 1. A request is checked when it is parsed, against the users that this node has applied.
 * 2. The host checks and hashes passwords. Meanwhile the connection's input waits, and the request
 *    has no row. Then the request runs again from its start, with the answer.
 * 3. While the node does not know its users, it gives no verdict, but UNAVAILABLE.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { type Denied, denialText, explainDenial } from '../access/check.ts';
import { commandIn, UNKNOWN_NAME } from '../access/command-rules.ts';
import type { AccessEvent, PasswordAnswer, PasswordJob, Secret } from '../access/events.ts';
import { closingCommands, linesAfter } from '../access/first-users.ts';
import { leavesOnlyCertificates, ONLY_CERTIFICATES } from '../access/last-admin.ts';
import { isPublicAddress } from '../access/outsiders.ts';
import { DEFAULT_USER, isUserName } from '../access/record.ts';
import { RefusalLog } from '../access/refusal-log.ts';
import { applyRule, newAccount, PASSWORDS_MAX } from '../access/rules.ts';
import { isOpenToStrangers } from '../access/strangers.ts';
import { type Identity, LOCAL_ADMIN, newIdentity, type User, Users } from '../access/users.ts';
import { Arguments, latin1, latin1Bytes } from '../commands/arguments.ts';
import { redacted } from '../commands/audit.ts';
import { COMMAND, type Command, hasFlag, type Traits } from '../commands/row.ts';
import { SETTING_WORD_BYTES_MAX } from '../features/settings/public.ts';
import { BAD_USER_NAME, ruleError, USER_WORDS_MAX } from '../features/users/public.ts';
import { Authors, type Behalf } from './authors.ts';

export const PASSWORD_BYTES_MAX = 1024;
/** A turn reports no more refusals than this. The rest is counted. */
const EVENTS_MAX = 64;
const NAME_BYTES_MAX = 256;
const UNKNOWN_USER = '(unknown)';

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

const CONFIG_SET = { name: 'config|set', flags: COMMAND.LOCAL | COMMAND.ADMIN, group: 'server' };

const UNKNOWN: Refusal = { code: 'UNAVAILABLE', text: null };
const NO_LOGIN: Refusal = { code: 'AUTH_REQUIRED', text: null };
export const KEPT_OUT: Refusal = { code: 'PROTECTED_MODE', text: null };
const NO_LOGIN_AT_SENTINEL: Refusal = {
  code: 'AUTH_REQUIRED',
  text:
    'NOAUTH Authentication required. Give the client a password for Sentinel, ' +
    'or run: kv config set sentinel-without-login on',
};

const HAS_PASSWORD_FLAG =
  'this node was given a password, and would close the cluster again; first restart the nodes ' +
  'without --requirepass-file, APEX_REQUIREPASS and --admin-password-file';

/** What the check of a rule asks the node. */
export interface Vocabulary {
  level(): number;
  /** Whether a rule can name this command or subcommand. */
  has(name: string): boolean;
}

/**
 * Checks logins and rights against the users. All connections of a node share one, and the node
 * takes its jobs and events in every turn.
 */
export class AccessControl {
  readonly users = new Users();
  readonly authors = new Authors();
  readonly refusals = new RefusalLog();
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
  /** Whether clients at public addresses are outsiders (access/outsiders.ts). */
  isProtected = true;
  /** The setting `sentinel-without-login` is on. The node keeps this current. */
  isSentinelOpen = false;
  /** The node's check of a MEMBER, GROUPS or CERTIFICATE command. It returns the words for the log. */
  checkMembers: (login: Login, change: CatalogChange) => readonly string[] | Refusal = () =>
    UNKNOWN;
  /** The job of the request that has just returned 'wait'. */
  #asked: PasswordJob | null = null;
  readonly #vocabulary: Vocabulary;

  constructor(vocabulary: Vocabulary) {
    this.#vocabulary = vocabulary;
  }

  /** Whether protected mode applies to a client at `address` that shows no certificate. */
  isOutside(address: string): boolean {
    return this.isProtected && isPublicAddress(address);
  }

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
    if (login.user === null && this.admitsStranger(login) && isOpenToStrangers(command, args))
      return null;
    const denied = explainDenial(login.rights, command, args, database);
    const refusal = this.judge(login, denied, command.name);
    if (refusal !== NO_LOGIN || this.isSentinelOpen) return refusal;
    return command.findsMaster && command.group === 'server' ? NO_LOGIN_AT_SENTINEL : refusal;
  }

  /** Whether a connection without a user may find the master. One that was logged out may not. */
  admitsStranger({ proof }: Login): boolean {
    return this.isSentinelOpen && this.users.isKnown && proof !== 'ended';
  }

  /** Turns the result of a check into a refusal, and reports it. */
  judge(login: Login, denied: Denied | null, what: string): Refusal | null {
    const { user } = login;
    if (user !== null && denied === null) return null;
    if (!this.users.isKnown) return UNKNOWN;
    if (user === null) {
      this.report(login, 'login-missing', what);
      return this.users.keepsOut(login) ? KEPT_OUT : NO_LOGIN;
    }
    this.forbid(login, denied!);
    return { code: 'FORBIDDEN', text: denialText(denied!.denial, user.name, denied!.command) };
  }

  /** Reports a missing right, also to ACL LOG. */
  forbid(login: Login, denied: Denied, user = login.user?.name ?? login.name): void {
    this.report(login, 'forbidden', denied.command, user);
    this.refusals.addDenied(denied, user, login.connection);
  }

  /** `user` is null if there is no such user. That name may be a password in the wrong place. */
  failLogin(login: Login, user: string | null): void {
    this.report(login, 'login-failed', 'auth', user ?? UNKNOWN_USER);
    this.refusals.addLogin(user ?? UNKNOWN_USER, login.connection);
  }

  report(login: Login, kind: AccessEvent['kind'], what: string, name?: string): void {
    this.counts[kind]++;
    if (this.events.length >= EVENTS_MAX && kind !== 'change-requested') return;
    const user = name ?? login.behalf?.user ?? login.user?.name ?? login.name;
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
      this.failLogin(login, found?.name ?? null);
      return 'AUTH_FAILED';
    }
    login.proof = 'password';
    login.name = name;
    login.created = user.created;
    users.resolve(login);
    return null;
  }

  /** For a connection that has just set the password of `default`. */
  admitAsDefault(login: Login): void {
    login.proof = 'password';
    login.created = this.users.find(DEFAULT_USER)!.created;
    this.users.resolve(login);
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
    const isOfSettings = command.record === 'settings';
    // A rule that denies CONFIG SET must also stop the command that CONFIG SET sends.
    const denied = isOfSettings && !login.rights.allows(CONFIG_SET);
    if (denied)
      return this.judge(
        login,
        { denial: 'command', command: CONFIG_SET.name, name: null },
        command.name,
      )!;
    // A word that is cut here is still too long to be accepted.
    const bytesMax = (isOfSettings ? SETTING_WORD_BYTES_MAX : PASSWORD_BYTES_MAX) + 2;
    const words = Array.from({ length: args.count }, (_, word) =>
      latin1(args.view(word).subarray(0, bytesMax)),
    );
    // Apply would refuse it too, but the password would then be in the logs.
    if (isOfSettings && words.some((word, at) => at % 2 === 0 && /^requirepass$/i.test(word)))
      return malformed('ERR Use CONFIG SET requirepass');
    const hasPasswords = hasFlag(command, COMMAND.SECRET) && !isOfSettings;
    const refusal = hasPasswords ? this.#hashPasswords(login, words) : null;
    if (refusal !== null) return refusal;
    const { record } = command;
    const obstacle = record === 'users' ? this.obstacleTo(login, words) : null;
    if (obstacle !== null) return malformed(`ERR ${obstacle}`);
    const logged =
      record === null || record === 'users' || isOfSettings
        ? words
        : this.checkMembers(login, { words, record });
    if ('code' in logged) return logged;
    this.report(login, 'change-requested', words.map(redacted).join(' '));
    return Arguments.of(logged.map(latin1Bytes));
  }

  /** Why this node refuses a change of users, for a reason that apply cannot know. Null: it does not. */
  obstacleTo(login: Login, words: readonly string[]): string | null {
    const { lines: before, firstUsers } = this.users;
    const after = linesAfter(before, words);
    if (closingCommands(after, firstUsers).length > 0) return HAS_PASSWORD_FLAG;
    return !login.isEncrypted && leavesOnlyCertificates({ before, after })
      ? ONLY_CERTIFICATES
      : null;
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
      const cause = faultOf(rule, this.#vocabulary);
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
function faultOf(rule: string, vocabulary: Vocabulary): string | null {
  if (!isSecretRule(rule)) {
    const adding = rule.replace(/^-(?=[~%&])/, '').replace(/^!/, '#');
    const name = commandIn(rule);
    const unknown = name === null || vocabulary.has(name) ? null : UNKNOWN_NAME;
    return applyRule(newAccount(), adding, vocabulary.level()) ?? unknown;
  }
  if (rule.length > PASSWORD_BYTES_MAX + 1)
    return `A password has at most ${PASSWORD_BYTES_MAX} bytes`;
  return null;
}
