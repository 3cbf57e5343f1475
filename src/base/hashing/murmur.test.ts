import { expect, test } from 'vitest';
import { LOOP_BLOCK_BYTES } from '../copy.ts';
import { Murmur } from './murmur.ts';

const SEED = 0xadc8_3b19;
const LENGTHS = [0, 7, ...[-1, 0, 1, 8, 5003].map((more) => LOOP_BLOCK_BYTES + more)];

const multiplied = (value: bigint): bigint => BigInt.asUintN(64, value * 0xc6a4a7935bd1e995n);
const shifted = (value: bigint): bigint => value ^ (value >> 47n);

function hashWithBigIntegers(bytes: Uint8Array): bigint {
  let hash = BigInt(SEED) ^ multiplied(BigInt(bytes.length));
  for (let at = 0; at < bytes.length; at += 8) {
    const part = bytes.subarray(at, at + 8);
    const word = part.reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
    hash = multiplied(hash ^ (part.length < 8 ? word : multiplied(shifted(multiplied(word)))));
  }
  return shifted(multiplied(shifted(hash)));
}

test.each(LENGTHS)('the hash of %i bytes equals that which big integers give', (length) => {
  const bytes = Uint8Array.from({ length: length + 6 }, (_, at) => (at * at) % 251);
  const murmur = new Murmur(SEED);
  murmur.hash(bytes, 3, 3 + length);
  const hash = (BigInt(murmur.high >>> 0) << 32n) | BigInt(murmur.low >>> 0);
  expect(hash).toBe(hashWithBigIntegers(bytes.subarray(3, 3 + length)));
});
