/**
 * The rules that keep etcd's roles, and its switch for logins, in the record of users (ADR 0066).
 * Apply runs this code from feature level 6 on, so its results and errors are replicated.
 *
 *   %etcd-managed      etcd's API has created this user or role
 *   %etcd-role=NAME    the user has this role
 *   %etcd-auth=MODE    on the user `default`: whether etcd's clients must log in
 *
 * A role is stored as the disabled user `etcd-role/NAME`, whose grants on etcd's keys are its permissions.
 */
import { isUserName } from './record.ts';

export const ROLE_PREFIX = 'etcd-role/';
/** The name of etcd's first user, and of the role that has all of etcd's keys and manages its users. */
export const ROOT = 'root';
export const ROLES_MAX = 32;

/**
 * - `on`: etcd's clients must log in, even if `default` needs no password. in-force.ts extends
 *   that to all clients.
 * - `off`: their logins are ignored while `default` is an admin without a password. So this mode gives
 *   nothing away, and closing the cluster also closes etcd's API.
 * - `open`: their logins are ignored, and everybody has the role `root`.
 */
export type EtcdAuthMode = 'on' | 'off' | 'open';

export interface EtcdRules {
  isEtcdManaged: boolean;
  /** The names are sorted. The list never changes in place. */
  etcdRoles: readonly string[];
  /** Null: etcd's clients log in like all others. */
  etcdAuth: EtcdAuthMode | null;
}

const RULE = /^(-?)%etcd-(?:managed|role=(.*)|auth=(on|off|open))$/s;

export const isEtcdRule = (rule: string): boolean => RULE.test(rule);

export const isRoleName = (name: string): boolean => name !== '' && isUserName(ROLE_PREFIX + name);

export const roleRule = (role: string): string => `%etcd-role=${role}`;

/** The rule has passed `isEtcdRule`. Returns why it is refused, or null. */
export function applyEtcdRule(held: EtcdRules, rule: string): string | null {
  const [, minus, role, mode] = RULE.exec(rule)!;
  const isAdded = minus === '';
  if (!isAdded && !etcdRules(held).includes(rule.slice(1))) return 'The user has no such rule';
  if (mode !== undefined) held.etcdAuth = isAdded ? (mode as EtcdAuthMode) : null;
  else if (role === undefined) held.isEtcdManaged = isAdded;
  else {
    if (!isRoleName(role)) return "The role's name is not valid";
    const others = held.etcdRoles.filter((other) => other !== role);
    if (others.length >= ROLES_MAX) return `A user has at most ${ROLES_MAX} roles`;
    held.etcdRoles = isAdded ? [...others, role].sort() : others;
  }
  return null;
}

export const etcdRules = ({ isEtcdManaged, etcdAuth, etcdRoles }: EtcdRules): string[] => [
  ...(isEtcdManaged ? ['%etcd-managed'] : []),
  ...(etcdAuth === null ? [] : [`%etcd-auth=${etcdAuth}`]),
  ...etcdRoles.map(roleRule),
];
