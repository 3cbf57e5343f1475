/**
 * Reads past the page cache: what the disk itself holds (ADR 0004).
 *
 * 1. O_DIRECT needs offset, length and memory aligned. An ordinary ArrayBuffer comes from malloc and is
 *    not. V8 maps a resizable one as whole pages. WebAssembly.Memory is aligned too, but reserves
 *    gigabytes of address space.
 * 2. btrfs reads through the cache, without an error, if the memory is unaligned or not yet paged in.
 * 3. Where the file system has no O_DIRECT, the read is an ordinary one. It then shows what the kernel
 *    holds, which may be newer than the disk, but never older.
 */

import fs from 'node:fs';
import { open } from 'node:fs/promises';
import { readBytes, readOnce } from './file-io.ts';

const BLOCK_BYTES = 4096;

export async function readPastCache(
  path: string,
  offset: number,
  length: number,
): Promise<Uint8Array> {
  return (await readDirectly(path, offset, length)) ?? (await readAsUsual(path, offset, length));
}

/** Returns null if O_DIRECT is not supported. Throws on a real I/O error. */
async function readDirectly(
  path: string,
  offset: number,
  length: number,
): Promise<Uint8Array | null> {
  await using file = await unlessRefused(open(path, fs.constants.O_RDONLY | fs.constants.O_DIRECT));
  return file && (await unlessRefused(readBlocks(file.fd, offset, length)));
}

async function readBlocks(fd: number, offset: number, length: number): Promise<Uint8Array> {
  const skip = offset % BLOCK_BYTES;
  const size = Math.ceil((skip + length) / BLOCK_BYTES) * BLOCK_BYTES;
  const memory = new ArrayBuffer(size, { maxByteLength: size });
  // Filling pages it in.
  const blocks = new Uint8Array(memory).fill(0);
  try {
    let found = 0;
    // A partial block ends the file. One more read would be unaligned.
    while (found < size && found % BLOCK_BYTES === 0) {
      const { bytesRead } = await readOnce(fd, blocks, found, size - found, offset - skip + found);
      if (bytesRead === 0) break;
      found += bytesRead;
    }
    return blocks.slice(skip, Math.min(found, skip + length));
  } finally {
    // Frees the pages now, not at the next garbage collection.
    memory.resize(0);
  }
}

async function readAsUsual(path: string, offset: number, length: number): Promise<Uint8Array> {
  await using file = await open(path, 'r');
  return await readBytes(file.fd, offset, length);
}

/** EINVAL means that this file does not support O_DIRECT, or this alignment. */
async function unlessRefused<Value>(attempt: Promise<Value>): Promise<Value | null> {
  try {
    return await attempt;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EINVAL') return null;
    throw error;
  }
}
