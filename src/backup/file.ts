/**
 * The bytes of a backup file. See docs/internals/formats/backup.md.
 *
 *   header · the chunks of each group · manifest · trailer
 *
 * The manifest comes last, so a file is written in one pass, and one that was cut has none.
 */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { constants, crc32, zstdCompress, zstdDecompress } from 'node:zlib';
import { type Identities, keyFaultOf, type Recipients } from './encryption/keys.ts';
import { BackupError, damaged, removed } from './failure.ts';
import { FORMAT_VERSION, type Manifest, type Section } from './manifest.ts';
import type { Chunks, Place, PlaceFile } from './places/place.ts';

const MAGIC = Buffer.from('APEXKVBK');
const END_MAGIC = Buffer.from('APEXKEND');
const HEADER_BYTES = 12;
const CHUNK_HEADER_BYTES = 8;
const TRAILER_BYTES = 44;

/** A chunk ends at this size. The piece that fills it may be an entry of 16 MiB. */
const CHUNK_BYTES = 1024 * 1024;
const CHUNK_BYTES_MAX = 32 * 1024 * 1024;
const READ_BYTES = 8 * 1024 * 1024;
const TAIL_BYTES = 256 * 1024;
/** Other threads compress or decompress this many chunks while the caller works on an earlier one. */
const CHUNKS_AHEAD = 2;

/** Level 1 takes half of the CPU time of the default level, 3. */
const FAST_LEVEL = { [constants.ZSTD_c_compressionLevel]: 1 };

const compress = promisify(zstdCompress);
const decompress = promisify(zstdDecompress);
const sha256 = () => createHash('sha256');

function headerOf(version: number): Buffer {
  const header = Buffer.concat([MAGIC], HEADER_BYTES);
  header.writeUInt32LE(version, MAGIC.length);
  return header;
}

const crcOf = (header: Uint8Array, payload: Uint8Array): number =>
  crc32(payload, crc32(header.subarray(0, 4)));

/** Yields the results in order. A failure of `items` comes after the results of the items before it. */
export async function* mapAhead<Item, Result>(
  items: AsyncIterable<Item> | Iterable<Item>,
  start: (item: Item) => Promise<Result>,
  ahead = CHUNKS_AHEAD,
): AsyncGenerator<Result> {
  const running: Promise<Result>[] = [];
  try {
    for await (const item of items) {
      running.push(start(item));
      // The failure is thrown when its result is due.
      running.at(-1)!.catch(() => null);
      if (running.length <= ahead) continue;
      yield await running[0]!;
      running.shift();
    }
  } catch (error) {
    running.push(Promise.reject(error));
    running.at(-1)!.catch(() => null);
  }
  for (const result of running) yield await result;
}

/** Yield `header`, each `section` and the `end`, in this order. */
export class FileWriter {
  readonly header: Buffer;
  readonly #version: number;
  bytes = HEADER_BYTES;

  constructor({ recipients }: Pick<Manifest, 'recipients'> = {}) {
    this.#version = recipients === undefined ? FORMAT_VERSION.plain : FORMAT_VERSION.encrypted;
    this.header = headerOf(this.#version);
  }

  /** No piece is split between chunks. */
  section(pieces: Chunks): AsyncGenerator<Uint8Array, Section> {
    return this.sectionOfPayloads(payloadsOf(pieces));
  }

  /** Each payload becomes one chunk, unchanged. */
  async *sectionOfPayloads(payloads: Chunks): AsyncGenerator<Uint8Array, Section> {
    const start = this.bytes;
    const hash = sha256();
    for await (const packed of payloads) {
      const header = Buffer.alloc(CHUNK_HEADER_BYTES);
      header.writeUInt32LE(packed.length);
      header.writeUInt32LE(crcOf(header, packed), 4);
      hash.update(header).update(packed);
      this.bytes += header.length + packed.length;
      yield header;
      yield packed;
    }
    return { start, end: this.bytes, sha256: hash.digest('hex') };
  }

  end(manifest: Manifest): Buffer {
    const text = Buffer.from(`${JSON.stringify({ version: this.#version, ...manifest })}\n`);
    const length = Buffer.alloc(4);
    length.writeUInt32LE(text.length);
    this.bytes += text.length + TRAILER_BYTES;
    return Buffer.concat([text, length, sha256().update(text).digest(), END_MAGIC]);
  }
}

/** The bytes of a file without chunks. */
export function manifestFile(manifest: Manifest): Buffer[] {
  const writer = new FileWriter(manifest);
  return [writer.header, writer.end(manifest)];
}

/** Compresses the pieces. With `recipients`, each payload is an age file of its own. */
export function payloadsOf(pieces: Chunks, recipients?: Recipients): AsyncGenerator<Uint8Array> {
  return mapAhead(gathered(pieces), async (raw) => {
    // The result fits one buffer of this size, so it takes one call of another thread and no copy.
    const chunkSize = raw.length + (raw.length >>> 7) + 1024;
    const packed = await compress(raw, { chunkSize, params: FAST_LEVEL });
    return recipients === undefined ? packed : await recipients.encrypt(packed);
  });
}

async function* gathered(pieces: Chunks): AsyncGenerator<Buffer> {
  let held: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of pieces) {
    held.push(piece);
    bytes += piece.length;
    if (bytes < CHUNK_BYTES) continue;
    yield Buffer.concat(held);
    [held, bytes] = [[], 0];
  }
  if (bytes > 0) yield Buffer.concat(held);
}

