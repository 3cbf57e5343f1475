/**
 * A place in an S3 bucket. It keeps to what Amazon's S3 and the stores that imitate it all accept.
 *
 * A write or a removal counts only once a further request has shown its effect (ADR 0035).
 */
import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { ATTEMPTS, type BucketClient, connect } from './bucket-client.ts';
import { nameOf, statusOf } from './bucket-failure.ts';
import { listObjects } from './bucket-listing.ts';
import type { Chunks, Place, PlaceFile, PlaceFlags } from './place.ts';

const MIB = 1024 * 1024;
/** A file ends with the hash of its manifest, or with age's tag. So these bytes tell it from any other. */
const TAIL_BYTES = 64;
/** For each attempt of a change: how long the store may take to show it. */
const SHOWN_WITHIN_MS = [100, 1000];

/**
 * S3 takes 10,000 parts, and a file's size is not known at its start. Cloudflare's R2 wants all
 * but the last of one size. So they are equal for 78 GiB, and larger ones then reach 859 GiB.
 */
export const partBytes = (number: number): number => (number <= 5000 ? 16 : 160) * MIB;

interface Root {
  readonly bucket: string;
  /** Empty, or with a final slash. */
  readonly prefix: string;
}

/** What the store must show of a file that was written. */
interface Sent {
  readonly bytes: number;
  readonly tail: Buffer;
  /** Undefined: the store has given none that a listing is sure to repeat. */
  readonly etag: string | undefined;
}

export const openBucket = async (root: Root, flags: PlaceFlags): Promise<Place> =>
  new Bucket(await connect(flags), root);

/** A bucket with Object Lock refuses an upload without a checksum. Every store knows this one. */
const withChecksum = (Body: Buffer) => ({ Body, ContentMD5: hash('md5', Body, 'base64') });

class Bucket implements Place {
  readonly #client: BucketClient;
  readonly #root: Root;

  constructor(client: BucketClient, root: Root) {
    this.#client = client;
    this.#root = root;
  }

  pathOf(name: string): string {
    return `s3://${this.#root.bucket}/${this.#root.prefix}${name}`;
  }

