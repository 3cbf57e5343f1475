/**
 * Translates who may use a Redis: its password, its users and its renamed commands.
 *
 * 1. A node's file can say two things about the user default: it may do everything, with or without
 *    one password. Whatever else the source says closes the cluster to all but `admin`.
 * 2. A line `user default`, or an ACL file, overrules `requirepass`, as in Redis. CONFIG REWRITE
 *    writes that line for every server, so it alone is no sign of a restriction.
 */
import { createHash } from 'node:crypto';
import { DEFAULT_USER } from '../../core/access/record.ts';
import { type RedisUser, redisUserOf } from '../../transfer/redis/acl-rules.ts';
import { adviceOn } from './foreign-names.ts';
import type { RedisFiles } from './redis-directives.ts';
import { type Directive, SECRETS_FOLDER, type Translation } from './translation.ts';

interface UserLine {
  readonly line: Directive;
  readonly user: RedisUser;
}

/** Returns whether the user default is known to need a login. Only that lifts Redis' protected mode. */
export function translateLogins(to: Translation, files: RedisFiles): boolean {
  const users = files.directives
    .filter(({ name }) => name === 'user')
    .map((line): UserLine => ({ line, user: redisUserOf(line.words) }));
  const own = users.findLast(({ user }) => user.name === DEFAULT_USER) ?? null;
  for (const each of users) {
    if (each !== own || !fitsFile(each.user)) to.close(each.line, userAdvice(each.user));
  }
  for (const [directive, paths] of files.named) translateNamedFile(to, directive, paths);
  to.close(to.find('rename-command'));
  const password = to.find('requirepass');
  if (password?.value === '') to.cover(password);
  translateDefaultUser(to, own, password?.value ? password : null);
  if (own !== null) return !own.user.isOpen;
  return Boolean(password?.value) && !to.find('aclfile')?.value;
}

/** Rule 1. */
const fitsFile = ({ isEnabled, isOpen, passwords, hasAllRights }: RedisUser): boolean =>
  isEnabled && hasAllRights && (isOpen || passwords.length === 1);

function userAdvice({ name, refused }: RedisUser): string {
  const { text } = adviceOn('Redis', 'user')!;
  return [text, ...refused.map((it) => `Of the user ${name}, a cluster refuses ${it}.`)].join(' ');
}

function translateNamedFile(to: Translation, line: Directive, paths: readonly string[] | null) {
  if (paths === null) {
    const cause = 'This file cannot be read here, and it may restrict who gets in.';
    to.close(line, `${cause} Translate again where it can be read, or else repeat its rules.`);
  } else if (paths.length === 0) to.note(line, 'No file matches this pattern.');
  else to.note(line, `The lines of ${paths.join(', ')} were translated too.`);
}

function translateDefaultUser(to: Translation, own: UserLine | null, password: Directive | null) {
  const [rule = null] = own?.user.passwords ?? [];
  const isSame = rule === null || (password !== null && isRuleFor(rule, password.value));
  // The line with the password that the clients send.
  const secret = isSame ? password : own!.line;
  if (!isSame) to.note(password, 'The line of the user default replaces this password.');
  if (own !== null && fitsFile(own.user)) to.cover(own.line);
  if (to.has('admin-password-file')) {
    const isAdvised = own !== null && !fitsFile(own.user) && secret !== password;
    to.warn(
      isAdvised ? null : secret,
      'The user default starts turned off, because other lines limit it. Give it its password and its rights with ACL SETUSER.',
    );
    if (secret === null && (own === null || fitsFile(own.user))) {
      to.remarks.push('The user default starts turned off, so every client needs a login.');
    }
  } else if (secret !== null) {
    const path = `${SECRETS_FOLDER}/default.password`;
    to.carry(secret, 'requirepass-file', path);
    to.warn(secret, `The configuration holds no secrets. Write the password into ${path}.`);
  }
}

const isRuleFor = (rule: string, password: string): boolean =>
  rule === `>${password}` || rule === `#${createHash('sha256').update(password).digest('hex')}`;
