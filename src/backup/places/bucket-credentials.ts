/**
 * Where the credentials for S3 come from (ADR 0035).
 *
 * The library's own search ends at a metadata address, so it is not used. We choose one of its
 * providers. `container` and `instance` run only if the user names them, also behind a profile.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { S3ClientConfig } from '@aws-sdk/client-s3';
import { getProfileName, parseKnownFiles } from '@smithy/core/config';
import { SAVE_AS_UTF_8 } from '../../client/saved-text.ts';
import { homeFolder } from '../../terminal/home.ts';
import { BackupError } from '../failure.ts';
import { causeOf } from './bucket-failure.ts';
import { CREDENTIAL_SOURCES, type CredentialSource } from './credential-source.ts';

type Provider = Extract<S3ClientConfig['credentials'], (...options: never[]) => unknown>;

export const ASK_EVERY_MS = 10_000;

/** What each source needs: all the variables of one of these lists. */
const VARIABLES: Readonly<Record<CredentialSource, readonly (readonly string[])[]>> = {
  environment: [['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']],
  profile: [[]],
  'web-identity': [['AWS_WEB_IDENTITY_TOKEN_FILE', 'AWS_ROLE_ARN']],
  container: [['AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'], ['AWS_CONTAINER_CREDENTIALS_FULL_URI']],
  instance: [[]],
};

/** The values of a profile's `credential_source` that ask a metadata address. */
const METADATA_SOURCES = new Map<string | undefined, CredentialSource>([
  ['EcsContainer', 'container'],
  ['Ec2InstanceMetadata', 'instance'],
]);

const badPlace = (detail: string): BackupError => new BackupError('BAD_PLACE', detail);

/** `named` is empty if the user has named none. It sends no request. Throws BAD_PLACE. */
export async function chooseSource(named: string): Promise<CredentialSource> {
  const source = named === '' ? await usualSource() : CREDENTIAL_SOURCES.find((it) => it === named);
  if (source === undefined) {
    throw badPlace(
      `--s3-credentials and APEX_S3_CREDENTIALS take ${CREDENTIAL_SOURCES.join(', ')}`,
    );
  }
  if (!VARIABLES[source].some((names) => names.every((name) => process.env[name]))) {
    throw badPlace(`s3:// needs ${VARIABLES[source].map((it) => it.join(' and ')).join(' or ')}`);
  }
  const { AWS_EC2_METADATA_DISABLED } = process.env;
  if (source === 'instance' && (AWS_EC2_METADATA_DISABLED || 'false') !== 'false') {
    throw badPlace('AWS_EC2_METADATA_DISABLED forbids the credentials of the instance');
  }
  return source;
}

async function usualSource(): Promise<CredentialSource> {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = process.env;
  const { AWS_PROFILE, AWS_WEB_IDENTITY_TOKEN_FILE } = process.env;
  if (AWS_ACCESS_KEY_ID || AWS_SECRET_ACCESS_KEY) return 'environment';
  if (AWS_PROFILE) return 'profile';
  if (AWS_WEB_IDENTITY_TOKEN_FILE) return 'web-identity';
  if ((await readProfiles()).length > 0) return 'profile';
  await demandUtf8Files();
  const usual = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a web identity';
  throw badPlace(`s3:// needs ${usual}. ${ROLE_HINT}`);
}

const ROLE_HINT =
  "For a pod's, task's or machine's role, give --s3-credentials container or instance";

/**
 * The chosen profile and those that it takes its credentials from.
 * It fills the library's cache of the files, so the library sees the same text.
 */
async function readProfiles() {
  const all = new Map(Object.entries(await parseKnownFiles({ ignoreCache: true })));
  const chain = [];
  for (let name = getProfileName({}); all.has(name);) {
    const { source_profile: next = '', credential_source: source } = all.get(name)!;
    chain.push({ name, asks: METADATA_SOURCES.get(source) ?? null });
    all.delete(name);
    name = next;
  }
  return chain;
}

/** The library finds no profile in a file of UTF-16, as Windows PowerShell writes it, and does not say why. */
async function demandUtf8Files(): Promise<void> {
  const { AWS_SHARED_CREDENTIALS_FILE, AWS_CONFIG_FILE } = process.env;
  for (const path of [
    AWS_SHARED_CREDENTIALS_FILE || join(homeFolder(), '.aws', 'credentials'),
    AWS_CONFIG_FILE || join(homeFolder(), '.aws', 'config'),
  ]) {
    const bytes = await readFile(path).catch(() => null);
    if (bytes?.includes(0)) throw badPlace(`${path} looks like UTF-16. ${SAVE_AS_UTF_8}`);
  }
}

/** The client keeps credentials until five minutes before they expire, and then calls this for every request. */
export function providerOf(source: CredentialSource): Provider {
  let last: Awaited<ReturnType<Provider>> | null = null;
  let askedAt = 0;
  return async (options) => {
    const isRecent = performance.now() - askedAt < ASK_EVERY_MS;
    if (last !== null && isRecent && !(options && 'forceRefresh' in options)) return last;
    try {
      last = await (await libraryProvider(source))(options);
      askedAt = performance.now();
      return last;
    } catch (error) {
      if (error instanceof BackupError) throw error;
      const detail = `cannot get credentials for S3 from the ${source}: ${causeOf(error)}`;
      throw new BackupError('PLACE_FAILED', detail);
    }
  };
}

async function libraryProvider(source: CredentialSource): Promise<Provider> {
  if (source === 'environment') return fromVariables;
  if (source === 'web-identity') {
    return (await import('@aws-sdk/credential-provider-web-identity')).fromTokenFile();
  }
  if (await usesProfile(source))
    return (await import('@aws-sdk/credential-provider-ini')).fromIni();
  if (source === 'container') return (await import('@aws-sdk/credential-provider-http')).fromHttp();
  return (await import('@smithy/credential-provider-imds')).fromInstanceMetadata();
}

/** A profile may assume a role with the credentials of the metadata address that the user has named. */
async function usesProfile(source: CredentialSource): Promise<boolean> {
  const chain = await readProfiles();
  const asking = chain.filter(({ asks }) => asks !== null);
  if (source !== 'profile') return asking.length > 0 && asking.every(({ asks }) => asks === source);
  if (chain.length === 0) {
    await demandUtf8Files();
    throw badPlace(`AWS's files have no profile ${getProfileName({})}`);
  }
  if (asking.length === 0) return true;
  const { name, asks } = asking[0]!;
  throw badPlace(
    `the profile ${name} asks a metadata address. Allow it with --s3-credentials ${asks}`,
  );
}

async function fromVariables() {
  const { AWS_ACCESS_KEY_ID = '', AWS_SECRET_ACCESS_KEY = '', AWS_SESSION_TOKEN } = process.env;
  const token = AWS_SESSION_TOKEN ? { sessionToken: AWS_SESSION_TOKEN } : {};
  return { accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY, ...token };
}
