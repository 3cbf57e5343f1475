/** An authority for tests, which writes its certificates into a folder. */
import { KeyObject } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Authority,
  type Issued,
  issue,
  newAuthority,
  type Subject,
} from '../tls/authority.ts';
import { keyPem } from '../tls/pem.ts';

const LOOPBACK = ['localhost', '127.0.0.1', '::1'];
const DAYS = 90;

/** Paths. */
export interface TestFiles {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

export class TestAuthority {
  /** The path of its certificate. */
  readonly ca: string;
  readonly #folder: string;
  readonly #authority: Authority;

  private constructor(folder: string, authority: Authority) {
    this.#folder = folder;
    this.#authority = authority;
    this.ca = join(folder, 'ca.crt');
    mkdirSync(folder, { recursive: true });
    writeFileSync(this.ca, authority.cert);
  }

  static async create(folder: string, cluster = 'apex'): Promise<TestAuthority> {
    return new TestAuthority(folder, await newAuthority(cluster, 2 * DAYS));
  }

  /** The same authority, which issues for another cluster. */
  forCluster(cluster: string): TestAuthority {
    return new TestAuthority(join(this.#folder, cluster), { ...this.#authority, cluster });
  }

  node(node: number | '*', hosts = LOOPBACK): Promise<TestFiles> {
    return this.issue(node === '*' ? 'node' : `node-${node}`, { kind: 'node', node, hosts });
  }

  user(user: string): Promise<TestFiles> {
    return this.issue(`user-${encodeURIComponent(user)}`, { kind: 'user', user });
  }

  server(hosts = LOOPBACK): Promise<TestFiles> {
    return this.issue('server', { kind: 'server', hosts });
  }

  /** Writes NAME.crt and NAME.key. With -0.01 days the certificate has expired. */
  async issue(name: string, subject: Subject, days = DAYS): Promise<TestFiles> {
    return this.#write(name, await issue(this.#authority, subject, days));
  }

  /** A client's certificate as etcd's users make them. Without `uri` it has only a common name. */
  async named(commonName: string, uri: string | null = null): Promise<TestFiles> {
    const x509 = await import('@peculiar/x509');
    const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
    const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
    const names = uri === null ? [] : [{ type: 'url', value: uri } as const];
    const certificate = await x509.X509CertificateGenerator.create({
      subject: [{ CN: [commonName] }],
      issuer: new x509.X509Certificate(this.#authority.cert).subjectName,
      publicKey: keys.publicKey,
      signingKey: this.#authority.key.toCryptoKey(algorithm, false, ['sign']),
      signingAlgorithm: algorithm,
      notBefore: new Date(Date.now() - 60_000),
      extensions: names.map((name) => new x509.SubjectAlternativeNameExtension([name])),
    });
    const key = keyPem(KeyObject.from(keys.privateKey));
    return this.#write(`named-${commonName}`, { cert: `${certificate.toString('pem')}\n`, key });
  }

  #write(name: string, issued: Issued): TestFiles {
    const base = join(this.#folder, name);
    writeFileSync(`${base}.crt`, issued.cert);
    writeFileSync(`${base}.key`, issued.key, { mode: 0o600 });
    return { cert: `${base}.crt`, key: `${base}.key`, ca: this.ca };
  }
}

/** The flags that name these files, for `kv serve` and for clients. */
export const tlsFileFlags = ({ cert, key, ca }: TestFiles): string[] => [
  ...['--tls-cert', cert],
  ...['--tls-key', key],
  ...['--tls-ca', ca],
];
