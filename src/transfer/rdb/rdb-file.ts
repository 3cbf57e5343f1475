/** An RDB file, plain or gzipped, that can be read several times and by several readers at once. */
import type { FileHandle } from 'node:fs/promises';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { type FileEvent, HEADER_BYTES, readFile, versionIn } from '../../core/rdb/file.ts';
import { damageIn } from '../../core/rdb/format.ts';
import { RdbInput } from '../../core/rdb/input.ts';
import { printable } from '../../terminal/quoting.ts';
import { FileFault } from '../files/records.ts';
import { Pauses } from './pauses.ts';

const CHUNK_BYTES = 256 * 1024;
/** A longer string is passed over. It is a container, or more than a cluster can hold. */
const STRING_BYTES_MAX = 32 * 1024 * 1024;
const NAME_BYTES_SHOWN = 60;

export interface Batch {
  readonly events: readonly FileEvent[];
  /** How far it has come: in the content, and in the file. They differ if it is gzipped. */
  readonly offset: number;
  readonly position: number;
}

export class RdbFile {
  readonly size: number;
  readonly #handle: FileHandle;
  readonly #isGzipped: boolean;

  private constructor(handle: FileHandle, size: number, isGzipped: boolean) {
    this.#handle = handle;
    this.size = size;
    this.#isGzipped = isGzipped;
  }

  /** Null: it is some other file. The caller closes `handle`. */
  static async of(handle: FileHandle): Promise<RdbFile | null> {
    const { buffer } = await handle.read(Buffer.alloc(2), 0, 2, 0);
    const file = new RdbFile(handle, (await handle.stat()).size, buffer.readUint16BE() === 0x1f8b);
    let start = Buffer.alloc(0);
    for await (const chunk of file.#content({ position: 0 })) {
      start = Buffer.concat([start, chunk]);
      if (start.length >= HEADER_BYTES) break;
    }
    return versionIn(start) === null ? null : file;
  }

  /** From the start. Throws FileFault. */
  async *batches(): AsyncGenerator<Batch> {
    const place = { position: 0 };
    const content = this.#content(place);
    const pauses = new Pauses();
    const input = new RdbInput(pauses, STRING_BYTES_MAX);
    let events: FileEvent[] = [];
    let key: Uint8Array | null = null;
    const job = damageIn(
      readFile(input, (event) => {
        if (event.kind === 'key' || event.kind === 'end') key = 'name' in event ? event.name : null;
        events.push(event);
      }),
    );
    try {
      for (let isDone = false; !isDone; events = []) {
        const step = pauses.advance(job);
        isDone = step.done === true;
        if (typeof step.value === 'string') throw faultAt(input.offset, key, step.value);
        yield { events, offset: input.offset, position: place.position };
        if (!input.isStarved) continue;
        const chunk = await content.next();
        if (chunk.done === true) input.end();
        else input.feed(chunk.value);
      }
    } finally {
      await content.return(undefined);
    }
  }

  async *#content(place: { position: number }): AsyncGenerator<Buffer> {
    if (!this.#isGzipped) return yield* this.#chunks(place);
    const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
    // Its errors end the loop below.
    pipeline(Readable.from(this.#chunks(place), { objectMode: false }), gunzip, () => {});
    let offset = 0;
    try {
      for await (const chunk of gunzip) {
        offset += chunk.length;
        yield chunk;
      }
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      throw code?.startsWith('Z_') ? faultAt(offset, null, `gzip reports: ${message}`) : error;
    }
  }

  async *#chunks(place: { position: number }): AsyncGenerator<Buffer> {
    for (;;) {
      const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
      const { bytesRead } = await this.#handle.read(buffer, 0, CHUNK_BYTES, place.position);
      if (bytesRead === 0) return;
      place.position += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }
}

function faultAt(offset: number, key: Uint8Array | null, damage: string): FileFault {
  const where = key === null ? '' : `, in the key ${printable(key.subarray(0, NAME_BYTES_SHOWN))}`;
  return new FileFault(`${damage}${where}`, offset);
}
