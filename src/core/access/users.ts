/** A node's view of the users, and who a connection is. */

import { RIGHT } from './categories.ts';
import { encodeRights } from './encoding.ts';
import { type EtcdRules, ROLE_PREFIX, ROOT } from './etcd-rules.ts';
import { closingCommands, linesAfter, type Words } from './first-users.ts';
import { linesInForce } from './in-force.ts';
import { DEFAULT_USER, linesOf, readLine } from './record.ts';
import { ALL_RIGHTS, EVERYTHING, type Grant, NO_RIGHTS, type Rights } from './rights.ts';
import { accountOf, rightsOf } from './rules.ts';

/** It proves itself with the secret in a node's data directory. No user can have this name. */
export const LOCAL_ADMIN = '(local)';

const NONE = new Uint8Array(0);

export interface User extends Readonly<EtcdRules> {
  readonly name: string;
  /** The revision that created it. 0: it is older than the record. */
  readonly created: number;
  readonly isEnabled: boolean;
  /** The user may log in with any password. */
  readonly isOpen: boolean;
  readonly passwords: readonly string[];
  readonly rights: Rights;
  readonly encodedRights: Uint8Array;
  /** Its rights on the keys of etcd's API, with those of its roles. An admin has all. */
  readonly etcdKeys: readonly Grant[];
}

const LOCAL_USER: User = {
  name: LOCAL_ADMIN,
  created: 0,
  isEnabled: true,
  isOpen: false,
  passwords: [],
  rights: ALL_RIGHTS,
  encodedRights: NONE,
  etcdKeys: [EVERYTHING],
  isEtcdManaged: false,
  etcdRoles: [],
  etcdAuth: null,
};

/** Who etcd's clients are under `%etcd-auth=open`. It has no right outside etcd's API. */
const ETCD_GUEST: User = {
  ...LOCAL_USER,
  name: '(anonymous)',
  rights: NO_RIGHTS,
  encodedRights: encodeRights(NO_RIGHTS),
  etcdRoles: [ROOT],
};

export interface Identity {
  /** `ended`: its user was removed or disabled after it had logged in. */
  proof: 'none' | 'password' | 'certificate' | 'ended';
  /** The name that it has proved, and that user's `created`. */
  name: string;
  created: number;
  /** Whether protected mode applies to it (outsiders.ts). */
  isOutsider: boolean;
  /** Who it acts as. Null: it must log in. */
  user: User | null;
  rights: Rights;
}

export const newIdentity = (): Identity => ({
  proof: 'none',
  name: DEFAULT_USER,
  created: 0,
  isOutsider: false,
  user: { ...LOCAL_USER, name: DEFAULT_USER },
  rights: ALL_RIGHTS,
});

export class Users {
  /** False: the cluster may have other users than these, so the node admits nobody. */
  isKnown = true;
  /** The revision of the record. 0: there is none. */
  revision = 0;
  /** Who all of etcd's clients are while their logins are turned off. Null: logins count. */
  etcdGuest: User | null = null;
  /** The users that this node's flags stand for. Empty: it was given no password. */
  firstUsers = '';
  /** The commands that the cluster still needs to be closed. This node already acts as if they had run. */
  closing: readonly Words[] = [];
  /** The record's lines after those commands. */
  lines: readonly string[] = [];
  /** These users lack the grants of their roles. */
  #byLine = new Map<string, User>();
  #byName = new Map<string, User>();

  constructor() {
    this.load('');
  }

