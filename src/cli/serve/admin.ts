/** The users with which a node closes an open cluster: `admin`, or `default` with a password, or both. */
import type { Failure } from '../../base/errors.ts';
import { AccessError, type Login, type Password, readPassword } from '../../client/access.ts';
import { DEFAULT_USER, recordOf, writeLine } from '../../core/access/record.ts';
import { PASSWORD_BYTES_MAX } from '../../core/protocol/logins.ts';
import { deriveHash, digestOf, newSalt } from '../../runtime/access/hashes.ts';

export const FIRST_ADMIN = 'admin';

export interface PasswordFlags {
  readonly adminPasswordFile?: string;
  readonly requirepassFile?: string;
}

const DEFAULT_IS_OFF = writeLine({ name: DEFAULT_USER, created: 0, rules: ['off', '-@all'] });

/** A variable that was not filled in must not start an open node. */
const unnamed = (flag: string): Failure => ({
  code: 'BAD_FLAG',
  detail: `${flag}: the name of the file is empty`,
});

/** What is wrong with password files that can be read. */
export class PasswordFindings {
  /** It stops a node of a new cluster. Other nodes only warn, because their cluster may have that password. */
  problem: Failure | null = null;
  readonly warnings: string[] = [];

  add(origin: string, { fault, warning }: Password): void {
    if (fault !== null) this.problem ??= { code: 'BAD_FLAG', detail: `${origin}: ${fault}` };
    if (fault !== null || warning !== null) this.warnings.push(`${origin}: ${fault ?? warning}`);
  }
}

/** Returns the record of users for the node's configuration. It is empty without a password. */
export async function firstUsersOf(
  { adminPasswordFile, requirepassFile }: PasswordFlags,
  { APEX_REQUIREPASS: password } = process.env,
  findings = new PasswordFindings(),
): Promise<string | Failure> {
  const lines: (string | Failure)[] = [];
  const add = async (origin: string, login: Login) =>
    lines.push(await lineOf(origin, login, findings));
  if (requirepassFile) {
    await add('--requirepass-file', { user: DEFAULT_USER, passwordFile: requirepassFile });
  } else if (password !== undefined) {
    await add('APEX_REQUIREPASS', { user: DEFAULT_USER, password });
  } else if (adminPasswordFile) lines.push(DEFAULT_IS_OFF);
  else if (requirepassFile === '') lines.push(unnamed('--requirepass-file'));
  else if (adminPasswordFile === '') lines.push(unnamed('--admin-password-file'));
  if (adminPasswordFile) {
    await add('--admin-password-file', { user: FIRST_ADMIN, passwordFile: adminPasswordFile });
  }
  return lines.find((line) => typeof line !== 'string') ?? recordOf(lines as string[]);
}

/** An empty password is refused: a secret that was not filled in must not start an open node. */
async function lineOf(
  origin: string,
  login: Login,
  findings: PasswordFindings,
): Promise<string | Failure> {
  try {
    const password = readPassword(login);
    findings.add(origin, password);
    const text = Buffer.from(password.text).toString('latin1');
    if (text === '') throw new AccessError('BAD_FLAG', 'the password is empty');
    if (text.length > PASSWORD_BYTES_MAX) {
      throw new AccessError('BAD_FLAG', `the password has over ${PASSWORD_BYTES_MAX} bytes`);
    }
    const hash = await deriveHash(digestOf({ text, isDigest: false }), newSalt());
    return writeLine({
      name: login.user,
      created: 0,
      rules: ['on', `#${hash}`, '~*', '&*', '+@all'],
    });
  } catch (error) {
    if (!(error instanceof AccessError)) throw error;
    return { code: error.code, detail: `${origin}: ${error.detail}` };
  }
}
