import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { makeTemporaryFolder } from '../../runtime/disk/temporary-folder.ts';

/**
 * Opens an unlinked temporary file, which disappears when it is closed. `parents` are the folders
 * to try, by default TMPDIR.
 */
export async function openScratchFile(parents?: readonly string[]): Promise<FileHandle> {
  const folder = makeTemporaryFolder('.apex-kv-', parents);
  try {
    return await open(join(folder, 'scratch'), 'w+', 0o600);
  } finally {
    await rm(folder, { recursive: true });
  }
}
