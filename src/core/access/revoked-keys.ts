/**
 * The catalog's record of revoked certificates (docs/internals/formats/catalog.md#revoked-certificates).
 *
 * A line names the certificate's public key, and not its fingerprint. Anyone can turn an ECDSA
 * signature into a second valid one, so the holder of a certificate can change its fingerprint.
 */
import { asciiBytes } from '../../base/text.ts';

export const REVOKED_RECORD = asciiBytes('revoked');
export const REVOKED_MAX = 2048;
export const LABEL_BYTES_MAX = 64;

export interface Revocation {
  /** The SHA-256 of the certificate's SubjectPublicKeyInfo, in lower-case hexadecimal. */
  readonly digest: string;
  /** The label tells people whose certificate it was. It has no effect. */
  readonly label: string;
}

export const isKeyDigest = (word: string): boolean => /^[0-9a-f]{64}$/.test(word);

export const isLabel = (word: string): boolean =>
  word.length <= LABEL_BYTES_MAX && /^[!-~]+$/.test(word);

export const readRevocations = (record: string): Revocation[] =>
  [...record.matchAll(/(\S+) (\S+)\n/g)].map((line) => ({ digest: line[1]!, label: line[2]! }));

export const writeRevocations = (all: readonly Revocation[]): string =>
  all.map(({ digest, label }) => `${digest} ${label}\n`).join('');
