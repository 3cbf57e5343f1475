/**
 * What etcd's `auth enable` means for the other protocols (ADR 0066). Nodes enforce it at every feature
 * level. Apply runs this code from the capability `securedEntrances` on.
 *
 * 1. A `default` without a password counts as turned off, so every client must log in.
 * 2. If that `default` is an admin, the users with etcd's role `root` are admins in its place. They
 *    gain nothing that everybody did not have before.
 *
 * The record stays as it is. So the rules also hold for a record from an earlier level or from a backup,
 * and `auth disable` undoes both.
 */
import { COMMAND } from '../commands/row.ts';
import { ROOT, roleRule } from './etcd-rules.ts';
import { DEFAULT_USER, nameIn, readLine, writeLine } from './record.ts';
import { type Account, accountOf, rightsOf, rulesOf } from './rules.ts';

const SET_USER = { name: 'acl|setuser', flags: COMMAND.ADMIN, group: 'server' };

export const accountIn = (line: string): Account => accountOf(readLine(line).rules)!;

/** A user who may change users can give itself every other right. */
export const isAdmin = (account: Account): boolean =>
  account.isEnabled && rightsOf(account).allows(SET_USER);

/** Whether this is the line of a `default` that only `auth enable` keeps closed. */
export function isClosedByEtcd(line: string): boolean {
  if (nameIn(line) !== DEFAULT_USER) return false;
  const { isEnabled, isOpen, etcdAuth } = accountIn(line);
  return isEnabled && isOpen && etcdAuth === 'on';
}

function withRules(line: string, added: readonly string[]): string {
  const user = readLine(line);
  return writeLine({ ...user, rules: rulesOf(accountOf([...user.rules, ...added])!) });
}

/** The record's lines as the nodes enforce them. */
export function linesInForce(lines: readonly string[]): readonly string[] {
  const closed = lines.find(isClosedByEtcd);
  if (closed === undefined) return lines;
  const wasAdmin = isAdmin(accountIn(closed));
  return lines.map((line) => {
    if (line === closed) return withRules(line, ['off']);
    const inherits = wasAdmin && line.includes(` ${roleRule(ROOT)} `) && !isAdmin(accountIn(line));
    return inherits ? withRules(line, ['allkeys', 'allchannels', '+@all']) : line;
  });
}
