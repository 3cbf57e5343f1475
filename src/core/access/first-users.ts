/**
 * How a node that was given a password closes an open cluster (ADR 0028). The *first users* are the
 * lines that its flags stand for: `default` with a password, or `admin` and a disabled `default`.
 *
 * The node may not have seen the latest change, and its commands must work at every feature level. So they
 * use the limit of two passwords as a condition. The first command for a user adds two hashes, and
 * fails if the user has a password by then. The second removes the hashes that were only placeholders.
 */
import { accountIn, isAdmin } from './in-force.ts';
import { DEFAULT_USER, linesOf, nameIn, readLine, writeLine } from './record.ts';
import { ACCESS, EVERY_DATABASE } from './rights.ts';
import { accountOf, HASH_START, PASSWORDS_MAX, rightsOf, rulesOf } from './rules.ts';

export type Words = readonly string[];

/** No password has these hashes. */
const PLACEHOLDERS = ['A', 'Q'].map((it) => `${HASH_START}${it.repeat(22)}$${it.repeat(43)}`);
const TURNED_OFF = ['off', 'resetkeys', 'resetchannels', '-@all'];

const isHashRule = (rule: string): boolean => rule.startsWith('#');

const lineOf = (lines: readonly string[], name: string): string | undefined =>
  lines.find((line) => nameIn(line) === name);

/** The lines after an ACL SETUSER or DELUSER. Other commands, and rules that fail, change nothing. */
export function linesAfter(lines: readonly string[], words: Words): readonly string[] {
  const [, , name = '', ...rest] = words;
  const command = words.slice(0, 2).join(' ').toUpperCase();
  if (command === 'ACL DELUSER') {
    const removed = new Set([name, ...rest].filter((it) => it !== DEFAULT_USER));
    return lines.filter((line) => !removed.has(nameIn(line)));
  }
  if (command !== 'ACL SETUSER') return lines;
  const old = lineOf(lines, name);
  const user = old === undefined ? { name, created: 0, rules: [] } : readLine(old);
  const account = accountOf([...user.rules, ...rest]);
  if (account === null || account.passwords.length > PASSWORDS_MAX) return lines;
  const rules = rulesOf(account);
  if (accountOf(rules) === null) return lines;
  return [...lines.filter((line) => line !== old), writeLine({ ...user, rules })].sort();
}

/** The commands that apply the rules, unless the user has a password. */
function unlessPassword(name: string, rules: Words): Words[] {
  const placeholders = PLACEHOLDERS.slice(rules.filter(isHashRule).length);
  return [
    ['ACL', 'SETUSER', name, ...rules, ...placeholders.map((hash) => `#${hash}`)],
    ['ACL', 'SETUSER', name, ...placeholders.map((hash) => `!${hash}`)],
  ];
}

/** The commands that close the cluster. There are none if it is closed, or the node has no password. */
export function closingCommands(lines: readonly string[], firstUsers: string): Words[] {
  if (firstUsers === '') return [];
  const anonymous = accountIn(lineOf(lines, DEFAULT_USER)!);
  if (!anonymous.isEnabled || !anonymous.isOpen) return [];
  const given = linesOf(firstUsers).map(readLine);
  const admins = given.filter(({ name }) => name !== DEFAULT_USER);
  const missing = admins.filter(({ name }) => {
    const line = lineOf(lines, name);
    return line === undefined || accountIn(line).passwords.length === 0;
  });
  const password = given.find(({ name }) => name === DEFAULT_USER)!.rules.filter(isHashRule);
  // An admin may give anonymous clients some rights on purpose.
  const isLimited =
    !isAdmin(anonymous) && !rightsOf(anonymous).allowsKeys(ACCESS.READ, EVERY_DATABASE, '');
  if (password.length === 0 && missing.length === 0 && isLimited) return [];
  const added = missing.flatMap(({ name, rules }) => unlessPassword(name, rules));
  const hasAdmin = added.reduce(linesAfter, lines).some((line) => {
    const account = accountIn(line);
    return account.passwords.length > 0 && isAdmin(account);
  });
  // The user `admin` may have another password and no admin's rights. `default` then takes the flag's.
  const withoutPassword = hasAdmin ? TURNED_OFF : admins[0]?.rules.filter(isHashRule);
  const closing = password.length > 0 ? password : (withoutPassword ?? TURNED_OFF);
  const forEtcd = anonymous.etcdAuth === 'open' ? ['%etcd-auth=off'] : [];
  return [...added, ...unlessPassword(DEFAULT_USER, [...closing, ...forEtcd])];
}
