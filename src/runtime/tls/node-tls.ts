/**
 * A node's rules for TLS. A net does the handshakes and moves the bytes. It asks here whether a
 * connection may go on, and as whom. Refusals are counted and logged here.
 */
import type { X509Certificate } from 'node:crypto';
import { type Failure, failure } from '../../base/errors.ts';
import type { DaemonLog } from '../log/log.ts';
import { type CertificateSources, Certificates } from './certificates.ts';
import { authorityOf, chainFrom, nameText } from './chain.ts';
import { GossipKeys } from './gossip-keys.ts';
import {
  commonNameOf,
  type Identity,
  identitiesOf,
  identitiesText,
  keyDigestOf,
  namesNode,
} from './identity.ts';
import { type Refusal, RefusalLog } from './refusal-log.ts';

export const TLS_MODES = ['allow', 'require-peers', 'require'] as const;
export type TlsMode = (typeof TLS_MODES)[number];

/** The first byte of a TLS connection. */
export const TLS_FIRST_BYTE = 0x16;
/** The server name that a node sends to its peers. They then show their node certificate. */
export const PEER_SERVER_NAME = 'peer.apex-kv.invalid';
export const HANDSHAKE_WITHIN_MS = 10_000;

const REVOKED = 'its certificate was revoked, and it needs one with a new key';

export const CONNECTION_KINDS = ['client', 'peer', 'http'] as const;
export type ConnectionKind = (typeof CONNECTION_KINDS)[number];

/** What a completed handshake has shown of the other side. */
export interface Handshake {
  /** Its certificate, then the others that it sent. Empty: it sent none. */
  readonly chain: readonly X509Certificate[];
  /** Why OpenSSL does not trust the chain; null: it does, or there is none. */
  readonly error: string | null;
}

/** The other side of a connection. */
export interface Remote {
  readonly address: string;
  /** Null: the connection is plain. */
  readonly handshake: Handshake | null;
  /** Ends the connection at once. */
  readonly destroy: () => void;
}

export interface Admitted {
  /** The user that a client's certificate names. */
  readonly user: string | null;
  /** The net calls this when the connection has gone. */
  readonly closed: () => void;
}

export interface TlsSources extends CertificateSources {
  /** A client that uses TLS must show a trusted certificate. The mode decides about plain clients. */
  readonly requiresClientCertificates?: boolean;
}

export class NodeTls {
  readonly mode: TlsMode;
  readonly self: number;
  readonly certificates: Certificates;
  readonly refusals: RefusalLog;
  readonly gossip: GossipKeys;
  readonly #log: DaemonLog;
  readonly #requiresClientCertificates: boolean;
  readonly #trustsCommonNames: boolean;
  readonly #open = new Map<Remote, ConnectionKind>();
  /** The key digests of the revoked certificates. */
  #revoked: ReadonlySet<string> = new Set();
  readonly #revocationListeners: (() => void)[] = [];

