/**
 * A user as Redis' ACL rules. The same words change a user, describe it and store it.
 * docs/reference/security.md lists them. Apply runs this code, so its results and errors are
 * replicated.
 */
import { FEATURE_LEVEL_MAX, SINCE } from '../capabilities.ts';
import { DATABASES } from '../types.ts';
import { applyCommandRule, type CommandRules, commandRules } from './command-rules.ts';
import { applyEtcdRule, type EtcdRules, etcdRules, isEtcdRule } from './etcd-rules.ts';
import {
  ACCESS,
  EVERY_DATABASE,
  EVERYTHING,
  escapePattern,
  type Grant,
  Rights,
  splitPattern,
} from './rights.ts';

export const PASSWORDS_MAX = 2;
export const GRANTS_MAX = 128;
export const RULE_BYTES_MAX = 512;

/** A user while rules change it. */
export interface Account extends CommandRules, EtcdRules {
  isEnabled: boolean;
  /** The user may log in with any password. */
  isOpen: boolean;
  /** The hashes of the user's passwords, the oldest first. */
  passwords: string[];
  keys: Grant[];
  channels: Grant[];
  /** Keys of etcd's API, which are a space of their own. */
  etcdKeys: Grant[];
}

export const newAccount = (): Account => ({
  isEnabled: false,
  isOpen: false,
  passwords: [],
  classes: 0,
  exceptions: [],
  keys: [],
  channels: [],
  etcdKeys: [],
  isEtcdManaged: false,
  etcdRoles: [],
  etcdAuth: null,
});

/** The PHC string format, with a salt of 16 bytes and a key of 32. */
export const HASH_START = '$scrypt$ln=15,r=8,p=3$';
const HASH_END = /^[A-Za-z0-9+/]{22}\$[A-Za-z0-9+/]{43}$/;

export const isHash = (text: string): boolean =>
  text.startsWith(HASH_START) && HASH_END.test(text.slice(HASH_START.length));

const WORDS: ReadonlyMap<string, Partial<Account>> = new Map<string, Partial<Account>>([
  ['on', { isEnabled: true }],
  ['off', { isEnabled: false }],
  ['nopass', { isOpen: true, passwords: [] }],
  ['resetpass', { isOpen: false, passwords: [] }],
  ['allkeys', { keys: [EVERYTHING] }],
  ['resetkeys', { keys: [] }],
  ['allchannels', { channels: [EVERYTHING] }],
  ['resetchannels', { channels: [] }],
  ['reset', newAccount()],
  // They are about RESTORE, which is missing here. Redis lists one for every user.
  ['sanitize-payload', {}],
  ['skip-sanitize-payload', {}],
]);

/**
 * From level 7 on, these words are accepted and change nothing: a user has neither selectors nor a
 * list of databases. Valkey 9.1 lists `alldbs` for every user.
 */
export const isIdleWord = (rule: string): boolean => /^(alldbs|clearselectors)$/i.test(rule);

const DATABASE_LIST = /^(resetdbs$|db=)/i;
const NO_DATABASE_LIST = 'A user has no list of databases. Give keys in one, as with %RW0~*';

const ETCD = ':etcd';
const GRANT = /^(-?)(?:(&)|(?:%(R|W|RW|WR)(?:(\d{1,2})|(:etcd))?)?~)(.*)$/is;

/**
 * Returns why the rule is refused, or null. It never changes one of the account's lists in place.
 * Below feature level 5 there are no rules about etcd's keys or single commands, and few categories.
 * Below level 6 there are none about etcd's roles.
 */
export function applyRule(
  account: Account,
  rule: string,
  level: number = FEATURE_LEVEL_MAX,
): string | null {
  if (rule.length > RULE_BYTES_MAX) return `A rule has at most ${RULE_BYTES_MAX} bytes`;
  if (level >= SINCE.etcdUsers && isEtcdRule(rule)) return applyEtcdRule(account, rule);
  if (level >= SINCE.valkeyRules && isIdleWord(rule)) return null;
  if (level >= SINCE.valkeyRules && DATABASE_LIST.test(rule)) return NO_DATABASE_LIST;
  const hasCommandRights = level >= SINCE.commandRights;
  const lower = rule.toLowerCase();
  const change = WORDS.get(lower);
  if (change !== undefined) {
    Object.assign(account, change);
    return null;
  }
  if (lower === 'allcommands') return applyCommandRule(account, '+@all', level);
  if (lower === 'nocommands') return applyCommandRule(account, '-@all', level);
  if (rule[0] === '#' || rule[0] === '!') return applyHash(account, rule);
  const grant = GRANT.exec(rule);
  if (grant !== null && (hasCommandRights || grant[5] === undefined))
    return applyGrant(account, grant);
  if (rule[0] !== '+' && rule[0] !== '-') return 'Syntax error';
  return applyCommandRule(account, lower, level);
}

