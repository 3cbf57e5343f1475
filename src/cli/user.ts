/** `kv user`: adds, changes and lists users, through the ACL commands. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { EXIT } from '../base/exit.ts';
import { AccessError, asFailure } from '../client/access.ts';
import { DEFAULT_USER, isUserName } from '../core/access/record.ts';
import { type Account, PASSWORDS_MAX, rightsOf } from '../core/access/rules.ts';
import { mayRun } from '../core/protocol/resp/table.ts';
import { withTarget } from '../terminal/advice.ts';
import { exitOnClosedStdout, formOf, type OutputForm } from '../terminal/output.ts';
import { ownNodeValue } from './configuration/own-node.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from './options/access-flags.ts';
import { outputOption, timeoutOption } from './options/arguments.ts';
import { AdminConnections } from './user/cluster.ts';
import {
  changedBy,
  firstRules,
  type GrantFlags,
  grantRules,
  namesRights,
  revokeRules,
  withExceptions,
  withGrants,
} from './user/grants.ts';
import {
  type Accounts,
  accountsText,
  limitsText,
  readAccounts,
  remainsText,
} from './user/listing.ts';
import { localLogin, newPassword, type PasswordFlags, withNewPassword } from './user/secrets.ts';

const TIMEOUT_MS = 10_000;
const CLOSED_BY_ETCD =
  "note: etcd's auth is enabled, so nobody is default, and the role root has its place\n";

interface Flags extends ClusterFlags, GrantFlags, PasswordFlags {
  readonly local?: string | true;
  readonly keepOld?: true;
  readonly dropOld?: true;
  readonly output?: OutputForm;
}

interface Change {
  /** Null: the user is removed. */
  readonly rules: readonly string[] | null;
  readonly done: string;
  readonly password?: string | null;
  /** Lines to print after it. */
  readonly remarks?: string;
  /** The user's connections are closed after it, because they may have used a stolen password. */
  readonly endsLogins?: boolean;
}

/** `account` is the user as it is now. Only `add` gets none. */
type Plan = (name: string, flags: Flags, account: Account) => Change | Promise<Change>;

export function register(program: Command): void {
  const user = program.command('user');
  const changing = (name: string, description: string, plan: Plan): Command =>
    user
      .command(name)
      .description(description)
      .argument('<name>', "the user's name", userName)
      .action((target: string, flags: Flags) => change(target, flags, plan));
  withExceptions(withGrants(withNewPassword(changing('add', 'add a user', add))));
  withNewPassword(changing('passwd', "set a user's password, and close its connections", passwd))
    .addOption(
      new Option(
        '--keep-old',
        'begin a rotation: keep the old password valid beside the new one, and the connections open',
      ).conflicts('password'),
    )
    .addOption(
      new Option('--drop-old', 'end a rotation: keep only the newer password').conflicts([
        'keepOld',
        'generate',
        'newPasswordFile',
        'password',
      ]),
    );
  withExceptions(withGrants(changing('grant', 'give a user rights', grant)));
  withGrants(changing('revoke', 'take rights from a user', revoke));
  changing('enable', 'let a user log in again', () => ({ rules: ['on'], done: 'turned on' }));
  const disable = 'turn a user off; turning off the user default ends anonymous access';
  changing('disable', disable, () => ({ rules: ['off'], done: 'turned off' }));
  changing('remove', 'remove a user', () => ({ rules: null, done: 'removed' }));
  user
    .command('list')
    .description('show the users and their rights')
    .addOption(outputOption())
    .action(list);
  for (const command of user.commands) {
    withAccess(command.addOption(nodesOption()).addOption(timeoutOption(TIMEOUT_MS))).addOption(
      new Option(
        '--local [directory]',
        "on a node's machine: log in with the secret in its data directory (default: APEX_WAL_DIR, wal-dir in APEX_CONFIG, or .)",
      ).conflicts(['user', 'passwordFile']),
    );
  }
}

function userName(text: string): string {
  if (isUserName(text)) return text;
  throw new InvalidArgumentError('Expected up to 128 letters, digits and _ - . @ + = , /');
}

const setting = (password: string | null): string[] =>
  password === null ? [] : [`>${Buffer.from(password).toString('latin1')}`];

const add: Plan = async (name, flags) => {
  const rights = firstRules(flags);
  const password = await newPassword(name, flags);
  const rules = ['on', ...setting(password), ...rights];
  return { rules, password, done: 'added' };
};

