/** Makes a folder for temporary files, also in an image that has no /tmp or a read-only one. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Uses the first of `parents` that can be written. The caller removes the folder. */
export function makeTemporaryFolder(prefix: string, parents = usualParents()): string {
  const causes: string[] = [];
  for (const parent of parents) {
    try {
      return mkdtempSync(join(parent, prefix));
    } catch (error) {
      causes.push(`${parent}: ${(error as NodeJS.ErrnoException).code}`);
    }
  }
  throw new Error(`no folder for temporary files (${causes.join(', ')}). Name one in TMPDIR`);
}

/** A folder that the user has named is the only choice. */
function usualParents(): readonly string[] {
  const { TMPDIR } = process.env;
  return TMPDIR ? [TMPDIR] : [tmpdir(), '/dev/shm', '.'];
}
