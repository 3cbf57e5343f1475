import { expect, test } from 'vitest';
import { Search } from '../../../../sim/cli/testing/search.ts';
import { fromHex } from '../../../base/bytes.ts';
import { Mutator } from '../../../base/testing/mutator.ts';
import { encodeHeaders, HeaderDecoder, type HeaderField, TABLE_BYTES_MAX } from './hpack.ts';
import { CODE_BITS, decodeHuffman } from './huffman.ts';

const { APEX_FUZZ_RUNS = '40' } = process.env;

function decode(decoder: HeaderDecoder, block: Uint8Array): string[] | null {
  const fields: HeaderField[] = [];
  if (decoder.decode(block, 0, block.length, fields) < 0) return null;
  return fields.map(({ name, value }) => `${name}: ${value}`);
}

const REQUESTS = [
  '828684418cf1e3c2e5f23a6ba0ab90f4ff',
  '828684be5886a8eb10649cbf',
  '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
].map(fromHex);

test('the requests of RFC 7541, C.4', () => {
  const decoder = new HeaderDecoder();
  const first = [':method: GET', ':scheme: http', ':path: /', ':authority: www.example.com'];
  expect(REQUESTS.map((block) => decode(decoder, block))).toEqual([
    first,
    [...first, 'cache-control: no-cache'],
    [first[0], ':scheme: https', ':path: /index.html', first[3], 'custom-key: custom-value'],
  ]);
  expect(decoder.tableBytes).toBe(164);
  expect(decode(decoder, fromHex('bd'))).toEqual(['www-authenticate: ']);
});

test("Huffman's code is complete, and its longest codes are those of the RFC", () => {
  // Only the code that ends a string is missing. It has 30 bits.
  expect(CODE_BITS.reduce((sum, bits) => sum + (1 << (30 - bits)), 0)).toBe((1 << 30) - 1);
  const target = new Uint8Array(1);
  for (const [code, byte] of [
    ['ffc7', 0],
    ['fffffff3', 10],
    ['fffffffb', 22],
    ['fffffbbf', 255],
  ] as const) {
    expect([decodeHuffman(fromHex(code), 0, code.length / 2, target), target[0]]).toEqual([
      1,
      byte,
    ]);
  }
});

test.each([
  ['index 0', '80'],
  ['an integer without an end', 'ffffffffffff'],
  ['a string beyond the block', '040561'],
  ['no value', '04'],
  ['padding with a zero', '048100'],
  ['a byte of padding', '048207ff'],
  ['the code that ends a string', '0484ffffffff'],
  ['a larger table', '3fe21f'],
  ['a size after a field', '8220'],
  ['an entry that was evicted', '20440161be'],
])('%s is refused', (_, block) => {
  expect(decode(new HeaderDecoder(), fromHex(block))).toBeNull();
});

test.each([0, 126, 127, 128, 254, 255, 3000])('a literal of %d bytes is read back', (length) => {
  const value = 'v'.repeat(length);
  expect(decode(new HeaderDecoder(), encodeHeaders([['a', value]]))).toEqual([`a: ${value}`]);
});

test('mutated blocks never throw, and the table stays within its size', () => {
  const search = new Search({ seed: 70, runs: 1000 * Number(APEX_FUZZ_RUNS), share: 1 / 2 });
  const random = new Mutator(search.seed);
  let decoder = new HeaderDecoder();
  let [accepted, largest] = [0, 0];
  for (const _ of search.runs()) {
    const isAccepted = decode(decoder, random.mutate(random.pick(REQUESTS))) !== null;
    largest = Math.max(largest, decoder.tableBytes);
    if (isAccepted) accepted++;
    else if (random.below(200) === 0) decoder = new HeaderDecoder();
  }
  expect(accepted).toBeGreaterThan(1000);
  expect(largest).toBe(TABLE_BYTES_MAX);
});
