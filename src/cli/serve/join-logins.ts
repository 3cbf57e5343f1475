/** The logins with which a node asks a secured cluster for the secret of its peers. */
import { type Failure, failure } from '../../base/errors.ts';
import { AccessError, type Login, readPassword } from '../../client/access.ts';
import { DEFAULT_USER, isUserName } from '../../core/access/record.ts';
import { FIRST_ADMIN, type PasswordFindings, type PasswordFlags } from './admin.ts';

export interface JoinLoginFlags {
  readonly joinUser?: string;
  readonly joinPasswordFile?: string;
}

/** In the order to try them. */
export function joinLoginsOf(
  flags: JoinLoginFlags & PasswordFlags,
  { APEX_REQUIREPASS: password } = process.env,
): Login[] {
  const { joinUser, joinPasswordFile, adminPasswordFile, requirepassFile } = flags;
  if (joinPasswordFile) return [{ user: joinUser || FIRST_ADMIN, passwordFile: joinPasswordFile }];
  const logins: Login[] = [];
  if (adminPasswordFile) logins.push({ user: FIRST_ADMIN, passwordFile: adminPasswordFile });
  if (requirepassFile) logins.push({ user: DEFAULT_USER, passwordFile: requirepassFile });
  else if (password) logins.push({ user: DEFAULT_USER, password });
  return logins;
}

/** It stops only an empty node, so the file may be deleted once the node has joined. */
export function joinLoginProblem(
  { joinUser, joinPasswordFile }: JoinLoginFlags,
  findings: PasswordFindings,
): Failure | null {
  if (joinUser && !isUserName(joinUser))
    return failure('BAD_FLAG', '--join-user: no user can have this name');
  if (!joinPasswordFile)
    return joinUser ? failure('BAD_FLAG', '--join-user needs --join-password-file') : null;
  try {
    const password = readPassword({ user: FIRST_ADMIN, passwordFile: joinPasswordFile });
    findings.add('--join-password-file', password);
    return null;
  } catch (error) {
    if (!(error instanceof AccessError)) throw error;
    return failure(error.code, `--join-password-file: ${error.detail}`);
  }
}
