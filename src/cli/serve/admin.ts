/** `kv serve --admin-password-file`: the users that a cluster has from its start. */
import type { Failure } from '../../base/errors.ts';
import { AccessError, passwordOf } from '../../client/access.ts';
import { DEFAULT_USER, recordOf, writeLine } from '../../core/access/record.ts';
import { PASSWORD_BYTES_MAX } from '../../core/protocol/logins.ts';
import { deriveHash, digestOf, newSalt } from '../../runtime/access/hashes.ts';

export const FIRST_ADMIN = 'admin';

/** As the node's configuration has them. */
export async function firstUsersOf(passwordFile: string | null): Promise<string | Failure> {
  if (passwordFile === null) return '';
  try {
    const text = Buffer.from(passwordOf({ user: FIRST_ADMIN, passwordFile })).toString('latin1');
    if (text.length > PASSWORD_BYTES_MAX) {
      throw new AccessError('BAD_FLAG', `${passwordFile} has over ${PASSWORD_BYTES_MAX} bytes`);
    }
    const hash = await deriveHash(digestOf({ text, isDigest: false }), newSalt());
    return recordOf([
      writeLine({ name: FIRST_ADMIN, created: 0, rules: ['on', `#${hash}`, '~*', '&*', '+@all'] }),
      writeLine({ name: DEFAULT_USER, created: 0, rules: ['off', '-@all'] }),
    ]);
  } catch (error) {
    if (!(error instanceof AccessError)) throw error;
    return { code: error.code, detail: `--admin-password-file: ${error.detail}` };
  }
}
