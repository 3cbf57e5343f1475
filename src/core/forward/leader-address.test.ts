import { expect, test } from 'vitest';
import { toHex } from '../../base/bytes.ts';
import { encodeLeaderAddress, readLeaderAddress } from './leader-address.ts';

const bodyOf = (address: string): Uint8Array =>
  Uint8Array.from(encodeLeaderAddress(7, address).flatMap((part) => [...part]));

test('an address follows a progress head with nonce 0', () => {
  const words = ['', '07', '', '', '04'].map((word) => word.padEnd(16, '0'));
  expect(toHex(bodyOf('kv:1'))).toBe(`${words.join('')}6b763a31`);
  expect(readLeaderAddress(bodyOf('kv:1'), 4)).toBe('kv:1');
});

test.each([
  ['empty', '', 0],
  ['truncated', 'kv:1', 5],
  ['not printable', 'k\n:1', 4],
  ['too long', 'k'.repeat(265), 265],
])('an address that is %s is refused', (_, address, length) => {
  expect(readLeaderAddress(bodyOf(address), length)).toBeNull();
});
