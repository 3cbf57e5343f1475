/**
 * The changes of users that the simulator sends: a `reset` with rules in the order in which ACL LIST
 * shows them, `on` or `off` alone, those of `requirepass`, and DELUSER.
 * The other rules have tests of their own.
 */
import type { Draft } from '../draft.ts';
import { CATALOG, NEVER } from '../key-space.ts';
import { fail, OK, type Rows } from './row.ts';

const RECORD = 'users';

/** Each user's line as its words. */
export function readUsers(draft: Draft): Map<string, string[]> {
  const record = draft.text(RECORD, CATALOG) ?? 'default 0 on nopass ~* &* +@all';
  const lines = record.split('\n').map((line) => line.split(' '));
  return new Map(lines.map((words) => [words[0]!, words]));
}

export function writeUsers(draft: Draft, users: ReadonlyMap<string, string[]>): void {
  const lines = [...users.keys()].sort().map((name) => users.get(name)!.join(' '));
  draft.put(RECORD, lines.join('\n'), NEVER, CATALOG);
}

function setUser(draft: Draft, name: string, first: string, ...rest: string[]) {
  const users = readUsers(draft);
  const [, created, state, ...old] = users.get(name) ?? [name, `${draft.revision}`, 'off', '-@all'];
  const rights = old.filter((rule) => rule !== 'nopass' && !rule.startsWith('#'));
  let rules = [first, ...old];
  if (first === 'reset') rules = rest;
  else if (first === 'resetpass') rules = [state!, ...rest, ...rights];
  else if (rest.length > 0) fail('the reference does not know these rules');
  else if (first === 'nopass') rules = [state!, first, ...rights];
  users.set(name, [name, created!, ...rules]);
  writeUsers(draft, users);
  return OK;
}

const isHash = (rule: string): boolean => rule.startsWith('#');

const isAdmin = (rules: readonly string[]): boolean =>
  rules[0] === 'on' && rules.some(isHash) && rules.some((it) => ['+@all', '+@admin'].includes(it));

/** The lines have their rules in the order of ACL LIST. */
export function mergeUsers(draft: Draft, record: string, keepsAdmins = false): void {
  const users = readUsers(draft);
  for (const [name, , ...rules] of record.split('\n').map((line) => line.split(' '))) {
    const own = users.get(name!)?.slice(2) ?? [];
    if (keepsAdmins && isAdmin(own) && isAdmin(rules) && rules.filter(isHash).length === 1) {
      rules.splice(1, 0, ...own.filter((it) => isHash(it) && !rules.includes(it)).slice(-1));
    }
    users.set(name!, [name!, users.get(name!)?.[1] ?? `${draft.revision}`, ...rules]);
  }
  writeUsers(draft, users);
}

export function deleteUser(draft: Draft, name: string): boolean {
  const users = readUsers(draft);
  const existed = users.delete(name);
  if (existed) writeUsers(draft, users);
  return existed;
}

export const USER_ROWS: Rows = {
  'ACL SETUSER': [-4, 'free', setUser],
  'ACL DELUSER': [3, 'free', deleteUser],
};
