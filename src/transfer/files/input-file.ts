/** Where an import comes from: a file that can be read more than once. */
import { type FileHandle, open } from 'node:fs/promises';
import { EXIT } from '../../base/exit.ts';
import { TransferFailure, usage } from '../failure.ts';
import { URL_FORM } from '../redis/url.ts';
import { FileFault } from './records.ts';
import { openScratchFile } from './scratch-file.ts';

/** `-` is standard input. */
export async function openInput(path: string): Promise<FileHandle> {
  if (path === '-') return await copyOf(process.stdin);
  const handle = await open(path);
  if ((await handle.stat()).isFile()) return handle;
  return await copyOf(handle.createReadStream()).finally(() => handle.close());
}

/** Copies a pipe to a scratch file, because a pipe can be read only once. */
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

/**
 * Returns a `catch` callback that reports a file's fault before anything is imported. `unit` is
 * what a fault's place counts.
 */
export const refusing =
  (path: string, unit: 'line' | 'byte') =>
  (error: unknown): never => {
    throw failureOf(path, unit, error);
  };

function failureOf(path: string, unit: string, error: unknown): unknown {
  const name = path === '-' ? 'standard input' : path;
  if (error instanceof FileFault) {
    const place = error.line === null ? name : `${name}, ${unit} ${error.line}`;
    return new TransferFailure(EXIT.ERROR, `${place}: ${error.message}. Nothing was imported.`);
  }
  const { code, syscall, message } = error as NodeJS.ErrnoException;
  // A URL without its scheme may hold a password.
  if (code === 'ENOENT' && /@|:\d+(\/\d*)?$/.test(path)) {
    return usage(`the source must be a file, or ${URL_FORM}.`);
  }
  if (syscall === undefined) return error;
  return new TransferFailure(EXIT.ERROR, `cannot read ${name}: ${message.split(',')[0]}.`);
}