  /** Returns the names that were added, changed or removed. An unchanged user keeps its object. */
  load(record: string): string[] {
    const before = this.#byName;
    const known = this.#byLine;
    const recorded = linesOf(record);
    this.closing = closingCommands(recorded, this.firstUsers);
    this.lines = this.closing.reduce(linesAfter, recorded);
    const lines = linesInForce(this.lines);
    this.#byLine = new Map(lines.map((line) => [line, known.get(line) ?? userOf(line)]));
    this.#byName = new Map([...this.#byLine.values()].map((user) => [user.name, user]));
    const holders = this.all.filter(({ etcdRoles }) => etcdRoles.length > 0);
    const resolved = holders.map((user) => this.#withRoles(user, before.get(user.name)));
    for (const user of resolved) this.#byName.set(user.name, user);
    this.etcdGuest = this.#findEtcdGuest();
    const names = new Set([...before.keys(), ...this.#byName.keys()]);
    return [...names].filter((name) => before.get(name) !== this.#byName.get(name));
  }

  #withRoles(user: User, old: User | undefined): User {
    const granted = user.etcdRoles.map((role) => this.findRole(role)?.etcdKeys ?? []);
    const etcdKeys = user.etcdRoles.includes(ROOT)
      ? [EVERYTHING]
      : user.etcdKeys.concat(...granted);
    // An unchanged line keeps its rights and its grants, so comparing the objects is enough.
    const hasSameGrants =
      old?.etcdKeys.length === etcdKeys.length &&
      etcdKeys.every((it, at) => it === old.etcdKeys[at]);
    return old?.rights === user.rights && hasSameGrants ? old : { ...user, etcdKeys };
  }

  #findEtcdGuest(): User | null {
    const etcdAuth = this.#byName.get(DEFAULT_USER)?.etcdAuth;
    if (etcdAuth === 'open') return ETCD_GUEST;
    const anonymous = etcdAuth === 'off' ? this.anonymous : null;
    return anonymous?.rights.has(RIGHT.ADMIN) === true ? anonymous : null;
  }

  /** The user that stores one of etcd's roles. */
  findRole(name: string): User | null {
    const role = this.#byName.get(ROLE_PREFIX + name);
    return role?.isEtcdManaged === true ? role : null;
  }

  /** Who a caller of etcd's API acts as, if it has proved to be `user`. Null: it must log in. */
  forEtcd(user: User | null): User | null {
    return this.etcdGuest ?? user;
  }

  /** All users, in the order of their names. */
  get all(): User[] {
    return [...this.#byName.values()];
  }

  find(name: string): User | null {
    return name === LOCAL_ADMIN ? LOCAL_USER : (this.#byName.get(name) ?? null);
  }

  /** Who a caller without a login is. Null: nobody. */
  get anonymous(): User | null {
    const user = this.#byName.get(DEFAULT_USER)!;
    return user.isEnabled && user.isOpen ? user : null;
  }

  /** A certificate whose user does not exist is anonymous, so it can be issued first. */
  ofCertificate(name: string): User | null {
    const user = this.#byName.get(name);
    if (user === undefined) return this.anonymous;
    return user.isEnabled ? user : null;
  }

  /** The user of an earlier login. Null: it is disabled, or was removed since. */
  ofLogin({ name, created }: Pick<User, 'name' | 'created'>): User | null {
    const user = this.find(name);
    return user?.isEnabled === true && (created === 0 || created === user.created) ? user : null;
  }

  /** Sets the user and the rights from the proof. */
  resolve(identity: Identity): void {
    const proved = this.#userOf(identity);
    if (proved === null && identity.proof === 'password') identity.proof = 'ended';
    const user = identity.isOutsider && this.keepsOut(identity, proved) ? null : proved;
    identity.user = user;
    identity.rights = user?.rights ?? NO_RIGHTS;
  }

  /** Whether protected mode forbids the connection to act as `user`, by default the one that it has claimed. */
  keepsOut(identity: Identity, user = this.#userOf(identity)): boolean {
    return identity.isOutsider && user !== null && (user.isOpen || user === ETCD_GUEST);
  }

  #userOf(identity: Identity): User | null {
    if (identity.proof === 'none') return this.anonymous;
    if (identity.proof === 'certificate') return this.ofCertificate(identity.name);
    return identity.proof === 'password' ? this.ofLogin(identity) : null;
  }
}

function userOf(line: string): User {
  const { name, created, rules } = readLine(line);
  const account = accountOf(rules)!;
  const { isEnabled, isOpen, passwords, isEtcdManaged, etcdRoles, etcdAuth } = account;
  const rights = rightsOf(account);
  const encodedRights = encodeRights(rights);
  const etcdKeys = rights.has(RIGHT.ADMIN) ? [EVERYTHING] : account.etcdKeys;
  return {
    name,
    created,
    isEnabled,
    isOpen,
    passwords,
    rights,
    encodedRights,
    etcdKeys,
    isEtcdManaged,
    etcdRoles,
    etcdAuth,
  };
}
