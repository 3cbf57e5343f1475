import { expect, test } from 'vitest';
import { ELEMENTS, type ElementType, packNumbers, vectorQuotaBytes } from './elements.ts';

function bitsOf(type: ElementType, value: number): number {
  const packed = packNumbers({ type, dimensions: 1, metric: 'L2' }, [value])!;
  return new DataView(packed.buffer).getUint16(0, true);
}

test.each([
  ['FLOAT16', 0x7bff],
  ['BFLOAT16', 0x7f7f],
] as const)('%s keeps its own numbers, and rounds a half to the even one', (type, largest) => {
  const view = new DataView(new ArrayBuffer(4));
  const wrong = [];
  for (let bits = 1; bits < largest; bits += 7) {
    view.setUint32(0, bits | ((bits + 1) << 16), true);
    const [low, high] = [ELEMENTS[type].read(view, 0), ELEMENTS[type].read(view, 2)];
    const found = [low, -low, (low + high) / 2, (low + 3 * high) / 4].map((it) => bitsOf(type, it));
    if (`${found}` !== `${[bits, bits | 0x8000, bits + (bits & 1), bits + 1]}`) wrong.push(bits);
  }
  expect(wrong).toEqual([]);
});

test('FLOAT16 has the bits of IEEE 754', () => {
  const values = [0, -0, -1e-30, 1, -2, 2 ** -24, 2 ** -14, 65_504, 65_519, 65_520, 1e300];
  const bits = [0, 0, 0x8000, 0x3c00, 0xc000, 1, 0x400, 0x7bff, 0x7bff, 0x7c00, 0x7c00];
  expect(values.map((it) => bitsOf('FLOAT16', it))).toEqual(bits);
});

test('an array of the wrong length, or with a number that is no byte, is no vector', () => {
  const pack = (type: ElementType, ...numbers: number[]) =>
    packNumbers({ type, dimensions: 2, metric: 'L2' }, numbers);
  expect(pack('INT8', -128, 127)).toEqual(Uint8Array.of(128, 127));
  expect(pack('UINT8', 0, 255)).toEqual(Uint8Array.of(0, 255));
  const refused = [
    pack('FLOAT32', 1),
    pack('INT8', 128, 0),
    pack('UINT8', -1, 0),
    pack('INT8', 0.5, 0),
  ];
  expect(refused).toEqual([null, null, null, null]);
});

test('a vector counts its padded row towards the quota', () => {
  const counts = [2, 768].map((dimensions) =>
    vectorQuotaBytes({ type: 'FLOAT32', dimensions, metric: 'IP' }),
  );
  expect(counts).toEqual([96, 3104]);
});
