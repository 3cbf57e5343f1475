import { expect, test } from 'vitest';
import { xxh3, xxh128 } from './xxh3.ts';

const DATA = Uint8Array.from({ length: 2200 }, (_, at) => 7 * at * at + 131 * at + (at >> 8) + 200);

// Each row has the XOR of the hashes of all its lengths.
test.each([
  [0, 3, 'a97f8f8a2614b109 0 0'],
  [4, 8, 'de03bc910e01c75d 2284192791883cdc 1b8bf5fee8f7eed2'],
  [9, 16, '7e36bc5a5baed2d8 c032a00329878af ccdd45e5e1fd596e'],
  [17, 128, 'd466570d677bf443 fc4b07063310f2ac 68d821c994a4a553'],
  [129, 240, '23c4d2c2f55c0cc9 d6e425a409c7b04c 5d5b4811b6ec0f45'],
  [241, 2199, 'ed3441eacadbd2a3 ed3441eacadbd2a3 68afcb77089c539a'],
])('inputs of %i to %i bytes have the hashes of libxxhash 0.8.1', (first, last, wanted) => {
  let all = [0n, 0n, 0n];
  for (let length = first; length <= last; length++) {
    const bytes = DATA.subarray(1, 1 + length);
    const hashes = [xxh3(bytes), ...(length < 4 ? [0n, 0n] : xxh128(bytes))];
    all = all.map((value, at) => value ^ hashes[at]!);
  }
  expect(all.map((value) => value.toString(16)).join(' ')).toBe(wanted);
});
