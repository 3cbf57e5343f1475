/** Block CRCs are the same with and without native key lookup, for any input. */
import { expect, test } from 'vitest';
import { crc32c } from '../../../base/crc32c.ts';
import type { KeyLookup } from '../../../base/key-lookup.ts';
import { BlockChecks } from './block-checks.ts';
import { BLOCK_HEADER_BYTES, BLOCK_KIND, sealBlock } from './format.ts';

const { RECORDS: kind } = BLOCK_KIND;

/** A block whose body repeats one byte `size` times. */
function block(number: number, size: number): Uint8Array {
  const bytes = new Uint8Array(BLOCK_HEADER_BYTES + size).fill(number + 1, BLOCK_HEADER_BYTES);
  sealBlock(bytes, { kind, group: 0, number });
  return bytes;
}

class CountingKeyLookup implements Pick<KeyLookup, 'checksum'> {
  readonly calls: number[] = [];

  checksum: KeyLookup['checksum'] = (bytes, count, from, to, crcs) => {
    this.calls.push(count);
    for (let row = 0; row < count; row++) crcs[row] = crc32c(bytes, from[row]!, to[row]!);
  };
}

const SIZES = [8, 800, 0, 64, 16];

function piece(tail: number): { readonly bytes: Uint8Array; readonly bodies: [number, number][] } {
  const blocks = SIZES.map((size, number) => block(number, size));
  const bytes = Uint8Array.from(blocks.flatMap((each) => [...each])).slice(0, -tail || undefined);
  const bodies: [number, number][] = [];
  let at = 0;
  for (const each of blocks) {
    bodies.push([at + BLOCK_HEADER_BYTES, at + each.length]);
    at += each.length;
  }
  return { bytes, bodies };
}

test('one call checksums all block bodies of a chunk correctly', () => {
  const keyLookup = new CountingKeyLookup();
  const checks = new BlockChecks(keyLookup as unknown as KeyLookup);
  const { bytes, bodies } = piece(0);
  for (const [from, to] of bodies) {
    expect(checks.crcOf(bytes, from, to)).toBe(crc32c(bytes, from, to));
  }
  expect(keyLookup.calls).toEqual([SIZES.length]);
});

test('an incomplete or invalid block ends the batch', () => {
  const keyLookup = new CountingKeyLookup();
  const checks = new BlockChecks(keyLookup as unknown as KeyLookup);
  const { bytes, bodies } = piece(1);
  const [from, to] = bodies[0]!;
  expect(checks.crcOf(bytes, from, to)).toBe(crc32c(bytes, from, to));
  checks.reset();
  bytes[bodies[1]![0] - BLOCK_HEADER_BYTES] = 0;
  expect(checks.crcOf(bytes, from, to)).toBe(crc32c(bytes, from, to));
  expect(keyLookup.calls).toEqual([SIZES.length - 1, 1]);
});

test('CRCs are computed again after a reset', () => {
  const checks = new BlockChecks(new CountingKeyLookup() as unknown as KeyLookup);
  const { bytes, bodies } = piece(0);
  const [from, to] = bodies[1]!;
  expect(checks.crcOf(bytes, from, to)).toBe(crc32c(bytes, from, to));
  bytes[from] = 99;
  checks.reset();
  expect(checks.crcOf(bytes, from, to)).toBe(crc32c(bytes, from, to));
});
