/** A place in an S3 bucket. It keeps to what Amazon's S3 and the stores that imitate it all accept. */
import { hash } from 'node:crypto';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  PutObjectCommand,
  paginateListObjectsV2,
  type S3Client,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { ATTEMPTS, type BucketClient, connect } from './bucket-client.ts';
import { nameOf, statusOf } from './bucket-failure.ts';
import type { Chunks, Place, PlaceFile, PlaceFlags } from './place.ts';

const MIB = 1024 * 1024;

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
      const input = { Bucket: bucket, Prefix: prefix + start, Delimiter: '/' };
      const files: PlaceFile[] = [];
      for await (const page of paginateListObjectsV2({ client }, input)) {
        for (const { Key = '', Size = 0, LastModified } of page.Contents ?? []) {
          const storedAt = LastModified?.getTime();
          files.push({ name: Key.slice(prefix.length), bytes: Size, storedAt });
        }
      }
      return files;
    });
  }

  read(name: string, from: number, to: number): Promise<Buffer | null> {
    const input = { ...this.#object(name), Range: `bytes=${from}-${to - 1}` };
    return this.#trying('read', name, async (client) => {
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
          return Buffer.from(buffer, byteOffset, length);
        } catch (error) {
          if (attempt === ATTEMPTS) throw error;
        }
      }
    });
  }

  async write(name: string, chunks: Chunks): Promise<void> {
    const parts = partsOf(chunks);
    const first = (await parts.next()).value!;
    try {
      if (first.length === partBytes(1)) await this.#writeParts(name, first, parts);
      else {
        const input = { ...this.#object(name), ...withChecksum(first) };
        await this.#trying('write', name, (client) => client.send(new PutObjectCommand(input)));
      }
    } finally {
      await parts.return();
    }
  }

  async #writeParts(name: string, first: Buffer, rest: AsyncIterator<Buffer, void>): Promise<void> {
    const object = this.#object(name);
    const trying = <Result>(act: (client: S3Client) => Promise<Result>) =>
      this.#trying('write', name, act);
    const { UploadId } = await trying((it) => it.send(new CreateMultipartUploadCommand(object)));
    const upload = { ...object, UploadId };
    const Parts: { PartNumber: number; ETag: string | undefined }[] = [];
    let bytes = 0;
    try {
      for (let part: Buffer | undefined = first; part?.length; part = (await rest.next()).value!) {
        const input = { ...upload, PartNumber: Parts.length + 1, ...withChecksum(part) };
        const { ETag } = await trying((client) => client.send(new UploadPartCommand(input)));
        Parts.push({ PartNumber: input.PartNumber, ETag });
        bytes += part.length;
      }
      const input = { ...upload, MultipartUpload: { Parts } };
      await trying((client) =>
        client.send(new CompleteMultipartUploadCommand(input)).catch(async (error) => {
          // The first attempt may have succeeded, and lost its answer.
          if (nameOf(error) !== 'NoSuchUpload') throw error;
          const head = await client.send(new HeadObjectCommand(object)).catch(() => null);
          if (head?.ContentLength !== bytes) throw error;
        }),
      );
    } catch (error) {
      // Parts are stored and billed until then. The first error says more than this one.
      await trying((it) => it.send(new AbortMultipartUploadCommand(upload))).catch(() => null);
      throw error;
    }
  }

  async remove(name: string): Promise<void> {
    await this.#trying('remove', name, (client) =>
      client.send(new DeleteObjectCommand(this.#object(name))).catch((error) => {
        // For a file that is gone, Amazon answers 204 and Google 404.
        if (statusOf(error) !== 404 || nameOf(error) === 'NoSuchBucket') throw error;
      }),
    );
  }

  #object(name: string) {
    return { Bucket: this.#root.bucket, Key: this.#root.prefix + name };
  }

  #trying<Result>(verb: string, file: string, act: (client: S3Client) => Promise<Result>) {
    return this.#client.run(`${verb} ${this.pathOf(file)}`, act);
  }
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
