/** For the tests of this folder: key hashes under the fixture's table seed. */
import { Wyhash } from '../../../base/hash.ts';
import { bytesOf } from './fixture.ts';

export function compareHashes(left: string, right: string): number {
  const a = hashOf(left);
  const b = hashOf(right);
  return a < b ? -1 : a > b ? 1 : 0;
}

export function hashOf(key: string): bigint {
  const hash = new Wyhash(0x0123_4567, 0x89ab_cdef);
  const bytes = bytesOf(key);
  hash.hash(bytes, 0, bytes.length);
  return (BigInt(hash.high) << 32n) | BigInt(hash.low);
}
