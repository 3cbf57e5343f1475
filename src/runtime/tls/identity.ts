/**
 * Who a certificate names. The names are URIs among its subject alternative names:
 *
 *   apex-kv://CLUSTER/node/ID      a node
 *   apex-kv://CLUSTER/node/*       any node, for a secret that all of them share
 *   apex-kv://CLUSTER/user/NAME    a user; NAME is percent-encoded
 */

import { hash, type X509Certificate } from 'node:crypto';
import { attempt } from '../../base/attempt.ts';
import { isUserName } from '../../core/access/record.ts';

export type Identity =
  | { readonly kind: 'node'; readonly cluster: string; readonly node: number | '*' }
  | { readonly kind: 'user'; readonly cluster: string; readonly user: string };

export const CLUSTER_NAME = /^[a-z0-9](?:[a-z0-9.-]{0,46}[a-z0-9])?$/;
const URI = /^apex-kv:\/\/([a-z0-9.-]+)\/(node|user)\/([!-~]+)$/i;
/** Node quotes a name that has a comma or a quote, so no name can pass for two. */
const ALTERNATIVE_NAME = /([^:,]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/gy;

export function identityUri(identity: Identity): string {
  const name = identity.kind === 'node' ? identity.node : encodeURIComponent(identity.user);
  return `apex-kv://${identity.cluster}/${identity.kind}/${name}`;
}

export function identitiesOf({ subjectAltName = '' }: X509Certificate): Identity[] {
  return [...subjectAltName.matchAll(ALTERNATIVE_NAME)]
    .filter(([, type]) => type === 'URI')
    .flatMap(([, , name = '']) => parseUri(name.startsWith('"') ? JSON.parse(name) : name) ?? []);
}

/** For certificates that were made for etcd. Null: it has one of our URIs, or not one such name. */
export function commonNameOf(certificate: X509Certificate): string | null {
  if (/apex-kv:/i.test(certificate.subjectAltName ?? '')) return null;
  const name: unknown = certificate.toLegacyObject().subject?.CN;
  return typeof name === 'string' && isUserName(name) ? name : null;
}

/** A revocation names a certificate by this digest of its public key. */
export const keyDigestOf = ({ publicKey }: X509Certificate): string =>
  hash('sha256', publicKey.export({ type: 'spki', format: 'der' }));

export const namesNode = (identity: Identity, node: number): boolean =>
  identity.kind === 'node' && (identity.node === '*' || identity.node === node);

/** For messages. */
export const identitiesText = (identities: readonly Identity[]): string =>
  identities.length === 0 ? 'no apex-kv:// URI' : identities.map(identityUri).join(' and ');

function parseUri(uri: string): Identity | null {
  const [, host, kind, name] = URI.exec(uri) ?? [];
  if (host === undefined || name === undefined) return null;
  const cluster = host.toLowerCase();
  if (kind === 'node') {
    if (name === '*') return { kind, cluster, node: name };
    return /^[1-9]\d{0,4}$/.test(name) ? { kind, cluster, node: Number(name) } : null;
  }
  if (kind !== 'user') return null;
  return attempt(() => ({ kind, cluster, user: decodeURIComponent(name) }));
}
