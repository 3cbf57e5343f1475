/** Replaces a small JSON file of the data directory, so that a crash leaves the old or the new one. */

import { open, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { syncPath } from '../disk/file-io.ts';

export async function saveJson(directory: string, name: string, value: object): Promise<void> {
  const path = join(directory, name);
  {
    await using file = await open(`${path}.tmp`, 'w', 0o600);
    await file.writeFile(`${JSON.stringify(value)}\n`);
    await file.sync();
  }
  await rename(`${path}.tmp`, path);
  await syncPath(directory);
}
