/** A node's certificates, keys and authorities, checked against each other and against its flags. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { createSecureContext } from 'node:tls';
import { authorityOf, chainFrom, nameText } from './chain.ts';
import { identitiesOf, identitiesText, namesNode } from './identity.ts';
import { BadFile, certificatesIn, keyIn, readTlsFile, type TlsFile } from './pem.ts';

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
}

export interface Credential {
  /** Clean PEM: the certificate, then its issuers. */
  readonly cert: string;
  /** Clean PEM: PKCS#8. */
  readonly key: string;
  readonly path: string;
  readonly chain: readonly X509Certificate[];
}

export interface TlsSet {
  readonly node: Credential;
  readonly public: Credential | null;
  /** Clean PEM of `authorities`. Each is trusted, whether it is a root or not. */
  readonly ca: string;
  readonly authorities: readonly X509Certificate[];
  /** The authority of `node`; null: a lone node's certificate is from elsewhere. */
  readonly authority: X509Certificate | null;
  /** From the node's URI; null: a lone node's certificate has none. */
  readonly cluster: string | null;
  readonly warnings: readonly string[];
}

/** Throws BadFile. */
export async function readFiles(paths: TlsFiles): Promise<TlsFiles<TlsFile>> {
  const readPair = async ({ cert, key }: Pair<string>): Promise<Pair<TlsFile>> => ({
    cert: await readTlsFile(cert),
    key: await readTlsFile(key),
  });
  return {
    node: await readPair(paths.node),
    public: paths.public === null ? null : await readPair(paths.public),
    ca: paths.ca === null ? null : await readTlsFile(paths.ca),
  };
}

/** Throws BadFile. */
export function checkedSet(files: TlsFiles<TlsFile>, holder: Holder, now: Date): TlsSet {
  const node = credentialOf(files.node, now);
  const shown = files.public === null ? null : credentialOf(files.public, now);
  const authorities = files.ca === null ? [] : certificatesIn(files.ca);
  const authority = authorityOf(node.chain, authorities);
  const cluster = clusterOf(node, holder);
  if (authority !== null) checkDates(files.ca!, authority, 'the authority', now);
  if (holder.hasPeers) {
    checkUsage(node, 'clientAuth');
    if (authority === null) throw unknownIssuer(node, files.ca);
  }
  const warnings = [hostWarning(shown ?? node, holder.advertised)];
  if (cluster === null && files.ca !== null) {
    warnings.push(`${node.path} has no apex-kv:// URI, so no certificate can log a user in`);
  }
  const ca = authorities.join('');
  const given = warnings.filter((warning) => warning !== null);
  return { node, public: shown, ca, authorities, authority, cluster, warnings: given };
}

function credentialOf(files: Pair<TlsFile>, now: Date): Credential {
  const { path } = files.cert;
  const certificates = certificatesIn(files.cert);
  const privateKey = keyIn(files.key);
  const leaf = certificates.find((certificate) => certificate.checkPrivateKey(privateKey));
  if (leaf === undefined) {
    throw new BadFile(files.key, `the key does not belong to the certificate in ${path}`);
  }
  const chain = chainFrom(leaf, certificates);
  for (const link of chain) {
    checkDates(files.cert, link, link === leaf ? 'the certificate' : 'the issuer', now);
  }
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const credential = { cert: chain.join(''), key, path, chain };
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

function checkDates(file: TlsFile, certificate: X509Certificate, role: string, now: Date): void {
  const { subject, validFromDate, validToDate } = certificate;
  const name = `${role} ${nameText(subject)}`;
  if (now > validToDate) throw new BadFile(file, `${name} expired at ${validToDate.toISOString()}`);
  if (now >= validFromDate) return;
  const dates = `${validFromDate.toISOString()}, and this machine's clock says ${now.toISOString()}`;
  throw new BadFile(file, `${name} is not valid before ${dates}`);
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
  const issuer = nameText(node.chain.at(-1)!.issuer);
  const cause = `its issuer ${issuer} is not among the authorities in ${ca?.path ?? '--tls-ca'}`;
  return new BadFile(node, `${cause}. Add it there, or append the intermediate certificates here`);
}

export function isValidFor({ chain }: Credential, host: string): boolean {
  const leaf = chain[0]!;
  const match = isIP(host) > 0 ? leaf.checkIP(host) : leaf.checkHost(host, { subject: 'never' });
  return match !== undefined;
}

/** Only a warning: a client may be told to expect another name. */
function hostWarning(credential: Credential, host: string | null): string | null {
  if (host === null || isValidFor(credential, host)) return null;
  const { chain, path } = credential;
  const names = chain[0]!.subjectAltName ?? 'no alternative names';
  return `${path} is not valid for ${host} (--advertise), so clients may refuse it; it has ${names}`;
}
