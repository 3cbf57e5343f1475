/** The bytes of a file, plain or gzipped. They can be read several times, and by several readers at once. */
import type { FileHandle } from 'node:fs/promises';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { FileFault } from './records.ts';

const CHUNK_BYTES = 256 * 1024;

/** How far a reader has come in the file. */
interface Place {
  position: number;
}

export class Content {
  /** The size of the file on disk, before any unpacking. */
  readonly size: number;
  readonly #handle: FileHandle;
  readonly isGzipped: boolean;

  private constructor(handle: FileHandle, size: number, isGzipped: boolean) {
    this.#handle = handle;
    this.size = size;
    this.isGzipped = isGzipped;
  }

  /** The caller closes `handle`. */
  static async of(handle: FileHandle): Promise<Content> {
    const { buffer } = await handle.read(Buffer.alloc(2), 0, 2, 0);
    return new Content(handle, (await handle.stat()).size, buffer.readUint16BE() === 0x1f8b);
  }

  /** Returns the first `count` bytes, or all bytes of a shorter file. */
  async start(count: number): Promise<Buffer> {
    let start = Buffer.alloc(0);
    for await (const chunk of this.chunks({ position: 0 })) {
      start = Buffer.concat([start, chunk]);
      if (start.length >= count) break;
    }
    return start.subarray(0, count);
  }

  /** `from` counts unpacked bytes. Throws FileFault. */
  async *chunks(place: Place, from = 0): AsyncGenerator<Buffer> {
    if (!this.isGzipped) return yield* this.#stored(place, from);
    const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
    // The pipeline's errors surface in the loop below.
    pipeline(Readable.from(this.#stored(place, 0), { objectMode: false }), gunzip, () => {});
    let offset = 0;
    try {
      for await (const chunk of gunzip) {
        const wanted = chunk.subarray(Math.max(0, from - offset));
        offset += chunk.length;
        if (wanted.length > 0) yield wanted;
      }
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      throw code?.startsWith('Z_') ? new FileFault(`gzip reports: ${message}`, offset) : error;
    }
  }

  async *#stored(place: Place, from: number): AsyncGenerator<Buffer> {
    for (place.position = from; ;) {
      const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
      const { bytesRead } = await this.#handle.read(buffer, 0, CHUNK_BYTES, place.position);
      if (bytesRead === 0) return;
      place.position += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }
}
