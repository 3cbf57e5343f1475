/** A node's certificates, keys and authorities, checked against each other and against its flags. */
import type { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { namesHost } from '../../client/trust.ts';
import { authorityOf, chainFrom, isInDate, linksTo, nameText } from './chain.ts';
import { identitiesOf, identitiesText, namesNode } from './identity.ts';
import { BadFile, certificatesIn, keyIn, keyPem, readTlsFile, type TlsFile } from './pem.ts';

const USAGES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

interface Pair<File> {
  readonly cert: File;
  readonly key: File;
}

export interface TlsFiles<File = string> {
  readonly node: Pair<File>;
  /** Shown to clients instead of `node`. */
  readonly public: Pair<File> | null;
  readonly ca: File | null;
}

/** What the certificates must fit. */
export interface Holder {
  readonly node: number;
  readonly hasPeers: boolean;
  /** The name that clients are redirected to; null: none was given. */
  readonly advertised: string | null;
  /** A client's certificate without our URIs names a user by its common name, as in etcd. */
  readonly trustsCommonNames?: boolean;
}

export interface Credential {
  /** Clean PEM: the certificate, then its issuers. */
  readonly cert: string;
  /** Clean PEM: PKCS#8. */
  readonly key: string;
  readonly path: string;
  readonly chain: readonly X509Certificate[];
  /** Why the file's next issuer is not in `chain`. Null: there is none. */
  readonly leftOut: string | null;
}

export interface TlsSet {
  /** What it was made from. */
  readonly files: TlsFiles<TlsFile>;
  readonly node: Credential;
  readonly public: Credential | null;
  /** Clean PEM of `authorities`. Each is trusted, whether it is a root or not. */
  readonly ca: string;
  readonly authorities: readonly X509Certificate[];
  /** The authority of `node`; null: a lone node's certificate is from elsewhere. */
  readonly authority: X509Certificate | null;
  /** From the node's URI; null: a lone node's certificate has none. */
  readonly cluster: string | null;
  /** When the first certificate expires that `node` needs, and the same for `public`. */
  readonly ends: { readonly node: number; readonly public: number | null };
  readonly warnings: readonly string[];
}

/** The parts of a set that can be replaced on their own. */
export type Part = keyof TlsFiles;

const readPair = async ({ cert, key }: Pair<string>): Promise<Pair<TlsFile>> => ({
  cert: await readTlsFile(cert),
  key: await readTlsFile(key),
});

/** Throws BadFile, or asks `instead` for a part that cannot be read. */
export async function readFiles(
  paths: TlsFiles,
  instead = (error: Error): TlsFiles<TlsFile> => {
    throw error;
  },
): Promise<TlsFiles<TlsFile>> {
  const { node, public: shown, ca } = paths;
  return {
    node: await readPair(node).catch((error) => instead(error).node),
    public: shown && (await readPair(shown).catch((error) => instead(error).public)),
    ca: ca === null ? null : await readTlsFile(ca).catch((error) => instead(error).ca),
  };
}

export function isSamePart(part: Part, left: TlsFiles<TlsFile>, right: TlsFiles<TlsFile>): boolean {
  const [one, other] = [left[part], right[part]];
  if (one === null || other === null) return one === other;
  const contents = (it: TlsFile | Pair<TlsFile>): Buffer[] =>
    'bytes' in it ? [it.bytes] : [it.cert.bytes, it.key.bytes];
  return contents(one).every((bytes, at) => bytes.equals(contents(other)[at]!));
}

/**
 * Throws BadFile. What is `inUse` already is not checked for its dates again: it would stay in use
 * anyway, and must not keep another file out.
 */
export function checkedSet(
  files: TlsFiles<TlsFile>,
  holder: Holder,
  now: Date,
  inUse: TlsSet | null = null,
): TlsSet {
  const kept = (part: 'node' | 'public'): Credential | null =>
    inUse !== null && isSamePart(part, files, inUse.files) ? inUse[part] : null;
  const node = kept('node') ?? credentialOf(files.node, now);
  const shown = files.public && (kept('public') ?? credentialOf(files.public, now));
  const authorities = files.ca === null ? [] : certificatesIn(files.ca);
  const authority = authorityOf(node.chain, authorities, now);
  const cluster = clusterOf(node, holder);
  const isAsBefore = node === inUse?.node && `${authority}` === `${inUse.authority}`;
  const fault = authority === null || isAsBefore ? null : dateFault(authority, 'authority', now);
  if (fault !== null) throw new BadFile(files.ca!, fault);
  if (holder.hasPeers) {
    checkUsage(node, 'clientAuth');
    if (authority === null) throw unknownIssuer(node, files.ca);
  }
  const warnings = [
    hostWarning(shown ?? node, holder.advertised),
    ...[node, shown].map((one) => one && issuerWarning(one, authorities, now)),
  ].filter((warning) => warning !== null);
  if (cluster === null && files.ca !== null && holder.trustsCommonNames !== true) {
    warnings.push(`${node.path} has no apex-kv:// URI, so no certificate can log a user in`);
  }
  const ca = authorities.join('');
  const endOf = ({ chain }: Credential): number => {
    const needed = linksTo(authorityOf(chain, authorities, now), chain);
    return Math.min(...needed.map(({ validToDate }) => +validToDate));
  };
  const ends = { node: endOf(node), public: shown && endOf(shown) };
  return { files, node, public: shown, ca, authorities, authority, cluster, ends, warnings };
}

function credentialOf(files: Pair<TlsFile>, now: Date): Credential {
  const { path } = files.cert;
  const certificates = certificatesIn(files.cert);
  const privateKey = keyIn(files.key);
  const leaf = certificates.find((certificate) => certificate.checkPrivateKey(privateKey));
  if (leaf === undefined) {
    throw new BadFile(files.key, `the key does not belong to the certificate in ${path}`);
  }
  const fault = dateFault(leaf, 'certificate', now);
  if (fault !== null) throw new BadFile(files.cert, fault);
  // An issuer that is out of date helps nobody, and the other side may have a path without it.
  const whole = chainFrom(leaf, certificates, now);
  const stale = whole.find((link) => !isInDate(link, now));
  const chain = stale === undefined ? whole : whole.slice(0, whole.indexOf(stale));
  const leftOut = stale === undefined ? null : dateFault(stale, 'issuer', now);
  const key = keyPem(privateKey);
  const credential = { cert: chain.join(''), key, path, chain, leftOut };
  checkUsage(credential, 'serverAuth');
  try {
    createSecureContext({ cert: credential.cert, key, ciphers: CIPHERS });
  } catch (error) {
    const { reason, message } = error as Error & { reason?: string };
    throw new BadFile(files.cert, `OpenSSL refuses the certificate: ${reason ?? message}`);
  }
  return credential;
}

/** For TLS 1.2: forward secrecy and AEAD only. Level 2 refuses RSA below 2048 bits, and SHA-1. */
export const CIPHERS = 'ECDHE+AESGCM:ECDHE+CHACHA20:@SECLEVEL=2';

function dateFault(certificate: X509Certificate, role: string, now: Date): string | null {
  if (isInDate(certificate, now)) return null;
  const { subject, validFromDate, validToDate } = certificate;
  const name = `the ${role} ${nameText(subject)}`;
  if (now > validToDate) return `${name} expired at ${validToDate.toISOString()}`;
  const dates = `${validFromDate.toISOString()}, and this machine's clock says ${now.toISOString()}`;
  return `${name} is not valid before ${dates}`;
}

function checkUsage(credential: Credential, usage: keyof typeof USAGES): void {
  const usages: readonly string[] | undefined = credential.chain[0]!.keyUsage;
  if (usages?.includes(USAGES[usage]) ?? true) return;
  const named = identitiesOf(credential.chain[0]!);
  const whose = named.length === 0 ? '' : ` of ${identitiesText(named)}`;
  const need = usage === 'serverAuth' ? 'accept connections' : 'connect to its peers';
  const cause = `the certificate${whose} lacks the extended key usage ${usage}`;
  throw new BadFile(credential, `${cause}, which a node needs to ${need}`);
}

function clusterOf(credential: Credential, { node, hasPeers }: Holder): string | null {
  const identities = identitiesOf(credential.chain[0]!);
  const own = identities.find((identity) => namesNode(identity, node));
  if (own !== undefined) return own.cluster;
  if (identities.length === 0 && !hasPeers) return null;
  const wanted = `apex-kv://${identities[0]?.cluster ?? 'CLUSTER'}/node/${node}`;
  const cause = `the certificate names ${identitiesText(identities)}, but this is node ${node}`;
  throw new BadFile(credential, `${cause}. It needs ${wanted} as a subject alternative name`);
}

function unknownIssuer(node: Credential, ca: TlsFile | null): BadFile {
  if (node.leftOut !== null) return new BadFile(node, node.leftOut);
  const issuer = nameText(node.chain.at(-1)!.issuer);
  const cause = `its issuer ${issuer} is not among the authorities in ${ca?.path ?? '--tls-ca'}`;
  return new BadFile(node, `${cause}. Add it there, or append the intermediate certificates here`);
}

export const isValidFor = ({ chain }: Credential, host: string): boolean =>
  namesHost(chain[0]!, host);

/** Only a warning: a node does not know which authorities its clients trust. */
function issuerWarning(
  { path, chain, leftOut }: Credential,
  authorities: readonly X509Certificate[],
  now: Date,
): string | null {
  if (leftOut === null || authorityOf(chain, authorities, now) !== null) return null;
  return `${path}: ${leftOut}. It is not sent, so clients that need it will refuse this node`;
}

/** Only a warning: a client may be told to expect another name. */
function hostWarning(credential: Credential, host: string | null): string | null {
  if (host === null || isValidFor(credential, host)) return null;
  const { chain, path } = credential;
  const names = chain[0]!.subjectAltName ?? 'no alternative names';
  return `${path} is not valid for ${host} (--advertise), so clients may refuse it; it has ${names}`;
}
