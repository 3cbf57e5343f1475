/** Where `kv user` gets a new password, and the secret of `--local`. */
import { randomBytes } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Command, Option } from 'commander';
import { AccessError, type Login, readPassword } from '../../client/access.ts';
import { LOCAL_ADMIN } from '../../core/access/users.ts';
import { LOCAL_SECRET_FILE } from '../../runtime/access/local-secret.ts';
import { notePassword } from '../options/access-flags.ts';
import { askSecret } from '../options/ask-secret.ts';

export interface PasswordFlags {
  readonly newPasswordFile?: string;
  readonly generate?: true;
  /** False with --no-password. */
  readonly password: boolean;
}

export const withNewPassword = (command: Command): Command =>
  command
    .addOption(
      new Option(
        '--new-password-file <file>',
        'a file with the new password; without one, kv reads APEX_NEW_PASSWORD or prompts for it',
      ).conflicts('generate'),
    )
    .option('--generate', 'make a random password, and print it')
    .addOption(
      new Option('--no-password', 'the user logs in only with a certificate').conflicts([
        'generate',
        'newPasswordFile',
      ]),
    );

/** Null: the user gets none. */
export async function newPassword(user: string, flags: PasswordFlags): Promise<string | null> {
  const { newPasswordFile: passwordFile, generate, password } = flags;
  if (!password) return null;
  if (generate === true) return randomBytes(24).toString('base64url');
  if (passwordFile !== undefined) {
    const read = readPassword({ user, passwordFile });
    if (read.fault !== null) throw new AccessError('BAD_FLAG', read.fault);
    notePassword(read);
    return read.text;
  }
  const { APEX_NEW_PASSWORD = '' } = process.env;
  if (APEX_NEW_PASSWORD !== '') return APEX_NEW_PASSWORD;
  const typed = await askSecret(`New password for ${user}: `);
  if (typed === null || typed === '') {
    const advice = 'give --new-password-file, --generate or --no-password';
    throw new AccessError('BAD_FLAG', `the new password is missing; ${advice}`);
  }
  if (typed === (await askSecret('Once more: '))) return typed;
  throw new AccessError('BAD_FLAG', 'the two passwords differ; nothing was changed');
}

/** `directory` is a node's data directory, or its --wal-dir if that has only one. */
export function localLogin(directory: string): Login {
  const own = join(directory, LOCAL_SECRET_FILE);
  const below = () => globSync(`apex-*/${LOCAL_SECRET_FILE}`, { cwd: directory });
  const found = existsSync(own) ? [own] : below().map((path) => join(directory, path));
  if (found.length === 1) return { user: LOCAL_ADMIN, passwordFile: found[0]! };
  const detail =
    found.length === 0
      ? `cannot find ${own}; run this as the node's owner, and name its data directory`
      : `name one of these: ${found
          .sort()
          .map((path) => dirname(path))
          .join(', ')}`;
  throw new AccessError('BAD_FLAG', `--local: ${detail}`);
}
