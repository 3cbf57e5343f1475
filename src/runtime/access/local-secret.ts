/** The way back from a lost admin password: a secret that only the node's owner can read. */
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const LOCAL_SECRET_FILE = 'admin-secret';

/** Each start makes a new one, so a copy of the directory opens nothing. */
export function writeLocalSecret(directory: string): string {
  const secret = randomBytes(32).toString('hex');
  const path = join(directory, LOCAL_SECRET_FILE);
  // A file that exists would keep its mode.
  rmSync(path, { force: true });
  writeFileSync(path, `${secret}\n`, { mode: 0o600, flag: 'wx' });
  return secret;
}
