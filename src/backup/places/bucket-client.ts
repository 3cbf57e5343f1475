/**
 * The connection to an S3 server: its address, its authority, and credentials that are renewed.
 *
 * The library retries 5xx, SlowDown, lost connections, and errors in a body of status 200.
 */
import { isIP } from 'node:net';
import { getCACertificates } from 'node:tls';
import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { BadFile, certificatesIn, readTlsFile } from '../../runtime/tls/pem.ts';
import { homeFolder } from '../../terminal/home.ts';
import { BackupError } from '../failure.ts';
import { checkingAnswers } from './bucket-answers.ts';
import { chooseSource, providerOf } from './bucket-credentials.ts';
import { causeOf, failureOf, nameOf } from './bucket-failure.ts';
import type { CredentialSource } from './credential-source.ts';
import type { PlaceFlags } from './place.ts';

export const ATTEMPTS = 5;
const CONNECT_WITHIN_MS = 10_000;
const SILENCE_MS_MAX = 30_000;
/** How long a source that has worked may give no valid credentials. It may only be down. */
export const RENEW_WITHIN_MS = 600_000;

const EXPIRED = ['ExpiredToken', 'ExpiredTokenException', 'TokenRefreshRequired'];
/** A server that has forgotten an expired token says one of these. */
const UNKNOWN_KEY = ['InvalidAccessKeyId', 'InvalidToken', 'InvalidTokenId'];
/** How Alibaba's, Huawei's, Tencent's and ByteDance's stores refuse a bucket's name in the path. */
const WANTS_VIRTUAL_HOSTS = [
  'SecondLevelDomainForbidden',
  'VirtualHostDomainRequired',
  'PathStyleDomainForbidden',
  'InvalidPathAccess',
];
const AMAZON_S3 = /^s3(?:-fips)?[.-](?:dualstack\.)?(?:([a-z0-9-]+)\.)?amazonaws\./;

/** It sends no request. Throws BAD_PLACE. */
export async function connect(flags: PlaceFlags): Promise<BucketClient> {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env;
  const { AWS_CA_BUNDLE, APEX_S3_CREDENTIALS, APEX_S3_VIRTUAL_HOSTS = '', HOME } = process.env;
  const url = URL.parse(flags.s3Endpoint || AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || '');
  if (url === null || !/^https?:$/.test(url.protocol) || url.password !== '') {
    const example = 'such as https://s3.eu-west-1.amazonaws.com';
    throw new BackupError('BAD_PLACE', `s3:// needs --s3-endpoint or AWS_ENDPOINT_URL, ${example}`);
  }
  const hasVirtualHosts = flags.s3VirtualHosts ?? !/^(|0|off|false)$/i.test(APEX_S3_VIRTUAL_HOSTS);
  if (hasVirtualHosts && isIP(url.hostname.replace(/^\[|\]$/g, '')) !== 0) {
    throw new BackupError('BAD_PLACE', 'virtual hosts need an endpoint with a name');
  }
  if (flags.s3Ca && url.protocol === 'http:') {
    throw new BackupError('BAD_PLACE', '--s3-ca needs an endpoint with https://');
  }
  // The library always looks for its files, and throws if the user has no home.
  Object.assign(process.env, { HOME: HOME || homeFolder() });
  const source = await chooseSource(flags.s3Credentials || APEX_S3_CREDENTIALS || '');
  const caFile = url.protocol === 'https:' ? flags.s3Ca || AWS_CA_BUNDLE : '';
  const regionInName = AMAZON_S3.exec(url.hostname)?.[1];
  confineLibrary();
  return new BucketClient(source, {
    endpoint: url.href,
    region: flags.s3Region || AWS_REGION || AWS_DEFAULT_REGION || regionInName || 'us-east-1',
    credentials: providerOf(source),
    forcePathStyle: !hasVirtualHosts,
    // These choose among Amazon's endpoints. The library refuses them beside one that is given.
    useDualstackEndpoint: false,
    useFipsEndpoint: false,
    maxAttempts: ATTEMPTS,
    // Many servers lack the newer checksums. Uploads carry Content-MD5, and a signed SHA-256.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    requestHandler: {
      connectionTimeout: CONNECT_WITHIN_MS,
      socketTimeout: SILENCE_MS_MAX,
      httpsAgent: { rejectUnauthorized: true, ...(caFile ? await trustIn(caFile) : {}) },
    },
  });
}

