import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fromHex, toHex } from '../../base/bytes.ts';
import { bytesTag, intTag, ProtoReader, ProtoWriter } from './protobuf.ts';

test("the writer gives the bytes of protobuf's documentation", () => {
  const writer = new ProtoWriter();
  const start = writer.begin(3);
  writer.int(1, 150);
  writer.end(start);
  writer.int(2, 0);
  writer.int(1, -2);
  expect(toHex(writer.copy())).toBe('1a03089601' + '08feffffffffffffffff01');
});

test('integers, ids of 64 bits and nested bytes come back whole', async () => {
  const id = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).filter((value) => value !== 0n);
  const number = fc.maxSafeInteger().filter((value) => value !== 0);
  const property = fc.property(id, number, fc.nat(20_000), (big, small, length) => {
    const writer = new ProtoWriter();
    const start = writer.begin(64);
    writer.bigint(1, big);
    writer.message(2, new Uint8Array(length).fill(7));
    writer.end(start);
    writer.int(3, small);
    const reader = new ProtoReader().begin(writer.copy());
    expect(reader.tag()).toBe(bytesTag(64));
    const end = reader.enter();
    expect([reader.tag(), reader.bigint()]).toEqual([intTag(1), big]);
    expect([reader.tag(), reader.span(), reader.tag()]).toEqual([bytesTag(2), length, 0]);
    reader.leave(end);
    expect([reader.tag(), reader.int(), reader.tag()]).toEqual([intTag(3), small, 0]);
    expect(reader.isBad).toBe(false);
  });
  await fc.assert(property, { seed: 1 });
});

test.each([
  ['a truncated varint', '0880'],
  ['a varint beyond 64 bits', '08ffffffffffffffffff02'],
  ['a length beyond the end', '0a0500'],
  ['a negative length', '0affffffff0f'],
  ['field 0', '0001'],
  ['a group', '0b'],
  ['a truncated fixed number', '0d0000'],
])('the reader stops at %s', (_, hex) => {
  const reader = new ProtoReader().begin(fromHex(hex));
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) reader.skip(tag);
  expect([reader.isBad, reader.at]).toEqual([true, hex.length / 2]);
});
