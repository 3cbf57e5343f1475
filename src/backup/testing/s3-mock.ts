/**
 * An S3 server on loopback with the bucket `backups`. It applies rules that real stores document:
 *
 * - Amazon, PutObject and UploadPart: with Object Lock, an upload needs Content-MD5 or a checksum.
 * - Amazon, GetObject: an object in Glacier is listed, but reading it gives InvalidObjectState.
 * - Cloudflare R2, multipart upload: all parts but the last have one size, of at least 5 MiB.
 * - Google, DELETE Object: 404 and NoSuchKey for an object that does not exist.
 * - Huawei OBS: VirtualHostDomainRequired for a bucket's name in the path.
 *
 * It also plays STS, the container's endpoint and the instance's, which hand out its keys.
 * It checks which key has signed a request, but not the signature: the system tests use rclone for that.
 */
import { hash } from 'node:crypto';
import dns from 'node:dns';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { onTestFinished, vi } from 'vitest';
import type { TestFiles } from '../../runtime/testing/certificates.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { locate, type Place, type PlaceFlags } from '../places/place.ts';

const PART_BYTES_MIN = 5 * 1024 * 1024;
const PAGE_KEYS = 5;
const ROLES = '/latest/meta-data/iam/security-credentials/';

export const KEYS = { AWS_ACCESS_KEY_ID: 'made-up', AWS_SECRET_ACCESS_KEY: 'made-up' };

export type Answer = readonly [status: number, body?: string | Buffer];

const tags = (fields: Record<string, unknown>): string =>
  Object.entries(fields)
    .map(([name, value]) => `<${name}>${value}</${name}>`)
    .join('');

export const refusal = (status: number, Code: string, Message: string): Answer => [
  status,
  tags({ Error: tags({ Code, Message }) }),
];

const NO_KEY = refusal(404, 'NoSuchKey', 'There is no such object.');
const keyOf = ({ headers }: IncomingMessage): string =>
  /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1] ?? '';

export class S3Mock {
  readonly objects = new Map<string, { bytes: Buffer; storedAt: number }>();
  readonly cold = new Set<string>();
  /** The keys that it accepts. It takes all others for expired. */
  readonly keys = new Set(['made-up']);
  /** The key of each request to S3. */
  readonly signers: string[] = [];
  /** The requests for credentials. */
  readonly asked: string[] = [];
  /** The sizes of the last upload's parts. */
  partSizes: number[] = [];
  wantsVirtualHosts = false;
  /** Of the credentials that it hands out. */
  lifeMs = 3_600_000;
  /** If set, every request to S3 or to STS gets this answer. */
  s3Answer: Answer | null = null;
  stsAnswer: Answer | null = null;
  /** If it returns an answer, the request has no effect. `request` is such as `POST file?uploadId=1`. */
  intercept: (request: string, body: Buffer) => Answer | null = () => null;
  /** The version of ListObjects that it knows. The first has markers instead of tokens. */
  listingVersion: 1 | 2 = 2;
  url = '';
  readonly #parts = new Map<string, Buffer[]>();
  #issued = 0;
  #home = '';

  /**
   * Until the test ends, the environment names only this server, also as the metadata address.
   * AWS's files are in `home`, and every name resolves to loopback.
   */
  static async open(home: string, tls: TestFiles | null = null): Promise<S3Mock> {
    const mock = new S3Mock();
    const pems = tls && { cert: readFileSync(tls.cert), key: readFileSync(tls.key) };
    const server = pems === null ? http.createServer() : https.createServer(pems);
    server.on('request', async (request: IncomingMessage, response: http.ServerResponse) => {
      const [status, body] = mock.#answer(request, await buffer(request));
      response.writeHead(status, { etag: '"1"' }).end(body);
    });
    await once(server.listen(0, HOST), 'listening');
    mock.url = `${tls ? 'https' : 'http'}://${HOST}:${(server.address() as AddressInfo).port}`;
    mock.#home = home;
    const before = { ...process.env };
    const others = Object.entries(before).filter(([name]) => !/^(AWS_|APEX_S3_)/.test(name));
    setEnvironment({
      ...Object.fromEntries(others),
      HOME: home,
      AWS_CONFIG_FILE: join(home, 'config'),
      AWS_SHARED_CREDENTIALS_FILE: join(home, 'credentials'),
      AWS_ENDPOINT_URL: mock.url,
      AWS_EC2_METADATA_SERVICE_ENDPOINT: mock.url,
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `${mock.url}/container`,
    });
    const { lookup } = dns;
    const toLoopback = (_: string, ...rest: unknown[]) =>
      Reflect.apply(lookup, dns, [HOST, ...rest]);
    const spy = vi.spyOn(dns, 'lookup').mockImplementation(toLoopback);
    onTestFinished(() => {
      setEnvironment(before);
      spy.mockRestore();
      server.close();
      server.closeAllConnections();
    });
    return mock;
  }

  /** With the key `made-up`, unless `variables` are given. */
  async place(flags: PlaceFlags = {}, variables: Record<string, string> = KEYS): Promise<Place> {
    Object.assign(process.env, variables);
    return (await locate('s3://backups/', flags)).place;
  }