  private constructor(mode: TlsMode, certificates: Certificates, sources: TlsSources) {
    this.mode = mode;
    this.self = sources.holder.node;
    this.certificates = certificates;
    this.#log = sources.log;
    this.#trustsCommonNames = sources.holder.trustsCommonNames ?? false;
    this.#requiresClientCertificates = sources.requiresClientCertificates ?? false;
    this.refusals = new RefusalLog(sources.log);
    this.gossip = new GossipKeys(this.self, this.isRequiredOfPeers, this.refusals);
    certificates.onChange(() => this.#closeUntrusted());
  }

  static async open(mode: TlsMode, sources: TlsSources): Promise<NodeTls | Failure> {
    const certificates = await Certificates.open(sources);
    return 'code' in certificates ? certificates : new NodeTls(mode, certificates, sources);
  }

  get isRequiredOfPeers(): boolean {
    return this.mode !== 'allow';
  }

  /** The key digest of this node's current certificate. */
  get keyDigest(): string {
    return keyDigestOf(this.certificates.set.node.chain[0]!);
  }

  isRevoked(certificate: X509Certificate): boolean {
    return this.#revoked.size > 0 && this.#revoked.has(keyDigestOf(certificate));
  }

  /** Replaces the revoked keys, and closes every connection that was opened with one of them. */
  setRevoked(digests: readonly string[]): void {
    this.#revoked = new Set(digests);
    this.gossip.dropUntrusted();
    const closed = this.#closeUnless(({ chain: [leaf] }) => !leaf || !this.isRevoked(leaf));
    for (const listener of this.#revocationListeners) listener();
    const revoked = digests.length;
    const line = { component: 'net', event: 'tls.revocations', revoked, closed } as const;
    this.#log.info(line, `revoked certificates: ${revoked}; connections closed: ${closed}`);
  }

  onRevocation(listener: () => void): void {
    this.#revocationListeners.push(listener);
  }

  /** A client has sent its first bytes. On a failure, send `refusalFor` and close. */
  admitClient(remote: Remote): Admitted | Failure {
    if (remote.handshake === null && this.mode === 'require') {
      return this.refusePlain('a client', remote.address);
    }
    return this.#admitUser(remote, 'client');
  }

  /** Plain HTTP is admitted, because the health routes stay plain. */
  admitHttp(remote: Remote): Admitted | Failure {
    return this.#admitUser(remote, 'http');
  }

  /** The other side has greeted as `node`, or was dialled as `node`. Null: as any node. */
  admitPeer(remote: Remote, node: number | null): Admitted | Failure {
    const { address, handshake } = remote;
    const who = node === null ? 'a node of --join' : `node ${node}`;
    if (handshake === null) {
      return this.isRequiredOfPeers ? this.refusePlain(who, address) : this.#keep(remote, 'peer');
    }
    const [leaf] = handshake.chain;
    if (leaf === undefined) return this.#refuse('identity', who, address, 'it has no certificate');
    const distrust = this.#distrust(handshake);
    if (distrust !== null) return this.#refuse('certificate', who, address, distrust);
    if (this.isRevoked(leaf)) return this.#refuse('revoked', who, address, REVOKED);
    const { cluster } = this.certificates.set;
    const identities = identitiesOf(leaf);
    const fits = (one: Identity): boolean =>
      one.cluster === cluster && (node === null ? one.kind === 'node' : namesNode(one, node));
    if (identities.some(fits)) return this.#keep(remote, 'peer');
    const wanted = cluster === null ? 'a peer' : `apex-kv://${cluster}/node/${node ?? '*'}`;
    const cause = `its certificate names ${identitiesText(identities)}, not ${wanted}`;
    return this.#refuse('identity', who, address, cause);
  }

  refusePlain(who: string, address: string): Failure {
    this.refusals.add('plain', `TLS_REQUIRED: refused ${who}: it does not use TLS`, address);
    return failure('TLS_REQUIRED', `node ${this.self} requires TLS; connect with TLS`);
  }

  refuseRemoved(node: number, address: string): Failure {
    const cause = 'it was removed from the cluster, and only `kv member add` lets it return';
    return this.#refuse('removed', `node ${node}`, address, cause);
  }

  /** A handshake has failed or timed out, in either direction. */
  handshakeFailed(address: string, reason: string): void {
    this.refusals.add('handshake', `TLS_FAILED: the handshake failed: ${reason}`, address);
  }

  forgedFrame(address: string, node: number, sender: number): void {
    this.#refuse('identity', `node ${node}`, address, `it sent a frame as node ${sender}`);
  }

  /** Whether a handshake that was accepted earlier still has an authority, and is not revoked. */
  isTrusted(handshake: Handshake): boolean {
    const [leaf] = handshake.chain;
    return (leaf === undefined || !this.isRevoked(leaf)) && this.#hasAuthority(handshake);
  }

  #hasAuthority({ chain: [leaf, ...others] }: Handshake): boolean {
    if (leaf === undefined) return true;
    const now = new Date();
    const chain = chainFrom(leaf, others, now);
    return authorityOf(chain, this.certificates.set.authorities, now) !== null;
  }

  connections(kind: ConnectionKind, isEncrypted: boolean): number {
    let count = 0;
    for (const [{ handshake }, its] of this.#open) {
      if (its === kind && (handshake !== null) === isEncrypted) count++;
    }
    return count;
  }

  close(): void {
    this.certificates.close();
  }

  #admitUser(remote: Remote, kind: ConnectionKind): Admitted | Failure {
    const { address, handshake } = remote;
    const leaf = handshake?.chain[0];
    if (handshake !== null && leaf === undefined && this.#requiresClientCertificates) {
      return this.#refuse('identity', 'a client', address, 'it must show a client certificate');
    }
    if (handshake === null || leaf === undefined) return this.#keep(remote, kind);
    const distrust = this.#distrust(handshake);
    if (distrust !== null) return this.#refuse('certificate', 'a client', address, distrust);
    if (this.isRevoked(leaf)) return this.#refuse('revoked', 'a client', address, REVOKED);
    const { cluster } = this.certificates.set;
    const users = identitiesOf(leaf).filter((identity) => identity.kind === 'user');
    if (users.length === 0) {
      return this.#keep(remote, kind, this.#trustsCommonNames ? commonNameOf(leaf) : null);
    }
    const own = users.filter((identity) => identity.cluster === cluster);
    if (own.length === 1) return this.#keep(remote, kind, own[0]!.user);
    const wanted = cluster === null ? 'this cluster' : `the cluster ${cluster}`;
    const cause = `its certificate names ${identitiesText(users)}, not one user of ${wanted}`;
    return this.#refuse('identity', 'a client', address, cause);
  }