type Kinded<Kind> = Extract<Manifest, { kind: Kind }>;

/** Reads bytes [from, to) of a file. Null: the file is gone. */
type RangeReader = (from: number, to: number) => Promise<Buffer | null>;

/** The manifest of a merged log may be longer than the usual tail. */
async function withManifest(place: Place, file: PlaceFile, tail: Buffer): Promise<Buffer> {
  if (tail.length < TRAILER_BYTES) return tail;
  const bytes = TRAILER_BYTES + tail.readUInt32LE(tail.length - TRAILER_BYTES);
  if (bytes <= tail.length || bytes > Math.min(file.bytes, CHUNK_BYTES_MAX)) return tail;
  const longer = await place.read(file.name, file.bytes - bytes, file.bytes);
  if (longer === null) throw removed(place.pathOf(file.name));
  return longer;
}

/**
 * A file whose header, manifest and trailer are intact. Its methods throw BACKUP_DAMAGED, and
 * BACKUP_NOT_FOUND if it has been removed since it was listed.
 */
export class BackupFile<Known extends Manifest = Manifest> {
  readonly name: string;
  readonly path: string;
  readonly bytes: number;
  readonly manifest: Known;
  /** The BACKUP_ENCRYPTED that `read` would throw. Null: the file is plain, or a key fits. */
  readonly keyFault: BackupError | null;
  readonly #identities: Identities | undefined;
  readonly #read: RangeReader;

  constructor(place: Place, file: PlaceFile, manifest: Known, read: RangeReader) {
    this.name = file.name;
    this.path = place.pathOf(file.name);
    this.bytes = file.bytes;
    this.manifest = manifest;
    this.keyFault = keyFaultOf(this.path, manifest.recipients, place.identities);
    this.#identities = place.identities;
    this.#read = read;
  }

  static async open<Kind extends Manifest['kind']>(place: Place, file: PlaceFile, kind: Kind) {
    const path = place.pathOf(file.name);
    const isSmall = file.bytes <= (kind === 'log' ? READ_BYTES : TAIL_BYTES);
    if (file.bytes === 0) throw damaged(path, 'is empty');
    const tail = await place.read(file.name, isSmall ? 0 : file.bytes - TAIL_BYTES, file.bytes);
    const start = isSmall ? tail : await place.read(file.name, 0, HEADER_BYTES);
    if (tail === null || start === null) throw removed(path);
    const end = isSmall ? tail : await withManifest(place, file, tail);
    const manifest = manifestOf(path, start.subarray(0, HEADER_BYTES), end);
    if (manifest.kind !== kind) {
      throw new BackupError('BAD_PLACE', `${path} is a part of an archive; name its folder`);
    }
    // A small log file is read in one request.
    const whole = isSmall && kind === 'log' ? tail : null;
    const read: RangeReader = async (from, to) =>
      whole?.subarray(from, to) ?? (await place.read(file.name, from, to));
    return new BackupFile(place, file, manifest as Kinded<Kind>, read);
  }

  /** Reads a file without chunks, whose size need not be known. Null: there is no such file. */
  static async readManifest<Kind extends 'head' | 'outline'>(
    place: Place,
    name: string,
    kind: Kind,
  ) {
    const bytes = await place.read(name, 0, READ_BYTES);
    if (bytes === null) return null;
    const manifest = manifestOf(place.pathOf(name), bytes.subarray(0, HEADER_BYTES), bytes);
    if (manifest.kind === kind) return manifest as Kinded<Kind>;
    throw damaged(place.pathOf(name), `is not ${kind === 'head' ? 'a head' : 'an outline'}`);
  }