/** The providers of credentials make clients of their own. Only the environment reaches them all. */
function confineLibrary(): void {
  const { env } = process;
  const { AWS_ENDPOINT_URL = '', AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL_STS } = env;
  // The mode `auto` would ask the metadata address for the region.
  Object.assign(env, { AWS_DEFAULTS_MODE: 'standard' });
  Reflect.deleteProperty(env, 'NODE_TLS_REJECT_UNAUTHORIZED');
  // The variable counts for every service. Other stores also answer as STS, but Amazon's S3 does not.
  if (AMAZON_S3.test(URL.parse(AWS_ENDPOINT_URL)?.hostname ?? '')) {
    Object.assign(env, { AWS_ENDPOINT_URL_S3: AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL });
    Reflect.deleteProperty(env, 'AWS_ENDPOINT_URL');
  }
  if (AWS_ENDPOINT_URL_STS || ('AWS_ENDPOINT_URL' in env && AWS_ENDPOINT_URL)) {
    Object.assign(env, { AWS_USE_DUALSTACK_ENDPOINT: 'false', AWS_USE_FIPS_ENDPOINT: 'false' });
  }
}

/** The usual authorities stay, because the client of STS shares these settings. */
async function trustIn(path: string) {
  try {
    const own = certificatesIn(await readTlsFile(path)).map(String);
    return { ca: [...own, ...getCACertificates()], allowPartialTrustChain: true };
  } catch (error) {
    if (!(error instanceof BadFile)) throw error;
    throw new BackupError('BAD_PLACE', `cannot use the authority of S3, ${error.message}`);
  }
}

type Act<Result> = (client: S3Client) => Promise<Result>;

export class BucketClient {
  readonly #source: CredentialSource;
  readonly #config: S3ClientConfig;
  #client: S3Client;
  #hasWorked = false;
  /** By `performance.now()`. Null: the credentials are valid as far as we know. */
  #expiredAt: number | null = null;

  constructor(source: CredentialSource, config: S3ClientConfig) {
    this.#source = source;
    this.#config = config;
    this.#client = checkingAnswers(new S3Client(config));
  }

  /** `act` may run again, with new credentials or another address. Throws BackupError. */
  async run<Result>(action: string, act: Act<Result>): Promise<Result> {
    try {
      const result = await this.#withNewCredentials((client) =>
        this.#withVirtualHosts(client, act),
      );
      [this.#hasWorked, this.#expiredAt] = [true, null];
      return result;
    } catch (error) {
      throw await this.#failureOf(action, error);
    }
  }

  async #withVirtualHosts<Result>(client: S3Client, act: Act<Result>): Promise<Result> {
    try {
      return await act(client);
    } catch (error) {
      if (!client.config.forcePathStyle || !WANTS_VIRTUAL_HOSTS.includes(nameOf(error)))
        throw error;
      if (this.#client === client) {
        this.#client = checkingAnswers(new S3Client({ ...this.#config, forcePathStyle: false }));
      }
      return await act(this.#client);
    }
  }

  /** The client renews them by itself if it knows when they expire. A profile's file does not say. */
  async #withNewCredentials<Result>(act: Act<Result>): Promise<Result> {
    try {
      return await act(this.#client);
    } catch (error) {
      const isRefused = [...EXPIRED, ...UNKNOWN_KEY].includes(nameOf(error));
      if (!isRefused || this.#source === 'environment') throw error;
      await this.#client.config.credentials({ forceRefresh: true });
      return await act(this.#client);
    }
  }

  async #failureOf(action: string, error: unknown): Promise<BackupError> {
    const isSourceDown = error instanceof BackupError && this.#hasWorked;
    if (!isSourceDown && !(await this.#hasExpired(error))) return failureOf(action, error);
    this.#expiredAt ??= performance.now();
    const mayRenew = this.#hasWorked && this.#source !== 'environment';
    const isFinal = !mayRenew || performance.now() - this.#expiredAt >= RENEW_WITHIN_MS;
    const detail = isSourceDown ? error.detail : `cannot ${action}: ${causeOf(error)}`;
    return new BackupError(isFinal ? 'CREDENTIALS_EXPIRED' : 'PLACE_FAILED', detail);
  }

  async #hasExpired(error: unknown): Promise<boolean> {
    if (EXPIRED.includes(nameOf(error))) return true;
    if (!this.#hasWorked || !UNKNOWN_KEY.includes(nameOf(error))) return false;
    const credentials = await this.#client.config.credentials().catch(() => null);
    return credentials === null || credentials.sessionToken !== undefined;
  }
}
