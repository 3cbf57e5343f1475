/** Where an import comes from: a file that can be read more than once. */
import { type FileHandle, open } from 'node:fs/promises';
import { openScratchFile } from './scratch-file.ts';

/** `-` is standard input. */
export async function openInput(path: string): Promise<FileHandle> {
  if (path === '-') return await copyOf(process.stdin);
  const handle = await open(path);
  if ((await handle.stat()).isFile()) return handle;
  return await copyOf(handle.createReadStream()).finally(() => handle.close());
}

/** A pipe can be read only once. */
export async function copyOf(pipe: AsyncIterable<Uint8Array>): Promise<FileHandle> {
  const handle = await openScratchFile();
  try {
    for await (const chunk of pipe) await handle.appendFile(chunk);
    return handle;
  } catch (error) {
    await handle.close();
    throw error;
  }
}
