import { expect, test } from 'vitest';
import { isTokenSigned, signToken } from './tokens.ts';

const SECRET = '0b'.repeat(20);
const SIGNATURE = signToken(SECRET, 'Hi There');

test('a signature is the HMAC-SHA256 of RFC 4231', () => {
  expect(Buffer.from(SIGNATURE, 'base64url').toString('hex')).toBe(
    'b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7',
  );
  expect(isTokenSigned(SECRET, 'Hi There', SIGNATURE)).toBe(true);
});

test('it fails with another key, another text or a changed byte', () => {
  expect(isTokenSigned('0c'.repeat(20), 'Hi There', SIGNATURE)).toBe(false);
  expect(isTokenSigned(SECRET, 'Hi there', SIGNATURE)).toBe(false);
  for (const signature of [`A${SIGNATURE.slice(1)}`, SIGNATURE.slice(4), '']) {
    expect(isTokenSigned(SECRET, 'Hi There', signature)).toBe(false);
  }
});
