/** Password hashes: scrypt of the password's SHA-256, so that Redis' hashes can be imported. */
import { createHash, randomBytes, scrypt } from 'node:crypto';
import type { Secret } from '../../core/access/events.ts';
import { HASH_START } from '../../core/access/rules.ts';

/** HASH_START names the first three. It takes 32 MiB. */
const COST = { N: 2 ** 15, r: 8, p: 3, maxmem: 64 * 1024 * 1024 };
const SALT_BYTES = 16;
const KEY_BYTES = 32;

const base64 = (bytes: Buffer): string => bytes.toBase64({ omitPadding: true });

export const newSalt = (): string => base64(randomBytes(SALT_BYTES));

export const saltOf = (hash: string): string => hash.slice(HASH_START.length).split('$')[0]!;

export const digestOf = ({ text, isDigest }: Secret): Buffer =>
  isDigest ? Buffer.from(text, 'hex') : createHash('sha256').update(text, 'latin1').digest();

/** It runs in Node's thread pool. */
export function deriveHash(digest: Buffer, salt: string): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(digest, Buffer.from(salt, 'base64'), KEY_BYTES, COST, (error, key) => {
      if (error !== null) reject(error);
      else resolve(`${HASH_START}${salt}$${base64(key)}`);
    });
  });
}
