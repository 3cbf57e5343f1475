/** Where an export goes. A file gets its name only when it is complete. */
import { rmSync } from 'node:fs';
import { type FileHandle, open, realpath, rename, stat } from 'node:fs/promises';
import { constants } from 'node:os';
import { dirname } from 'node:path';
import { EXIT } from '../../base/exit.ts';
import { writeStdout } from '../../terminal/output.ts';
import { TransferFailure } from '../failure.ts';
import { openScratchFile } from './scratch-file.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export type Write = (text: string | Uint8Array) => Promise<void>;

const failing =
  (what: string) =>
  (error: NodeJS.ErrnoException): never => {
    const cause = error.message.replace(/, \w+( '.*)?$/, '');
    throw new TransferFailure(EXIT.ERROR, `cannot write ${what}: ${cause}.`);
  };

const isSpecial = async (path: string): Promise<boolean> =>
  (await stat(path).catch(() => null))?.isFile() === false;

/** The scratch file lies beside the output if it can, because TMPDIR is often in memory. */
export async function withScratch<Result>(
  path: string,
  use: (scratch: FileHandle) => Promise<Result>,
) {
  const isBeside = path !== '-' && !(await isSpecial(path));
  const fail = failing(`a scratch file ${isBeside ? `beside ${path}` : 'in TMPDIR'}`);
  const folder = dirname(await realpath(path).catch(() => path));
  const scratch = await openScratchFile(isBeside ? [folder] : undefined).catch(fail);
  try {
    return await use(scratch).catch((error) => {
      if (error.syscall === 'write') fail(error);
      throw error;
    });
  } finally {
    await scratch.close();
  }
}

/**
 * `-` is standard output. `check` reads a regular file before it gets its name, and may throw. It is
 * told whether that would replace a file with content.
 */
export async function withOutput(
  path: string,
  fill: (write: Write) => Promise<void>,
  check?: (written: FileHandle, isReplacing: boolean) => Promise<void>,
) {
  if (path === '-') return await fill(writeStdout);
  const fail = failing(path);
  const writing = (handle: FileHandle) => fill((text) => handle.appendFile(text).catch(fail));
  // A pipe or a device cannot be replaced.
  if (await isSpecial(path)) {
    const handle = await open(path, 'w').catch(fail);
    return await writing(handle).finally(() => handle.close());
  }
  const target = await realpath(path).catch(() => path);
  const partial = `${target}.partial-${process.pid}`;
  const handle = await open(partial, 'wx+', 0o600).catch(fail);
  const remove = (): void => rmSync(partial, { force: true });
  const stop = (name: NodeJS.Signals): void => {
    remove();
    process.exit(128 + constants.signals[name]);
  };
  for (const name of SIGNALS) process.once(name, stop);
  try {
    await writing(handle);
    await handle.sync().catch(fail);
    await check?.(handle, ((await stat(target).catch(() => null))?.size ?? 0) > 0);
    await rename(partial, target).catch(fail);
  } finally {
    for (const name of SIGNALS) process.off(name, stop);
    await handle.close();
    remove();
  }
}
