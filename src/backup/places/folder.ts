/**
 * A place in the file system. A file is written under a temporary name, synced and renamed.
 *
 * A mount of a network or of a bucket may report a failure only when the file is closed, or never. So
 * the file must show its size before it replaces an older one.
 */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { BackupError } from '../failure.ts';
import type { Chunks, Place, PlaceFile } from './place.ts';

const TEMPORARY = '.apexkv-partial-';
/** A temporary file that has not changed for this long was left by a crash. */
const ABANDONED_MS = 86_400_000;
const STATS_AT_ONCE = 256;
/** A large file is synced in steps while it is written, so that little is left for the last sync. */
const SYNC_EVERY_BYTES = 32 * 1024 * 1024;

function ignoreMissing(error: NodeJS.ErrnoException): null {
  if (error.code === 'ENOENT') return null;
  throw error;
}

export class Folder implements Place {
  readonly #path: string;
  #isPrepared = false;

  constructor(path: string) {
    this.#path = path;
  }

  pathOf(name: string): string {
    return join(this.#path, name);
  }

  list(prefix: string): Promise<PlaceFile[]> {
    return this.#trying('list', '', async () => {
      const names = (await this.#names()).filter((name) => name.startsWith(prefix));
      const files: PlaceFile[] = [];
      while (names.length > 0) {
        const some = names.splice(-STATS_AT_ONCE);
        const stats = await Promise.all(
          some.map((it) => stat(this.pathOf(it)).catch(ignoreMissing)),
        );
        for (const [at, one] of stats.entries()) {
          if (one?.isFile()) files.push({ name: some[at]!, bytes: one.size });
        }
      }
      return files;
    });
  }

  read(name: string, from: number, to: number): Promise<Buffer | null> {
    return this.#trying('read', name, async () => {
      await using file = await open(this.pathOf(name)).catch(ignoreMissing);
      if (file === null) return null;
      const bytes = Buffer.allocUnsafe(to - from);
      let used = 0;
      while (used < bytes.length) {
        const { bytesRead } = await file.read(bytes, used, bytes.length - used, from + used);
        if (bytesRead === 0) break;
        used += bytesRead;
      }
      return bytes.subarray(0, used);
    });
  }

  write(name: string, chunks: Chunks): Promise<void> {
    const temporary = this.pathOf(`${TEMPORARY}${randomBytes(8).toString('hex')}`);
    const discard = (): void => rmSync(temporary, { force: true });
    return this.#trying('write', name, async () => {
      await this.#prepare();
      const file = await open(temporary, 'wx', 0o600);
      process.on('exit', discard);
      try {
        let [bytes, syncedBytes, syncing] = [0, 0, Promise.resolve()];
        for await (const chunk of chunks) {
          await file.appendFile(chunk);
          bytes += chunk.length;
          if (bytes - syncedBytes < SYNC_EVERY_BYTES) continue;
          await syncing;
          [syncedBytes, syncing] = [bytes, file.datasync()];
          // The next wait for it throws the failure.
          syncing.catch(() => null);
        }
        await syncing;
        await file.sync();
        await file.close();
        await this.#demandSize(name, temporary, bytes);
        await rename(temporary, this.pathOf(name));
        await syncFolder(this.#path);
      } finally {
        process.off('exit', discard);
        discard();
        await file.close();
      }
    });
  }

  remove(name: string): Promise<void> {
    return this.#trying('remove', name, () => rm(this.pathOf(name), { force: true }));
  }

  async #demandSize(name: string, path: string, bytes: number): Promise<void> {
    const { size } = await stat(path);
    if (size === bytes) return;
    const cause = `the file system has reported success, but has kept ${size} of ${bytes} bytes`;
    throw new BackupError('PLACE_FAILED', `cannot write ${this.pathOf(name)}: ${cause}`);
  }

  async #names(): Promise<string[]> {
    return (await readdir(this.#path).catch(ignoreMissing)) ?? [];
  }

  /** Only once: a folder that vanishes later may be a lost mount, and must not be made again. */
  async #prepare(): Promise<void> {
    if (this.#isPrepared) return;
    await makeFolder(this.#path);
    for (const name of (await this.#names()).filter((it) => it.startsWith(TEMPORARY))) {
      const found = await stat(this.pathOf(name)).catch(ignoreMissing);
      if (found !== null && Date.now() - found.mtimeMs > ABANDONED_MS) await this.remove(name);
    }
    this.#isPrepared = true;
  }

  async #trying<Result>(verb: string, name: string, act: () => Promise<Result>): Promise<Result> {
    try {
      return await act();
    } catch (error) {
      const { syscall, message } = error as NodeJS.ErrnoException;
      if (syscall === undefined) throw error;
      const cause = message.replace(/, \w+( '.*)?$/s, '');
      throw new BackupError('PLACE_FAILED', `cannot ${verb} ${this.pathOf(name)}: ${cause}`);
    }
  }
}

async function makeFolder(path: string): Promise<void> {
  if ((await stat(path).catch(ignoreMissing)) !== null) return;
  await makeFolder(dirname(path));
  await mkdir(path, 0o700).catch((error) => {
    if (error.code !== 'EEXIST') throw error;
  });
  await syncFolder(dirname(path));
}

/** Makes the names in a folder durable. Node cannot sync a folder on Windows. */
export async function syncFolder(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  await using folder = await open(path);
  await folder.sync();
}
