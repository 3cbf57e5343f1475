/**
 * Follows certificates to their issuers. OpenSSL verifies every handshake. This only explains bad
 * files early, and finds the open connections whose authority was removed.
 */
import type { X509Certificate } from 'node:crypto';

const isIssuedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

/** `leaf`, then its issuers among `others`, in order. */
export function chainFrom(
  leaf: X509Certificate,
  others: readonly X509Certificate[],
): X509Certificate[] {
  const left = new Set(others.filter(({ raw }) => !raw.equals(leaf.raw)));
  const chain = [leaf];
  for (const last of chain) {
    const issuer = [...left].find((other) => isIssuedBy(last, other));
    if (issuer !== undefined && left.delete(issuer)) chain.push(issuer);
  }
  return chain;
}

/** The authority that vouches for `chain`; of several, the one that lasts longest. */
export function authorityOf(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): X509Certificate | null {
  const found = authorities.filter((authority) =>
    chain.some((link) => link.raw.equals(authority.raw) || isIssuedBy(link, authority)),
  );
  return found.sort((left, right) => +right.validToDate - +left.validToDate)[0] ?? null;
}

/** A subject or an issuer on one line. A certificate may have none. */
export const nameText = (name: string | undefined): string =>
  `"${(name ?? '').replaceAll('\n', ', ')}"`;
