import { expect, test } from 'vitest';
import { Mutator } from '../../../base/testing/mutator.ts';
import { Refusal } from '../../budget/refusal.ts';
import { TOO_LONG } from '../../rdb/input.ts';
import { jsonOfCbor } from './cbor.ts';

const textOf = (hex: string): string =>
  Buffer.from(jsonOfCbor(Buffer.from(hex.replaceAll(' ', ''), 'hex'))).toString();

const SAMPLES = [
  ['1b ffffffffffffffff', '18446744073709551615'],
  ['3b 7fffffffffffffff', '-9223372036854775808'],
  ['84 f4 f5 f6 1903e8', '[false,true,null,1000]'],
  ['a2 6162 80 6131 a0', '{"b":[],"1":{}}'],
  ['65 22 0a c3bc 5c', String.raw`"\"\nü\\"`],
  ['83 f94000 f98000 f90001', '[2.0,-0.0,5.960464477539063e-8]'],
  ['82 fa3dcccccd fb3ff199999999999a', '[0.10000000149011612,1.1]'],
  ['d840 42 01ff', '[1,255]'],
  ['d84d 44 feff 0001', '[-2,256]'],
  ['d854 46 cd34 00c0 ff7b', '[0.3,-2.0,65504.0]'],
  ['da00010000 42 4940', '[3.14]'],
  ['d855 48 cdcccc3d abaaaa3e', '[0.1,0.33333334]'],
  ['d856 48 9a9999999999b93f', '[0.1]'],
] as const;

test.each(SAMPLES)('the CBOR %s is the JSON %s', (hex, json) => expect(textOf(hex)).toBe(json));

test.each([
  '',
  '00 00',
  '9f ff',
  '9b ffffffffffffffff 00',
  'a1 00 00',
  '41 00',
  '62 61',
  'f97c00',
  'c1 00',
  'd855 41 00',
  '81'.repeat(600),
])('the bytes "%s" are refused', (hex) => expect(() => textOf(hex)).toThrow(Refusal));

test('a text that outgrows a value is too long, although its CBOR is not', () => {
  const text = Buffer.concat([Buffer.from('7a00160000', 'hex'), Buffer.alloc(0x16_0000)]);
  expect(jsonOfCbor(text, 8 * 1024 * 1024) === TOO_LONG).toBe(true);
});

test('a long string keeps its escapes and its characters of several bytes', () => {
  const content = 'ü"\n€x'.repeat(3000);
  const hex = Buffer.from(content).toString('hex');
  expect(textOf(`79 ${(hex.length / 2).toString(16)} ${hex}`)).toBe(JSON.stringify(content));
});

test('damaged CBOR is refused, or gives a text that is JSON', () => {
  const mutator = new Mutator(1);
  const outcomes = new Set<string>();
  for (let round = 0; round < 5000; round++) {
    const hex = `82 ${mutator.pick(SAMPLES)[0]} a1 6161 ${mutator.pick(SAMPLES)[0]}`;
    const bytes = mutator.mutate(Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex')));
    try {
      JSON.parse(Buffer.from(jsonOfCbor(bytes)).toString());
      outcomes.add('read');
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      outcomes.add('refused');
    }
  }
  expect([...outcomes].sort()).toEqual(['read', 'refused']);
});
