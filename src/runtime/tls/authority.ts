/**
 * Makes an authority and its certificates, all with P-256 keys.
 *
 * The library needs a global polyfill, so a node never loads this module. Import it lazily.
 */
import { keyPem } from './pem.ts';
import 'reflect-metadata';
import { KeyObject, randomBytes, type webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { type Identity, identityUri } from './identity.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
/** A machine whose clock is a little behind must accept a new certificate. */
const BACKDATE_MS = 3_600_000;
const COMMON_NAME_LENGTH_MAX = 64;

/** Both in PEM. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
}

export type Subject =
  | { readonly kind: 'node'; readonly node: number | '*'; readonly hosts: readonly string[] }
  | { readonly kind: 'user'; readonly user: string }
  /** Has no identity: it is only shown to clients. */
  | { readonly kind: 'server'; readonly hosts: readonly string[] };

export interface Authority {
  readonly cluster: string;
  readonly cert: string;
  readonly key: KeyObject;
}

export async function newAuthority(cluster: string, days: number): Promise<Authority> {
  const keys = await newKeys();
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    // Two authorities of one cluster are trusted during a change. Their names must differ.
    name: [{ O: [cluster] }, { CN: [`APEX-KV authority ${randomBytes(4).toString('hex')}`] }],
    keys,
    signingAlgorithm: ALGORITHM,
    notBefore: new Date(Date.now() - BACKDATE_MS),
    notAfter: new Date(Date.now() + days * DAY_MS),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { cluster, cert: pemOf(certificate), key: KeyObject.from(keys.privateKey) };
}

/** The certificate ends after `days`, or with its authority. */
export async function issue(authority: Authority, subject: Subject, days: number): Promise<Issued> {
  const { cluster } = authority;
  const issuer = new x509.X509Certificate(authority.cert);
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ O: [cluster] }, { CN: [commonNameOf(subject)] }],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey: authority.key.toCryptoKey(ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    notBefore: new Date(Date.now() - BACKDATE_MS),
    notAfter: new Date(Math.min(Date.now() + days * DAY_MS, +issuer.notAfter)),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usagesOf(subject)),
      new x509.SubjectAlternativeNameExtension(namesOf(cluster, subject)),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return { cert: pemOf(certificate), key: keyPem(KeyObject.from(keys.privateKey)) };
}

/** The host names and addresses of a certificate in PEM, in the form that `issue` takes. */
export function hostsOf(cert: string): string[] {
  const extension = new x509.X509Certificate(cert).getExtension(
    x509.SubjectAlternativeNameExtension,
  );
  const names = extension?.names.items ?? [];
  return names.filter(({ type }) => type === 'dns' || type === 'ip').map(({ value }) => value);
}

const pemOf = (certificate: x509.X509Certificate): string => `${certificate.toString('pem')}\n`;

const newKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);

/** For people only. It has a blank, so that no client takes it for a host name. */
function commonNameOf(subject: Subject): string {
  if (subject.kind === 'node') return `node ${subject.node}`;
  const name = subject.kind === 'user' ? subject.user : subject.hosts[0];
  return `${subject.kind} ${name?.replace(/[^\w.@*:-]/g, '_')}`.slice(0, COMMON_NAME_LENGTH_MAX);
}

function usagesOf({ kind }: Subject): x509.ExtendedKeyUsage[] {
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  return { node: [serverAuth, clientAuth], user: [clientAuth], server: [serverAuth] }[kind];
}

function namesOf(cluster: string, subject: Subject): x509.JsonGeneralName[] {
  const uri = (identity: Identity) => ({ type: 'url', value: identityUri(identity) }) as const;
  if (subject.kind === 'user') return [uri({ ...subject, cluster })];
  const hosts = [...new Set(subject.hosts)].map(
    (value) => ({ type: isIP(value) > 0 ? 'ip' : 'dns', value }) as const,
  );
  return subject.kind === 'node' ? [...hosts, uri({ ...subject, cluster })] : hosts;
}
