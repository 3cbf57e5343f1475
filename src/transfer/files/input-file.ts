/** Where an import comes from: a file that can be read more than once. */
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { makeTemporaryFolder } from '../../runtime/disk/temporary-folder.ts';

/** `-` is standard input. */
export async function openInput(path: string): Promise<FileHandle> {
  if (path === '-') return await copyOf(process.stdin);
  const handle = await open(path);
  if ((await handle.stat()).isFile()) return handle;
  return await copyOf(handle.createReadStream()).finally(() => handle.close());
}

/** A pipe can be read only once. The copy has no name, so nothing is left of it. */
async function copyOf(pipe: AsyncIterable<Uint8Array>): Promise<FileHandle> {
  const folder = makeTemporaryFolder('apex-kv-import-');
  const handle = await open(join(folder, 'input'), 'w+', 0o600);
  await rm(folder, { recursive: true });
  try {
    for await (const chunk of pipe) await handle.appendFile(chunk);
    return handle;
  } catch (error) {
    await handle.close();
    throw error;
  }
}
