import { expect, test } from 'vitest';
import { digestOf } from './hashes.ts';
import { openToken, sealToken } from './tokens.ts';

const PASSWORD = { text: 'swordfish', isDigest: false };
const SEALED = sealToken('app:7', 'hash', PASSWORD);

test('a token opens with the claims and the hash that sealed it', () => {
  expect(digestOf(openToken('app:7', 'hash', SEALED)!)).toEqual(digestOf(PASSWORD));
});

test('with other claims, another hash or a changed byte it does not', () => {
  const changed = `${SEALED[0] === 'A' ? 'B' : 'A'}${SEALED.slice(1)}`;
  expect(openToken('app:8', 'hash', SEALED)).toBeNull();
  expect(openToken('app:7', 'other', SEALED)).toBeNull();
  for (const sealed of [changed, SEALED.slice(4), '']) {
    expect(openToken('app:7', 'hash', sealed)).toBeNull();
  }
});
