/**
 * A place in an S3 bucket.
 *
 * The endpoint and the credentials are always given, so the library never looks for them in files or
 * at a metadata service. It retries 5xx, SlowDown, lost connections, and errors in a body of status 200.
 */
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  PutObjectCommand,
  paginateListObjectsV2,
  S3Client,
  S3ServiceException,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { BackupError } from './failure.ts';
import type { Chunks, Place, PlaceFile, PlaceFlags } from './place.ts';

/** S3 takes 10,000 parts of at least 5 MiB. Ours grow by this much after each 500, for 820 GiB. */
const PART_BYTES = 8 * 1024 * 1024;
const PARTS_OF_A_SIZE = 500;
const ATTEMPTS = 5;
const CONNECT_WITHIN_MS = 10_000;
const SILENCE_MS_MAX = 30_000;

const ADVICE: Readonly<Record<string, string>> = {
  NoSuchBucket: 'Create the bucket first',
  InvalidAccessKeyId: 'Check AWS_ACCESS_KEY_ID',
  SignatureDoesNotMatch: 'Check AWS_SECRET_ACCESS_KEY',
  AccessDenied: 'The key needs the rights to list, get, put and delete objects',
  AuthorizationHeaderMalformed: "Give the bucket's region with --s3-region",
  PermanentRedirect: "Give the endpoint and the region of the bucket's location",
};

interface Root {
  readonly bucket: string;
  /** Empty, or with a final slash. */
  readonly prefix: string;
}

