/**
 * The changes of users that the simulator sends: a `reset` with rules in the order in which ACL LIST
 * shows them, `on` or `off` alone, a first `resetchannels`, those of `requirepass` and of a password's flag, and DELUSER.
 * The other rules have tests of their own.
 */
import { SINCE } from '../../../../src/core/capabilities.ts';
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
  else if (first === 'resetchannels')
    rules = [state!, ...old.flatMap((rule) => (rule === '&*' ? rest : rule))];
  else if ([first, ...rest].some((rule) => /^[#!]/.test(rule))) {
    rules = withHashes([state!, ...old], [first, ...rest]);
  } else if (rest.length > 0) fail('the reference does not know these rules');
  else if (first.startsWith('%etcd-auth='))
    rules = [state!, ...old.map((rule) => (rule.startsWith('%etcd-auth=') ? first : rule))];
  else if (first === 'nopass') rules = [state!, first, ...rights];
  users.set(name, [name, created!, ...rules]);
  if (losesAdmin(draft, users)) fail(LAST_ADMIN);
  writeUsers(draft, users);
  return OK;
}

const isHash = (rule: string): boolean => rule.startsWith('#');

/** The rules of a password's flag: hashes to add or remove, and perhaps a state and all rights. */
function withHashes([state, ...old]: readonly string[], given: readonly string[]): string[] {
  const removed = given.filter((it) => it.startsWith('!')).map((it) => `#${it.slice(1)}`);
  if (removed.some((it) => !old.includes(it))) {
    fail('Error in ACL SETUSER modifier 1: The user has no such password');
  }
  const hashes = [...new Set([...old, ...given])].filter(
    (it) => isHash(it) && !removed.includes(it),
  );
  if (hashes.length > 2) fail('A user has at most 2 passwords. Remove one first.');
  const [newState = state!, ...rights] = given.filter((it) => !/^([#!]|reset)/.test(it));
  const kept = old.filter((it) => (rights.length > 0 ? /^%etcd/ : /^(?!#|nopass$)/).test(it));
  return [newState, ...hashes, ...kept, ...rights];
}

export const LAST_ADMIN =
  'this change would leave no admin who can log in; first add one with kv user add NAME --admin';

/** Whether the users, as they are about to be written, lack an admin that the record still has. */
export function losesAdmin(draft: Draft, after: ReadonlyMap<string, string[]>): boolean {
  if (draft.level < SINCE.securedEntrances) return false;
  const before = readUsers(draft);
  const hasLogin = (words: readonly string[] = []) => words.some((it) => /^(#|nopass$)/.test(it));
  const remains = (words: string[]) => hasLogin(words) || !hasLogin(before.get(words[0]!));
  return adminsIn(before).length > 0 && !adminsIn(after).some(remains);
}

function adminsIn(users: ReadonlyMap<string, string[]>): string[][] {
  const changesUsers = (words: readonly string[]) =>
    /^\+/.test(words.findLast((it) => /^[+-](@all|@admin|@dangerous|acl)$/.test(it)) ?? '');
  const anonymous = users.get('default')!;
  const isClosed = ['on', 'nopass', '%etcd-auth=on'].every((it) => anonymous.includes(it));
  const inherits = (words: readonly string[]) =>
    isClosed && changesUsers(anonymous) && words.includes('%etcd-role=root');
  return [...users.values()]
    .filter((words) => words[2] === 'on' && !(isClosed && words === anonymous))
    .filter((words) => changesUsers(words) || inherits(words));
}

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

function deleteUnlessLastAdmin(draft: Draft, name: string): boolean {
  const users = readUsers(draft);
  if (users.delete(name) && losesAdmin(draft, users)) fail(LAST_ADMIN);
  return deleteUser(draft, name);
}

export const USER_ROWS: Rows = {
  'ACL SETUSER': [-4, 'free', setUser],
  'ACL DELUSER': [3, 'free', deleteUnlessLastAdmin],
};
