/**
 * Follows certificates to their issuers. OpenSSL verifies every handshake. This only explains bad
 * files early, and finds the open connections whose authority was removed.
 */
import type { X509Certificate } from 'node:crypto';

const isIssuedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

export const isInDate = ({ validFromDate, validToDate }: X509Certificate, now: Date): boolean =>
  validFromDate <= now && now <= validToDate;

/** Those that are valid now come first, and among them those that last longest. */
const bestFirst = (certificates: readonly X509Certificate[], now: Date): X509Certificate[] =>
  certificates.toSorted(
    (left, right) =>
      Number(isInDate(right, now)) - Number(isInDate(left, now)) ||
      +right.validToDate - +left.validToDate,
  );

/** `leaf`, then its issuers among `others`, in order. Like OpenSSL, it takes the first valid one. */
export function chainFrom(
  leaf: X509Certificate,
  others: readonly X509Certificate[],
  now: Date,
): X509Certificate[] {
  const left = new Set(others.filter(({ raw }) => !raw.equals(leaf.raw)));
  const chain = [leaf];
  for (const last of chain) {
    const issuers = [...left].filter((other) => isIssuedBy(last, other));
    const issuer = issuers.find((one) => isInDate(one, now)) ?? issuers[0];
    if (issuer !== undefined && left.delete(issuer)) chain.push(issuer);
  }
  return chain;
}

/** The authority that vouches for `chain`; of several, the valid one that lasts longest. */
export function authorityOf(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  now: Date,
): X509Certificate | null {
  const found = authorities.filter((authority) => chain.some((link) => vouches(authority, link)));
  return bestFirst(found, now)[0] ?? null;
}

const vouches = (authority: X509Certificate, link: X509Certificate): boolean =>
  link.raw.equals(authority.raw) || isIssuedBy(link, authority);

/** The links that lead to `authority`. Those after them, such as a cross-signature, may expire. */
export function linksTo(
  authority: X509Certificate | null,
  chain: readonly X509Certificate[],
): readonly X509Certificate[] {
  const last = authority === null ? -1 : chain.findIndex((link) => vouches(authority, link));
  return last < 0 ? chain : chain.slice(0, last + 1);
}

/** A subject or an issuer on one line. A certificate may have none. */
export const nameText = (name: string | undefined): string =>
  `"${(name ?? '').replaceAll('\n', ', ')}"`;
