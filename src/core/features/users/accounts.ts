/**
 * The ACL commands that read and change the catalog's users. The node that receives SETUSER has
 * replaced its passwords by hashes (protocol/logins.ts).
 */

import { commandRules } from '../../access/command-rules.ts';
import { LAST_ADMIN, type LinesChange, removesLastAdmin } from '../../access/last-admin.ts';
import { promotedLines } from '../../access/promotion.ts';
import {
  DEFAULT_USER,
  isUserName,
  linesOf,
  nameIn,
  readLine,
  recordOf,
  USERS_BYTES_MAX,
  USERS_RECORD,
  writeLine,
} from '../../access/record.ts';
import {
  type Account,
  accountOf,
  applyRule,
  channelRule,
  keyRule,
  newAccount,
  PASSWORDS_MAX,
  rulesForEtcd,
  rulesOf,
} from '../../access/rules.ts';
import { SINCE } from '../../capabilities.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { auditUsers } from '../../commands/audit.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run, SLOW } from '../../commands/row.ts';

export const USER_WORDS_MAX = 512;

export const BAD_USER_NAME =
  'ERR A user name has 1 to 128 letters, digits and characters of _ - . @ + = , /';

/** Work for each byte of the record. */
const TEXT_WORK = 16;

export function readLines(keys: KeySpace): string[] {
  const bytes = keys.bytes(keys.catalog(USERS_RECORD));
  keys.charge(TEXT_WORK * bytes.length);
  return linesOf(latin1(bytes));
}

/** Whether apply refuses the change because it would leave no admin. */
export const locksOut = ({ level }: KeySpace, change: LinesChange): boolean =>
  level >= SINCE.securedEntrances && removesLastAdmin(change);

/** It repeats no word that may be a password. */
export function ruleError(rule: string, position: number, cause: string): string {
  const shown = /^[+\-~%&]/.test(rule) ? `'${rule.slice(0, 128)}'` : position;
  return `ERR Error in ACL SETUSER modifier ${shown}: ${cause}`;
}

const setuser: Run = (args, keys, out) => {
  if (args.count > USER_WORDS_MAX) return out.error('ERR too many rules');
  const name = args.quoted(2, 256);
  if (!isUserName(name) || name.length !== args.bytes[2]) return out.error(BAD_USER_NAME);
  const before = readLines(keys);
  const lines = [...before];
  const at = lines.findIndex((line) => nameIn(line) === name);
  const old = at < 0 ? null : readLine(lines.splice(at, 1)[0]!);
  const account = old === null ? newAccount() : accountOf(old.rules)!;
  for (let word = 3; word < args.count; word++) {
    const rule = latin1(args.view(word).subarray(0, USERS_BYTES_MAX));
    const cause = applyRule(account, rule, keys.level);
    if (cause !== null) return out.error(ruleError(rule, word - 2, cause));
  }
  if (account.passwords.length > PASSWORDS_MAX) {
    return out.error(`ERR A user has at most ${PASSWORDS_MAX} passwords. Remove one first.`);
  }
  const rules = rulesOf(account);
  // Escapes and a database can make a rule longer than it was given.
  if (accountOf(rules) === null) return out.error('ERR A pattern is too long');
  const record = recordOf([
    ...lines,
    writeLine({ name, created: old?.created ?? keys.revision, rules }),
  ]);
  if (record.length > USERS_BYTES_MAX) {
    return out.error(`ERR All users together have at most ${USERS_BYTES_MAX} bytes of rules`);
  }
  if (locksOut(keys, { before, after: linesOf(record) })) {
    return out.error(`ERR ${LAST_ADMIN}`);
  }
  keys.replace(keys.catalog(USERS_RECORD), latin1Bytes(record));
  out.raw('+OK\r\n');
};

