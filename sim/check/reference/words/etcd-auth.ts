/**
 * ETCDAUTH, on the rules in docs/internals/formats/catalog.md. It edits each user's rules as words. The
 * simulator sends only valid names and patterns, and stays below the limits, which have tests of their own.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { CATALOG } from '../key-space.ts';
import { fail, OK, type Rows } from './row.ts';
import { LAST_ADMIN, losesAdmin, readUsers, writeUsers } from './users.ts';

const MANAGED = '%etcd-managed';
const PASSWORD = /^(#|nopass$)/;
/** The rules of a line come in this order. All others follow them. */
const ORDER = [
  /^(on|off)$/,
  PASSWORD,
  /^%etcd-managed/,
  /^%etcd-auth/,
  /^%etcd-role/,
  /^%\w+:etcd~/,
  /^/,
];
const ROLE_RANK = 4;
const OTHER_RANK = ORDER.length - 1;

const rankOf = (rule: string): number => ORDER.findIndex((it) => it.test(rule));
const refuse = (text: string): never => fail(`etcdserver: ${text}`);

/** The rules of each user, and the feature level. */
type Users = Map<string, string[]> & { readonly level: number };

/** Returns whether it has removed a rule. */
function replace(rules: string[], isOld: (rule: string) => boolean, ...added: string[]): boolean {
  const kept = rules.filter((it) => !isOld(it));
  const hasRemoved = kept.length < rules.length;
  const ranks = ORDER.map((_, rank) => [...kept, ...added].filter((it) => rankOf(it) === rank));
  ranks[ROLE_RANK]!.sort();
  rules.splice(0, rules.length, ...ranks.flat());
  return hasRemoved;
}

const setMode = (users: Users, mode: string) =>
  replace(users.get('default')!, (it) => it.startsWith('%etcd-auth'), `%etcd-auth=${mode}`);

const isRole = (role: string) => (rule: string) => rule === `%etcd-role=${role}`;
const isGrant = (pattern: string) => (rule: string) =>
  /^%\w+:etcd~(.*)$/.exec(rule)?.[1] === pattern;
const hashesIn = (rule: string): string[] => (rule === 'resetpass' ? [] : [rule]);

const userIn = (users: Users, name: string): string[] =>
  (/^(default$|etcd-role\/)/.test(name) ? null : users.get(name)) ?? refuse('user name not found');

function roleIn(users: Users, name: string): string[] {
  const rules = users.get(`etcd-role/${name}`) ?? [];
  return rules.includes(MANAGED) ? rules : refuse('role name not found');
}

function managed(rules: string[]): string[] {
  const hasRights = rules.some((it) => rankOf(it) === OTHER_RANK && !it.startsWith('-'));
  if (rules.includes(MANAGED) && !hasRights) return rules;
  return fail(
    "apex-kv: this user was not created through etcd's API, or has rights outside it; change it with kv user",
  );
}

function spareRoot(users: Users, ...names: string[]): void {
  const isOn = users.get('default')!.includes('%etcd-auth=on');
  if (isOn && names.every((it) => it === 'root')) refuse('invalid auth management');
}

const row = (arity: number, change: (users: Users, ...words: string[]) => void): Rows[string] => [
  arity,
  'free',
  (draft, ...words) => {
    const lines = readUsers(draft);
    const rulesByName = new Map([...lines].map(([name, line]) => [name, line.slice(2)]));
    const users: Users = Object.assign(rulesByName, { level: draft.level });
    if (!draft.text('users', CATALOG)) setMode(users, 'off');
    change(users, ...words);
    const createdOf = (name: string) => lines.get(name)?.[1] ?? `${draft.revision}`;
    const after = new Map(
      [...users].map(([name, rules]) => [name, [name, createdOf(name), ...rules]]),
    );
    if (losesAdmin(draft, after)) fail(`apex-kv: ${LAST_ADMIN}`);
    writeUsers(draft, after);
    return OK;
  },
  SINCE.etcdUsers,
];

export const ETCD_AUTH_ROWS: Rows = {
  'ETCDAUTH ENABLE': row(2, (users) => {
    if (users.get('root')?.[0] !== 'on') refuse('root user does not exist');
    if (!users.get('root')!.some(isRole('root'))) refuse('root user does not have root role');
    setMode(users, 'on');
  }),
  'ETCDAUTH DISABLE': row(2, (users) => {
    const rules = users.get('default')!.join(' ');
    if (users.level < SINCE.securedEntrances) {
      setMode(users, /^on nopass .*\+@(all|admin)$/.test(rules) ? 'off' : 'open');
    } else if (!rules.includes('%etcd-auth=open')) {
      if (!rules.startsWith('on nopass ')) {
        fail(
          "apex-kv: this cluster needs a login apart from auth enable; an admin can still open etcd's API with ACL SETUSER default %etcd-auth=open",
        );
      }
      setMode(users, 'off');
    }
  }),
  'ETCDAUTH ADDUSER': row(4, (users, name, rule) => {
    if (users.has(name)) refuse('user name already exists');
    users.set(name, ['on', ...hashesIn(rule), MANAGED, '-@all']);
  }),
  'ETCDAUTH DELUSER': row(3, (users, name) => {
    spareRoot(users, name);
    managed(userIn(users, name));
    users.delete(name);
  }),
  'ETCDAUTH PASSWD': row(4, (users, name, rule) => {
    replace(managed(userIn(users, name)), (it) => PASSWORD.test(it), ...hashesIn(rule));
  }),
  'ETCDAUTH GRANTROLE': row(4, (users, name, role) => {
    const rules = userIn(users, name);
    if (role !== 'root') roleIn(users, role);
    replace(rules, isRole(role), `%etcd-role=${role}`);
  }),
  'ETCDAUTH REVOKEROLE': row(4, (users, name, role) => {
    spareRoot(users, name, role);
    if (!replace(userIn(users, name), isRole(role))) refuse('role is not granted to the user');
  }),
  'ETCDAUTH ADDROLE': row(3, (users, role) => {
    if (users.has(`etcd-role/${role}`)) refuse('role name already exists');
    users.set(`etcd-role/${role}`, ['off', MANAGED, '-@all']);
    if (role !== 'root') for (const rules of users.values()) replace(rules, isRole(role));
  }),
  'ETCDAUTH DELROLE': row(3, (users, role) => {
    spareRoot(users, role);
    managed(roleIn(users, role));
    users.delete(`etcd-role/${role}`);
    for (const rules of users.values()) replace(rules, isRole(role));
  }),
  'ETCDAUTH GRANTKEYS': row(5, (users, role, access, pattern) => {
    replace(roleIn(users, role), isGrant(pattern), `%${access}:etcd~${pattern}`);
  }),
  'ETCDAUTH REVOKEKEYS': row(4, (users, role, pattern) => {
    if (!replace(roleIn(users, role), isGrant(pattern)))
      refuse('permission is not granted to the role');
  }),
};
