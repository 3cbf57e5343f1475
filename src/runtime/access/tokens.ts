/**
 * The secret part of a token for etcd's clients (ADR 0067): the password's SHA-256, sealed with
 * AES-GCM.
 *
 * Its key comes from the password's stored hash and the token's claims. So every node can open it,
 * its holder cannot change the claims, and it ends with the password. A node then checks the content
 * like a password. A reader of the hashes in a backup therefore cannot make a token.
 */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import { attempt } from '../../base/attempt.ts';
import type { Secret } from '../../core/access/events.ts';
import { digestOf } from './hashes.ts';

const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const DIGEST_BYTES = 32;
const TAG_BYTES = 16;
/** A key seals only one text, because only one password matches a hash. */
const NONCE = Buffer.alloc(12);

const keyOf = (claims: string, hash: string): Buffer =>
  Buffer.from(hkdfSync('sha256', hash, claims, 'apex-kv token', KEY_BYTES));

export function sealToken(claims: string, hash: string, password: Secret): string {
  const cipher = createCipheriv(CIPHER, keyOf(claims, hash), NONCE);
  const parts = [cipher.update(digestOf(password)), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat(parts).toString('base64url');
}

export function openToken(claims: string, hash: string, sealed: string): Secret | null {
  const bytes = Buffer.from(sealed, 'base64url');
  if (bytes.length !== DIGEST_BYTES + TAG_BYTES) return null;
  const cipher = createDecipheriv(CIPHER, keyOf(claims, hash), NONCE);
  cipher.setAuthTag(bytes.subarray(DIGEST_BYTES));
  return attempt(() => {
    const digest = Buffer.concat([cipher.update(bytes.subarray(0, DIGEST_BYTES)), cipher.final()]);
    return { text: digest.toString('hex'), isDigest: true };
  });
}