/** Sets the users of another cluster's record, and keeps the others. Returns an error, or null. */
export function mergeUsers(keys: KeySpace, given: Uint8Array, isPromotion = false): string | null {
  const tooLong = `ERR All users together have at most ${USERS_BYTES_MAX} bytes of rules`;
  if (given.length > USERS_BYTES_MAX) return tooLong;
  keys.charge(TEXT_WORK * given.length);
  const [own, awaiting] = [readLines(keys), latin1(given).split('\n')];
  const lines = new Map(own.map((line) => [nameIn(line), line]));
  const taken =
    isPromotion && keys.level >= SINCE.standby ? promotedLines({ own, awaiting }) : awaiting;
  for (const { name, rules } of taken.map(readLine)) {
    const account = isUserName(name) ? accountOf(rules, keys.level) : null;
    const isValid = account !== null && account.passwords.length <= PASSWORDS_MAX;
    if (!isValid || accountOf(rulesOf(account)) === null) return 'ERR A user is not valid';
    const old = lines.get(name);
    const created = old === undefined ? keys.revision : readLine(old).created;
    lines.set(name, writeLine({ name, created, rules: rulesOf(account) }));
  }
  const record = recordOf([...lines.values()]);
  if (record.length > USERS_BYTES_MAX) return tooLong;
  keys.replace(keys.catalog(USERS_RECORD), latin1Bytes(record));
  return null;
}

/** The names start at the word `first`. */
export const removingUsers =
  (first: number, { keepsAdmin } = { keepsAdmin: false }): Run =>
  (args, keys, out) => {
    if (args.count > USER_WORDS_MAX) return out.error('ERR too many users');
    const names = new Set<string>();
    for (let word = first; word < args.count; word++) names.add(args.quoted(word, 256));
    if (names.has(DEFAULT_USER)) return out.error("ERR The 'default' user cannot be removed");
    const lines = readLines(keys);
    const kept = lines.filter((line) => !names.has(nameIn(line)));
    if (keepsAdmin && locksOut(keys, { before: lines, after: kept })) {
      return out.error(`ERR ${LAST_ADMIN}`);
    }
    if (kept.length < lines.length) {
      keys.replace(keys.catalog(USERS_RECORD), latin1Bytes(recordOf(kept)));
    }
    out.integer(lines.length - kept.length);
  };

const listing =
  (describe: (line: string) => string): Run =>
  (_, keys, out) => {
    const lines = readLines(keys);
    out.array(lines.length);
    for (const line of lines) out.string(describe(line));
  };

const asRules = (line: string): string => line.replace(/^(\S+) \d+/, 'user $1');

const flagsOf = ({ isEnabled, isOpen }: Account): string[] => [
  isEnabled ? 'on' : 'off',
  ...(isOpen ? ['nopass'] : []),
];

const getuser: Run = (args, keys, out) => {
  const name = args.quoted(2, 256);
  const line = readLines(keys).find((each) => nameIn(each) === name);
  if (line === undefined) return out.null();
  const account = accountOf(readLine(line).rules)!;
  const writeAll = (texts: readonly string[]): void => {
    for (const text of texts) out.string(text);
  };
  out.map(6);
  out.string('flags');
  out.set(flagsOf(account).length);
  writeAll([...flagsOf(account), 'passwords']);
  out.array(account.passwords.length);
  writeAll(account.passwords);
  writeAll(['commands', commandRules(account).join(' ')]);
  writeAll(['keys', [...account.keys.map(keyRule), ...rulesForEtcd(account)].join(' ')]);
  writeAll(['channels', account.channels.map(channelRule).join(' '), 'selectors']);
  out.array(0);
};

const ADMIN = COMMAND.ADMIN | COMMAND.CATALOG | SLOW;
const CHANGE = { record: 'users', audit: auditUsers } as const;

// biome-ignore format: a table
export const USER_COMMANDS = commands('server', SINCE.users, [
  ['ACL|SETUSER username [rule ...]', -3, ADMIN | FREES | COMMAND.SECRET, NO_KEY, setuser,
    'Creates or changes a user', CHANGE],
  ['ACL|DELUSER username [username ...]', -3, ADMIN | FREES, NO_KEY, removingUsers(2, { keepsAdmin: true }),
    'Removes users', CHANGE],
  ['ACL|GETUSER username', 3, ADMIN | READS, NO_KEY, getuser, "Returns a user's rules"],
  ['ACL|LIST', 2, ADMIN | READS, NO_KEY, listing(asRules), 'Returns the rules of all users'],
  ['ACL|USERS', 2, ADMIN | READS, NO_KEY, listing(nameIn), 'Returns the names of all users'],
]);