  list(start: string): Promise<PlaceFile[]> {
    const { bucket, prefix } = this.#root;
    return this.#trying('list', '', async (client) => {
      const objects = await listObjects(client, bucket, prefix + start);
      return objects.map(({ Key = '', Size = 0, LastModified }) => {
        return { name: Key.slice(prefix.length), bytes: Size, storedAt: LastModified?.getTime() };
      });
    });
  }

  read(name: string, from: number, to: number): Promise<Buffer | null> {
    return this.#trying('read', name, (client) => this.#get(client, name, from, to));
  }

  async #get(client: S3Client, name: string, from: number, to: number): Promise<Buffer | null> {
    const input = { ...this.#object(name), Range: `bytes=${from}-${to - 1}` };
    // The library does not retry a body that breaks off.
    for (let attempt = 1; ; attempt++) {
      const answer = await client.send(new GetObjectCommand(input)).catch((error) => {
        if (nameOf(error) === 'NoSuchKey') return null;
        if (statusOf(error) === 416) return { Body: undefined };
        throw error;
      });
      if (answer?.Body === undefined) return answer && Buffer.alloc(0);
      try {
        const { buffer, byteOffset, length } = await answer.Body.transformToByteArray();
        const bytes = Buffer.from(buffer, byteOffset, length);
        // A server may ignore the range, and send the whole object.
        const isWhole = statusOf(answer) === 200 && answer.ContentRange === undefined;
        return isWhole ? bytes.subarray(from, to) : bytes;
      } catch (error) {
        if (attempt === ATTEMPTS) throw error;
      }
    }
  }

  async write(name: string, chunks: Chunks): Promise<void> {
    const parts = partsOf(chunks);
    const first = (await parts.next()).value!;
    try {
      if (first.length === partBytes(1)) await this.#writeParts(name, first, parts);
      else await this.#writeWhole(name, first);
    } finally {
      await parts.return();
    }
  }

  #writeWhole(name: string, body: Buffer): Promise<void> {
    const input = { ...this.#object(name), ...withChecksum(body) };
    return this.#change('write', name, async (client) => {
      const { ETag: etag } = await client.send(new PutObjectCommand(input));
      return { bytes: body.length, tail: body.subarray(-TAIL_BYTES), etag };
    });
  }

  async #writeParts(name: string, first: Buffer, rest: AsyncIterator<Buffer, void>): Promise<void> {
    const object = this.#object(name);
    const trying = <Result>(act: (client: S3Client) => Promise<Result>) =>
      this.#trying('write', name, act);
    const UploadId = await trying(async (client) => {
      const answer = await client.send(new CreateMultipartUploadCommand(object));
      return answer.UploadId || lacking('an id for the upload');
    });
    const upload = { ...object, UploadId };
    const Parts: { PartNumber: number; ETag: string }[] = [];
    let [bytes, tail] = [0, Buffer.alloc(0)];
    try {
      for (let part: Buffer | undefined = first; part?.length; part = (await rest.next()).value!) {
        const input = { ...upload, PartNumber: Parts.length + 1, ...withChecksum(part) };
        const ETag = await trying(async (client) => {
          const answer = await client.send(new UploadPartCommand(input));
          return answer.ETag || lacking(`an ETag for part ${input.PartNumber}`);
        });
        Parts.push({ PartNumber: input.PartNumber, ETag });
        bytes += part.length;
        tail = Buffer.concat([tail, part.subarray(-TAIL_BYTES)]).subarray(-TAIL_BYTES);
      }
      const input = { ...upload, MultipartUpload: { Parts } };
      await this.#change('write', name, async (client) => {
        await client.send(new CompleteMultipartUploadCommand(input)).catch((error) => {
          // An earlier attempt may have succeeded, and lost its answer.
          if (nameOf(error) !== 'NoSuchUpload') throw error;
        });
        return { bytes, tail, etag: undefined };
      });
    } catch (error) {
      // Parts are stored and billed until then. The first error says more than this one.
      await trying((it) => it.send(new AbortMultipartUploadCommand(upload))).catch(() => null);
      throw error;
    }
  }

  remove(name: string): Promise<void> {
    return this.#change('remove', name, async (client) => {
      await client.send(new DeleteObjectCommand(this.#object(name))).catch((error) => {
        // For a file that is gone, Amazon answers 204 and Google 404.
        if (statusOf(error) !== 404 || nameOf(error) === 'NoSuchBucket') throw error;
      });
      return null;
    });
  }

  /**
   * Repeats `send` until the store shows what it returns. Null stands for no file. A second archiver may
   * replace the head between the two requests, and some stores show a change late.
   */
  #change(verb: string, name: string, send: (client: S3Client) => Promise<Sent | null>) {
    return this.#trying(verb, name, async (client) => {
      let fault: string | null = null;
      for (const pauseMs of SHOWN_WITHIN_MS) {
        const sent = await send(client);
        if ((await this.#faultOf(client, name, sent)) === null) return;
        await sleep(pauseMs);
        fault = await this.#faultOf(client, name, sent);
        if (fault === null) return;
      }
      throw new Error(`the store has reported success, but ${fault}`);
    });
  }

  async #faultOf(client: S3Client, name: string, sent: Sent | null): Promise<string | null> {
    const isSame = await this.#compare(client, name, sent);
    if (sent === null) return isSame === null ? null : 'still has the file';
    if (isSame === null) return 'does not have the file';
    return isSame ? null : `its file is not the ${sent.bytes} bytes that were sent`;
  }

  /** Whether the store's file is the one that was sent. Null: it has no such file. */
  async #compare(client: S3Client, name: string, sent: Sent | null): Promise<boolean | null> {
    const { bytes = 0, tail = Buffer.alloc(0), etag } = sent ?? {};
    try {
      // The range ends one byte after the file, so the answer also tells its size.
      const end = await this.#get(client, name, bytes - tail.length, bytes + 1);
      return end === null ? null : end.equals(tail);
    } catch (error) {
      // The key may have no right to read backups, or the bucket stores new files cold.
      if (statusOf(error) !== 403) throw error;
    }
    const { Bucket, Key } = this.#object(name);
    const listed = (await listObjects(client, Bucket, Key)).find((it) => it.Key === Key);
    if (listed === undefined) return null;
    const tags = [etag, listed.ETag].flatMap((it) => it?.replaceAll('"', '') || []);
    return listed.Size === bytes && new Set(tags).size <= 1;
  }

  #object(name: string) {
    return { Bucket: this.#root.bucket, Key: this.#root.prefix + name };
  }

  #trying<Result>(verb: string, file: string, act: (client: S3Client) => Promise<Result>) {
    return this.#client.run(`${verb} ${this.pathOf(file)}`, act);
  }
}

function lacking(what: string): never {
  throw new Error(`the server has reported success without ${what}, so it may be no S3 server`);
}

/** Each has exactly its size, but the last is smaller. That one may be empty. */
async function* partsOf(chunks: Chunks): AsyncGenerator<Buffer, void> {
  let held: Uint8Array[] = [];
  let [number, room] = [1, partBytes(1)];
  for await (let chunk of chunks) {
    while (chunk.length >= room) {
      const part = Buffer.concat([...held, chunk.subarray(0, room)]);
      [held, chunk, room] = [[], chunk.subarray(room), partBytes(++number)];
      yield part;
    }
    held.push(chunk);
    room -= chunk.length;
  }
  yield Buffer.concat(held);
}
