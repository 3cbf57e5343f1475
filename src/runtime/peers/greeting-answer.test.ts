import { expect, test } from 'vitest';
import { concatBytes } from '../../base/bytes.ts';
import { nodeId } from '../../base/units.ts';
import { AnswerReader, encodeAnswer, type GreetingAnswer } from './greeting-answer.ts';

const from = { node: nodeId(2), nonce: 0xf1f2f3f4 };
const plain = {
  from,
  tls: 'off',
  offersExpress: false,
  gossipKey: null,
  keyDigest: null,
  cluster: null,
  secret: null,
} as const;
const bare: GreetingAnswer = { ...plain, address: null, isUnreachable: false, reached: null };
const reached = { node: nodeId(3), nonce: 9 };
const full = { ...plain, address: 'a:1', isUnreachable: true, reached };

test('the offer of TLS is in the flags, and the gossip key follows the address', () => {
  const secure = { ...full, tls: 'require', gossipKey: new Uint8Array(32).fill(7) } as const;
  const hex = `a9414e53 0039 000f 0002 f1f2f3f4 0003 00000009 0003 613a31 ${'07'.repeat(32)}`;
  expect(Buffer.from(encodeAnswer(secure)).toString('hex')).toBe(hex.replaceAll(' ', ''));
  expect(new AnswerReader().push(encodeAnswer(secure))).toEqual(secure);
  expect(new AnswerReader().push(encodeAnswer({ ...bare, tls: 'allow' }))?.tls).toBe('allow');
});

test.each([null, new Uint8Array(32).fill(7)])('the key digest follows the key', (gossipKey) => {
  const answer = { ...full, gossipKey, keyDigest: 'ab'.repeat(32) };
  expect(encodeAnswer(answer).subarray(-32)).toEqual(new Uint8Array(32).fill(0xab));
  expect(new AnswerReader().push(encodeAnswer(answer))).toEqual(answer);
});

test.each([null, 'ab'.repeat(32)])(
  'a reader that does not know the cluster id skips it',
  (keyDigest) => {
    const answer = { ...full, keyDigest, cluster: 'cd'.repeat(16) };
    const bytes = encodeAnswer(answer);
    expect(new AnswerReader().push(bytes)).toEqual(answer);
    const withoutFlag = bytes.with(7, bytes[7]! & ~64);
    expect(new AnswerReader().push(withoutFlag)).toEqual({ ...answer, cluster: null });
  },
);

test('the offer of the secret comes last, and a reader that does not know it skips it', () => {
  const [challenge, ticketDigest, token] = [16, 32, 32].map((n, at) => new Uint8Array(n).fill(at));
  const parts = { challenge: challenge!, ticketDigest: ticketDigest!, token: token! };
  const secret = { hasSecret: true, isRequired: false, verdict: 'wrong', ...parts } as const;
  const answer = { ...full, cluster: 'cd'.repeat(16), secret };
  const bytes = encodeAnswer(answer);
  const hex = `cd0102${'00'.repeat(16)}${'01'.repeat(32)}${'02'.repeat(32)}`;
  expect(Buffer.from(bytes.subarray(-83)).toString('hex')).toBe(hex);
  expect(new AnswerReader().push(bytes)).toEqual(answer);
  const withoutFlag = bytes.with(7, bytes[7]! & ~128);
  expect(new AnswerReader().push(withoutFlag)).toEqual({ ...answer, secret: null });
});

test('an answer has the documented layout', () => {
  const hex = 'a9414e53 0019 0001 0002 f1f2f3f4 0003 00000009 0003 613a31';
  expect(Buffer.from(encodeAnswer(full)).toString('hex')).toBe(hex.replaceAll(' ', ''));
});

test('answers are read byte by byte or at once, and later fields are skipped', () => {
  const longer = concatBytes([encodeAnswer(full), Uint8Array.of(7, 7)]);
  longer[5] = longer.length;
  const bytes = concatBytes([longer, encodeAnswer(bare)]);
  const reader = new AnswerReader();
  expect([...bytes].flatMap((byte) => reader.push(Uint8Array.of(byte)) ?? [])).toEqual([
    full,
    bare,
  ]);
  expect(reader.push(bytes)).toEqual(bare);
});

test.each([
  ['magic', 0, 0],
  ['size, too large', 4, 255],
  ['size, too small', 5, 0],
  ['address length', 21, 4],
])('nothing is read after a wrong %s', (_, at, byte) => {
  const reader = new AnswerReader();
  expect(reader.push(encodeAnswer(full).with(at, byte))).toBeNull();
  expect(reader.push(new Uint8Array(70_000))).toBeNull();
  expect(reader.push(encodeAnswer(full))).toBeNull();
});