export function openBucket(root: Root, flags: PlaceFlags, environment: NodeJS.ProcessEnv): Place {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = environment;
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN } = environment;
  const url = URL.parse(flags.s3Endpoint || AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || '');
  if (url === null || !/^https?:$/.test(url.protocol) || url.password !== '') {
    const example = 'such as https://s3.eu-west-1.amazonaws.com';
    throw new BackupError('BAD_PLACE', `s3:// needs --s3-endpoint or AWS_ENDPOINT_URL, ${example}`);
  }
  if (!AWS_ACCESS_KEY_ID || !AWS_SECRET_ACCESS_KEY) {
    throw new BackupError('BAD_PLACE', 's3:// needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  }
  const regionInName = /^s3[.-](?:dualstack\.)?([a-z0-9-]+)\.amazonaws\./.exec(url.hostname)?.[1];
  const client = new S3Client({
    endpoint: url.href,
    region: flags.s3Region || AWS_REGION || AWS_DEFAULT_REGION || regionInName || 'us-east-1',
    credentials: {
      accessKeyId: AWS_ACCESS_KEY_ID,
      secretAccessKey: AWS_SECRET_ACCESS_KEY,
      ...(AWS_SESSION_TOKEN ? { sessionToken: AWS_SESSION_TOKEN } : {}),
    },
    // The mode `auto` would ask the metadata service for the region.
    defaultsMode: 'standard',
    forcePathStyle: true,
    maxAttempts: ATTEMPTS,
    // Many servers lack the newer checksums. The signature covers the body's SHA-256.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    requestHandler: { connectionTimeout: CONNECT_WITHIN_MS, socketTimeout: SILENCE_MS_MAX },
  });
  return new Bucket(client, root);
}

const statusOf = (error: unknown): number =>
  error instanceof S3ServiceException ? (error.$metadata.httpStatusCode ?? 0) : 0;

class Bucket implements Place {
  readonly #client: S3Client;
  readonly #root: Root;

  constructor(client: S3Client, root: Root) {
    this.#client = client;
    this.#root = root;
  }

  pathOf(name: string): string {
    return `s3://${this.#root.bucket}/${this.#root.prefix}${name}`;
  }

  list(start: string): Promise<PlaceFile[]> {
    const { bucket, prefix } = this.#root;
    const input = { Bucket: bucket, Prefix: prefix + start, Delimiter: '/' };
    return this.#trying('list', '', async () => {
      const files: PlaceFile[] = [];
      for await (const page of paginateListObjectsV2({ client: this.#client }, input)) {
        for (const { Key = '', Size = 0 } of page.Contents ?? []) {
          files.push({ name: Key.slice(prefix.length), bytes: Size });
        }
      }
      return files;
    });
  }

  read(name: string, from: number, to: number): Promise<Buffer | null> {
    const input = { ...this.#object(name), Range: `bytes=${from}-${to - 1}` };
    return this.#trying('read', name, async () => {
      // The library does not retry a body that breaks off.
      for (let attempt = 1; ; attempt++) {
        const answer = await this.#client.send(new GetObjectCommand(input)).catch((error) => {
          if (error.name === 'NoSuchKey') return null;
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
    const object = this.#object(name);
    const parts = partsOf(chunks);
    const first = (await parts.next()).value!;
    try {
      if (first.length >= PART_BYTES) await this.#writeParts(name, first, parts);
      else {
        const command = new PutObjectCommand({ ...object, Body: first });
        await this.#trying('write', name, () => this.#client.send(command));
      }
    } finally {
      await parts.return();
    }
  }

  async #writeParts(name: string, first: Buffer, rest: AsyncIterator<Buffer, void>): Promise<void> {
    const client = this.#client;
    const object = this.#object(name);
    const trying = <Result>(act: () => Promise<Result>) => this.#trying('write', name, act);
    const { UploadId } = await trying(() => client.send(new CreateMultipartUploadCommand(object)));
    const upload = { ...object, UploadId };
    const Parts: { PartNumber: number; ETag: string | undefined }[] = [];
    let bytes = 0;
    try {
      for (let Body: Buffer | undefined = first; Body?.length; Body = (await rest.next()).value!) {
        const PartNumber = Parts.length + 1;
        const command = new UploadPartCommand({ ...upload, PartNumber, Body });
        Parts.push({ PartNumber, ETag: (await trying(() => client.send(command))).ETag });
        bytes += Body.length;
      }
      const command = new CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts } });
      await trying(() =>
        client.send(command).catch(async (error) => {
          // The first attempt may have succeeded, and lost its answer.
          if (error.name !== 'NoSuchUpload') throw error;
          const head = await client.send(new HeadObjectCommand(object)).catch(() => null);
          if (head?.ContentLength !== bytes) throw error;
        }),
      );
    } catch (error) {
      // Parts are stored and billed until then. The first error says more than this one.
      await client.send(new AbortMultipartUploadCommand(upload)).catch(() => null);
      throw error;
    }
  }

  async remove(name: string): Promise<void> {
    const command = new DeleteObjectCommand(this.#object(name));
    await this.#trying('remove', name, () => this.#client.send(command));
  }

  #object(name: string) {
    return { Bucket: this.#root.bucket, Key: this.#root.prefix + name };
  }

  async #trying<Result>(verb: string, file: string, act: () => Promise<Result>): Promise<Result> {
    try {
      return await act();
    } catch (error) {
      const { name, message, code } = error as NodeJS.ErrnoException;
      const cause = statusOf(error) === 0 ? message || code : `${name} (HTTP ${statusOf(error)})`;
      const advice = Object.hasOwn(ADVICE, name) ? `. ${ADVICE[name]}` : '';
      const detail = `cannot ${verb} ${this.pathOf(file)}: ${cause}${advice}`;
      throw new BackupError(advice === '' ? 'PLACE_FAILED' : 'BAD_PLACE', detail);
    }
  }
}

/** Only the last part is smaller than PART_BYTES. It may be empty. */
async function* partsOf(chunks: Chunks): AsyncGenerator<Buffer, void> {
  let held: Uint8Array[] = [];
  let [bytes, count] = [0, 0];
  for await (const chunk of chunks) {
    held.push(chunk);
    bytes += chunk.length;
    if (bytes < PART_BYTES * (1 + Math.floor(count / PARTS_OF_A_SIZE))) continue;
    yield Buffer.concat(held);
    [held, bytes, count] = [[], 0, count + 1];
  }
  yield Buffer.concat(held);
}