  /** Returns its path. */
  writeFile(name: string, ...lines: string[]): string {
    writeFileSync(join(this.#home, name), lines.join('\n'));
    return join(this.#home, name);
  }

  #answer(request: IncomingMessage, body: Buffer): Answer {
    const url = new URL(request.url!, `http://${request.headers.host}`);
    if (/^\/(container|latest\/)/.test(url.pathname)) return this.#metadata(url.pathname);
    if (request.method === 'POST' && url.pathname === '/') return this.#sts(request, `${body}`);
    this.signers.push(keyOf(request));
    if (this.s3Answer !== null) return this.s3Answer;
    const isVirtual = url.hostname.startsWith('backups.');
    if (this.wantsVirtualHosts && !isVirtual) {
      return refusal(403, 'VirtualHostDomainRequired', 'Name the bucket in the host.');
    }
    if (!this.keys.has(keyOf(request)))
      return refusal(400, 'ExpiredToken', 'The token is too old.');
    const name = decodeURIComponent(url.pathname).slice(isVirtual ? 1 : '/backups/'.length);
    const query = url.searchParams;
    const intercepted = this.intercept(`${request.method} ${name}${url.search}`, body);
    if (intercepted !== null) return intercepted;
    if (name === '') return this.#list(query);
    if (request.method === 'PUT') return this.#put(name, query, request, body);
    if (request.method === 'POST')
      return query.has('uploads') ? this.#begin(name) : this.#end(name);
    if (request.method !== 'DELETE') return this.#get(name, request.headers.range ?? '');
    return (query.has('uploadId') ? this.#parts : this.objects).delete(name) ? [204] : NO_KEY;
  }

  #list(query: URLSearchParams): Answer {
    const hasTokens = this.listingVersion === 2 && query.has('list-type');
    const prefix = query.get('prefix') ?? '';
    const after = query.get(hasTokens ? 'continuation-token' : 'marker') ?? '';
    const first = [...this.objects.keys()].filter((it) => it.startsWith(prefix) && it > after);
    const names = first.sort().slice(0, PAGE_KEYS);
    const rows = names.map((Key) => {
      const { bytes, storedAt } = this.objects.get(Key)!;
      const LastModified = new Date(storedAt).toISOString();
      return tags({ Contents: tags({ Key, Size: bytes.length, LastModified }) });
    });
    const IsTruncated = first.length > PAGE_KEYS;
    const next = IsTruncated && hasTokens ? tags({ NextContinuationToken: names.at(-1) }) : '';
    return [200, tags({ ListBucketResult: tags({ IsTruncated }) + rows.join('') + next })];
  }

  #get(name: string, range: string): Answer {
    const bytes = this.objects.get(name)?.bytes;
    if (bytes === undefined) return NO_KEY;
    if (this.cold.has(name)) return refusal(403, 'InvalidObjectState', 'It is in Glacier.');
    const [from = 0, last = bytes.length] = range.match(/\d+/g)?.map(Number) ?? [];
    if (from >= bytes.length) return refusal(416, 'InvalidRange', 'It ends before that.');
    return [206, bytes.subarray(from, last + 1)];
  }

  #put(name: string, query: URLSearchParams, { headers }: IncomingMessage, bytes: Buffer): Answer {
    const sum = headers['content-md5'];
    if (sum === undefined) return refusal(400, 'InvalidRequest', 'Object Lock needs a checksum.');
    if (sum !== hash('md5', bytes, 'base64')) return refusal(400, 'BadDigest', 'Wrong MD5.');
    if (query.has('partNumber'))
      this.#parts.get(name)![Number(query.get('partNumber')) - 1] = bytes;
    else this.objects.set(name, { bytes, storedAt: Date.now() });
    return [200];
  }

  #begin(name: string): Answer {
    this.#parts.set(name, []);
    return [200, tags({ InitiateMultipartUploadResult: tags({ UploadId: 1 }) })];
  }

  #end(name: string): Answer {
    const parts = this.#parts.get(name);
    if (parts === undefined) return refusal(404, 'NoSuchUpload', 'The upload has ended.');
    this.partSizes = parts.map(({ length }) => length);
    const [size, last] = [this.partSizes[0]!, this.partSizes.at(-1)!];
    const isWrong = (it: number): boolean => it !== size || it < PART_BYTES_MIN;
    if (last > size || this.partSizes.slice(0, -1).some(isWrong)) {
      return refusal(400, 'InvalidPart', 'The parts differ in size.');
    }
    this.#parts.delete(name);
    this.objects.set(name, { bytes: Buffer.concat(parts), storedAt: Date.now() });
    return [200, tags({ CompleteMultipartUploadResult: tags({ Key: name }) })];
  }

  #issue(source: string) {
    const AccessKeyId = `${source}-${++this.#issued}`;
    this.keys.add(AccessKeyId);
    const Expiration = new Date(Date.now() + this.lifeMs).toISOString();
    return { AccessKeyId, SecretAccessKey: 'made-up', Expiration };
  }

  #metadata(path: string): Answer {
    const source = path === '/container' ? 'container' : 'instance';
    this.asked.push(source);
    if (source === 'instance' && path !== `${ROLES}role`) return [200, 'role'];
    return [200, JSON.stringify({ ...this.#issue(source), Token: 'made-up' })];
  }

  #sts(request: IncomingMessage, body: string): Answer {
    const form = new URLSearchParams(body);
    const action = form.get('Action');
    this.asked.push(`sts ${form.get('WebIdentityToken') ?? keyOf(request)}`);
    if (this.stsAnswer !== null) return this.stsAnswer;
    const result = tags({ Credentials: tags({ ...this.#issue('sts'), SessionToken: 'made-up' }) });
    return [200, tags({ [`${action}Response`]: tags({ [`${action}Result`]: result }) })];
  }
}

function setEnvironment(variables: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, variables);
}
