/**
 * The peers' secret in the data directory. A restarted node applies its log only once it has found a
 * leader, so it must know from here whether to admit peers without the secret.
 *
 * The files are written at once and synced later, so a slow disk does not hold up a turn. The secret
 * has a file of its own, which a power cut during a change of the other one cannot damage.
 */

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { toHex } from '../../base/bytes.ts';
import { syncPath } from '../disk/file-io.ts';
import type { DaemonLog } from '../log/log.ts';
import { PeerSecret } from '../peers/secret.ts';

export const SECRET_FILE = 'peer-secret';
/** It is empty, and exists while the secret is required. */
export const REQUIRED_FILE = 'peer-secret-required';

export function loadSecret(directory: string, log: DaemonLog): PeerSecret {
  const secret = new PeerSecret();
  const path = join(directory, SECRET_FILE);
  secret.isRequired = existsSync(join(directory, REQUIRED_FILE));
  try {
    const text = readFileSync(path, 'latin1').trim();
    if (!/^[0-9a-f]{64}$/i.test(text)) throw new Error('it must have 64 hexadecimal digits');
    secret.value = Buffer.from(text, 'hex');
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (!isMissing)
      log.warnOfFile(error, `ignored ${path}; this node asks its peers for the secret`);
  }
  return secret;
}

/** `saved` is the secret that the file already has. */
export async function saveSecret(
  directory: string,
  { value, isRequired }: PeerSecret,
  saved: Uint8Array | null,
): Promise<void> {
  const path = join(directory, SECRET_FILE);
  const isNew = value !== null && value !== saved;
  if (isRequired) writeFileSync(join(directory, REQUIRED_FILE), '', { mode: 0o600 });
  else rmSync(join(directory, REQUIRED_FILE), { force: true });
  if (isNew) {
    writeFileSync(`${path}.tmp`, `${toHex(value)}\n`, { mode: 0o600 });
    renameSync(`${path}.tmp`, path);
  }
  if (isNew) await syncPath(path);
  await syncPath(directory);
}