const passwd: Plan = async (name, flags, { passwords }) => {
  if (flags.dropOld === true) {
    if (passwords.length < 2) throw new AccessError('BAD_FLAG', `${name} has no older password`);
    return { rules: [`!${passwords[0]}`], done: 'dropped the older password of' };
  }
  if (flags.keepOld === true && passwords.length >= PASSWORDS_MAX) {
    throw new AccessError('BAD_FLAG', `${name} has two passwords already; use --drop-old first`);
  }
  const password = await newPassword(name, flags);
  const rules = [...(flags.keepOld === true ? [] : ['resetpass']), ...setting(password)];
  const done = `${password === null ? 'removed' : 'set'} the password of`;
  return { rules, password, done, endsLogins: flags.keepOld !== true && passwords.length > 0 };
};

function needRights(flags: Flags): void {
  if (!namesRights(flags)) throw new AccessError('BAD_FLAG', 'name a right, such as --read PREFIX');
}

const grant: Plan = (name, flags, account) => {
  needRights(flags);
  const rules = grantRules(flags, account);
  const remarks = limitsText(name, changedBy(rules, account));
  return { rules, done: 'granted the rights to', remarks };
};

const revoke: Plan = (name, flags, account) => {
  needRights(flags);
  const rules = revokeRules(flags, account);
  const remarks = remainsText(name, changedBy(rules, account));
  return { rules, done: 'revoked the rights of', remarks };
};

async function openAdmin(flags: Flags): Promise<AdminConnections> {
  const { local, nodes, timeout } = flags;
  const { APEX_USER, APEX_PASSWORD_FILE, ...environment } = process.env;
  const access =
    local === undefined
      ? await accessOf(flags)
      : {
          ...(await accessOf(flags, environment)),
          login: localLogin(local === true ? (ownNodeValue('wal-dir') ?? '.') : local),
        };
  return await AdminConnections.open(nodes, access, timeout);
}

async function list(flags: Flags): Promise<void> {
  using admin = await openAdmin(flags);
  const form = formOf(flags.output);
  exitOnClosedStdout();
  const accounts = await readAccounts(admin);
  process.stdout.write(accountsText(accounts, form));
  const { isEnabled, isOpen, etcdAuth } = accounts.get(DEFAULT_USER)!;
  if (isEnabled && isOpen && etcdAuth === 'on') process.stderr.write(CLOSED_BY_ETCD);
}

async function change(name: string, flags: Flags, plan: Plan): Promise<void> {
  using admin = await openAdmin(flags);
  const accounts = await readAccounts(admin);
  if (accounts.has(name) === (plan === add)) refuse(name, accounts);
  const planned = await plan(name, flags, accounts.get(name)!);
  const { rules, done, password, remarks = '' } = planned;
  if (plan !== add) keepLastAdmin(accounts, name, rules);
  const words = rules === null ? ['DELUSER', name] : ['SETUSER', name, ...rules];
  const late = await admin.change(['ACL', ...words]);
  if (flags.generate === true) process.stdout.write(`${password}\n`);
  const out = flags.generate === true ? process.stderr : process.stdout;
  out.write(`${done} user ${name}\n${withTarget(remarks)}`);
  if (planned.endsLogins === true) await endLogins(admin, name);
  // The local secret opens only one node.
  const unasked = flags.local === undefined ? admin.missing : [];
  for (const node of unasked) process.stderr.write(`note: could not ask ${node}\n`);
  for (const node of late) process.stderr.write(`${node} has not applied the change yet\n`);
  if (late.length > 0) process.exitCode = EXIT.CLUSTER_UNHEALTHY;
}

async function endLogins(admin: AdminConnections, name: string): Promise<void> {
  await admin.call(['CLIENT', 'KILL', 'USER', name], { isRepeatable: true }).catch((error) => {
    const { detail } = asFailure(error);
    process.stderr.write(`note: some connections of ${name} may still be logged in: ${detail}\n`);
  });
}

function refuse(name: string, accounts: Accounts): never {
  const detail = accounts.has(name)
    ? `user ${name} exists; change it with kv user passwd or grant`
    : `there is no user ${name}; kv user list shows them`;
  throw new AccessError('BAD_FLAG', detail);
}

/** `kv user` needs both commands. */
const isAdmin = (account: Account): boolean =>
  account.isEnabled && ['acl|list', 'acl|setuser'].every((name) => mayRun(rightsOf(account), name));

/** Apply refuses this too, but not at earlier feature levels. */
function keepLastAdmin(all: Accounts, name: string, rules: Change['rules']): void {
  const before = all.get(name)!;
  const after = changedBy(rules ?? ['off'], before);
  const hasOther = [...all].some(([other, account]) => other !== name && isAdmin(account));
  if (isAdmin(before) && !isAdmin(after) && !hasOther) {
    const advice = 'run kv user add NAME --admin first';
    throw new AccessError('BAD_FLAG', `${name} is the only admin; ${advice}`);
  }
}
