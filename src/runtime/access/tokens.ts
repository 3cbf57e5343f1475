/** The signature of a token for etcd's clients: HMAC-SHA256 under a node's random key (ADR 0066). */
import { createHmac, timingSafeEqual } from 'node:crypto';

/** `secret` is in hexadecimal. */
export const signToken = (secret: string, text: string): string =>
  createHmac('sha256', Buffer.from(secret, 'hex')).update(text).digest('base64url');

export function isTokenSigned(secret: string, text: string, signature: string): boolean {
  const [right, given] = [Buffer.from(signToken(secret, text)), Buffer.from(signature)];
  return right.length === given.length && timingSafeEqual(right, given);
}
