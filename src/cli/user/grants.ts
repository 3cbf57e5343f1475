/** The flags of `kv user` that name rights, as ACL rules. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { AccessError } from '../../client/access.ts';
import { CATEGORY_NAMES, CLASS_CATEGORIES, classOf, RIGHT } from '../../core/access/categories.ts';
import { roleRule } from '../../core/access/etcd-rules.ts';
import {
  ACCESS,
  EVERY_DATABASE,
  escapePattern,
  type Grant,
  type Rights,
} from '../../core/access/rights.ts';
import {
  type Account,
  accountOf,
  applyRule,
  channelRule,
  etcdRule,
  keyRule,
  rightsOf,
} from '../../core/access/rules.ts';
import { COMMANDS, isCommandName } from '../../core/protocol/resp/table.ts';
import { databaseNumber } from '../options/arguments.ts';

export interface GrantFlags {
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly readWrite?: readonly string[];
  readonly channel?: readonly string[];
  readonly db?: number;
  readonly etcd?: true;
  readonly command?: readonly string[];
  readonly except?: readonly string[];
  readonly all?: true;
  readonly backup?: true;
  readonly admin?: true;
}

export const withGrants = (command: Command): Command =>
  command
    .option('--read <prefix>', 'the right to read the keys with this prefix; repeatable', prefixes)
    .option(
      '--write <prefix>',
      'the right to set and delete the keys with this prefix; repeatable',
      prefixes,
    )
    .option(
      '--read-write <prefix>',
      'the right to read and write the keys with this prefix, which commands such as INCR need; repeatable',
      prefixes,
    )
    .option(
      '--db <number>',
      'apply --read, --write and --read-write only to this database (default: all)',
      databaseNumber,
    )
    .addOption(
      new Option(
        '--etcd',
        "apply --read, --write and --read-write to the keys of etcd's API instead",
      ).conflicts('db'),
    )
    .option(
      '--channel <prefix>',
      'the right to publish and subscribe on the channels with this prefix; repeatable',
      prefixes,
    )
    .option(
      '--command <name>',
      "the right to run a command, a subcommand such as 'config|get', or a @category; repeatable",
      commands,
    )
    .option('--all', 'the right to use every key and channel')
    .option('--backup', 'the right to read every key, and to take backups')
    .option('--admin', 'the right to manage users, settings and nodes; it includes --all');

export const withExceptions = (command: Command): Command =>
  command.option('--except <name>', 'forbid this command or @category; repeatable', commands);

/** `config get` means the same as `config|get`. */
function commands(text: string, earlier: readonly string[] = []): string[] {
  const name = text.trim().toLowerCase().replace(/\s+/, '|');
  const isCategory = name[0] === '@' && [...CATEGORY_NAMES, 'all'].includes(name.slice(1));
  if (isCategory || isCommandName(name)) return [...earlier, name];
  throw new InvalidArgumentError('Expected a command, or @ and a category that ACL CAT lists.');
}

/** The narrower rule comes later, and so wins. Of two equally narrow ones, the denial does. */
function commandRulesOf(allowed: readonly string[] = [], denied: readonly string[] = []): string[] {
  const narrowness = (rule: string): number =>
    rule[1] === '@' ? Number(rule.slice(1) !== '@all') : 1 + rule.split('|').length;
  const rules = [...allowed.map((name) => `+${name}`), ...denied.map((name) => `-${name}`)];
  return rules.sort((one, other) => narrowness(one) - narrowness(other));
}

/** `app:*` means the same as `app:`. */
function prefixes(text: string, earlier: readonly string[] = []): string[] {
  const prefix = text.replace(/\*$/, '');
  if (/[\s*]/.test(prefix))
    throw new InvalidArgumentError('Expected a prefix without blanks or *.');
  return [...earlier, `${escapePattern(Buffer.from(prefix).toString('latin1'))}*`];
}

function nameRules({ read = [], write = [], readWrite = [], channel = [], db, etcd }: GrantFlags) {
  const space = etcd === true ? ':etcd' : (db ?? '');
  const keys = [
    ...read.map((pattern) => `%R${space}~${pattern}`),
    ...write.map((pattern) => `%W${space}~${pattern}`),
    ...readWrite.map((pattern) => `%RW${space}~${pattern}`),
  ];
  if (space !== '' && keys.length === 0) {
    const flag = etcd === true ? '--etcd' : '--db';
    throw new AccessError('BAD_FLAG', `${flag} needs --read, --write or --read-write`);
  }
  return [...keys, ...channel.map((pattern) => `&${pattern}`)];
}

/** Rights on etcd's keys need no commands. */
function withoutEtcd(flags: GrantFlags): GrantFlags {
  const { read, write, readWrite, ...others } = flags;
  return flags.etcd === true ? others : flags;
}

function namesKeys(flags: GrantFlags): boolean {
  const { read, write, readWrite, all } = withoutEtcd(flags);
  return (read ?? write ?? readWrite ?? all) !== undefined;
}

/** A user with keys gets the commands of a program. Any other gets only what its rights need. */
export function firstRules(flags: GrantFlags): string[] {
  const commands = flags.admin === true ? ['+@all'] : namesKeys(flags) ? ['+@all', '-@admin'] : [];
  return [...commands, ...grantRules(flags, accountOf(commands)!)];
}

/**
 * Adds the commands that the new rights need. Scripts come with the first keys.
 *
 * A user does not record who gave what. So a grant adds no more than `revokeRules` can take back. Only
 * `--all` adds a category of which some commands were chosen by name, because its revocation takes every key.
 */