  /** Yields the content of each chunk. */
  async *read(
    section: Section,
    advance: (bytes: number) => void = () => {},
  ): AsyncGenerator<Buffer> {
    if (this.keyFault !== null) throw this.keyFault;
    // A full backup is encrypted as a whole, so its reader has decrypted the payloads already.
    const isEncrypted = this.manifest.kind === 'log' && this.manifest.recipients !== undefined;
    const unpack = async (payload: Buffer) => {
      const size = CHUNK_HEADER_BYTES + payload.length;
      const options = {
        maxOutputLength: CHUNK_BYTES_MAX,
        chunkSize: Math.min(8 * size, 2 * CHUNK_BYTES),
      };
      const packed = isEncrypted ? await this.#identities!.decrypt(payload) : payload;
      return { size, content: packed && (await decompress(packed, options).catch(() => null)) };
    };
    let at = section.start;
    for await (const { size, content } of mapAhead(this.payloads(section), unpack)) {
      if (content === null) throw damaged(this.path, `has a damaged chunk at byte ${at}`);
      yield content;
      at += size;
      advance(size);
    }
  }

  /** Each chunk is checked before its payload is yielded, and the SHA-256 after the last. */
  async *payloads(section: Section): AsyncGenerator<Buffer> {
    const [hash, take] = [sha256(), this.#readerOf(section)];
    for (let at = section.start; at < section.end;) {
      const wrong = () => damaged(this.path, `has a damaged chunk at byte ${at}`);
      if (at + CHUNK_HEADER_BYTES > section.end) throw wrong();
      const header = await take(CHUNK_HEADER_BYTES);
      const size = CHUNK_HEADER_BYTES + header.readUInt32LE(0);
      if (size > CHUNK_BYTES_MAX || at + size > section.end) throw wrong();
      const payload = await take(size - CHUNK_HEADER_BYTES);
      if (header.readUInt32LE(4) !== crcOf(header, payload)) throw wrong();
      hash.update(header).update(payload);
      yield payload;
      at += size;
    }
    if (hash.digest('hex') !== section.sha256) throw damaged(this.path, 'has the wrong SHA-256');
  }

  /**
   * Returns a function that takes the section's next bytes. It copies only those that span two reads.
   * The next read runs while the caller works on the bytes of the last.
   */
  #readerOf({ start, end }: Section): (bytes: number) => Promise<Buffer> {
    let held: Buffer = Buffer.alloc(0);
    let from = start;
    let ahead: Promise<Buffer | null> | null = null;
    const readNext = () => this.#read(from, Math.min(end, from + READ_BYTES));
    return async (bytes) => {
      const parts: Buffer[] = [];
      while (held.length < bytes) {
        parts.push(held);
        bytes -= held.length;
        const next = await (ahead ?? readNext());
        if (next === null) throw removed(this.path);
        if (next.length === 0) throw damaged(this.path, `is cut off at byte ${from}`);
        held = next;
        from += next.length;
        ahead = from < end ? readNext() : null;
        // The failure is thrown when those bytes are due.
        ahead?.catch(() => null);
      }
      const last = held.subarray(0, bytes);
      held = held.subarray(bytes);
      return parts.length === 0 ? last : Buffer.concat([...parts, last]);
    };
  }
}

/** The manifest of a full backup that can only be read from its start to its end. */
export async function manifestAfter(path: string, pieces: Chunks): Promise<Manifest> {
  let header: Buffer | null = null;
  const tail: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of pieces) {
    header ??= Buffer.from(piece.subarray(0, HEADER_BYTES));
    tail.push(piece);
    bytes += piece.length;
    if (bytes > READ_BYTES) bytes -= tail.shift()!.length;
  }
  return manifestOf(path, header ?? Buffer.alloc(0), Buffer.concat(tail));
}

function manifestOf(path: string, header: Buffer, tail: Buffer): Manifest {
  const hasMagic = MAGIC.subarray(0, header.length).equals(header.subarray(0, MAGIC.length));
  if (tail.length < TRAILER_BYTES || !tail.subarray(-END_MAGIC.length).equals(END_MAGIC)) {
    throw damaged(path, hasMagic ? 'is cut off, or its end is damaged' : 'is not a backup');
  }
  const end = tail.length - TRAILER_BYTES;
  const text = tail.subarray(Math.max(0, end - tail.readUInt32LE(end)), end);
  const sum = tail.subarray(end + 4, -END_MAGIC.length);
  if (!sha256().update(text).digest().equals(sum)) throw damaged(path, 'has a damaged manifest');
  const manifest = JSON.parse(`${text}`);
  if (!header.equals(headerOf(manifest.version))) throw damaged(path, 'has a damaged header');
  if (manifest.version <= FORMAT_VERSION.encrypted) return manifest;
  const versions = `has format ${manifest.version}, and this version reads up to ${FORMAT_VERSION.encrypted}`;
  throw new BackupError('DATA_DIR_TOO_NEW', `${path} ${versions}`);
}