  /** The authorities may have changed since the handshake began. */
  #distrust(handshake: Handshake): string | null {
    const isCurrent = this.certificates.reloads === 0 || this.#hasAuthority(handshake);
    const error = handshake.error ?? (isCurrent ? null : 'its authority was removed');
    if (error === null) return null;
    const issuer = nameText(handshake.chain[0]!.issuer);
    return `its certificate, issued by ${issuer}, is not trusted (${error})`;
  }

  #refuse(reason: Refusal, who: string, address: string, why: string): Failure {
    // It quotes a stranger's certificate, and goes into a line of RESP and of the log.
    const cause = why.replace(/[^ -~]/g, '?').slice(0, 400);
    this.refusals.add(reason, `TLS_FAILED: refused ${who}: ${cause}`, address);
    return failure('TLS_FAILED', `node ${this.self} refuses ${who}: ${cause}`);
  }

  #keep(remote: Remote, kind: ConnectionKind, user: string | null = null): Admitted {
    this.#open.set(remote, kind);
    return { user, closed: () => void this.#open.delete(remote) };
  }

  #closeUntrusted(): void {
    this.gossip.dropUntrusted();
    const closed = this.#closeUnless((handshake) => this.#hasAuthority(handshake));
    if (closed === 0) return;
    const line = { component: 'net', event: 'tls.authority-gone', closed } as const;
    this.#log.warn(line, `connections closed because their authority was removed: ${closed}`);
  }

  /** Returns the number of connections that it has closed. */
  #closeUnless(mayStay: (handshake: Handshake) => boolean): number {
    // Many connections share a certificate, and a check may verify a signature.
    const verdicts = new Map<string, boolean>();
    const gone = [...this.#open.keys()].filter(({ handshake }) => {
      if (handshake === null) return false;
      const key = handshake.chain.map(({ fingerprint256 }) => fingerprint256).join();
      if (!verdicts.has(key)) verdicts.set(key, mayStay(handshake));
      return !verdicts.get(key);
    });
    for (const remote of gone) remote.destroy();
    return gone.length;
  }
}