export function grantRules(flags: GrantFlags, account: Account): string[] {
  const { keys, exceptions } = account;
  const rights = rightsOf(account);
  const { read, write, readWrite, channel, all, backup, admin } = withoutEtcd(flags);
  const wants = (right: number, flag: unknown) =>
    all ?? (runsSome(rights, right) ? undefined : (flag ?? admin));
  const hasFirstKeys = keys.length === 0 && (namesKeys(flags) || admin === true);
  const needs = [
    [wants(RIGHT.READ, read ?? readWrite ?? backup), RIGHT.READ, '+@read'],
    [wants(RIGHT.WRITE, write ?? readWrite), RIGHT.WRITE, '+@write'],
    [wants(RIGHT.PUBSUB, channel), RIGHT.PUBSUB, '+@pubsub'],
    [hasFirstKeys ? true : undefined, RIGHT.SCRIPTING, '+@scripting'],
    [backup, RIGHT.BACKUP, '+@backup'],
  ] as const;
  const lacking = needs.filter(([flag, right]) => flag !== undefined && !rights.has(right));
  const added: string[] = lacking.map(([, , rule]) => rule);
  // These are said again, or `--write` would bring back a FLUSHALL that was taken by name.
  const kept = added.length === 0 ? [] : exceptions.filter((rule) => !isUndone(rule, added));
  const isNewAdmin = admin === true && !rights.has(RIGHT.ADMIN);
  const asAdmin = isNewAdmin ? ['+@admin', ...exceptions.filter((it) => /^-[^@]/.test(it))] : [];
  const everything = (all ?? admin) === true ? ['~*', '&*'] : [];
  const named = commandRulesOf(flags.command, flags.except);
  // `-@all` takes the right to back up too.
  const last = backup === true && named.includes('-@all') ? ['+@backup'] : [];
  const names = [...unusedAccess(rights, added), ...nameRules(flags), ...everything];
  return [...names, ...added, ...kept, ...asAdmin, ...named, ...last];
}

const isUndone = (rule: string, added: readonly string[]): boolean =>
  added.includes(`+${rule.slice(1)}`);

/** Whether the user may run a command that has one of these RIGHT bits. */
const runsSome = (rights: Rights, classes: number): boolean =>
  COMMANDS.some((command) => (classOf(command) & classes) !== 0 && rights.allows(command));

/** Takes from the user's patterns the access that no command could use, and that the added ones would open. */
function unusedAccess(rights: Rights, added: readonly string[]): string[] {
  const opens = (rule: string, users: number) => added.includes(rule) && !runsSome(rights, users);
  const [reading, writing] = [RIGHT.READ | RIGHT.KEYS, RIGHT.WRITE | RIGHT.FLUSH];
  // Most writes also need the access to read.
  const unused =
    (opens('+@read', reading | writing) ? ACCESS.READ : 0) |
    (opens('+@write', writing) ? ACCESS.WRITE : 0);
  const keys = rights.keys.map((grant) => ({ ...grant, access: grant.access & unused }));
  const channels = opens('+@pubsub', RIGHT.PUBSUB) ? rights.channels : [];
  const rules = [
    ...keys.filter(({ access }) => access !== 0).map(keyRule),
    ...channels.map(channelRule),
  ];
  return rules.map((rule) => `-${rule}`);
}

/** The account as the rules leave it. */
export function changedBy(rules: readonly string[], account: Account): Account {
  const after = { ...account };
  for (const rule of rules) applyRule(after, rule);
  return after;
}

/** Takes back what `grantRules` gives for the same flags. */
export function revokeRules(flags: GrantFlags, account: Account): string[] {
  const named = namedRevokes(flags);
  const { keys, channels, etcdKeys, etcdRoles } = changedBy(named, account);
  const losesAdmin = flags.admin === true && rightsOf(account).has(RIGHT.ADMIN);
  const ofAdmin = [
    ...keys.filter(isEverything).map(keyRule),
    ...channels.filter(isEverything).map(channelRule),
  ];
  const ofAll = [...etcdKeys.map(etcdRule), ...etcdRoles.map(roleRule)];
  const included = [...(losesAdmin ? ofAdmin : []), ...(flags.all === true ? ofAll : [])];
  const rules = [...named, ...included.map((rule) => `-${rule}`)];
  const [before, after] = [rightsOf(account), rightsOf(changedBy(rules, account))];
  if (after.keys.length > 0) return rules;
  // Commands go with the last keys, because some need none. SCRIPT FLUSH even hits every other user.
  const needless = neededCategories(before).filter((it) => !neededCategories(after).includes(it));
  // A part of a category stays, or the next grant would add the rest, such as FLUSHALL.
  const whole = needless.filter((category) => after.has(CLASS_CATEGORIES.get(category)!));
  return [...rules, ...whole.map((category) => `-@${category}`)];
}

const isEverything = ({ name, isPrefix, database }: Grant): boolean =>
  isPrefix && name === '' && database === EVERY_DATABASE;

/** The categories that a grant of these rights would add. */
function neededCategories(rights: Rights): string[] {
  const hasKeys = rights.keys.length > 0 || rights.has(RIGHT.ADMIN);
  if (hasKeys) return ['read', 'write', 'pubsub', 'scripting'];
  const ofBackup = rights.has(RIGHT.BACKUP) ? ['read'] : [];
  return rights.channels.length > 0 ? [...ofBackup, 'pubsub'] : ofBackup;
}

function namedRevokes(flags: GrantFlags): string[] {
  return [
    ...nameRules(flags).map((rule) => `-${rule}`),
    ...(flags.all === true ? ['resetkeys', 'resetchannels'] : []),
    ...(flags.backup === true ? ['-@backup'] : []),
    ...(flags.admin === true ? ['-@admin'] : []),
    ...commandRulesOf([], flags.command),
  ];
}

export const namesRights = (flags: GrantFlags): boolean =>
  namedRevokes(flags).length > 0 || flags.except !== undefined;