function applyHash(account: Account, rule: string): string | null {
  const hash = rule.slice(1);
  if (!isHash(hash)) return 'The hash must be one from ACL LIST, or a SHA-256 in hexadecimal';
  const others = account.passwords.filter((known) => known !== hash);
  if (rule[0] === '!') {
    if (others.length === account.passwords.length) return 'The user has no such password';
    account.passwords = others;
    return null;
  }
  account.passwords = [...others, hash];
  account.isOpen = false;
  return null;
}

function applyGrant(account: Account, parts: RegExpExecArray): string | null {
  const [, minus, channel, letters = 'RW', number, etcd, pattern] = parts;
  if (/[\s\0]/.test(pattern!.replaceAll('\xa0', ''))) return 'A pattern has no spaces';
  const { start: name, rest } = splitPattern(pattern!);
  if (rest !== '' && rest !== '*') return 'A pattern is one name, or a prefix and a final *';
  const database = number === undefined ? EVERY_DATABASE : Number(number);
  if (database >= DATABASES) return 'DB index is out of range';
  const named = (/r/i.test(letters) ? ACCESS.READ : 0) | (/w/i.test(letters) ? ACCESS.WRITE : 0);
  const isPrefix = rest === '*';
  const keys = etcd === undefined ? 'keys' : 'etcdKeys';
  const field = channel === undefined ? keys : 'channels';
  const old = account[field].find(
    (grant) => grant.name === name && grant.isPrefix === isPrefix && grant.database === database,
  );
  const had = old?.access ?? 0;
  if (minus !== '' && (had & named) === 0) return 'The user has no such grant';
  const access = minus === '' ? had | named : had & ~named;
  const others = account[field].filter((grant) => grant !== old);
  if (others.length >= GRANTS_MAX) return `A user has at most ${GRANTS_MAX} such patterns`;
  account[field] = access === 0 ? others : [...others, { name, isPrefix, database, access }];
  return null;
}

/** Null: a rule is not valid. */
export function accountOf(
  rules: readonly string[],
  level: number = FEATURE_LEVEL_MAX,
): Account | null {
  const account = newAccount();
  return rules.every((rule) => applyRule(account, rule, level) === null) ? account : null;
}

export const rightsOf = (account: Account): Rights =>
  new Rights(account, account.keys, account.channels);

type Held = Pick<Rights, 'classes' | 'exceptions' | 'keys' | 'channels'>;

const patternOf = ({ name, isPrefix }: Grant): string =>
  escapePattern(name) + (isPrefix ? '*' : '');

const LETTERS = ['', 'R', 'W', 'RW'];

export function keyRule(grant: Grant): string {
  const { access, database } = grant;
  if (access === ACCESS.BOTH && database === EVERY_DATABASE) return `~${patternOf(grant)}`;
  return `%${LETTERS[access]}${database === EVERY_DATABASE ? '' : database}~${patternOf(grant)}`;
}

export const etcdRule = (grant: Grant): string =>
  `%${LETTERS[grant.access]}${ETCD}~${patternOf(grant)}`;

export const channelRule = (grant: Grant): string => `&${patternOf(grant)}`;

export const rulesOfRights = (held: Held): string[] => [
  ...held.keys.map(keyRule),
  ...held.channels.map(channelRule),
  ...commandRules(held),
];

export const rulesForEtcd = (account: Account): string[] => [
  ...etcdRules(account),
  ...account.etcdKeys.map(etcdRule),
];

export const rulesOf = (account: Account): string[] => [
  account.isEnabled ? 'on' : 'off',
  ...(account.isOpen ? ['nopass'] : account.passwords.map((hash) => `#${hash}`)),
  ...rulesForEtcd(account),
  ...rulesOfRights(account),
];
